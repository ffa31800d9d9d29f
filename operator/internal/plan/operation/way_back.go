package operation

import (
	"fmt"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// A healthy pod of a LiStatefulSet stops only if its way back is open. A grant that would stop one names that way. The controller checks it
// before the write, and plans again if it is closed. So a step costs one check, however long it has waited.

// WayBack is what must be possible after a pod has stopped. The zero value needs no check.
type WayBack struct {
	// Successor is the StatefulPod after its update. The PVCs of its Pod must exist. If it has a local disk, it must fit on that Node.
	Successor *v1alpha1.StatefulPod
	Node      string
	// Set is that of a swap whose replacement starts after the old pod. Its policy must not refuse that stage add for good.
	Set *v1alpha1.LiStatefulSet
}

// ClosedWay is a way back that a check has found closed. The step waits with Why until it is checked again.
type ClosedWay struct {
	WayBack
	Why   v1alpha1.Reason
	Until time.Time
}

// stopsHealthyPod reports whether the instance's present stage begins or ends the stop of a healthy pod that the operator has to bring back.
// An override, or a node that goes anyway, leaves nothing to protect.
func (snap *snapshot) stopsHealthyPod(i *instance) bool {
	s := i.old.statefulPod
	stops := i.status.stage == v1alpha1.StageDrain || i.status.stage == v1alpha1.StageRemove
	if !stops || i.set == nil || !workload.Of(i.set).Creates() || i.old.pod == nil {
		return false
	}
	return !snap.isDown(s) && !isSick(i.set, s.Name) && !snap.isForced(i) && !snap.nearDeadline(i)
}

// updatesOnOneNode reports whether the instance updates a pod that only its present node can run. An autoscaler may add a node for any
// other pod, and does so only once that pod is Pending.
func (i *instance) updatesOnOneNode() bool {
	s := i.old.statefulPod
	return i.op.Spec.Type == v1alpha1.Deployment && s.Status.NodeBound && len(storage.LocalPVCs(s)) > 0
}

// wayBackOf returns what has to be checked before the instance's present stage.
func (snap *snapshot) wayBackOf(i *instance) WayBack {
	// The preparations of a swap's stage remove, such as the removal of the member, change what the policy says about the replacement.
	isLastStage := i.status.stage == v1alpha1.StageRemove
	switch {
	case !snap.stopsHealthyPod(i):
	case i.op.Spec.Type == v1alpha1.Deployment && !snap.leavesNode(i):
		way := WayBack{Successor: i.old.statefulPod.DeepCopy()}
		i.setRunningAtTarget(way.Successor)
		if i.updatesOnOneNode() {
			way.Node = i.old.pod.Spec.NodeName
		}
		return way
	case i.op.Spec.Type == v1alpha1.SwapPods && isLastStage && draining.RemovesFirst(i.set) && i.replacement.statefulPod == nil:
		return WayBack{Set: i.set}
	}
	return WayBack{}
}

// waysBack returns the way back of each step that has one.
func (snap *snapshot) waysBack() map[Ref]WayBack {
	ways := map[Ref]WayBack{}
	for _, i := range snap.instances {
		if way := snap.wayBackOf(i); way != (WayBack{}) {
			ways[i.ref] = way
		}
	}
	return ways
}

// closedWayObstacle blocks a step whose way back is closed.
func (snap *snapshot) closedWayObstacle(i *instance) v1alpha1.Reason {
	if closed, found := snap.in.ClosedWays[i.ref]; found && snap.wayBackOf(i) != (WayBack{}) {
		return closed.Why
	}
	request := snap.maintenanceRequestFor(i.indexKey())
	isRetired := request != nil && request.Mode == nodestate.Permanent
	if isRetired && snap.stopsHealthyPod(i) && i.updatesOnOneNode() && request.Node == i.old.pod.Spec.NodeName {
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf(
			"it could not return to its disk on the retired node %s; its replacement gets the update", request.Node)}
	}
	return v1alpha1.Reason{}
}

// RefusedReplacement turns the reason against the stage add into the reason of the old pod.
func RefusedReplacement(pod string, why v1alpha1.Reason) v1alpha1.Reason {
	outlook := "may be refused"
	if acmrequest.ByPolicy(why) && why.Kind != v1alpha1.KindUnknownFact && why.Ends != "" {
		outlook = "would be refused"
		why.Ends = v1alpha1.EndsWithDecision // the members are well, so there is nothing to repair
	}
	why.Subject = ""
	why.Message = acmv1.CutText(fmt.Sprintf("%s stays, since its replacement %s once it has stopped: %s", pod, outlook, why.Message), acmv1.MaxReasonMessage)
	return why
}
