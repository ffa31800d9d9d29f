package simulation

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/inprocess"
	"assent.dev/assent/operator/api/v1alpha1"
)

// refused is what people read on a set of its policy.
func (w *World) refused(name string) string {
	if c := meta.FindStatusCondition(w.setNamed(name).Status.Conditions, v1alpha1.ConditionPolicyAccepted); c != nil {
		return c.Message
	}
	return ""
}

func TestAPolicyThatIsRefusedWhileNothingIsOpenIsReadOnEverySet(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	require.NoError(t, copyBundle(dir, "default"))
	clock, hooks := clocktesting.NewFakeClock(epoch), &acmHooks{}
	acm, err := inprocess.New(ctx, inprocess.Options{Bundles: dir, Clock: clock, Notify: hooks.notify, Refresh: hooks.refresh})
	require.NoError(t, err)
	require.Empty(t, acm.Problems())
	w := newWorld(1, "default", acm, clock, hooks)
	w.createSet(ctx, setName, 2, "v1", nil)
	w.createSet(ctx, "log", 1, "v1", nil)
	w.settle(ctx, t, patience)
	w.quiet(ctx, t)
	writes := w.writes

	file := filepath.Join(dir, "default", "policy.rego")
	good, err := os.ReadFile(file)
	require.NoError(t, err)
	save := func(text string) {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		require.NoError(t, acm.Reload(ctx))
	}
	save(string(good) + "\ndefer contains r if some r in acm.defre\n")
	w.quiet(ctx, t)
	for _, set := range []string{setName, "log"} {
		require.Contains(t, w.refused(set), "if it has one: default/policy.rego:", w.Tail(20))
	}
	require.Equal(t, writes+4, w.writes, "the condition and the state of each set:\n%s", w.Tail(20))

	// It is mended while no operator runs, so nobody hears of it.
	w.operator.stop()
	w.operator, w.operatorAway = nil, true
	save(string(good))
	w.operatorAway = false
	w.quiet(ctx, t)
	require.Empty(t, w.refused(setName)+w.refused("log"))
	require.Equal(t, writes+8, w.writes, w.Tail(20))
}
