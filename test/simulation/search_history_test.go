package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// dataModel says how the members of an application share their keys, and what Assent may know of that.
type dataModel string

const (
	// withFacts replicates its keys, and reports each member's history and whether it has caught up.
	withFacts dataModel = "database"
	// distinctKeys runs under the policy default, and each pod has other keys.
	distinctKeys dataModel = "distinct"
	// declaredReplicas runs under the policy default, and its team has declared that the members are replicas.
	declaredReplicas dataModel = "replicas"
)

const (
	labeledSet = "label"
	ownSet     = "LiStatefulSet"
)

// The options of a set.
const (
	deletesPVCs  = "deletes"
	rebuildsLost = "rebuilds"
	removesFirst = "removes-first"
	sharesNodes  = "shares-nodes"
	lacksIDs     = "no-ids"
	lacksOffsets = "no-positions"
	hasShards    = "shards"
	hasTwoPVCs   = "two-pvcs"
	isAutoscaled = "autoscaled"
	hasNetworkPV = "network"
)

var optionWords = map[string]string{
	deletesPVCs:  "whenScaled: Delete",
	rebuildsLost: "lostDisk: Rebuild",
	removesFirst: "swap.order: RemoveFirst",
	sharesNodes:  "no anti-affinity",
	lacksIDs:     "no IDs of histories",
	lacksOffsets: "no positions in its histories",
	hasShards:    "three shards of two copies",
	hasTwoPVCs:   "a second PVC without keys",
	isAutoscaled: "Karpenter as its drainer",
	hasNetworkPV: "the first disk of db-0 on the network",
}

// setup is the application with which a history begins. Each member has one local disk, db-0 on n0 and so on, and has acknowledged a key.
type setup struct {
	kind    string
	model   dataModel
	members int
	options []string
}

func (s setup) has(option string) bool { return slices.Contains(s.options, option) }

func (s setup) String() string {
	return strings.Join(append([]string{s.kind, string(s.model), strconv.Itoa(s.members)}, s.options...), " ")
}

// incident is one event of a history.
type incident struct {
	verb, target string
	// haste is the number of the simulator's steps until the next event. With 0, the next event waits until the operator is idle.
	haste int
}

func (e incident) String() string {
	text := strings.TrimSpace(e.verb + " " + e.target)
	if e.haste > 0 {
		text += fmt.Sprint(" +", e.haste)
	}
	return text
}

// history is all that a run depends on.
type history struct {
	setup
	seed   uint64
	events []incident
}

// String returns the text that parseHistory reads, such as "1: label database 2 deletes: mark n0 +12, lose n1".
func (h history) String() string {
	var events []string
	for _, e := range h.events {
		events = append(events, e.String())
	}
	return fmt.Sprintf("%d: %s: %s", h.seed, h.setup, strings.Join(events, ", "))
}

func parseHistory(text string) (h history, err error) {
	parts := strings.Split(text, ": ")
	if len(parts) != 3 || len(strings.Fields(parts[1])) < 3 {
		return h, fmt.Errorf("%q is not SEED: KIND MODEL MEMBERS OPTIONS: EVENTS", text)
	}
	if h.seed, err = strconv.ParseUint(parts[0], 10, 64); err != nil {
		return h, err
	}
	words := strings.Fields(parts[1])
	h.setup = setup{kind: words[0], model: dataModel(words[1]), options: words[3:]}
	if h.members, err = strconv.Atoi(words[2]); err != nil {
		return h, err
	}
	for item := range strings.SplitSeq(parts[2], ", ") {
		var e incident
		item, haste, isHasty := strings.Cut(item, " +")
		e.verb, e.target, _ = strings.Cut(item, " ")
		if isHasty {
			if e.haste, err = strconv.Atoi(haste); err != nil {
				return h, err
			}
		}
		h.events = append(h.events, e)
	}
	return h, nil
}

// inWords tells the history to a person.
func (h history) inWords() string {
	kind := map[string]string{labeledSet: "A labeled StatefulSet", ownSet: "A LiStatefulSet"}[h.kind]
	model := map[dataModel]string{
		withFacts:        "is a database that reports facts about its data",
		distinctKeys:     "has other keys in each pod, under the policy default",
		declaredReplicas: "has declared its members to be replicas, under the policy default",
	}[h.model]
	lines := []string{fmt.Sprintf("%s of %d on local disks %s.", kind, h.members, model)}
	for _, option := range h.options {
		lines[0] += " It has " + optionWords[option] + "."
	}
	for i, e := range h.events {
		line := fmt.Sprintf("  %d. %s.", i+1, strings.ReplaceAll(verbNamed(e.verb).words, "X", e.target))
		if e.haste > 0 {
			line += " The next step follows at once."
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// contains reports whether the history has the other's events in their order, with any others between them.
func (h history) contains(other history) bool {
	rest := other.events
	for _, e := range h.events {
		if len(rest) > 0 && rest[0].verb == e.verb && rest[0].target == e.target {
			rest = rest[1:]
		}
	}
	return len(rest) == 0
}
