//go:build integration

package maintenance

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
)

func TestKarpenterIsKeptFromTheDiskOfAStoppedPod(t *testing.T) {
	w := newWorld(t)
	w.node("n1")
	w.editNode("n1", func(n *corev1.Node) {
		n.Labels = map[string]string{nodestate.LabelKarpenterPool: "default", corev1.LabelHostname: n.Name}
	})
	w.runs(0, "n1")
	w.hasLocalDisk(0, "n1")
	isKept := func() bool {
		_, err := w.c.keepFromAutoscaler(t.Context(), kube.Request("", w.name("n1")))
		require.NoError(t, err)
		return nodestate.IsKeptFromAutoscaler(w.getNode("n1"))
	}
	require.False(t, isKept())

	w.kill(0)
	require.True(t, isKept())
	require.Contains(t, nodestate.LocalDisksOf(w.getNode("n1")).Reason, "/data-db-0 is on this node's disk")

	w.starts(0, "n1")
	require.False(t, isKept())
}

// No Node remembers these disks, and no StatefulPod leads to them.
func TestAutoscalerIsKeptFromASetAtZero(t *testing.T) {
	begin := func(t *testing.T, ofAutoscaler func(*corev1.Node)) *world {
		w := newWorld(t)
		require.NoError(t, w.Delete(t.Context(), w.set)) // templates cannot be added
		w.set = wrap.LiStatefulSet(w.ns, "db").Obj()
		w.set.Spec.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data", Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}}
		require.NoError(t, w.Create(t.Context(), w.set))
		w.node("n1")
		w.editNode("n1", func(n *corev1.Node) {
			n.Labels = map[string]string{corev1.LabelHostname: n.Name}
			ofAutoscaler(n)
		})
		w.runs(0, "n1")
		w.hasLocalDisk(0, "n1")
		return w
	}
	scaleToZero := func(w *world) {
		w.kill(0)
		require.NoError(w, w.Delete(w.Context(), w.statefulPod(0)))
	}
	awaitAnnotation := func(w *world, key string) {
		wait.For(w.T, key, func() bool { return w.getNode("n1").Annotations[key] == "true" })
	}
	t.Run("scaled before the operator starts", func(t *testing.T) {
		w := begin(t, func(n *corev1.Node) { n.Labels[nodestate.LabelKarpenterPool] = "default" })
		scaleToZero(w)
		w.run(w.clock)
		awaitAnnotation(w, "karpenter.sh/do-not-disrupt")
	})
	t.Run("cluster-autoscaler sets no taint", func(t *testing.T) {
		w := begin(t, func(n *corev1.Node) { n.Spec.ProviderID = "example://n1" })
		w.run(w.clock)
		scaleToZero(w)
		awaitAnnotation(w, "cluster-autoscaler.kubernetes.io/scale-down-disabled")
	})
}

// hasLocalDisk gives a pod the PVC data-db-0 on a local PV.
func (w *world) hasLocalDisk(index int32, node string) {
	const pvc = "data-db-0"
	onNode := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{w.name(node)}}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: w.name(node)}, Spec: corev1.PersistentVolumeSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Capacity:    corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")},
		Local:       &corev1.LocalVolumeSource{Path: "/data"},
		ClaimRef:    &corev1.ObjectReference{Namespace: w.ns, Name: pvc},
		NodeAffinity: &corev1.VolumeNodeAffinity{
			Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{onNode}}}},
		},
	}}
	require.NoError(w, w.Create(w.Context(), volume))
	w.Cleanup(func() { require.NoError(w, w.Delete(context.Background(), volume)) })
	volume.Status.Phase = corev1.VolumeBound
	require.NoError(w, w.Status().Update(w.Context(), volume))
	s := w.statefulPod(index)
	s.Status.LocalClaims = []string{pvc}
	require.NoError(w, w.Status().Update(w.Context(), s))
}
