package statefulpod

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/session"
)

// failingLister is a reader whose lists fail.
type failingLister struct{ client.Reader }

func (failingLister) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return errors.New("connection reset")
}

func TestCheckPDBRefusal(t *testing.T) {
	t.Run("reports a failed list of PDBs", func(t *testing.T) {
		c := &Controller{deps: kube.Deps{Live: failingLister{}}}
		err := c.checkPDBRefusal(t.Context(), plan.Input{Pod: &corev1.Pod{}, StatefulPod: &v1alpha1.StatefulPod{}})
		var refused evictionRefused
		require.ErrorAs(t, err, &refused)
		require.Contains(t, refused.reason.Message, "connection reset")
		require.Equal(t, session.Refused, kube.OutcomeOf(err))
	})
}
