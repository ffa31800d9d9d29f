package maintain

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/plan/upgrade"
)

func TestCancelNamesOnlyTakenNodes(t *testing.T) {
	for stage, want := range map[upgrade.Stage]string{
		upgrade.Pending:  "",
		upgrade.Emptying: "n1 is given back",
		upgrade.Done:     "",
	} {
		t.Run(string(stage), func(t *testing.T) {
			u, l, _ := heldLease(t)
			var out strings.Builder
			u.Out = &out
			n := &corev1.Node{}
			require.NoError(t, u.Client.Get(t.Context(), client.ObjectKey{Name: "n1"}, n))
			require.NoError(t, l.abandonNode(t.Context(), newProgress(u), n, upgrade.Record{}, stage))
			_, said, _ := strings.Cut(strings.TrimSpace(out.String()), "  ") // after the time
			require.Equal(t, want, said)
		})
	}
}
