package inprocess

import (
	"testing"

	"github.com/stretchr/testify/require"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestNudge(t *testing.T) {
	// catchUp lets a step wait for a member that is behind, which then catches up.
	catchUp := func(t *testing.T, o Options) {
		c := newCluster(t, 3)
		o.Clock = c.clock
		c.acm = c.acm.Sibling(o)
		c.behind[1] = true
		c.collect()
		c.wait(2, acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT)
		c.ask(3)
		c.behind[1] = false
		c.collect()
	}
	into := func(calls *[]string) func(namespace, application, cause string) {
		return func(namespace, application, cause string) {
			*calls = append(*calls, namespace+"/"+application+": "+cause)
		}
	}

	t.Run("is told what Notify is told", func(t *testing.T) {
		var notified, nudged []string
		catchUp(t, Options{Notify: into(&notified)})
		catchUp(t, Options{Nudge: into(&nudged)})
		require.NotEmpty(t, notified)
		require.Equal(t, notified, nudged)
	})

	t.Run("gives way to Notify", func(t *testing.T) {
		var notified, nudged []string
		catchUp(t, Options{Notify: into(&notified), Nudge: into(&nudged)})
		require.NotEmpty(t, notified)
		require.Empty(t, nudged)
	})
}
