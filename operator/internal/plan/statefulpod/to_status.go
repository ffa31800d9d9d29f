package statefulpod

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/inplace"
)

// patience is how long a step that goes as approved may take before the status tells of the time in between: most pods
// are back before, at the cost of one write.
const patience = 5 * time.Second

// drainPatience replaces patience until a drained pod has its successor. One write then tells that the pod is down, and its new node.
const drainPatience = 2 * patience

// toStatus projects what is seen. The grant's finish is recorded at once; changes in the middle of an approved step wait
// for patience to run out.
func toStatus(in Input, p *Plan) {
	old := in.StatefulPod.Status
	next := *old.DeepCopy()
	pod := ownPod(in)
	a := AvailabilityOf(in.StatefulPod, pod, in.Now)
	next.ObservedGeneration = in.StatefulPod.Generation
	setGrant(in, pod, a, &next)
	if pod != nil {
		if next.PodUID != string(pod.UID) {
			next.PodUID, next.Impossible, next.EvictionRefused = string(pod.UID), "", nil // another Pod may be able to
		}
		next.PodRevision = pod.Labels[v1alpha1.LabelRevision]
		next.Node = cmp.Or(pod.Spec.NodeName, next.Node)
	}
	if g := inHand(in.StatefulPod); p.Impossible != "" && g != nil {
		next.Impossible = g.Decision
	}
	setEvictionRefused(in, &next)
	if p.Rebuild != nil && !equality.Semantic.DeepEqual(p.Rebuild, old.Rebuild) { // equal sizes may differ in their form
		next.Rebuild = p.Rebuild
	}
	next.DeletedClaims = nil
	for i := range in.Claims {
		if in.Claims[i].DeletionTimestamp != nil && !DeletesClaims(in.StatefulPod) {
			next.DeletedClaims = append(next.DeletedClaims, in.Claims[i].Name)
		}
	}
	if in.Reach != nil {
		next.NodeBound, next.NodeLocal = in.Reach.NodeBound, in.Reach.NodeLocal
		next.LocalClaims = slices.Concat(in.Reach.Local, in.Reach.OtherLocal)
		slices.Sort(next.LocalClaims)
	}
	next.Message = message(in, p, a)
	if next.Available != a.Available || next.Since == nil {
		now := metav1.NewTime(in.Now.Truncate(time.Second))
		next.Available, next.Since = a.Available, &now
	}
	next.EverAvailable = next.EverAvailable || a.Available && len(p.FilledClaims) == 0
	setEnded(in, p, a, &next)
	setConditions(in, p, pod, a, &next)
	p.Status = next
	wake(p, a.In)
	if reflect.DeepEqual(old, next) {
		return
	}
	if left := inTheMiddle(in, p, pod, old, next); left > 0 {
		wake(p, left)
		return
	}
	p.WriteStatus = true
	p.Interim = pod != nil && goesOn(in, p, old, next) && !troubled(old) && !troubled(next)
}

func ownPod(in Input) *corev1.Pod {
	if Owned(in.StatefulPod, in.Pod) {
		return in.Pod
	}
	return nil
}

func available(in Input) bool { return AvailabilityOf(in.StatefulPod, ownPod(in), in.Now).Available }

// setGrant records how far the grant has come: acted on, and finished once all is as approved.
func setGrant(in Input, pod *corev1.Pod, a Availability, next *v1alpha1.StatefulPodStatus) {
	g := Own(in.StatefulPod)
	if g == nil || next.Finished == g.Decision {
		return
	}
	if g.Stage == v1alpha1.StageRelease {
		exist, left := claimsToDelete(in)
		if in.Pod != nil || len(left) > 0 || in.Retained && len(exist) > 0 {
			return
		}
		next.Acted = g.Decision
		if len(exist) == 0 {
			next.Finished = g.Decision
		}
		return
	}
	if EvidenceOf(in.StatefulPod, pod) != Acted {
		return
	}
	next.Acted = g.Decision
	if len(in.StatefulPod.Spec.Parameters) > 0 && a.Ready {
		next.Started = g.Decision
	}
	if finished(in.StatefulPod, pod, a) {
		next.Finished = g.Decision
	}
}

// finished says whether what the grant allowed to be done to the Pod has come to its end.
func finished(spod *v1alpha1.StatefulPod, pod *corev1.Pod, a Availability) bool {
	if g := spod.Spec.Grant; g.Stage == v1alpha1.StageDrain {
		return pod != nil && string(pod.UID) == g.PodUID && changedAsGranted(spod, pod)
	}
	return spod.Spec.State == v1alpha1.Running && a.Available && AtApproved(spod, pod)
}

func message(in Input, p *Plan, a Availability) string {
	switch {
	case in.LastError != "":
		return in.LastError
	case p.Impossible != "":
		return p.Impossible
	case p.Wait != "":
		return p.Wait
	case in.Reach != nil && in.Reach.NodeBound && in.Pod != nil && pending(in.Pod) && in.StatefulPod.Status.Node == "":
		return "its volumes can be used on none of the nodes that it may run on; with volumeBindingMode WaitForFirstConsumer, their storage class creates " +
			"volumes where the pod is to run"
	}
	return a.Message
}

// goesOn says whether a step is under way, and the status has no news that another controller acts on at once.
func goesOn(in Input, p *Plan, old, next v1alpha1.StatefulPodStatus) bool {
	return inHand(in.StatefulPod) != nil && next.Finished == old.Finished && next.Started == old.Started && next.EverAvailable == old.EverAvailable &&
		next.Impossible == old.Impossible && reflect.DeepEqual(next.Ended, old.Ended) && in.LastError == "" && p.Wait == "" &&
		in.EvictionRefused == nil && equality.Semantic.DeepEqual(next.Rebuild, old.Rebuild)
}

// troubled says whether a condition tells of more than a pod on its way.
func troubled(s v1alpha1.StatefulPodStatus) bool {
	return slices.ContainsFunc(s.Conditions, func(c metav1.Condition) bool {
		return !slices.Contains([]string{reasonAvailable, reasonUnavailable, reasonClaimsReady, reasonBack}, c.Reason)
	})
}

// inTheMiddle is how long the status need not be written yet: a step is going on as approved, for less than patience.
func inTheMiddle(in Input, p *Plan, pod *corev1.Pod, old, next v1alpha1.StatefulPodStatus) time.Duration {
	if !goesOn(in, p, old, next) {
		return 0
	}
	var began time.Time
	stopPatience := patience
	if Drained(in.StatefulPod) {
		stopPatience = drainPatience
	}
	switch {
	case pod == nil && in.StatefulPod.Spec.State == v1alpha1.Stopped && in.StatefulPod.Spec.Grant.Type == v1alpha1.Disrupt:
		return 0 // it waits for its node, perhaps for hours
	case pod == nil && p.Verb == Nothing && old.Available && len(in.StatefulPod.Spec.TakenDownAt) > 0: // another controller is to create it, and may be refused
		began = slices.MaxFunc(in.StatefulPod.Spec.TakenDownAt, func(a, b metav1.MicroTime) int { return a.Compare(b.Time) }).Time
		return began.Add(stopPatience).Sub(in.Now)
	case pod == nil:
		return patience
	case DeletesClaims(in.StatefulPod):
		return 0 // another controller has made the Pod again, and the step ends only once the status names it
	case pod.DeletionTimestamp != nil:
		began = pod.DeletionTimestamp.Add(-graceOf(pod))
		return began.Add(stopPatience).Sub(in.Now)
	case EvidenceOf(in.StatefulPod, pod) == NotActed:
		return patience
	default:
		began = pod.CreationTimestamp.Time
		if changed := inplace.Since(pod); changed.After(began) {
			began = changed
		}
	}
	return began.Add(patience).Sub(in.Now)
}

func graceOf(pod *corev1.Pod) time.Duration {
	return time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0)) * time.Second
}
