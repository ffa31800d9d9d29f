package takeover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// swappedSet is a cluster with the set db. It imitates the operator, the kubelet and the PV controller.
type swappedSet struct {
	*testing.T
	client.Client
	approves, stopsPods bool
	// journal is set once the set counts as deleted.
	journal *journal
}

// newSwappedSet has a StatefulPod for each spec, and the PVCs of those and of the other names. Each PVC has the PV pv-<its name>.
func newSwappedSet(t *testing.T, specs []string, otherPVCs ...string) *swappedSet {
	scheme := runtime.NewScheme()
	require.NoError(t, errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	c := &swappedSet{T: t, approves: true, stopsPods: true}
	set := withSet().set
	objects := []client.Object{set}
	pvcs := otherPVCs
	for _, spec := range specs {
		s := edit(&v1alpha1.StatefulPod{}, "{metadata: {ownerReferences: [{uid: u}]}, spec: {state: Running, claims: [{name: data}], "+spec+"}}")
		s.Name = v1alpha1.PodName("db", s.Spec.Index, s.Spec.Incarnation)
		s.Labels = identityLabels(set, s.Spec.Index)
		objects = append(objects, s)
		pvcs = append(pvcs, spodstate.PVCName(s, "data"))
	}
	for _, name := range pvcs {
		objects = append(objects,
			edit(&corev1.PersistentVolumeClaim{}, fmt.Sprintf("{metadata: {name: %s, uid: u-%[1]s}, spec: {volumeName: pv-%[1]s}}", name)),
			edit(&corev1.PersistentVolume{}, fmt.Sprintf("{metadata: {name: pv-%s}, spec: {claimRef: {name: %[1]s, uid: u-%[1]s}}}", name)))
	}
	c.Client = fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(&v1alpha1.StatefulPod{}).Build()
	c.react()
	return c
}

func (c *swappedSet) view() *view {
	v, err := readView(c.Context(), c, "", "db")
	require.NoError(c, err)
	// The fake client stores no grace period.
	for i := range v.pods.Items {
		if pod := &v.pods.Items[i]; pod.DeletionTimestamp != nil && !c.stopsPods {
			pod.DeletionGracePeriodSeconds = new(int64(30))
		}
	}
	return v
}

// volumes returns the name of each PV's PVC, by the name of the PV.
func (c *swappedSet) volumes() map[string]string {
	list := &corev1.PersistentVolumeList{}
	require.NoError(c, c.List(c.Context(), list))
	pvcs := map[string]string{}
	for i := range list.Items {
		pvcs[list.Items[i].Name] = list.Items[i].Spec.ClaimRef.Name
	}
	return pvcs
}

func (c *swappedSet) react() {
	v := c.view()
	volumes := c.volumes()
	for _, name := range volumes {
		require.NotNil(c, findByName(v.pvcs.Items, name), "the PV of %s would be Released", name)
	}
	for _, pvc := range v.pvcs.Items {
		switch {
		case volumes[pvc.Spec.VolumeName] == pvc.Name:
			pvc.Status.Phase = corev1.ClaimBound
		case isBound(&pvc):
			pvc.Status.Phase = corev1.ClaimLost
		}
		require.NoError(c, c.Status().Update(c.Context(), &pvc))
	}
	for _, s := range v.statefulPods.Items {
		c.runPod(v, &s, volumes)
	}
}

func (c *swappedSet) runPod(v *view, s *v1alpha1.StatefulPod, volumes map[string]string) {
	pod := findByName(v.pods.Items, s.Name)
	restart := v.set.Spec.Restart
	pvc := findByName(v.pvcs.Items, spodstate.PVCName(s, "data"))
	require.NotNil(c, pvc, "the operator would create an empty PVC for %s", s.Name)
	runs := pod != nil && pod.DeletionTimestamp == nil && volumes[pvc.Spec.VolumeName] == pvc.Name
	before := s.DeepCopy()
	s.Status.Available = runs
	require.NoError(c, c.Status().Patch(c.Context(), s, client.MergeFrom(before)))
	switch {
	case pod == nil && s.Spec.State == v1alpha1.Running:
		pod = edit(&corev1.Pod{}, "spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: "+pvc.Name+"}}]}")
		pod.ObjectMeta = metav1.ObjectMeta{Name: s.Name, Labels: s.Labels, UID: types.UID(s.Name + "." + s.ResourceVersion)}
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(s, v1alpha1.GroupVersion.WithKind("StatefulPod"))}
		require.NoError(c, c.Create(c.Context(), pod))
	case c.approves && restart != nil && slices.Contains(restart.Indices, s.Spec.Index) && s.Spec.Restart != restart.ID:
		s.Spec.Restart = restart.ID
		require.NoError(c, errors.Join(c.Update(c.Context(), s), c.Delete(c.Context(), pod)))
	}
}

// runUntil renames pods until the condition holds, or only waiting is left. Each step is interrupted after one write.
// It returns what the last step waits for.
func (c *swappedSet) runUntil(done func() bool) (waitsFor string) {
	const patience = 3
	for idle := 0; idle < patience && !done(); idle++ {
		v := c.view()
		s := continueRestart(v)
		if s.isZero() {
			s = beginRestart(v)
		}
		if c.journal != nil {
			v.journal = c.journal
			s = renameScaledInPVCs(v)
		}
		waitsFor = s.waitsFor
		for _, w := range s.writes {
			before := c.volumes()
			require.NoError(c, w.do(c.Context(), c), w.what)
			// Only the write of a PV may change nothing.
			if !strings.Contains(w.what, "PersistentVolume ") || fmt.Sprint(before) != fmt.Sprint(c.volumes()) {
				idle = -1
				break
			}
		}
		c.react()
		isUp := func(p corev1.Pod) bool { return p.DeletionTimestamp == nil }
		require.LessOrEqual(c, len(slices.DeleteFunc(c.view().pods.Items, isUp)), 1, "pods are renamed one at a time")
	}
	return waitsFor
}

func (c *swappedSet) run() (waitsFor string) { return c.runUntil(func() bool { return false }) }

// requireNames checks the names of the Pods, and that each has a StatefulPod, runs and has no finalizer.
func (c *swappedSet) requireNames(want ...string) {
	v := c.view()
	require.Len(c, v.statefulPods.Items, len(want))
	var names []string
	for _, pod := range kube.Objects(v.pods.Items) {
		names = append(names, pod.GetName())
		require.Empty(c, pod.GetFinalizers())
		require.True(c, findByName(v.statefulPods.Items, pod.GetName()).Status.Available)
	}
	require.Equal(c, want, names)
}

func TestRename(t *testing.T) {
	oneSwap := []string{"index: 1", "index: 2, incarnation: 1"}
	for name, c := range map[string]struct {
		specs, otherPVCs []string
		want             map[string]string
	}{
		"one swap": {oneSwap, nil, map[string]string{"pv-data-db-1": "data-db-1", "pv-data-db-2-i1": "data-db-2"}},
		"two swaps, and a kept PVC in the way": {
			[]string{"index: 1, incarnation: 3", "index: 2, incarnation: 1, hostname: db-2"}, []string{"data-db-1", "data-db-1-i2"},
			map[string]string{"pv-data-db-1": "data-db-1-old-u-data-d", "pv-data-db-1-i2": "data-db-1-i2", "pv-data-db-1-i3": "data-db-1", "pv-data-db-2-i1": "data-db-2"},
		},
		"reattached PVCs": {
			[]string{"index: 1, incarnation: 1, claimsFrom: db-1", "index: 2, incarnation: 2, claimsFrom: db-2-i1"}, nil,
			map[string]string{"pv-data-db-1": "data-db-1", "pv-data-db-2-i1": "data-db-2"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			set := newSwappedSet(t, c.specs, c.otherPVCs...)
			require.Empty(t, set.run())
			set.requireNames("db-1", "db-2")
			require.Equal(t, c.want, set.volumes())
			require.Len(t, set.view().pvcs.Items, len(c.want))
		})
	}
	t.Run("the PV stays until the policy approves and the pod has stopped", func(t *testing.T) {
		set := newSwappedSet(t, oneSwap)
		before := set.volumes()
		set.approves = false
		set.stopsPods = false
		require.Contains(t, set.run(), "the policy to approve the restart of db-2-i1")
		set.approves = true
		require.Equal(t, "pod db-2-i1 to stop", set.run())
		require.Equal(t, before, set.volumes())
	})
	t.Run("after a withdrawal the pod returns, and the next run renames it", func(t *testing.T) {
		set := newSwappedSet(t, oneSwap)
		set.approves = false
		set.run()
		require.NoError(t, (&move{Options: Options{Client: set, Name: "db"}}).withdrawRename(t.Context()))
		set.approves = true
		for range 3 {
			set.react()
		}
		set.requireNames("db-1", "db-2-i1")
		require.Len(t, set.view().pvcs.Items, 2, "no Pending PVC is left in the way of a later pod")
		require.Empty(t, set.run())
		set.requireNames("db-1", "db-2")
	})
	t.Run("the finalizer is removed after the PV has moved", func(t *testing.T) {
		set := newSwappedSet(t, oneSwap)
		set.runUntil(func() bool { return set.volumes()["pv-data-db-2-i1"] == "data-db-2" })
		require.NoError(t, removeFinalizer(findByName(set.view().pods.Items, "db-2-i1"))[0].do(t.Context(), set))
		require.Empty(t, set.run())
		set.requireNames("db-1", "db-2")
	})
	t.Run("a pod that another Operation stops is let go", func(t *testing.T) {
		set := newSwappedSet(t, oneSwap)
		before := set.volumes()
		set.approves = false
		set.run()
		v := set.view()
		s := findByName(v.statefulPods.Items, "db-2-i1")
		s.Spec.State = v1alpha1.Stopped
		require.NoError(t, errors.Join(set.Update(t.Context(), s), set.Delete(t.Context(), findByName(v.pods.Items, s.Name))))
		require.Contains(t, set.run(), "pod db-2-i1 to be available")
		require.Len(t, set.view().pods.Items, 1)
		require.Len(t, set.view().pvcs.Items, 2)
		require.Equal(t, before, set.volumes())
	})
}

// leftByScaleIn labels the PVC as that of a pod of index 2.
func (c *swappedSet) leftByScaleIn(pvc string, incarnation int, annotations map[string]string) {
	v := c.view()
	left := findByName(v.pvcs.Items, pvc)
	left.Labels = mergeMaps(identityLabels(v.set, 2), map[string]string{v1alpha1.LabelIncarnation: fmt.Sprint(incarnation)})
	left.Annotations = annotations
	require.NoError(c, c.Update(c.Context(), left))
}

func TestRenameAfterScaleIn(t *testing.T) {
	const kept = "data-db-2-old-u-data-d"
	pvcs := []string{"data-db-2", "data-db-2-i1", "data-db-2-i2"}
	for name, c := range map[string]struct {
		specs []string
		// calledOff are the PVCs of replacements that were never available.
		calledOff []string
		// want has the new names of pvcs.
		want []string
	}{
		"the last swap has the data": {[]string{"index: 1"}, nil, []string{kept, "data-db-2-i1", "data-db-2"}},
		"no pod is left":             {nil, nil, []string{kept, "data-db-2-i1", "data-db-2"}},
		"one swap was called off":    {nil, pvcs[2:], []string{kept, "data-db-2", "data-db-2-i2"}},
		"all swaps were called off":  {nil, pvcs[1:], pvcs},
	} {
		t.Run(name, func(t *testing.T) {
			set := newSwappedSet(t, c.specs, pvcs...)
			for incarnation, pvc := range pvcs {
				var annotations map[string]string
				if slices.Contains(c.calledOff, pvc) {
					annotations = map[string]string{v1alpha1.AnnotationFilling: "true"}
				}
				set.leftByScaleIn(pvc, incarnation, annotations)
			}
			require.Empty(t, set.run())
			withData := pvcs[len(pvcs)-1-len(c.calledOff)]
			require.Equal(t, withData, set.volumes()["pv-"+withData], "a scale-out of the running set must find its PVC")
			set.journal = &journal{ScaledIn: scaledInData(set.view())}
			require.Empty(t, set.run())
			for i, pvc := range pvcs {
				require.Equal(t, c.want[i], set.volumes()["pv-"+pvc])
			}
			require.Len(t, set.view().pvcs.Items, len(pvcs)+len(c.specs))
		})
	}
	t.Run("a pod is scaled in after its rename", func(t *testing.T) {
		set := newSwappedSet(t, []string{"index: 2, incarnation: 2"}, "data-db-2-i1")
		set.leftByScaleIn("data-db-2-i1", 1, nil)
		require.Empty(t, set.run())
		require.NoError(t, set.Delete(t.Context(), findByName(set.view().statefulPods.Items, "db-2")))
		set.journal = &journal{ScaledIn: scaledInData(set.view())}
		require.Empty(t, set.run())
		require.Equal(t, "data-db-2", set.volumes()["pv-data-db-2-i2"])
	})
}

func withSwappedPod() *view {
	v := withSet()
	edit(&v.statefulPods.Items[1], "{metadata: {name: db-2-i1}, spec: {incarnation: 1}}")
	edit(&v.pods.Items[1], "{metadata: {name: db-2-i1}, spec: {volumes: [{persistentVolumeClaim: {claimName: data-db-2-i1}}]}}")
	edit(&v.pvcs.Items[1], "{metadata: {uid: u}, spec: {volumeName: old}, status: {phase: Bound}}")
	add(&v.pvcs.Items, "{metadata: {name: data-db-2-i1}, spec: {volumeName: new}}")
	add(&v.pvcs.Items, `{metadata: {name: data-db-3-i1, labels: {assent.dev/set: db, assent.dev/index: "3", assent.dev/incarnation: "1"}}, spec: {volumeName: left}}`)
	return v
}

func TestCheckRename(t *testing.T) {
	v := withSwappedPod()
	v.set.Spec.Paused = v1alpha1.PausedAll
	j, notes := converted(t, giveBack{}, v)
	require.Equal(t, "All", j.StatefulSet.Annotations["assent.dev/paused"])
	for _, want := range []string{"db-2-i1 restarts as db-2", "hostname db-2-i1 becomes db-2", "keeps its data as data-db-2-old-u", "data-db-3-i1 becomes data-db-3"} {
		require.Contains(t, notes, want)
	}
	requireRefusals(t, giveBack{}, withSwappedPod, map[string]func(*view){
		"data-db-2-i1 has no volume yet":   func(v *view) { v.pvcs.Items[2].Spec.VolumeName = "" },
		"data-db-3-i1 has lost its volume": func(v *view) { v.pvcs.Items[3].Status.Phase = corev1.ClaimLost },
		"pod backup uses PVC data-db-2,": func(v *view) {
			add(&v.otherPods, "{metadata: {name: backup}, spec: {volumes: [{persistentVolumeClaim: {claimName: data-db-2}}]}}")
		},
	})
}
