package cause

import (
	"fmt"

	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

func (w Way) callingOff() Way {
	w.CallsOff = true
	return w
}

// callOff offers to revert what caused a waiting step. It offers nothing if going back would wait for the same reason.
func callOff(s situation) Way {
	switch {
	case s.isRebuild():
		return cancelRebuild(s)
	case s.op == nil, s.op.Spec.Cause == v1alpha1.CauseRollout && s.goingBackWouldWait():
		return Way{}
	case s.op.Spec.Cause == v1alpha1.CauseMaintenance:
		return s.reopenNode("call the maintenance of node " + s.node + " off, if nobody works on it; " + s.pod + " stays").callingOff()
	case s.op.Spec.Cause == v1alpha1.CauseEviction:
		return s.reopenNode("call the drain off, so that " + s.pod + " stays (stop kubectl drain first)").callingOff()
	}
	return takeBack(s)
}

// takeBack offers to undo the edit that caused the step.
func takeBack(s situation) Way { return undoEdit(s).callingOff() }

func undoEdit(s situation) Way {
	status := &s.Set.Status
	switch {
	case s.op == nil:
	case s.op.Spec.Cause == v1alpha1.CauseEdit && s.replicasBeforeRollout() > 0 && s.pluginSupportsKind():
		return s.undoRollout("call the edit off: go back to revision " + status.UndoRevision())
	case s.op.Spec.Cause == v1alpha1.CauseEdit:
		if served, err := indexrange.Parse(status.EverAvailable); err == nil {
			return s.scaleTo(len(indexrange.Indices(served)))
		}
	case s.op.Spec.Cause == v1alpha1.CauseRollout && s.rolloutIsUnfinished() && s.pluginSupportsKind():
		return s.undoRollout("call the rollout off: go back to revision " + status.UndoRevision())
	case s.op.Spec.Cause == v1alpha1.CauseCanary && status.PreviousSpec != nil:
		return s.undoRollout("call the edit off: go back to the earlier spec")
	case s.op.Spec.Cause == v1alpha1.CauseRollout && s.rolloutIsUnfinished(), s.op.Spec.Cause == v1alpha1.CauseCanary:
		return revertEdit(s)
	}
	return Way{}
}

// scaleTo offers to set the replicas.
func (s situation) scaleTo(pods int) Way {
	if pods == 0 || pods == int(ptr.Deref(s.Set.Spec.Replicas, 1)) || !s.pluginSupportsKind() {
		return revertEdit(s)
	}
	return s.patchSpec(fmt.Sprintf("go back to %d pods", pods), fmt.Sprintf(`{"replicas":%d}`, pods)).callingOff()
}

// revertEdit is for an edit that no command of the plugin takes back.
func revertEdit(s situation) Way {
	w := editSet(s)
	w.Does = "take the last edit back"
	return w.callingOff()
}
