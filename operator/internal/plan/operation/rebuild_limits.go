package operation

import (
	"cmp"
	"fmt"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/rebuild"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// The limits of this file hold whatever a policy says. No override lifts those of a step that deletes PVCs.

func rebuildRefused(message string) v1alpha1.Reason {
	return v1alpha1.Reason{Code: question.CodeRebuildRefused, Kind: v1alpha1.KindFinal, Message: message}
}

func rebuildWaits(format string, args ...any) v1alpha1.Reason {
	return v1alpha1.Reason{Code: question.CodeRebuildWaiting, Message: fmt.Sprintf(format, args...)}
}

var rebuildIsPrepared = v1alpha1.Reason{Code: question.CodeNotAsked, Message: "asked once the old PVs have the reclaim policy Retain"}

// findRebuilds notes the StatefulPods whose rebuild has started and not ended, and whether one is being prepared.
func (snap *snapshot) findRebuilds() {
	for name, s := range snap.statefulPods {
		r := statefulpod.ActiveRebuild(s)
		if r == nil {
			continue
		}
		if r.Started {
			snap.rebuilding = append(snap.rebuilding, name)
		}
		status := statefulpod.RebuildStatus(s)
		if status.Phase == v1alpha1.RebuildPreparing && status.Problem == "" {
			snap.preparesRebuild = true
		}
	}
	slices.Sort(snap.rebuilding)
}

// heldByRebuild is what rebuilds put in the way of a step that takes a pod down.
func (snap *snapshot) heldByRebuild(i *instance) v1alpha1.Reason {
	switch {
	case i.old.statefulPod == nil || !costs(i.status.stage):
		return v1alpha1.Reason{}
	case snap.inPrecheck(i) && snap.nearDeadline(i): // a leader hands over even if it cannot be rebuilt
		return v1alpha1.Reason{}
	case snap.rebuilds(i):
		return snap.holdsRemoval(i)
	case i.isRebuild(), snap.forced(i):
		return v1alpha1.Reason{}
	}
	return snap.holdsOtherStep(i)
}

// holdsRemoval says why the PVCs may not be deleted now.
func (snap *snapshot) holdsRemoval(i *instance) v1alpha1.Reason {
	if why := snap.refusesRebuild(i); why.Code != "" {
		return why
	}
	s := i.old.statefulPod
	r := statefulpod.ActiveRebuild(s)
	if r == nil {
		if why := snap.lastRebuildStands(i); why != "" {
			return rebuildRefused(why)
		}
		return rebuildIsPrepared
	}
	status := statefulpod.RebuildStatus(s)
	switch {
	case status.Problem != "":
		return rebuildRefused(status.Problem)
	case !needsRemoval(s) || r.Canceled:
		return rebuildWaits("the last rebuild of %s has not ended", s.Name)
	case snap.followRequest(s) != nil, snap.whyRebuildLapsed(s) != "":
		return reasonOf(question.CodeStateChanged)
	case snap.preparesRebuild: // the policy can order only the members that are asked about together
		return rebuildIsPrepared
	case statefulpod.HasRebuildGrant(s) && s.Spec.Grant.Operation != i.op.Name:
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf("Operation %s is replacing its volumes", s.Spec.Grant.Operation)}
	case snap.leavesToDrain(i):
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf("it gets its new volumes when it leaves node %s", r.Node)}
	}
	return snap.needsOthers(i)
}

// leavesToDrain reports whether the drain's own step is to get the approval, so that the rules for disruptions apply too.
func (snap *snapshot) leavesToDrain(i *instance) bool {
	s, pod := i.old.statefulPod, i.old.pod
	if !i.isRebuild() || rebuild.IsRequested(s.Spec.Rebuild) || !isUntouched(s) {
		return false
	}
	return pod != nil && pod.Spec.NodeName == s.Spec.Rebuild.Node
}

// refusesRebuild has the limits that no waiting ends.
func (snap *snapshot) refusesRebuild(i *instance) v1alpha1.Reason {
	if why := rebuild.Refusal(i.set); why != "" {
		return rebuildRefused(why)
	}
	members := 0
	for _, set := range snap.names {
		_, idle := snap.idleIndices(set)
		members += len(snap.wanted[set]) + idle
	}
	if members < 2 {
		return v1alpha1.Reason{Code: question.CodeOnlyCopy, Kind: v1alpha1.KindFinal, Message: fmt.Sprintf(
			"%s is the application's only pod, so it could copy its data from nowhere", i.spec.Pod)}
	}
	return v1alpha1.Reason{}
}

// needsOthers holds a rebuild while another member is rebuilt, is down, or is about to be. The grants of this plan count.
func (snap *snapshot) needsOthers(i *instance) v1alpha1.Reason {
	if why := snap.awaitsRebuildOfOther(i); why.Code != "" {
		return why
	}
	var down []string
	for place, list := range snap.byIndex {
		for _, s := range list {
			if place != i.indexKey() && (statefulpod.Open(s) || !snap.up(s)) {
				down = append(down, s.Name)
			}
		}
	}
	for _, set := range snap.names {
		for _, index := range snap.wanted[set] {
			if len(snap.byIndex[indexKey{set, index}]) == 0 {
				down = append(down, v1alpha1.PodName(set, index, 0))
			}
		}
	}
	if len(down) == 0 {
		return v1alpha1.Reason{}
	}
	return rebuildWaits("%s is down or in flight, and no member is rebuilt until all others are available", slices.Min(down))
}

func (snap *snapshot) awaitsRebuildOfOther(i *instance) v1alpha1.Reason {
	for _, pod := range snap.rebuilding {
		if pod != i.spec.Pod {
			why := rebuildWaits("%s is being rebuilt, and no other member is stopped until it has caught up", pod)
			why.Subject = pod
			return why
		}
	}
	return v1alpha1.Reason{}
}

// holdsOtherStep keeps updates, drains and scale-ins away from a rebuild. A pod that is down may still be repaired.
func (snap *snapshot) holdsOtherStep(i *instance) v1alpha1.Reason {
	s := i.old.statefulPod
	if r := statefulpod.ActiveRebuild(s); r != nil {
		phase := statefulpod.RebuildPhase(s)
		losesPVCs := phase == v1alpha1.RebuildInterrupted || phase == v1alpha1.RebuildReplacing
		if r.Canceled || (losesPVCs && i.op.Spec.Type != v1alpha1.ScaleIn) {
			return v1alpha1.Reason{Code: question.CodePodBusy, Message: "its volumes are being replaced; asked once that is done"}
		}
	}
	if snap.down(s) {
		return v1alpha1.Reason{}
	}
	return snap.awaitsRebuildOfOther(i)
}

// holdsRelease keeps the old volumes until the Pod on the new ones is available.
func (snap *snapshot) holdsRelease(i *instance) v1alpha1.Reason {
	s, pod := i.old.statefulPod, i.old.pod
	status := statefulpod.RebuildStatus(s)
	switch {
	case status.Problem != "":
		return rebuildRefused(status.Problem)
	case s.Spec.Rebuild.Canceled:
		return rebuildWaits("the rebuild is canceled, and %s gets its old volumes back", s.Name)
	case status.Phase == v1alpha1.RebuildReplacing:
		return rebuildWaits("Kubernetes is replacing the Pod and the PVCs of %s; if that does not end since its node is dead, delete the Node or declare it out of service", s.Name)
	case pod == nil || string(pod.UID) != status.PodUID || !snap.up(s):
		unavailable := statefulpod.AvailabilityOf(s, pod, snap.in.Now).Message
		return rebuildWaits("%s has not started on its new volumes: %s", s.Name, cmp.Or(unavailable, "its Pod is about to be recorded"))
	case snap.followRequest(s) != nil:
		return reasonOf(question.CodeStateChanged)
	}
	return v1alpha1.Reason{}
}

// overtakesRebuildGrant says why a grant that is not acted on may delete no PVC anymore. It is empty if it still may.
func (snap *snapshot) overtakesRebuildGrant(i *instance) string {
	g := i.old.own(i.op.Name)
	if g == nil || i.status.todo != todoNothing || !statefulpod.HasRebuildGrant(i.old.statefulPod) {
		return ""
	}
	r := statefulpod.ActiveRebuild(i.old.statefulPod)
	switch {
	case r == nil || r.ID != g.Rebuild || (r.Canceled && !i.isRebuild()):
		return texts[question.CodeStateChanged]
	case r.Canceled:
		return ""
	}
	return cmp.Or(snap.refusesRebuild(i), snap.needsOthers(i)).Message
}
