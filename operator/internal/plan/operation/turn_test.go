package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestTurnStatusIsUrgent(t *testing.T) {
	with := func(code string) *v1alpha1.OperationStatus {
		if code == "" {
			return &v1alpha1.OperationStatus{}
		}
		return &v1alpha1.OperationStatus{Instances: []v1alpha1.InstanceStatus{{Reasons: []v1alpha1.Reason{{Code: code}}}}}
	}
	for change, want := range map[[2]string]bool{
		{"", "node.others"}: true, {"node.turn", "node.others"}: true, {"window.closed", "node.turn"}: true,
		{"node.others", "node.others"}: false, {"", "node.turn"}: false, {"acm.not_asked", "node.turn"}: false, {"node.turn", "cap.full"}: false,
	} {
		require.Equal(t, want, concernsTurn(with(change[0]), with(change[1])), change)
	}
}
