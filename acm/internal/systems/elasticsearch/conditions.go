package elasticsearch

import (
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// The conditions of a node, from Elastic's troubleshooting guide: "Red or yellow cluster health status", "Watermark errors",
// "Circuit breaker errors" and "Troubleshoot discovery". The routing table says which copies count.
var (
	// Such a node refuses all writes (the setting cluster.no_master_block).
	noMaster = facts.Condition{
		Name: "no_master", Message: "has not found a master for two minutes", Ends: facts.EndsWithConfiguration,
		Repair:     "correct what its log names, such as discovery.seed_hosts, the transport certificate, its version or its disk",
		CopyCounts: new(false), VoteCounts: new(false), Serves: new(false),
	}
	circuitBreaker = facts.Condition{
		Name: "circuit_breaker", Message: "rejects requests, since its heap is full", Ends: facts.EndsWithConfiguration,
		Repair: "raise its heap and its memory limit, or lower its load",
	}
	diskWatermark = facts.Condition{
		Name: "disk_watermark", Message: "gets no shards, since its disk is above a watermark", Ends: facts.EndsWithConfiguration,
		Repair: "enlarge its volume, or delete indices",
	}
	diskFull = facts.Condition{
		Name: "disk_full", Message: "could not write a copy of a shard to its disk", Ends: facts.EndsWithConfiguration,
		Repair: "enlarge its volume, and then retry the allocation; see " + operations + "operation-cluster-reroute",
	}
	allocationFailed = facts.Condition{
		Name: "allocation_failed", Message: "gets no copy of a shard whose allocation has failed too often", Ends: facts.EndsWithCommand,
		Repair: "remove that cause, and retry the allocation; see " + operations + "operation-cluster-reroute",
	}
	allocationDisabled = facts.Condition{
		Name: "allocation_disabled", Message: "gets no shards, since allocation is disabled", Ends: facts.EndsWithCommand,
		Repair: "reset routing.allocation.enable of the cluster or the index; see " + operations + "operation-cluster-put-settings",
	}
	// No other setting can change meanwhile, so no node can be excluded.
	readOnly = facts.Condition{
		Name: "read_only", Message: "is the master of a cluster that is set to read-only", Ends: facts.EndsWithCommand,
		Repair: "reset that setting, unless somebody still needs it; see " + operations + "operation-cluster-put-settings",
	}
	copying = facts.Condition{Name: "copying", Message: "is recovering copies of shards", Ends: facts.EndsByItself}
)

const (
	enableAllocation = "cluster.routing.allocation.enable"
	operations       = "https://www.elastic.co/docs/api/doc/elasticsearch/operation/"
)

// readOnlySetting returns the name of the setting that makes the whole cluster read-only, or "". s may be nil.
func (s *state) readOnlySetting() string {
	for _, name := range []string{"cluster.blocks.read_only", "cluster.blocks.read_only_allow_delete"} {
		if s != nil && s.settings.InEffect(name) == "true" {
			return name
		}
	}
	return ""
}

// setConditions gives each pod's member its most important condition. f must have its election.
func (c *Collector) setConditions(k *cluster, f *facts.Facts, pods *facts.Table[facts.Pod], now float64) {
	// While most voters are down, they are the cause, and not the nodes that wait for them.
	couldHaveMaster := k.master != "" || (f.Election != nil && f.Election.InProgress)
	var outside []string
	for pod, n := range ask.Values(k.answers) {
		if n.master == "" && couldHaveMaster {
			outside = append(outside, pod)
		}
	}
	stuck := c.outsiders.Observe(outside, now)
	recovering := k.recoveringNodes()
	block := k.state.readOnlySetting()
	for pod, a := range k.answers {
		m := f.Members[pod]
		switch {
		case strings.Contains(a.Failure, "circuit_breaking_exception"):
			m.Condition = circuitBreaker.With("")
		case a.Value == nil:
		case stuck[pod]:
			m.Condition = noMaster.With("")
		case pod == k.master && block != "":
			m.Condition = readOnly.With(block)
			m.Condition.Command = c.resetCommand(k, c.podAddress(pods.Get(pod)), block)
		case recovering[a.Value.id]:
			m.Condition = copying.With("")
		case k.explanation.CanAllocate == "no":
			m.Condition = c.conditionOfRefusal(k, a.Value.id, c.podAddress(pods.Get(pod)))
		}
	}
}

// recoveringNodes returns the IDs of the nodes that are getting a missing copy. New indices and moves are no fault.
func (k *cluster) recoveringNodes() map[string]bool {
	if k.state == nil {
		return nil
	}
	nodes := map[string]bool{}
	for index, in := range k.state.Routing.Indices {
		for _, copies := range in.Shards {
			for _, c := range copies {
				if !c.isUnassigned() && k.isMissing(index, c) {
					nodes[c.Node] = true
				}
			}
		}
	}
	return nodes
}

// conditionOfRefusal returns why a node does not get the copy that the master has explained. It returns nil for a node that is not meant to
// have it, such as one with another copy or of another tier.
func (c *Collector) conditionOfRefusal(k *cluster, id, address string) *facts.Condition {
	refusals := k.explanation.refusalsOf(id)
	isAboutPlacement := func(decider string) bool {
		return decider != "disk_threshold" && decider != "max_retry" && decider != "enable"
	}
	if len(refusals) == 0 || slices.ContainsFunc(refusals, isAboutPlacement) {
		return nil
	}
	failure := k.explanation.Unassigned.Details
	hasGivenUp := slices.Contains(refusals, "max_retry")
	switch {
	case slices.Contains(refusals, "disk_threshold"):
		return diskWatermark.With("")
	case hasGivenUp && facts.NamesDiskError(failure) && strings.Contains(failure, id):
		return diskFull.With("")
	case hasGivenUp:
		return allocationFailed.With(failure)
	}
	condition := allocationDisabled.With("")
	// Beside "all", only the index's own setting can refuse, which goes before the cluster's (EnableAllocationDecider).
	if value, isSet := k.state.settings.InEffect(enableAllocation).(string); isSet && !strings.EqualFold(value, "all") {
		condition.Command = c.resetCommand(k, address, enableAllocation)
	}
	return condition
}

// resetCommand returns the command that resets a setting of the cluster where it is in effect. A read-only cluster takes only one change at a time.
func (c *Collector) resetCommand(k *cluster, address, name string) []string {
	scope := "persistent"
	if k.state.settings.Transient[name] != nil {
		scope = "transient"
	}
	return c.curl(k, address, "/_cluster/settings", "-XPUT", "-HContent-Type:application/json", "-d", `{"`+scope+`":{"`+name+`":null}}`)
}

// refusalsOf returns the names of the deciders that keep the copy off the node.
func (e explanation) refusalsOf(id string) (names []string) {
	at := slices.IndexFunc(e.Nodes, func(n nodeDecision) bool { return n.ID == id })
	if at < 0 {
		return nil
	}
	for _, d := range e.Nodes[at].Deciders {
		if d.Decision == "NO" {
			names = append(names, d.Name)
		}
	}
	return names
}

// curl returns a command that calls a node from its own pod, so it need not verify the certificate. If the ACM needs a login, curl asks
// for the password of the product's administrator.
func (c *Collector) curl(k *cluster, address, path string, flags ...string) []string {
	url := c.web.URL(address, path)
	command := []string{"curl", "-k"}
	if c.web.SendsCredentials(url) {
		user := "elastic"
		if _, isOpenSearch := k.state.health["discovered_master"]; isOpenSearch {
			user = "admin"
		}
		command = append(command, "-u", user)
	}
	return append(append(command, flags...), url)
}
