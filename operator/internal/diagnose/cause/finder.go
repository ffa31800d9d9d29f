package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// Step is one pod's part of an Operation. The zero value is no step.
type Step struct {
	Operation *v1alpha1.Operation
	*v1alpha1.InstanceStatus
}

// Finder traces the waits of one set. Its cost is linear in the set's open steps.
type Finder struct {
	in *Input
	// faults has the cause of each pod of the set that is down or in flight, by name. obstacles has those of the whole
	// application, the most severe first.
	faults    map[string]Cause
	obstacles []Cause
	// notVisible is set while the ACM sees none of the set's members.
	notVisible Cause
	// samples has one waiting step for each type of Operation and list of reasons.
	samples []Step
}

// New analyzes the input once, and returns a Finder for it.
func New(in Input) *Finder {
	if in.Unhealthy == nil {
		in.Unhealthy = storedSickness(in.Set)
	}
	f := &Finder{in: &in, faults: map[string]Cause{}}
	f.findFaults(f.readSteps())
	f.addUnhealthy()
	f.addSickness()
	f.addMemberConditions()
	f.explainRemovedMembers()
	f.addRebuildRollbacks()
	f.blameUpdate()
	for _, c := range f.conditionCauses() {
		if c.Code == reasonNotVisible {
			f.notVisible = c
		}
	}
	for _, c := range f.faults {
		if !c.advice.blocksNoStep {
			f.obstacles = append(f.obstacles, c)
		}
	}
	for i := range in.Siblings {
		f.obstacles = append(f.obstacles, obstaclesOf(&in.Siblings[i])...)
	}
	slices.SortFunc(f.obstacles, func(a, b Cause) int { return strings.Compare(a.at.pod+a.Subject, b.at.pod+b.Subject) })
	slices.SortStableFunc(f.obstacles, func(a, b Cause) int { return cmp.Or(Compare(a, b), a.downSince().Compare(b.downSince())) })
	f.noteUnavailablePod()
	return f
}

// noteUnavailablePod tells the cause of each Ready pod whose member is down which pod of the application is unavailable, if one is.
func (f *Finder) noteUnavailablePod() {
	at := slices.IndexFunc(f.obstacles, func(c Cause) bool { return c.advice.podDown && !c.isOfReadyPod() })
	if at < 0 {
		return
	}
	// Of a sibling whose pods were not read, only the subject is known.
	unavailable := cmp.Or(f.obstacles[at].at.pod, f.obstacles[at].Subject)
	for i := range f.obstacles {
		c := &f.obstacles[i]
		if c.Code != CodeMemberDown {
			continue
		}
		c.at.unavailableBeside = unavailable
		if c.at.Input == f.in {
			f.faults[c.at.pod] = *c
		}
	}
}

// isOfReadyPod reports whether the cause is a member's, whose pod Kubernetes calls Ready.
func (c Cause) isOfReadyPod() bool {
	return c.Code == CodeMemberDown || (c.Code == CodeMemberCondition && c.at.down == nil)
}

// downSince returns when the cause's pod became unavailable, or the zero time. Of several such pods, a policy lets the first one restart first.
func (c Cause) downSince() time.Time {
	if c.at.down == nil || c.at.down.Status.Since == nil {
		return time.Time{}
	}
	return c.at.down.Status.Since.Time
}

// maxSamples bounds the work for a policy that gives each pod a code of its own.
const maxSamples = 32

// readSteps fills samples, and returns the steps in flight by pod.
func (f *Finder) readSteps() map[string]Step {
	inFlight := map[string]Step{}
	for _, op := range f.in.Operations {
		for i := range op.Status.Instances {
			s := Step{op, &op.Status.Instances[i]}
			switch {
			case s.State.InFlight():
				inFlight[s.Pod] = s
			case !s.State.Ended() && len(f.samples) < maxSamples && !slices.ContainsFunc(f.samples, s.hasSameReasons):
				f.samples = append(f.samples, s)
			}
		}
	}
	return inFlight
}

// hasSameReasons reports whether two steps have the same state, type of Operation and reasons, ignoring the messages.
func (s Step) hasSameReasons(o Step) bool {
	return s.State == o.State && s.Operation.Spec.Type == o.Operation.Spec.Type &&
		slices.EqualFunc(s.Reasons, o.Reasons, func(a, b v1alpha1.Reason) bool {
			return a.Code == b.Code && a.Author == b.Author && a.Kind == b.Kind && a.Ends == b.Ends
		})
}

// findFaults fills faults with the silent members, the steps in flight and the unavailable pods. A later entry replaces an earlier one.
func (f *Finder) findFaults(inFlight map[string]Step) {
	var since *metav1.Time
	if c := meta.FindStatusCondition(f.in.Set.Status.Conditions, v1alpha1.ConditionMembersVisible); c != nil {
		since = &c.LastTransitionTime
	}
	for _, m := range f.in.Set.Status.SilentMembers {
		f.faults[m.Pod] = f.memberDownCause(m.Pod, "does not answer: "+m.Message, since)
	}
	for pod, step := range inFlight {
		f.faults[pod] = f.situationOf(pod, step).underWayCause()
	}
	var pods map[string]*corev1.Pod
	for i := range f.in.StatefulPods {
		p := &f.in.StatefulPods[i]
		if p.Status.Available {
			continue
		}
		if p.Spec.State == v1alpha1.Stopped && inFlight[p.Name].Operation == nil {
			continue
		}
		if pods == nil {
			pods = podsByName(f.in.Pods)
		}
		f.faults[p.Name] = f.situationOf(p.Name, inFlight[p.Name]).podFault(p, pods[p.Name])
	}
}

// addUnhealthy adds a fault for each unhealthy member. If no member is healthy, it adds only those beside a healthy leader: without
// a quorum, the survivors report themselves unhealthy too.
func (f *Finder) addUnhealthy() {
	var further []string
	for i := range f.in.StatefulPods {
		pod := f.in.StatefulPods[i].Name
		_, sick := f.in.Unhealthy[pod]
		if sick && f.faults[pod].Subject == "" {
			further = append(further, pod)
		}
	}
	someIsWell := len(f.faults)+len(further) < int(f.in.Set.Status.Replicas)
	for _, pod := range further {
		sickness := f.in.Unhealthy[pod]
		if someIsWell || sickness.BesideLeader {
			f.faults[pod] = f.memberDownCause(pod, "is "+sickness.stateWord(), nil)
		}
	}
}

// explainRemovedMembers rewrites the cause of a pod that fails after the ACM has removed its member. Its scale-in was called off too late.
func (f *Finder) explainRemovedMembers() {
	for _, m := range f.in.Set.Status.RemovedMembers {
		c := f.faults[m.Pod]
		if c.Code == CodeCrashes || c.Code == CodeNotReady || c.Code == CodeMemberDown || (c.Code == CodeMemberCondition && c.advice.podDown) {
			c.Message = fmt.Sprintf("the ACM was asked to take %s out of its cluster for a scale-in, at %s, and adds no member; %s",
				m.Pod, m.Since.UTC().Format(time.RFC3339), c.Message)
			c.advice = adviceMemberRemoved
			if !f.hasOpenScaleIn(m.Pod) {
				f.faults[m.Pod] = c
			}
		}
	}
}

// hasOpenScaleIn reports whether the pod's scale-in is open.
func (f *Finder) hasOpenScaleIn(pod string) bool {
	return slices.ContainsFunc(f.in.Operations, func(op *v1alpha1.Operation) bool {
		return op.Spec.Type == v1alpha1.ScaleIn &&
			slices.ContainsFunc(op.Status.Instances, func(s v1alpha1.InstanceStatus) bool { return s.Pod == pod && !s.State.Ended() })
	})
}

// memberDownCause returns the cause for a Ready pod whose member is down. A pod with an open grant counts as under way instead:
// an Operation's status lags behind its grants, and the member may have been queried after the Pod's deletion.
func (f *Finder) memberDownCause(pod, how string, since *metav1.Time) Cause {
	if slices.ContainsFunc(f.in.StatefulPods, func(p v1alpha1.StatefulPod) bool { return p.Name == pod && spodstate.HasOpenGrant(&p) }) {
		return f.situationOf(pod, Step{}).newCause(CodeUnderWay, "its step is approved", nil)
	}
	return f.situationOf(pod, Step{}).newCause(CodeMemberDown, pod+" is Ready, but its member "+how, since)
}

func podsByName(pods []corev1.Pod) map[string]*corev1.Pod {
	all := make(map[string]*corev1.Pod, len(pods))
	for i := range pods {
		all[pods[i].Name] = &pods[i]
	}
	return all
}

// obstaclesOf returns the pods of another set that are down or in flight. It uses that set's status.cause only if it is about the set's
// own pods. Otherwise two sets would keep copying a cause from each other.
func obstaclesOf(sibling *Input) []Cause {
	if len(sibling.StatefulPods) > 0 {
		return New(*sibling).obstacles
	}
	stored := sibling.Set.Status.Cause
	if stored == nil || stored.Set != sibling.Set.Name || stored.ByPolicy || !byCode[stored.Code].podDown {
		return nil
	}
	c := situation{Input: sibling}.newCause(stored.Code, stored.Message, stored.Since)
	c.Subject = stored.Subject
	if stored.Code == CodeMemberCondition {
		c.advice.endsWhen = stored.EndsWhen
		c.advice.needsPerson = stored.Waiting == v1alpha1.WaitingDoesNotHelp
		c.advice.progresses = stored.Waiting == v1alpha1.WaitingHelps
	}
	c.advice.ways = nil
	c.advice.details = nil
	if len(stored.WaysOut) > 0 { // the ways after the first are about that set's own steps
		c.advice.ways = []way{func(situation) Way { return Way{WayOut: stored.WaysOut[0]} }}
	}
	return []Cause{c}
}

// OwnCause returns the pod's own cause, without tracing it: its step's first reason, or why it is down. It returns the zero Cause for an idle pod.
func (f *Finder) OwnCause(pod string, step Step) Cause {
	switch {
	case step.Operation == nil, step.State.InFlight():
		return f.faults[pod]
	case len(step.Reasons) == 0:
		return f.situationOf(pod, step).causeOfReason(v1alpha1.Reason{Code: acmrequest.CodeNotAsked})
	}
	return f.situationOf(pod, step).causeOfReason(step.Reasons[0])
}

// RootCause returns the cause that has to be resolved first for the pod's step to go on.
func (f *Finder) RootCause(pod string, step Step) Cause {
	// A member that would give way has no repair of its own. The held step has the choice, and its commands.
	choosesAbout := func(held Step) bool { return slices.Contains(f.situationOf(held.Pod, held).membersThatGiveWay(), pod) }
	if step.Operation == nil && f.faults[pod].Code == CodeMemberCondition {
		if at := slices.IndexFunc(f.samples, choosesAbout); at >= 0 {
			return f.traceStep(f.samples[at])
		}
	}
	if step.Operation == nil || step.State.InFlight() {
		if fault := f.faultOfReplacement(step); fault.Subject != "" {
			return fault
		}
		return f.faults[pod]
	}
	root := f.traceStep(step)
	if root.severityRank() == rankQueued && root.Code != acmrequest.CodeNotAsked { // the steps ahead in the queue may be blocked
		for _, other := range f.samples {
			root = moreSevere(root, f.traceStep(other))
		}
	}
	if root.at.step != step.InstanceStatus {
		root.blockedStep = new(f.situationOf(pod, step))
		root.blockedStep.applicationUnwell = root.OfPod()
	}
	return root
}

// traceStep returns the most severe of a waiting step's reasons. A reason that only follows from a pod that is down is replaced by
// that pod's cause.
func (f *Finder) traceStep(step Step) Cause {
	if len(step.Reasons) == 0 {
		return f.OwnCause(step.Pod, step)
	}
	var root, withoutSetting Cause
	at := f.situationOf(step.Pod, step)
	worst := f.obstacleFor(step.Pod)
	at.applicationUnwell = worst.Subject != ""
	for _, r := range step.Reasons {
		obstacle := f.obstacleNamedBy(r, step.Pod, worst)
		c := at.causeOfReason(r)
		followsFromObstacle := c.advice.followsFromDownPod && at.applicationUnwell
		// A reason that needs a person stays, unless the obstacle puts the verdict itself in doubt.
		deniedForDownPod := acmrequest.MeaningOf(r).Ends == v1alpha1.EndsWithRepair && obstacle.advice.podDown
		replaceable := !c.advice.needsPerson || obstacle.severityRank() == rankNoVerdict || deniedForDownPod
		if followsFromObstacle && replaceable {
			c = obstacle
		}
		root = moreSevere(root, c)
		if !hasSafeSetting(r) {
			withoutSetting = moreSevere(withoutSetting, c)
		}
	}
	// A setting is of no use while another reason would still hold the step.
	if hasSafeSetting(root.at.stepReason) && withoutSetting.Outlook() != v1alpha1.WaitingHelps {
		return withoutSetting
	}
	return root
}

// obstacleNamedBy returns the most severe obstacle among the other members that a reason names. It returns worst if there is none, or if
// worst explains more: a named member may be unwell only because another one is down.
func (f *Finder) obstacleNamedBy(r v1alpha1.Reason, pod string, worst Cause) Cause {
	isNamed := func(c Cause) bool { return c.at.pod != pod && slices.Contains(acmrequest.MembersOf(r), c.at.pod) }
	if at := slices.IndexFunc(f.obstacles, isNamed); at >= 0 {
		return moreSevere(f.obstacles[at], worst)
	}
	return worst
}

// Obstacles returns the causes of the application's pods that are down or in flight, the most severe first.
func (f *Finder) Obstacles() []Cause { return f.obstacles }

// obstacleFor returns the application's most severe obstacle, as seen from one pod, or the zero Cause. The pod's own fault counts
// last, because its step may be the repair.
func (f *Finder) obstacleFor(pod string) Cause {
	if f.notVisible.Subject != "" {
		return f.notVisible
	}
	if i := slices.IndexFunc(f.obstacles, func(c Cause) bool { return c.at.pod != pod }); i >= 0 {
		return f.obstacles[i]
	}
	own := f.faults[pod]
	isReported := own.Code == CodeMemberCondition && (own.advice.progresses || hidesMember(*own.at.condition)) && !own.advice.blocksNoStep
	if isReported || (own.severityRank() <= rankStuck && own.Code != CodeMemberDown) {
		return own
	}
	return Cause{}
}

// Status returns the set's status.cause. It returns nil for an idle set, and while steps only wait for their turn.
func (f *Finder) Status() *v1alpha1.RootCause {
	if workload.FactsOf(f.in.Set).Guard.Unheld {
		return nil // whatever is wrong with it, nothing waits for Assent
	}
	var first Cause
	for _, s := range f.samples {
		first = moreSevere(first, f.RootCause(s.Pod, s))
	}
	if i := slices.IndexFunc(f.obstacles, func(c Cause) bool { return c.at.Input == f.in }); i >= 0 {
		first = moreSevere(first, f.obstacles[i])
	}
	for _, c := range f.OfSet() {
		first = moreSevere(first, c)
	}
	progressesNormally := first.severityRank() >= rankUnderWay && !isStalled(f.in.Set)
	if first.Subject == "" || progressesNormally {
		return nil
	}
	s := first.Status()
	s.RebuildsRefused = f.in.RebuildsRefused && f.in.isGuarded()
	ways := first.Ways()
	for _, w := range ways[:min(len(ways), maxWays)] {
		s.WaysOut = append(s.WaysOut, w.WayOut)
	}
	return s
}

// maxWays is the CRD's limit.
const maxWays = 8

func isStalled(set *v1alpha1.LiStatefulSet) bool {
	return meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionStalled)
}
