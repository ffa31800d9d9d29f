package policy

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestUnseenWarnings(t *testing.T) {
	setOf := func(application, policy string, visible metav1.ConditionStatus) v1alpha1.LiStatefulSet {
		set := v1alpha1.LiStatefulSet{Spec: v1alpha1.LiStatefulSetSpec{Application: application, Policy: policy}}
		if visible != "" {
			set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: visible, Message: "db-0:\nrefused"}}
		}
		return set
	}
	warnings := UnseenWarnings("trial", []v1alpha1.LiStatefulSet{
		setOf("seen", "trial", metav1.ConditionTrue), setOf("pods-only", "trial", ""), setOf("foreign", "other", metav1.ConditionFalse),
		setOf("blind", "trial", metav1.ConditionFalse), setOf("blind", "trial", metav1.ConditionFalse),
	})
	require.Equal(t, []string{"under mode Enforce, drains of blind may wait until the ACM sees its members: db-0: refused"}, warnings)
}
