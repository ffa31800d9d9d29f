package bundles_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// swaps gives a follower of the bundle's recorded cluster a replacement that is Ready, in several states. It follows the module recorded.
const swaps = `
old := spare

new := concat("", [old, "-i1"])

on_pvcs := object.union(object.remove(whole, ["pods"]), {"pods": {name: object.remove(pod, ["ephemeral"]) | some name, pod in whole.pods}})

new_pod := object.union(on_pvcs.pods[old], {"incarnation": 1, "node": "spare-node"})

# As recorded, but with the new pod in the place of the old one.
replaced := object.union(json.unmarshal(replace(json.marshal(on_pvcs), json.marshal(old), json.marshal(new))), {"pods": {new: new_pod}})

with_shards(spec, shards) := object.union(object.remove(spec, ["shards"]), {"shards": shards}) if whole.shards

else := spec

all_shards := object.get(whole, "shards", {})

with_new(list) := array.concat(list, [new | old in list])

# Both pods run, and the new one has all that the old one has.
copied := with_shards(object.union(replaced, on_pvcs), {id: object.union(shard, {list: with_new(shard[list]) | some list in ["replicas", "in_sync"]}) |
	some id, shard in all_shards
})

without_member(spec) := json.remove(spec, [["members", new]])

behind(spec) := object.union(spec, {"members": {new: {"caught_up": false}}}) if whole.members

else := spec

old_is_down(spec) := object.union(spec, {"pods": {old: {"ready": false, "available": false}}})

# The new pod calls itself well, but the shards still name the old pod.
without_copies(spec) := with_shards(spec, all_shards)

ask(spec, stage) := d if {
	operation := {"type": "swap", "stage": stage, "cause": "maintenance", "pod": old, "counterpart": new, "node": "retired-node", "deletes_data": true}
	w := testing.world(object.union(spec, {"operation": operation}))
	d := testing.decide(testing.outputs(data.apps.NAME.deny, data.apps.NAME.defer, {x | x := data.apps.NAME.approve})) with input as w.input with data.facts as w.facts
}

alone(spec) := object.union(object.remove(spec, ["pods", "members"]), {part: object.filter(spec[part], {old, new}) | some part in ["pods", "members"]})

unproven["no other pod, remove"] := ask(without_copies(without_member(alone(copied))), "remove")

unproven["no other pod, release"] := ask(without_copies(without_member(alone(replaced))), "release")

unproven["no member, remove"] := ask(without_copies(without_member(copied)), "remove") if whole.members

unproven["no member, release"] := ask(without_copies(without_member(replaced)), "release") if whole.members

unproven["behind, remove"] := ask(without_copies(behind(copied)), "remove") if whole.members

unproven["behind, old pod down"] := ask(old_is_down(without_copies(behind(copied))), "remove") if whole.members

unproven["behind, release"] := ask(without_copies(behind(replaced)), "release") if whole.members

unproven["no shards, remove"] := ask(without_copies(copied), "remove") if old in all_shards[_].replicas

unproven["no shards, release"] := ask(without_copies(replaced), "release") if old in all_shards[_].replicas

# A step that waits only for what the bundle asks an agent to prepare will end.
outcome(d) := "prepares" if {
	count(d.reasons) > 0
	every r in d.reasons { r.need }
} else := told(d)

cells := {
	"unproven": {name: told(d) | some name, d in unproven},
	"copied": {"remove": outcome(ask(copied, "remove")), "release": outcome(ask(replaced, "release"))},
}
`

// No shipped bundle gives up the old copy for a replacement that is only Ready, and none holds a swap whose replacement has the data.
func TestSwapNeedsProofOfANewCopy(t *testing.T) {
	folders, err := os.ReadDir(".")
	require.NoError(t, err)
	for _, folder := range folders {
		// CloudNativePG creates its own pods, so none of them gets a replacement from Assent.
		if !folder.IsDir() || folder.Name() == "cloudnative-pg" {
			continue
		}
		t.Run(folder.Name(), func(t *testing.T) {
			t.Parallel()
			cells := evaluateOnRecording(t, folder.Name(), swaps)
			unproven := cells["unproven"].(map[string]any)
			require.Contains(t, unproven, "no other pod, remove")
			if folder.Name() != "default" { // it knows no members
				require.GreaterOrEqual(t, len(unproven), 7)
			}
			for _, name := range slices.Sorted(maps.Keys(unproven)) {
				if unproven[name] == "approve" {
					t.Errorf("%s: approved without a proof", name)
				}
			}
			for stage, outcome := range cells["copied"].(map[string]any) {
				want := []string{"approve", "prepares"}
				if folder.Name() == "prometheus" { // each server has only what it has scraped itself
					want = []string{"deny guard.not_copied"}
				}
				if !slices.Contains(want, fmt.Sprint(outcome)) {
					t.Errorf("%s with a complete copy: %s, want %s", stage, outcome, strings.Join(want, " or "))
				}
			}
		})
	}
}

// replacements asks about the replacement of a healthy member that leaves first, as the operator does before it stops that member.
const replacements = `
cells[old] := concat(" ", {sprintf("%s: %s", [r.code, r.message]) | some r in d.reasons; not r.need}) if {
	some old in [leader, spare]
	new := concat("", [old, "-i1"])
	w := testing.world(object.union(whole, {
		"operation": {"type": "swap", "stage": "add", "cause": "maintenance", "pod": new, "incarnation": 1},
		"in_flight": {old: {"type": "swap", "stage": "remove"}},
	}))
	d := testing.decide(testing.outputs(data.apps.NAME.deny, data.apps.NAME.defer, {x | x := data.apps.NAME.approve})) with input as w.input with data.facts as w.facts
}
`

// The old pod stays while that preview has a lasting reason. So a shipped bundle gives one only where the replacement could not join.
func TestReplacementOfAHealthyMember(t *testing.T) {
	folders, err := os.ReadDir(".")
	require.NoError(t, err)
	for _, folder := range folders {
		if !folder.IsDir() || folder.Name() == "cloudnative-pg" {
			continue
		}
		t.Run(folder.Name(), func(t *testing.T) {
			t.Parallel()
			cells := evaluateOnRecording(t, folder.Name(), replacements)
			require.NotEmpty(t, cells)
			for old, reasons := range cells {
				if folder.Name() == "etcd" { // the recording has no agent, so the old member stays a voter
					require.Regexp(t, "^quorum.join: .* nothing takes the old member out", reasons, old)
				} else {
					require.Empty(t, reasons, old)
				}
			}
		})
	}
}
