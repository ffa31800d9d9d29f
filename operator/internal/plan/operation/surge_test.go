package operation

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
)

func TestSurgeObstacle(t *testing.T) {
	for name, c := range map[string]struct {
		replicas int32
		mode     v1alpha1.OnlyPodMode
		hold     string
		isHeld   bool
	}{
		"before the second instance": {1, v1alpha1.OnlyPodSurge, "", true},
		"beside the second instance": {2, v1alpha1.OnlyPodSurge, `{"code":"owner.busy","subject":"db-0"}`, true},
		"a hold on the other pod":    {2, v1alpha1.OnlyPodSurge, `{"code":"owner.busy","subject":"db-1"}`, false},
		"the team's own pair":        {2, v1alpha1.OnlyPodSurge, "", false},
		"no consent":                 {1, v1alpha1.OnlyPodStop, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := marked(nodestate.Temporary)
			w.leaveNode(v1alpha1.Disrupt)
			w.drainedBy(t, karpenterTaint, "karpenter")
			w.guarded().index("db").Spec.Maintenance[0].Emptied = true
			set := &w.Sets[0]
			set.Spec.Guards.Kind = "Policy"
			set.Spec.Guards.Owners = &[]metav1.OwnerReference{{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "db"}}
			set.Spec.Replicas = &c.replicas
			set.Spec.Disruption = &v1alpha1.Disruption{OnlyPod: c.mode}
			set.Annotations = map[string]string{v1alpha1.AnnotationSurge: c.hold}
			w.answerAll(approved)
			require.Equal(t, c.isHeld, len(granted(w.step())) == 0)
		})
	}
}
