package cause

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// owedUndoIndex returns the index in spec.actions of an action whose undo waits for the pod, which runs and is not Ready. Else it returns -1.
func (s situation) owedUndoIndex() int {
	policy := s.decidingPolicy()
	runsUnready := s.livePod != nil && s.livePod.Status.Phase == corev1.PodRunning && s.step.State == v1alpha1.Verifying
	if policy == nil || !runsUnready {
		return -1
	}
	return slices.IndexFunc(policy.Spec.Actions, func(a v1alpha1.Action) bool {
		waitsForReady := a.UndoWhen != v1alpha1.UndoPodRunning && a.UndoWhen != v1alpha1.UndoCalledOff
		return waitsForReady && slices.ContainsFunc(policy.Status.Actions, func(r v1alpha1.ActionRecord) bool {
			return r.Pod == s.pod && r.Need.Action == a.Need && r.OwesUndo() && r.UndoingSince == nil
		})
	})
}

// undoEarly returns the command that undoes an action as soon as the pod runs. It helps if the action's effect outlives the restart, and
// fails the readiness probe.
func undoEarly(s situation) Way {
	at := s.owedUndoIndex()
	policy := s.decidingPolicy()
	need := policy.Spec.Actions[at].Need
	patch := fmt.Sprintf(`[{"op":"test","path":"/spec/actions/%[1]d/need","value":%[2]q},{"op":"add","path":"/spec/actions/%[1]d/undoWhen","value":%[3]q}]`,
		at, need, v1alpha1.UndoPodRunning)
	does := "if the action " + need + " keeps " + s.pod + " unready, undo it as soon as the pod runs"
	return newWay(does, s.kubectlCommand("patch", policies, policy.Name, "--type=json", "-p", patch), s.rightTo("patch", policies, policy.Name))
}
