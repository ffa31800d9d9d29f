//go:build integration && charts

package install_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each folder in CHARTS that has nine-pods.yaml is a chart, and that file has its values. Helm installs it, and kwok plays the pods.
func TestRenderedChartsRollByZone(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(os.Getenv("ASSENT_CHARTS"), "*", "nine-pods.yaml"))
	require.NoError(t, err)
	stories := map[string]func(*tenant){}
	for _, values := range files {
		chart := filepath.Dir(values)
		stories[filepath.Base(chart)] = func(u *tenant) {
			r := u.installInZones(chart, values)
			out := r.says(r.guardCommand(), done, "Rounds")
			var before []int
			if linesToCopy(out, "Before") == "" { // a recreated StatefulSet would undo the restart, and so roll again
				before = r.countRounds()
			}
			r.follows(out)
			after := r.countRounds()
			u.Logf("pods in each round: before %v, after %v", before, after)
			require.LessOrEqual(u, len(after), len(r.sets)+3, "a first pod for each set, and three zones")
		}
	}
	cp, c, _ := guarded(t)
	startPrograms(t, cp)
	tell(t, cp, c, stories)
}

var stoppingStep = regexp.MustCompile(`(?m)^deployment (\S+) (?:Granted|Acting)`)

// countRounds restarts all sets, and returns how many pods each round has taken. A finalizer keeps the pods of a round until the
// Operations show that round.
func (r *chartRelease) countRounds() (sizes []int) {
	setFinalizers := func(pod *corev1.Pod, list string) {
		require.NoError(r, r.tenant.c.Patch(r.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":`+list+`}}`))))
	}
	old := r.pods()
	for _, pod := range old {
		setFinalizers(pod, `["example.com/round"]`)
	}
	r.kubectl("rollout restart statefulset")
	for len(old) > 0 {
		var round []*corev1.Pod
		r.watches("the next round", r.state, func(state string) bool {
			var stopping, terminating []string
			for _, step := range stoppingStep.FindAllStringSubmatch(state, -1) {
				stopping = append(stopping, step[1])
			}
			round = nil
			for name, pod := range r.pods() {
				if pod.DeletionTimestamp != nil {
					terminating = append(terminating, name)
					round = append(round, pod)
				}
			}
			slices.Sort(stopping)
			slices.Sort(terminating)
			return len(round) > 0 && slices.Equal(stopping, terminating)
		})
		var names []string
		zones := map[string]bool{}
		for _, pod := range round {
			node := &corev1.Node{}
			require.NoError(r, r.tenant.c.Get(r.Context(), client.ObjectKey{Name: pod.Spec.NodeName}, node))
			zones[node.Labels[corev1.LabelTopologyZone]] = true
			names = append(names, pod.Name)
			delete(old, pod.Name)
			setFinalizers(pod, "null")
		}
		require.Len(r, zones, 1)
		sizes = append(sizes, len(round))
		r.Logf("round %d: %s", len(sizes), strings.Join(names, " "))
	}
	r.awaitsRollouts()
	return sizes
}
