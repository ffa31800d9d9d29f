package action

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// restartedPod returns a fixture whose call has succeeded, and whose new pod runs unready. The step keeps its need.
func restartedPod(t *testing.T, when v1alpha1.UndoWhen) *fixture {
	f := waiting(1)
	f.Policy.Spec.Actions[0].UndoWhen = when
	require.Equal(t, "call", f.settle(""))
	f.step.State, f.step.Stage = v1alpha1.Verifying, v1alpha1.StageRemove
	f.Pods = map[string]*corev1.Pod{"db-0": {Status: corev1.PodStatus{Phase: corev1.PodRunning}}}
	return f
}

func TestUndoWhenPodRunning(t *testing.T) {
	resizing := []corev1.PodCondition{{Type: corev1.PodResizeInProgress, Status: corev1.ConditionTrue}}
	for name, c := range map[string]struct {
		then func(*fixture)
		want string
	}{
		"new pod runs":     {func(*fixture) {}, "undo/old"},
		"updated in place": {func(f *fixture) { f.step.Stage = v1alpha1.StageUpdate }, "undo/old"},
		"action removed":   {func(f *fixture) { f.Policy.Spec.Actions = nil }, "undo/old"},
		"step ends":        {func(f *fixture) { f.end(); f.Pods = nil }, "undo/old"},
		"update under way": {func(f *fixture) { f.step.Stage, f.Pods["db-0"].Status.Conditions = v1alpha1.StageUpdate, resizing }, ""},
		"no pod":           {func(f *fixture) { f.Pods = nil }, ""},
		"pending":          {func(f *fixture) { f.Pods["db-0"].Status.Phase = corev1.PodPending }, ""},
		"terminating":      {func(f *fixture) { f.Pods["db-0"].DeletionTimestamp = wholeSeconds(noon) }, ""},
		"old pod waits":    {func(f *fixture) { f.step.State = v1alpha1.Waiting }, ""},
		"old pod granted":  {func(f *fixture) { f.step.State = v1alpha1.Granted }, ""},
		"old pod stops":    {func(f *fixture) { f.step.State = v1alpha1.Acting }, ""},
		"pod is added":     {func(f *fixture) { f.step.Stage = v1alpha1.StageAdd }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := restartedPod(t, v1alpha1.UndoPodRunning)
			c.then(f)
			require.Equal(t, c.want, f.settle(""))
			require.Equal(t, c.want != "", len(f.Records()) == 0)
		})
	}
	t.Run("polls until the pod runs", func(t *testing.T) {
		f := restartedPod(t, v1alpha1.UndoPodRunning)
		f.Pods = nil
		require.Equal(t, []string{"db-0"}, f.AwaitedPods())
		require.Equal(t, podPoll, Make(f.Input).Wait)
	})
	t.Run("repeats until the server listens", func(t *testing.T) {
		f := restartedPod(t, v1alpha1.UndoPodRunning)
		require.Equal(t, "undo/old", f.settle("connection refused"))
		f.Now = noon.Add(defaultRepeat)
		require.Equal(t, "undo/old", f.settle(""))
		require.Empty(t, f.Records())
	})
	for _, when := range []v1alpha1.UndoWhen{"", "Always", v1alpha1.UndoCalledOff} {
		t.Run("waits for Ready until an edit/"+string(when), func(t *testing.T) {
			f := restartedPod(t, when)
			require.Empty(t, f.settle(""))
			require.Empty(t, f.AwaitedPods())
			f.Policy.Spec.Actions[0].UndoWhen = v1alpha1.UndoPodRunning
			require.Equal(t, "undo/old", f.settle(""))
		})
	}
}
