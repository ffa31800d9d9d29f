package listatefulset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/setstate"
	"assent.dev/assent/operator/internal/model/waitreason"
	"assent.dev/assent/operator/internal/model/workload"
)

// States of the summary.
const (
	// stateStable: everything is as desired. The summary still reminds you of canaries, an undo or an override.
	stateStable = "Stable"
	// stateScalingOut: a scale-out is in flight, or about to be created.
	stateScalingOut = "ScalingOut"
	// stateScalingIn: a scale-in is in flight, or about to be created.
	stateScalingIn = "ScalingIn"
	// stateUpdating: a rollout or a restart is in flight, or about to be created.
	stateUpdating = "Updating"
	// stateDisrupted: a pod leaves its node for an eviction or a temporary maintenance.
	stateDisrupted = "Disrupted"
	// stateSwapping: a pod moves to another node for good.
	stateSwapping = "Swapping"
	// stateRestoring: no Operation is open, but a pod is unavailable, or several of its Pods ended in the last minutes.
	stateRestoring = "Restoring"
	// stateWaiting: nothing is in flight. The summary names the pod and the reason, the PVC that does not grow, or what to fix.
	stateWaiting = "Waiting"
	// stateDenied: a step is denied. A person has to act.
	stateDenied = "Denied"
	// statePaused: the set is paused. A person has to resume it.
	statePaused = "Paused"
	// stateInvalid: the spec cannot be used. A person has to fix it.
	stateInvalid = "Invalid"
	// stateObserving: the Policy has mode Observe, so Kubernetes alone handles the pods.
	stateObserving = "Observing"
	// stateSuspended: Assent is suspended, so Kubernetes alone handles the pods.
	stateSuspended = "Suspended"
)

// Waits reports whether a set has no step in flight, and something keeps it from reaching its spec.
func Waits(s v1alpha1.Summary) bool {
	return s.State == stateWaiting || s.State == stateDenied || s.State == statePaused || s.State == stateInvalid
}

// Paused reports whether a pause holds all open Operations of a set.
func Paused(s v1alpha1.Summary) bool { return s.State == statePaused }

var workingStates = map[v1alpha1.OperationType]string{
	v1alpha1.ScaleIn:    stateScalingIn,
	v1alpha1.Deployment: stateUpdating,
	v1alpha1.ScaleOut:   stateScalingOut,
	v1alpha1.Disrupt:    stateDisrupted,
	v1alpha1.SwapPods:   stateSwapping,
}

// reasonsInHeadline are the reasons that a headline other than Stable already reports, through an Operation or an unavailable pod.
var reasonsInHeadline = map[string]bool{setstate.ReasonDenied: true, setstate.ReasonPodRefused: true, setstate.ReasonDeadline: true, setstate.ReasonConflict: true}

// toSummary returns the status's one-line summary. It includes every problem that needs a user, and the set is not Stable then.
// Since is kept while the state, the pod and the code stay the same.
func (v *view) toSummary(old v1alpha1.Summary, problems []metav1.Condition) v1alpha1.Summary {
	s := v.toHeadline()
	headlineIsStable := s.State == stateStable
	for _, c := range problems {
		if c.Type == v1alpha1.ConditionDrainable || c.Type == v1alpha1.ConditionDrainableIfEnforced {
			continue // it is about a drain that nobody has requested, so nothing waits
		}
		membersVisible := c.Type == v1alpha1.ConditionMembersVisible && c.Status != metav1.ConditionFalse && c.Reason != acmrequest.ReasonOldLogin
		alreadyReported := strings.Contains(s.WaitingFor, c.Message) || (reasonsInHeadline[c.Reason] && !headlineIsStable)
		if membersVisible || needsNoAction[c.Reason] || alreadyReported {
			continue
		}
		if headlineIsStable {
			s.State = stateWaiting
		}
		if s.WaitingFor != "" {
			s.WaitingFor += "; "
		}
		s.WaitingFor += v.briefMessage(c)
	}
	if s.State == old.State && summarySubject(s) == summarySubject(old) && old.Since != nil {
		s.Since = old.Since
		return s
	}
	if s.Since == nil {
		now := metav1.NewTime(v.in.Now.Truncate(time.Second))
		s.Since = &now
	}
	return s
}

// briefMessage returns the condition's message, but of MembersVisible only the first clause. The members' errors and the advice would make
// kubectl's table several screens wide.
func (v *view) briefMessage(c metav1.Condition) string {
	if end := strings.IndexAny(c.Message, ";,"); end > 0 && c.Type == v1alpha1.ConditionMembersVisible {
		return c.Message[:end] + "; see kubectl assent why " + v.in.Set.Name
	}
	return c.Message
}

// toHeadline returns the summary's state, and the most important thing that the set waits for.
func (v *view) toHeadline() v1alpha1.Summary {
	if problem := v.facts.revisions.problem; problem != nil {
		return v1alpha1.Summary{State: stateInvalid, WaitingFor: problem.message}
	}
	working := v.firstOpenOperation(func(o *v1alpha1.Operation) bool { return v1alpha1.InstanceState(o.Status.State).InFlight() })
	if denied := v.firstDenial(); denied != "" {
		state := stateDenied
		if working != nil {
			state = workingStates[working.Spec.Type]
		}
		return v1alpha1.Summary{State: state, WaitingFor: denied}
	}
	if working != nil {
		return v1alpha1.Summary{State: workingStates[working.Spec.Type], WaitingFor: waitreason.OperationForSet(working), Since: working.Status.Since}
	}
	return v.idleHeadline()
}

// idleHeadline returns the headline while no step is in flight.
func (v *view) idleHeadline() v1alpha1.Summary {
	waiting := v.firstOpenOperation(func(*v1alpha1.Operation) bool { return true })
	switch {
	case workload.FactsOf(v.in.Set).Guard.Mode == guarding.Suspended:
		return v1alpha1.Summary{State: stateSuspended, WaitingFor: workload.FactsOf(v.in.Set).Problem}
	case workload.FactsOf(v.in.Set).Guard.Unheld:
		return v1alpha1.Summary{State: stateObserving}
	case v.isPaused():
		return v1alpha1.Summary{State: statePaused, WaitingFor: v.in.Set.PausedBy() + ": " + string(v.in.Set.Spec.Paused) + "; remove it to resume"}
	case waiting != nil && (waiting.Status.Reason == "" || waiting.Status.Reason == acmrequest.CodeNotAsked):
		return v1alpha1.Summary{State: workingStates[waiting.Spec.Type], WaitingFor: waitreason.OperationForSet(waiting)}
	case waiting != nil:
		return v1alpha1.Summary{State: stateWaiting, WaitingFor: waitreason.OperationForSet(waiting), Since: waiting.Status.Since}
	case v.in.Taken != "":
		return v1alpha1.Summary{State: stateWaiting, WaitingFor: v.nameTakenMessage()}
	case workload.FactsOf(v.in.Set).Refused != "":
		return v1alpha1.Summary{State: stateWaiting, WaitingFor: workload.FactsOf(v.in.Set).Refused}
	case v.pending:
		return v1alpha1.Summary{State: v.pendingState(), WaitingFor: "Operations to be created"}
	case v.facts.revisions.canaryProblem != nil:
		return v1alpha1.Summary{State: stateInvalid, WaitingFor: v.facts.revisions.canaryProblem.message}
	}
	down := v.describeUnavailablePods()
	if v.available < v.wanted || down != "" {
		return v1alpha1.Summary{State: stateRestoring, WaitingFor: down}
	}
	if pvcs := pvcsAsWantedCondition(v.in); pvcs.Status == metav1.ConditionFalse {
		return v1alpha1.Summary{State: stateWaiting, WaitingFor: pvcs.Message}
	}
	return v1alpha1.Summary{State: stateStable, WaitingFor: v.reminderMessage()}
}

// nameTakenMessage returns which object has a name that the set needs, and how that is resolved.
func (v *view) nameTakenMessage() string {
	if left := describeLeftovers(v.in.Found); left != "" {
		return fmt.Sprintf("an earlier set %s has left %s; the set continues once Kubernetes has deleted those objects", v.in.Set.Name, left)
	}
	return v.in.Taken + "; it does not belong to this set: delete it"
}

// reminderMessage lists the states that only a user can end: an override, an undo by spec.revision, and canaries.
func (v *view) reminderMessage() string {
	var lines []string
	if o := v.override.activeOverride(); o != nil {
		lines = append(lines, fmt.Sprintf("a break-glass override of %s is in force until %s", o.By, o.Until.UTC().Format("2006-01-02 15:04 MST")))
	}
	if r := v.in.Set.Spec.Revision; r != "" {
		lines = append(lines, "spec.revision keeps the set at "+r+": remove it to go back to spec.template")
	}
	for i, c := range v.canaries {
		promote := "copy its template"
		if v.in.Set.Spec.Canaries[i].Patch != "" {
			promote = "apply its patch"
		}
		if c.Wanted > 0 {
			lines = append(lines, fmt.Sprintf("canary %s runs on %s: %s to spec.template, or remove the canary", c.Name, c.Indices, promote))
		}
	}
	return joinFew(lines)
}

// pendingState returns the summary's state for a set whose Operations are not created yet.
func (v *view) pendingState() string {
	switch {
	case v.exist < v.wanted:
		return stateScalingOut
	case v.exist > v.wanted:
		return stateScalingIn
	}
	return stateUpdating
}

// isPaused reports whether the set has open Operations, and its pause holds all of them.
func (v *view) isPaused() bool {
	switch v.in.Set.Spec.Paused {
	case v1alpha1.PausedAll:
		return len(v.open) > 0
	case v1alpha1.PausedRollout:
		return len(v.open) > 0 && !slices.ContainsFunc(v.open, func(o *v1alpha1.Operation) bool {
			return o.Spec.Type != v1alpha1.Deployment
		})
	}
	return false
}

// firstOpenOperation returns the first open Operation that matches, or nil. The order is scale-in, swap, disruption, deployment, scale-out, then by name.
func (v *view) firstOpenOperation(match func(*v1alpha1.Operation) bool) *v1alpha1.Operation {
	for _, t := range []v1alpha1.OperationType{v1alpha1.ScaleIn, v1alpha1.SwapPods, v1alpha1.Disrupt, v1alpha1.Deployment, v1alpha1.ScaleOut} {
		for _, o := range v.open {
			if o.Spec.Type == t && match(o) {
				return o
			}
		}
	}
	return nil
}

// firstDenial returns the first denied pod and its reason, or "".
func (v *view) firstDenial() string {
	for _, o := range v.open {
		for i := range o.Status.Instances {
			if s := &o.Status.Instances[i]; s.State == v1alpha1.Denied {
				return waitreason.ForSet(s)
			}
		}
	}
	return ""
}

// summarySubject returns the summary's pod and code, without the message. While restoring it returns only the pod, because each new Pod
// waits for something else.
func summarySubject(s v1alpha1.Summary) string {
	fields := 2
	if s.State == stateRestoring {
		fields = 1
	}
	parts := strings.SplitN(s.WaitingFor, ": ", 3)
	return strings.Join(parts[:min(fields, len(parts))], ": ")
}

// describeUnavailablePods lists the wanted pods that are unavailable, at most three by name. It includes a pod whose Pods have recently ended
// several times in a row, even if the newest is available, because that one may end too.
func (v *view) describeUnavailablePods() string {
	var lines []string
	for _, i := range v.facts.layout.wanted {
		p := v.facts.desired.statefulPods[i]
		switch {
		case p == nil && !workload.Of(v.in.Set).Creates():
			lines = append(lines, fmt.Sprintf("pod %d: %s has not created it yet", i, workload.FactsOf(v.in.Set).Creator))
		case p == nil:
			// The index has no StatefulPod yet, so there is nothing to describe.
		case !countsAsAvailable(p):
			lines = append(lines, p.Name+": "+cmp.Or(p.Status.Message, "not available"))
		case p.Status.Ended != nil && p.Status.Ended.Times > 1:
			lines = append(lines, fmt.Sprintf("%s: is available again, after %d Pods in a row have ended: %s", p.Name, p.Status.Ended.Times, p.Status.Ended.Reason))
		}
	}
	return joinFew(lines)
}
