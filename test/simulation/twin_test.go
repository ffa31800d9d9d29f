package simulation

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"assent.dev/assent/operator/api/v1alpha1"
)

// ordinaryEdit is something that happens to a set in any week.
type ordinaryEdit struct {
	name  string
	write func(*manifest)
	// happen is for what no manifest says.
	happen func(*twin)
}

var (
	newImage    = ordinaryEdit{name: "image", write: func(m *manifest) { m.template.Spec.Containers[0].Image = "db:v2" }}
	lostNode    = ordinaryEdit{name: "a lost node", happen: func(w *twin) { w.remove(w.ctx, "n0") }}
	retiredNode = ordinaryEdit{name: "a retired node", happen: func(w *twin) { w.retire("n1") }}
)

// ordinaryEdits has the sizes first, so that the configuration of the same edit lists the new size.
var ordinaryEdits = []ordinaryEdit{
	{name: "more pods", write: func(m *manifest) { m.replicas += 2 }},
	{name: "fewer pods", write: func(m *manifest) { m.replicas-- }},
	{name: "configuration", write: func(m *manifest) {
		m.template.Annotations["checksum"] = "new"
		m.listServers()
	}},
	newImage,
	{name: "resources", write: func(m *manifest) {
		m.template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")}
	}},
	lostNode,
	retiredNode,
}

// play starts the set, and applies the edits at once. It reports whether the set ends healthy.
func (w *twin) play(edits ...ordinaryEdit) bool {
	w.start()
	for _, e := range edits {
		if e.write != nil {
			e.write(w.manifest)
		}
	}
	w.apply()
	for _, e := range edits {
		if e.happen != nil {
			e.happen(w)
		}
	}
	return w.ends()
}

// TestTwins applies each ordinary edit, and each pair of them, to a LiStatefulSet and to a plain StatefulSet. Where that ends healthy, the
// LiStatefulSet ends too, or waits with all members up and a way out. Elsewhere it may lack only the member of a lost node.
//
// Policies, disks and identities take turns, unless ASSENT_MISFORTUNES is all.
func TestTwins(t *testing.T) {
	type variant struct {
		policy     string
		localDisks bool
		identity   v1alpha1.IdentityMode
	}
	var variants []variant
	for _, identity := range []v1alpha1.IdentityMode{"", v1alpha1.IdentityIndex} {
		for _, localDisks := range []bool{false, true} {
			for _, policy := range []string{byMajority, byPrimary, byShards} {
				variants = append(variants, variant{policy, localDisks, identity})
			}
		}
	}
	turn := 0
	for a, first := range ordinaryEdits {
		for _, second := range ordinaryEdits[a:] {
			edits := slices.CompactFunc([]ordinaryEdit{first, second}, func(x, y ordinaryEdit) bool { return x.name == y.name })
			turn++
			for n, v := range variants {
				if os.Getenv("ASSENT_MISFORTUNES") != "all" && n != turn%len(variants) {
					continue
				}
				t.Run(fmt.Sprintf("%s and %s/%+v", first.name, second.name, v), func(t *testing.T) {
					t.Parallel()
					own := newTwin(t, v.policy)
					own.localDisks = v.localDisks
					own.identity = v.identity
					if own.play(edits...) {
						return
					}
					own.requireWayOut()
					plain := newTwin(t, "")
					plain.localDisks = v.localDisks
					down := own.downMembers()
					if !plain.play(edits...) && own.machine("n0") == nil {
						down = slices.DeleteFunc(down, func(index int32) bool { return index == 0 })
					}
					require.Empty(t, down, own.Tail(60))
				})
			}
		}
	}
}

// requireWayOut requires that the set's status names a cause and a command, and returns the cause.
func (w *twin) requireWayOut() *v1alpha1.RootCause {
	w.t.Helper()
	cause := w.set().Status.Cause
	require.NotNil(w.t, cause, w.Tail(60))
	w.t.Logf("it waits with %s: %s", cause.Code, cause.Message)
	require.NotEmpty(w.t, cause.WaysOut, w.Tail(60))
	return cause
}

// requireHeld requires that the set waits with all members up, and that its cause says so.
func (w *twin) requireHeld(why string) {
	w.t.Helper()
	require.False(w.t, w.ends())
	require.Empty(w.t, w.downMembers(), w.Tail(60))
	require.Contains(w.t, w.requireWayOut().Message, why)
}

// podChanges returns how the operator has created and deleted Pods since that line of the log, as "+db-3 -db-2".
func (w *twin) podChanges(since int) string {
	var changes []string
	for _, line := range w.log[since:] {
		for verb, sign := range map[string]string{" create Pod/": "+", " delete Pod/": "-"} {
			if actor, pod, found := strings.Cut(line, verb); found && strings.Contains(actor, "operator") {
				changes = append(changes, sign+strings.Fields(pod)[0])
			}
		}
	}
	return strings.Join(changes, " ")
}

func TestOneEdit(t *testing.T) {
	t.Run("new pods come before restarts", func(t *testing.T) {
		w := newTwin(t, byMajority)
		w.start()
		since := len(w.log)
		w.manifest.replicas = 5
		w.manifest.listServers()
		w.apply()
		require.True(t, w.ends(), w.Tail(60))
		require.Regexp(t, `^\+db-[34] \+db-[34] -db-2`, w.podChanges(since))
	})
	t.Run("removals come before restarts", func(t *testing.T) {
		w := newTwin(t, byPrimary)
		w.manifest.replicas = 5
		w.start()
		since := len(w.log)
		w.manifest.replicas = 3
		w.manifest.template.Spec.Containers[0].Image = "db:v2"
		w.apply()
		require.True(t, w.ends(), w.Tail(60))
		require.Regexp(t, `^-db-4 -db-3 -db-2 \+db-2`, w.podChanges(since))
	})
	t.Run("a held scale-in of an earlier edit holds no update", func(t *testing.T) {
		w := newTwin(t, byShards)
		w.start()
		w.manifest.replicas = 2
		w.apply()
		require.False(t, w.ends(), "db-2 has shards")
		w.manifest.template.Spec.Containers[0].Image = "db:v2"
		w.apply()
		w.ends()
		require.Equal(t, "db:v2", w.pod("db-0").Spec.Containers[0].Image, w.Tail(60))
	})
	t.Run("replicas alone can be taken back until they are reached", func(t *testing.T) {
		w := newTwin(t, byShards)
		w.start()
		w.manifest.replicas = 4
		w.apply()
		require.True(t, w.ends(), w.Tail(60))
		require.Nil(t, w.set().Status.PreviousSpec)
		w.manifest.replicas = 2
		w.apply()
		require.False(t, w.ends(), "db-2 has shards")
		require.EqualValues(t, 4, w.set().Status.PreviousSpec.Replicas)
	})
	t.Run("new pods that fail stop no member", func(t *testing.T) {
		w := newTwin(t, byMajority)
		w.start()
		w.manifest.replicas = 5
		w.manifest.template.Spec.Containers[0].Image = "db:broken"
		w.apply()
		require.False(t, w.ends())
		require.Empty(t, w.downMembers())
		require.Contains(t, fmt.Sprint(w.requireWayOut().WaysOut), "and to 3 pods")
		require.EqualValues(t, 3, w.set().Status.PreviousSpec.Replicas)

		w.manifest.template.Spec.Containers[0].Image = "db:v2"
		w.apply()
		require.True(t, w.ends(), w.Tail(60))
		require.Nil(t, w.set().Status.PreviousSpec)
	})
}

func TestOneEditOfAGuardedSet(t *testing.T) {
	ctx, w := t.Context(), begin(t, 1, "default")
	w.createGuarded(ctx, 35, nil)
	w.settle(ctx, t, patience)
	set := w.guarded.set().DeepCopy()
	set.Spec.Replicas = new(int32(5))
	set.Spec.Template.Spec.Containers[0].Image = "db:broken"
	w.nodes.must(w.user.Update(ctx, set))
	w.quiet(ctx, t)
	require.EqualValues(t, 3, w.set().Status.PreviousSpec.Replicas, w.Tail(40))
}

// sharingNodes returns three members with local disks and a required spread on three nodes, of which n1 is lost.
func sharingNodes(t *testing.T) *twin {
	w := newTwin(t, byPrimary)
	w.localDisks = true
	for n := 3; n < machines; n++ {
		w.remove(w.ctx, fmt.Sprint("n", n))
	}
	w.manifest.spreadOverNodes()
	w.start()
	w.remove(w.ctx, "n1")
	return w
}

func TestWayBack(t *testing.T) {
	t.Run("a replacement waits for the successor of a lost node", func(t *testing.T) {
		w := sharingNodes(t)
		w.ends()
		w.addMachine(w.ctx, "n3", "b")
		require.True(t, w.ends(), w.Tail(60))
		w.manifest.template.Spec.Containers[0].Image = "db:v2"
		w.apply()
		require.True(t, w.ends(), w.Tail(60))
	})
	t.Run("members that share a node stay until their spread allows it", func(t *testing.T) {
		w := sharingNodes(t)
		w.ends()
		w.Clock.Step(stuckAfter * 15)
		require.True(t, w.ends(), w.Tail(60))
		w.addMachine(w.ctx, "n3", "b")
		w.manifest.template.Spec.Containers[0].Image = "db:v2"
		w.apply()
		require.False(t, w.ends())
		require.Empty(t, w.downMembers())
		require.Contains(t, w.requireWayOut().Message, "would exceed maxSkew 1")

		w.manifest.template.Spec.TopologySpreadConstraints[0].WhenUnsatisfiable = corev1.ScheduleAnyway
		w.apply()
		require.True(t, w.ends(), w.Tail(60))
	})
	for name, localDisks := range map[string]bool{"a pod stays with its disk until that node fits": true, "another pod may wait for an autoscaler": false} {
		t.Run(name, func(t *testing.T) {
			w := newTwin(t, byMajority)
			w.localDisks = localDisks
			w.start()
			w.manifest.template.Spec.NodeSelector = map[string]string{"pool": "new"}
			w.manifest.template.Spec.Containers[0].Image = "db:v2"
			w.apply()
			require.False(t, w.ends())
			require.Equal(t, localDisks, len(w.downMembers()) == 0)
			require.Equal(t, "pod.unschedulable", w.requireWayOut().Code)
			for _, node := range objects[*corev1.Node](w.World, nodeKind) {
				w.machineEdit(w.ctx, node.Name, "joins the pool", func(n *corev1.Node) { n.Labels["pool"] = "new" })
			}
			require.True(t, w.ends(), w.Tail(60))
		})
	}
	onCordonedNode := func(t *testing.T) *twin {
		w := newTwin(t, byMajority)
		w.localDisks = true
		w.start()
		w.machineEdit(w.ctx, "n1", "is cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true })
		newImage.write(w.manifest)
		w.apply()
		w.requireHeld("cordoned")
		return w
	}
	t.Run("a pod stays with its disk on a cordoned node", func(t *testing.T) {
		w := onCordonedNode(t)
		w.machineEdit(w.ctx, "n1", "is open", func(n *corev1.Node) { n.Spec.Unschedulable = false })
		require.True(t, w.ends(), w.Tail(60))
	})
	t.Run("the drain of that node goes on", func(t *testing.T) {
		w := onCordonedNode(t)
		held := w.pod("db-1").UID
		w.evict(w.ctx, "db-1")
		w.ends()
		require.True(t, w.pod("db-1") == nil || w.pod("db-1").UID != held, w.Tail(60))
	})
	t.Run("a pod stays until a neighbor makes room", func(t *testing.T) {
		cpus := func(n string) corev1.ResourceList {
			return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(n)}
		}
		w := newTwin(t, byMajority)
		w.localDisks = true
		w.start()
		node := w.pod("db-1").Spec.NodeName
		sized := w.machine(node).DeepCopy()
		sized.Status.Allocatable = cpus("64")
		w.nodes.must(w.user.Status().Update(w.ctx, sized))
		neighbor := &corev1.Pod{Namespace: "other", Name: "batch", Annotations: map[string]string{annotationServers: "0"}}
		neighbor.Spec = corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "batch"}}}
		neighbor.Spec.Containers[0].Resources.Requests = cpus("40")
		w.nodes.must(w.user.Create(w.ctx, neighbor))
		w.manifest.template.Spec.Containers[0].Resources.Requests = cpus("30")
		newImage.write(w.manifest)
		w.apply()
		w.requireHeld("other pods leave 24")
		w.nodes.must(w.user.Delete(w.ctx, neighbor))
		require.True(t, w.ends(), w.Tail(60))
	})
	for _, localDisks := range []bool{false, true} {
		t.Run(fmt.Sprint("a pod stays until the template's PVC exists, local disks ", localDisks), func(t *testing.T) {
			w := newTwin(t, byMajority)
			w.localDisks = localDisks
			w.start()
			w.manifest.template.Spec.Volumes = []corev1.Volume{{Name: "shared", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "nope"}}}
			newImage.write(w.manifest)
			w.apply()
			w.requireHeld("PVC nope, which does not exist")
			first := w.pod("db-2").UID
			w.nodes.must(w.user.Create(w.ctx, &corev1.PersistentVolumeClaim{Namespace: w.set().Namespace, Name: "nope"}))
			w.ends()
			require.NotEqual(t, first, w.pod("db-2").UID, w.Tail(60))
		})
	}
	t.Run("no update stops a pod on the disk of a retired node", func(t *testing.T) {
		w := newTwin(t, byShards)
		w.localDisks = true
		w.identity = v1alpha1.IdentityIndex
		require.False(t, w.play(newImage, retiredNode), "db-1 has shards")
		require.Empty(t, w.downMembers(), w.Tail(60))
	})
	t.Run("a lost member does not wait for the move of another", func(t *testing.T) {
		w := newTwin(t, byPrimary)
		w.localDisks = true
		require.True(t, w.play(retiredNode, lostNode), w.Tail(60))
	})
	for replicas, stays := range map[int32]bool{3: true, 5: false} {
		t.Run(fmt.Sprintf("a voter of %d that nobody removes", replicas), func(t *testing.T) {
			w := newTwin(t, byMajority)
			w.localDisks = true
			w.identity = v1alpha1.IdentityIndex
			w.app.keepsMembers = true
			w.manifest.replicas = replicas
			w.start()
			w.retire("n1")
			w.ends()
			require.Empty(t, w.downMembers(), w.Tail(60))
			require.Equal(t, stays, w.pod("db-1") != nil, w.Tail(60))
			if stays {
				cause := w.requireWayOut()
				require.Regexp(t, "^db-1 stays, since its replacement .*4 voters.*agent", cause.Message)
				require.Equal(t, v1alpha1.WaitingDoesNotHelp, cause.Waiting)
				require.Contains(t, cause.WaysOut[0].Does, "call the maintenance of node n1 off")
				w.mark(w.ctx, "n1", "")
				require.True(t, w.ends(), w.Tail(60))
			}
		})
	}
}
