package simulation

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"assent.dev/assent/operator/api/v1alpha1"
)

// exhaustiveVerbs are the steps of which every sequence is played. Clients write after each. TestHistorySearch draws the other verbs too.
var exhaustiveVerbs = []string{
	"stop", "mark", "retire", "lose", "replace", "discard", "empty", "scale", "recreate", "pause", "suspend", "unguard", "rebuild", "restore", "free", "crash",
}

// extent is how much of the exhaustive search runs: one part of the sequences, which are divided by their first two steps.
type extent struct{ steps, part, parts int }

// TestEveryHistory plays every sequence of steps. ASSENT_EXTENT=4:1/1 asks for all of four steps, and 4:3/10 for the third tenth of those.
func TestEveryHistory(t *testing.T) {
	all := setups()
	var e extent
	if text := os.Getenv("ASSENT_EXTENT"); text != "" {
		_, err := fmt.Sscanf(text, "%d:%d/%d", &e.steps, &e.part, &e.parts)
		require.NoError(t, err, "ASSENT_EXTENT is STEPS:PART/PARTS")
		require.True(t, 1 <= e.part && e.part <= e.parts, "ASSENT_EXTENT names no part")
	} else {
		e = extent{steps: 2, part: 1, parts: 40}
		all = []setup{{labeledSet, withFacts, 1, []string{deletesPVCs, rebuildsLost}}}
	}
	for _, s := range all {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			searchEveryHistory(t, s, e)
		})
	}
}

// state is one that the search has reached, by the first history that leads to it.
type state struct {
	history history
	next    []incident
}

// searchEveryHistory goes on from each state only once. So it skips the steps that change nothing, and the orders that make no difference.
func searchEveryHistory(t *testing.T, s setup, e extent) {
	first := beginHistory(t, s, 1)
	seen := sets.New(first.fingerprint())
	level := []state{first.state()}
	var found findings
	for step := 1; step <= e.steps; step++ {
		var reached []state
		var due, played int
		for _, from := range level {
			for _, event := range from.next {
				due++
				if step == 2 && due%e.parts != e.part%e.parts {
					continue
				}
				played++
				r, applies := replay(t, from.history)
				require.True(t, applies, "the simulator does not repeat %s", from.history)
				r.playAndWrite(event)
				if fingerprint := r.fingerprint(); r.failure == "" && !seen.Has(fingerprint) {
					seen.Insert(fingerprint)
					reached = append(reached, r.state())
					r.probe()
				}
				found.note(t, r)
			}
		}
		t.Logf("step %d: %d of %d histories are played, and reach %d new states; %d have failed so far", step, played, due, len(reached), found.count)
		require.True(t, step > 1 || len(reached) > 0, "the fingerprint tells no state from the first")
		level = reached
	}
}

func (r *historyRun) state() state {
	h := r.past
	h.events = slices.Clone(h.events)
	isOther := func(e incident) bool { return !slices.Contains(exhaustiveVerbs, e.verb) }
	return state{h, slices.DeleteFunc(r.possibleEvents(), isOther)}
}

// arbitraryNames are those that depend only on the order of events: UIDs with or without a time, and IDs of histories.
var arbitraryNames = regexp.MustCompile(`uid-\d+(/\d+T\d+)?|history-\d+`)

// fingerprint is the same for two runs whose objects, records and keys differ only in arbitrary names and in times.
func (r *historyRun) fingerprint() [sha256.Size]byte {
	lines := slices.Concat(r.describeSet(), r.describeMembers(), r.describeDisks())
	numbers := map[string]string{}
	text := arbitraryNames.ReplaceAllStringFunc(strings.Join(lines, "\n"), func(name string) string {
		if numbers[name] == "" {
			numbers[name] = fmt.Sprint("#", len(numbers))
		}
		return numbers[name]
	})
	return sha256.Sum256([]byte(text))
}

func (r *historyRun) describeSet() []string {
	lines := []string{fmt.Sprintln(r.replicas, r.isGuarded(), r.suspended, r.operatorAway, r.crashAfter > r.writes)}
	if r.guarded != nil {
		lines = append(lines, fmt.Sprintln(r.guarded.set().Labels, r.guarded.set().Annotations["assent.dev/paused"]))
	}
	if set := r.set(); set != nil {
		lines = append(lines, fmt.Sprintln(set.Spec.Paused, set.Status.EverAvailable))
	}
	var steps []string
	for _, op := range objects[*v1alpha1.Operation](r.World, operationKind) {
		for _, i := range op.Status.Instances {
			if !i.State.Ended() {
				steps = append(steps, fmt.Sprintln(i.Pod, op.Spec.Type, op.Spec.Cause, i.State, i.Stage))
			}
		}
	}
	slices.Sort(steps)
	return append(lines, steps...)
}

func (r *historyRun) describeMembers() (lines []string) {
	const runFormat = "20060102T150405"
	for _, pod := range objects[*corev1.Pod](r.World, podKind) {
		run := ""
		if readyPod(pod) {
			run = string(pod.UID) + "/" + readySince(pod).UTC().Format(runFormat)
		}
		lines = append(lines, fmt.Sprintln(pod.Name, pod.Spec.NodeName, run, pod.DeletionTimestamp != nil, slices.Contains(r.stoppedPods(), pod.Name)))
	}
	for _, s := range objects[*v1alpha1.StatefulPod](r.World, statefulPodKind) {
		lines = append(lines, fmt.Sprintln(s.Name, s.Spec.State, s.Status.Node, s.Status.EverAvailable, s.Annotations[v1alpha1.AnnotationCopies]))
		if g := s.Spec.Grant; g != nil && g.Decision != s.Status.Finished {
			lines = append(lines, fmt.Sprintln(g.Type, g.Stage, g.LosesDisksOn))
		}
		if s.Spec.Rebuild != nil && s.Status.Rebuild != nil {
			lines = append(lines, fmt.Sprintln(s.Spec.Rebuild.Started, s.Spec.Rebuild.Canceled, s.Status.Rebuild.Phase))
		}
	}
	return lines
}

// describeDisks leaves out the nodes without a disk, which are alike. Of the keys, it has only which disks share one.
func (r *historyRun) describeDisks() (lines []string) {
	for _, name := range r.nodesOfVolumes() {
		if node := r.machine(name); node != nil {
			var answer struct {
				State, Mode    string
				Disks, GivenUp []string
			}
			_ = json.Unmarshal([]byte(node.Annotations[v1alpha1.AnnotationMaintenanceStatus]), &answer) //nolint:errcheck // a node may have none
			lines = append(lines, fmt.Sprintln(name, node.UID, node.Annotations[v1alpha1.AnnotationMaintenance], answer))
		}
	}
	for _, pvc := range objects[*corev1.PersistentVolumeClaim](r.World, claimKind) {
		lines = append(lines, fmt.Sprintln(pvc.Name, pvc.UID, pvc.DeletionTimestamp != nil, pvc.Annotations[v1alpha1.AnnotationCopies]))
	}
	disks := slices.DeleteFunc(slices.Clone(r.oracle.disks), func(d *disk) bool { return r.nodes.volume(d.volume) == nil })
	slices.SortStableFunc(disks, func(a, b *disk) int { return strings.Compare(a.pvc, b.pvc) })
	holders := map[int]string{}
	for i, d := range disks {
		volume := r.nodes.volume(d.volume)
		lines = append(lines,
			fmt.Sprintln(d.pvc, d.node, d.lineage, d.isComplete, d.isGivenUp, d.isScaledIn),
			fmt.Sprintln(volume.Spec.ClaimRef.UID, volume.Spec.PersistentVolumeReclaimPolicy, volume.Annotations[v1alpha1.AnnotationCopies]),
		)
		for key := range d.keys {
			holders[key] += fmt.Sprint(i, " ")
		}
	}
	return append(lines, slices.Compact(slices.Sorted(maps.Values(holders)))...)
}
