package cause

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Step is one pod's part of an Operation. The zero value is no step.
type Step struct {
	Operation *v1alpha1.Operation
	*v1alpha1.InstanceStatus
}

// Finder traces the waits of one set. Its cost is linear in the set's open steps.
type Finder struct {
	in *Input
	// faults has each pod that is down or in flight, by name. obstacles has them for the whole application, the most severe first.
	faults    map[string]Cause
	obstacles []Cause
	// blind is set while the ACM sees none of the set's members.
	blind Cause
	// samples has one waiting step for each type of Operation and list of reasons.
	samples []Step
}

// New reads the input once.
func New(in Input) *Finder {
	f := &Finder{in: &in, faults: map[string]Cause{}}
	f.findFaults(f.readSteps())
	f.addUnhealthy()
	f.addSickness()
	f.blameRemovals()
	f.addWaysBack()
	for _, c := range f.conditions() {
		if c.Code == reasonNotVisible {
			f.blind = c
		}
	}
	for _, c := range f.faults {
		f.obstacles = append(f.obstacles, c)
	}
	for i := range in.Siblings {
		f.obstacles = append(f.obstacles, obstaclesOf(&in.Siblings[i])...)
	}
	slices.SortFunc(f.obstacles, func(a, b Cause) int { return strings.Compare(a.at.pod+a.Subject, b.at.pod+b.Subject) })
	slices.SortStableFunc(f.obstacles, Compare)
	return f
}

// maxSamples bounds the work for a policy that gives each pod a code of its own.
const maxSamples = 32

// readSteps fills samples, and returns the steps in flight by pod.
func (f *Finder) readSteps() map[string]Step {
	inFlight := map[string]Step{}
	for _, op := range f.in.Operations {
		for i := range op.Status.Instances {
			switch s := (Step{op, &op.Status.Instances[i]}); {
			case s.State.InFlight():
				inFlight[s.Pod] = s
			case !s.State.Ended() && len(f.samples) < maxSamples && !slices.ContainsFunc(f.samples, s.alike):
				f.samples = append(f.samples, s)
			}
		}
	}
	return inFlight
}

func (s Step) alike(o Step) bool {
	return s.State == o.State && s.Operation.Spec.Type == o.Operation.Spec.Type &&
		slices.EqualFunc(s.Reasons, o.Reasons, func(a, b v1alpha1.Reason) bool { return a.Code == b.Code && a.Author == b.Author && a.Kind == b.Kind })
}

func (f *Finder) findFaults(inFlight map[string]Step) {
	var since *metav1.Time
	if c := meta.FindStatusCondition(f.in.Set.Status.Conditions, v1alpha1.ConditionMembersVisible); c != nil {
		since = &c.LastTransitionTime
	}
	for _, m := range f.in.Set.Status.SilentMembers {
		f.faults[m.Pod] = f.memberDown(m.Pod, "does not answer: "+m.Message, since)
	}
	for pod, step := range inFlight {
		f.faults[pod] = f.about(pod, step).underWay()
	}
	var pods map[string]*corev1.Pod
	for i := range f.in.StatefulPods {
		p := &f.in.StatefulPods[i]
		if p.Status.Available || p.Spec.State == v1alpha1.Stopped && inFlight[p.Name].Operation == nil {
			continue
		}
		if pods == nil {
			pods = byName(f.in.Pods)
		}
		f.faults[p.Name] = f.about(p.Name, inFlight[p.Name]).fault(p, pods[p.Name])
	}
}

// addUnhealthy blames no member if none is well: without a quorum, the survivors report themselves unhealthy too.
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
			f.faults[pod] = f.memberDown(pod, "is "+sickness.adjective(), nil)
		}
	}
}

// blameRemovals explains a pod that fails after the ACM has removed its member. Its scale-in was called off too late.
func (f *Finder) blameRemovals() {
	for _, m := range f.in.Set.Status.RemovedMembers {
		if c := f.faults[m.Pod]; c.Code == CodeCrashes || c.Code == CodeNotReady || c.Code == CodeMemberDown {
			c.Message = fmt.Sprintf("the ACM was asked to take %s out of its cluster for a scale-in, at %s, and adds no member; %s",
				m.Pod, m.Since.UTC().Format(time.RFC3339), c.Message)
			c.advice = removed
			if !f.leaving(m.Pod) {
				f.faults[m.Pod] = c
			}
		}
	}
}

// leaving says whether the pod's scale-in is open.
func (f *Finder) leaving(pod string) bool {
	return slices.ContainsFunc(f.in.Operations, func(op *v1alpha1.Operation) bool {
		return op.Spec.Type == v1alpha1.ScaleIn &&
			slices.ContainsFunc(op.Status.Instances, func(s v1alpha1.InstanceStatus) bool { return s.Pod == pod && !s.State.Ended() })
	})
}

// memberDown spares a pod with an open grant. An Operation's status lags behind its grants, and the member may have been asked after the Pod's deletion.
func (f *Finder) memberDown(pod, how string, since *metav1.Time) Cause {
	if slices.ContainsFunc(f.in.StatefulPods, func(p v1alpha1.StatefulPod) bool { return p.Name == pod && statefulpod.Open(&p) }) {
		return f.about(pod, Step{}).cause(CodeUnderWay, "its step is approved", nil)
	}
	return f.about(pod, Step{}).cause(CodeMemberDown, pod+" is Ready, but its member "+how, since)
}

func byName(pods []corev1.Pod) map[string]*corev1.Pod {
	all := make(map[string]*corev1.Pod, len(pods))
	for i := range pods {
		all[pods[i].Name] = &pods[i]
	}
	return all
}

// obstaclesOf takes a status only where it is about that set's own pods. Else two sets would keep a cause alive between them.
func obstaclesOf(sibling *Input) []Cause {
	if len(sibling.StatefulPods) > 0 {
		return New(*sibling).obstacles
	}
	told := sibling.Set.Status.Cause
	if told == nil || told.Set != sibling.Set.Name || told.ByPolicy || !byCode[told.Code].down {
		return nil
	}
	c := situation{Input: sibling}.cause(told.Code, told.Message, told.Since)
	c.Subject, c.advice.ways, c.advice.details = told.Subject, nil, nil
	if len(told.WaysOut) > 0 { // the further ones are about that set's own steps
		c.advice.ways = []way{func(situation) Way { return Way{WayOut: told.WaysOut[0]} }}
	}
	return []Cause{c}
}

// Own is what the pod itself says that it waits for: its step's first reason, or why it is down. It is none for an idle pod.
func (f *Finder) Own(pod string, step Step) Cause {
	switch {
	case step.Operation == nil, step.State.InFlight():
		return f.faults[pod]
	case len(step.Reasons) == 0:
		return f.about(pod, step).reason(v1alpha1.Reason{Code: acmrequest.CodeNotAsked})
	}
	return f.about(pod, step).reason(step.Reasons[0])
}

// Root traces the pod's wait to what has to change first.
func (f *Finder) Root(pod string, step Step) Cause {
	if step.Operation == nil || step.State.InFlight() {
		return f.faults[pod]
	}
	root := f.trace(step)
	if root.rank() == rankInLine && root.Code != acmrequest.CodeNotAsked { // those before it in the line wait for something
		for _, other := range f.samples {
			root = moreSevere(root, f.trace(other))
		}
	}
	if root.at.step != step.InstanceStatus {
		root.holds = new(f.about(pod, step))
	}
	return root
}

// trace picks the most severe among a waiting step's own reasons, and what these follow from.
func (f *Finder) trace(step Step) Cause {
	if len(step.Reasons) == 0 {
		return f.Own(step.Pod, step)
	}
	var root Cause
	at, behind := f.about(step.Pod, step), f.behind(step.Pod)
	at.unwell = behind.Subject != ""
	for _, r := range step.Reasons {
		c := at.reason(r)
		if c.advice.follows && at.unwell && (!c.advice.person || behind.rank() == rankBlind || r.Code == tooFewUp && behind.advice.down) {
			c = behind
		}
		root = moreSevere(root, c)
	}
	return root
}

// tooFewUp is the library's only denial that counts who is up. It is decided again every 30 seconds.
const tooFewUp = "quorum.scale_in"

// Obstacles are the application's pods that are down or in flight, the most severe first.
func (f *Finder) Obstacles() []Cause { return f.obstacles }

// behind is what makes the application unwell, as seen from one pod. The pod's own fault counts last: its step may be the repair.
func (f *Finder) behind(pod string) Cause {
	if f.blind.Subject != "" {
		return f.blind
	}
	if i := slices.IndexFunc(f.obstacles, func(c Cause) bool { return c.at.pod != pod }); i >= 0 {
		return f.obstacles[i]
	}
	if own := f.faults[pod]; own.rank() <= rankStuck && own.Code != CodeMemberDown {
		return own
	}
	return Cause{}
}

// Status is status.cause. It is nil for an idle set, and while steps only await their turn.
func (f *Finder) Status() *v1alpha1.RootCause {
	var first Cause
	for _, s := range f.samples {
		first = moreSevere(first, f.Root(s.Pod, s))
	}
	if i := slices.IndexFunc(f.obstacles, func(c Cause) bool { return c.at.Input == f.in }); i >= 0 {
		first = moreSevere(first, f.obstacles[i])
	}
	for _, c := range f.OfSet() {
		first = moreSevere(first, c)
	}
	if first.Subject == "" || first.rank() >= rankUnderWay && !stalled(f.in.Set) {
		return nil
	}
	s, ways := first.Status(), first.Ways()
	for _, w := range ways[:min(len(ways), maxWays)] {
		s.WaysOut = append(s.WaysOut, w.WayOut)
	}
	return s
}

// maxWays is the CRD's limit.
const maxWays = 8

func stalled(set *v1alpha1.LiStatefulSet) bool {
	return meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionStalled)
}
