package maintain

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

const (
	// dryRunsAtOnce and dryRunTimeout limit the requests to the API server.
	dryRunsAtOnce = 8
	dryRunTimeout = 30 * time.Second
)

// checker follows pods through what a drain and a restart pass: cordon, eviction, termination, creation, scheduling, volumes and start.
// A step that it cannot judge gets an unknown finding. PDBs and room depend on other pods, so the rehearsals judge those.
type checker struct {
	*survey
	objects *objectCache
	// server receives the dry runs. It is nil if there are to be none.
	server client.Client
	// deadline is 0 if the drain has none.
	deadline time.Duration
	// protectsLastPods is true in a run. That risks no workload's last pod on the hope that admission repairs its successor.
	protectsLastPods bool
	// refusedVerbs has each resource and namespace for which the user may not make a dry run.
	refusedVerbs sync.Map
	// rules is the cache of admissionRules.
	rules *admissionRules
	// found is the cache of findEligible.
	found map[nodeSearch]*corev1.Node
	// failedPulls is the cache of failedPullsFrom.
	failedPulls map[string][]failedPull
}

// replicaGroup is pods whose successors come from one template.
type replicaGroup struct {
	pods      []*resident
	successor *corev1.Pod
	// isFromTemplate is false if the successor is a copy of a pod, which has passed the mutating webhooks before.
	isFromTemplate bool
	// isAdmitted is true if the successor is the API server's answer to a dry run, with all that admission adds.
	isAdmitted bool
	// unjudged are the successor's unjudgedFields.
	unjudged []string
}

func (g *replicaGroup) hasReadyPod() bool {
	return slices.ContainsFunc(g.pods, func(r *resident) bool { return podstate.Ready(r.Pod) })
}

// findingsFor returns a copy of each finding for each node of the pods.
func findingsFor(pods []*resident, findings ...finding) (all []finding) {
	byNode := map[string][]*resident{}
	for _, r := range pods {
		byNode[r.node] = append(byNode[r.node], r)
	}
	for _, f := range findings {
		for _, node := range slices.Sorted(maps.Keys(byNode)) {
			all = append(all, f.about(node, byNode[node]...))
		}
	}
	return all
}

// checkNodes returns the findings for the pods that leave the nodes, and one for each list that the user may not read.
func (c *checker) checkNodes(ctx context.Context, nodes []string) ([]finding, error) {
	var leaving []*resident
	for _, node := range nodes {
		for _, r := range c.on[node] {
			if r.successorNeedsNode || (c.drain.drainFinds(r) && !belongsToNode(r.Pod)) {
				leaving = append(leaving, r)
			}
		}
	}
	findings := slices.Concat(c.checkCordons(ctx, nodes), c.checkEvictions(ctx, leaving), c.checkTerminations(leaving), c.checkDeletions(ctx, leaving))
	findings = append(findings, c.checkSuccessors(ctx, leaving)...)
	findings = append(findings, c.checkWebhookServers(ctx, nodes)...)
	findings = append(findings, c.checkAssent(ctx)...)
	findings = append(findings, c.checkLosses(ctx, leaving, len(nodes))...)
	findings = append(findings, c.checkDaemons(ctx, nodes)...)
	return append(findings, c.objects.gapFindings()...), c.objects.err
}

// checkTerminations returns the pods that may take longer to stop than their node may take. lingeringPodsOn judges finalizers.
func (c *checker) checkTerminations(pods []*resident) (findings []finding) {
	for _, r := range pods {
		limit, flag := c.deadline, "--deadline"
		if c.drain.timeout > 0 && r.member == nil && (limit == 0 || c.drain.timeout < limit) {
			limit, flag = c.drain.timeout, "--drain-flag=--timeout"
		}
		grace := ptr.Deref(r.Spec.TerminationGracePeriodSeconds, 0)
		if limit == 0 || float64(grace) <= limit.Seconds() {
			continue
		}
		f := unknownFinding("Pod %s may take %d seconds to stop, and the deadline is %s. Raise %s.", nameOf(r), grace, duration.HumanDuration(limit), flag)
		findings = append(findings, f.about(r.node, r))
	}
	return findings
}

// checkSuccessors returns why the pods may not come back.
func (c *checker) checkSuccessors(ctx context.Context, pods []*resident) (findings []finding) {
	pods = slices.DeleteFunc(slices.Clone(pods), c.neverStarts)
	groups := c.groupsOf(ctx, pods)
	answers := make([]error, len(groups))
	workqueue.ParallelizeUntil(ctx, dryRunsAtOnce, len(groups), func(i int) { answers[i] = c.tryCreation(ctx, groups[i]) })
	for i, g := range groups {
		g.unjudged = unjudgedFields(reflect.ValueOf(&g.successor.Spec))
		ofAll := slices.Concat(c.checkCreation(ctx, g, answers[i]), c.adoptPlacement(ctx, g), c.checkStart(ctx, g))
		if !g.hasReadyPod() && g.pods[0].member == nil { // the run does not wait for as many pods as before
			ofAll = allAsUnknown(ofAll)
		}
		findings = append(findings, findingsFor(g.pods, ofAll...)...)
		findings = append(findings, c.checkOwnWebhooks(ctx, g)...)
		for _, r := range g.pods {
			unfit := c.unlessMutated(ctx, g, c.checkFit(r))
			ofOne := slices.Concat(c.checkFields(g, r), c.checkLabels(g, r), unfit, c.checkNewName(r), c.checkAffinity(r), c.checkVolumes(ctx, g, r), c.checkPlatform(r))
			findings = append(findings, findingsFor([]*resident{r}, ofOne...)...)
		}
	}
	for _, r := range pods {
		findings = append(findings, findingsFor([]*resident{r}, c.checkController(ctx, r)...)...)
	}
	return append(findings, c.checkBindings(ctx, groups)...)
}

// nodeSearch is a request about the eligible nodes that several pods share.
type nodeSearch struct {
	request  string
	eligible **corev1.Node
}

// findEligible returns a node that the pod's successor may get, and for which matches is true, or nil. It caches the result by the request.
func (c *checker) findEligible(r *resident, request string, matches func(*corev1.Node) bool) *corev1.Node {
	c.computeConstraints(r)
	if len(r.eligible) == 0 {
		return nil
	}
	key := nodeSearch{request, &r.eligible[0]}
	if _, isKnown := c.found[key]; !isKnown {
		c.found[key] = nil
		if at := slices.IndexFunc(r.eligible, matches); at >= 0 {
			c.found[key] = r.eligible[at]
		}
	}
	return c.found[key]
}

// groupsOf returns the groups of those pods that a workload recreates.
func (c *checker) groupsOf(ctx context.Context, pods []*resident) (groups []*replicaGroup) {
	byTemplate := map[string]*replicaGroup{}
	for _, r := range pods {
		w := upgrade.WorkloadOf(r.Pod)
		if !r.successorNeedsNode || w == (upgrade.Workload{}) || w.IsTask {
			continue
		}
		template := c.templateOf(ctx, r)
		key := fmt.Sprint(r.workloadID(), r.hasNewTemplate)
		if template == nil { // an operator may give each pod its own ConfigMap
			key = nameOf(r)
		}
		if byTemplate[key] == nil {
			byTemplate[key] = &replicaGroup{successor: successorOf(r, template), isFromTemplate: template != nil}
			groups = append(groups, byTemplate[key])
		}
		byTemplate[key].pods = append(byTemplate[key].pods, r)
	}
	return groups
}
