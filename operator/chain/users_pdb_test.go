//go:build integration

package chain

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
)

func TestUsersPDB(t *testing.T) {
	t.Parallel()
	for name, spec := range map[string]policyv1.PodDisruptionBudgetSpec{
		"maxUnavailable": {MaxUnavailable: new(intstr.FromInt32(1))},
		"percentage":     {MinAvailable: new(intstr.FromString("60%"))},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, kubernetesControllers)
			w.accounts()
			w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(3).Edit(func(s *v1alpha1.LiStatefulSetSpec) {
				s.Eviction = &v1alpha1.Eviction{PDB: v1alpha1.PDBNone}
			}))
			w.rest()
			spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelSet: "db"}}
			require.NoError(t, w.Create(t.Context(), &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "chart"}, Spec: spec}))
			status := func() string {
				b := &policyv1.PodDisruptionBudget{}
				require.True(t, w.get("chart", b))
				return fmt.Sprintf("%d of %d, %d may go", b.Status.CurrentHealthy, b.Status.ExpectedPods, b.Status.DisruptionsAllowed)
			}
			withoutOperator := func(want string) {
				wait.Value(t, want, status, func(have string) bool { return have == want })
			}
			withOperator := func(want string) {
				w.eventually(want, func() bool { return status() == want })
				w.rest()
			}
			w.awaitKnownOwners("chart")
			withoutOperator("3 of 0, 0 may go")
			withOperator("3 of 3, 1 may go")

			w.kill("db-2")
			withoutOperator("2 of 3, 0 may go")
			withOperator("3 of 3, 1 may go")
			w.kill("db-0")
			withoutOperator("2 of 0, 0 may go")
			withOperator("3 of 3, 1 may go")

			w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.Replicas, s.ReservedIndices = new(int32(4)), []int32{0} })
			w.rest()
			withOperator("4 of 4, 1 may go")
		})
	}
}

// awaitKnownOwners waits until the disruption controller can read the scale of a StatefulPod. It discovers a new CRD within 30 s, and
// retries a failed PDB only when that changes: see failSafe in Kubernetes' pkg/controller/disruption.
func (w *world) awaitKnownOwners(pdb string) {
	tries := 0
	wait.NoError(w, "a PDB that the disruption controller has counted", func() error {
		b := &policyv1.PodDisruptionBudget{}
		require.True(w, w.get(pdb, b))
		if b.Status.CurrentHealthy > 0 {
			return nil
		}
		tries++
		before := client.MergeFrom(b.DeepCopy())
		metav1.SetMetaDataAnnotation(&b.ObjectMeta, "tries", strconv.Itoa(tries))
		require.NoError(w, w.Patch(w.Context(), b, before))
		return fmt.Errorf("its status is %+v", b.Status)
	})
}
