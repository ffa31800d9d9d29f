package listatefulset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/explain"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Classes of failures: who can do something about it.
const (
	classApplication = "application"
	classPlatform    = "platform"
	classPolicy      = "policy"
)

// failure is why a step does not come to its end in time.
type failure struct {
	// class and kind, such as platform and image.
	class, kind string
	// text names the pod and says what is wrong, in the words of whoever found it.
	text string
}

func (f failure) String() string { return fmt.Sprintf("%s (%s): %s", f.class, f.kind, f.text) }

// lookAgain is how often a failure is looked at again: its cause may change and nothing announce that.
const lookAgain = time.Minute

// defaultDeadline is how many seconds a pod may take to become available unless the set says otherwise.
const defaultDeadline = 600

// overdue lists the pods past the progress deadline, and when the next deadline passes. A pod's time counts from when
// it was last available. Each new Operation for the pod restarts that time.
func (v *view) overdue() ([]failure, time.Time) {
	deadline := time.Duration(ptr.Deref(v.in.Set.Spec.ProgressDeadlineSeconds, defaultDeadline)) * time.Second
	actual := map[string]*corev1.Pod{}
	for i := range v.in.Pods {
		actual[v.in.Pods[i].Name] = &v.in.Pods[i]
	}
	lastOperations := v.lastOperations()
	var late []failure
	var next time.Time
	passed := func(since time.Time) bool {
		at := since.Add(deadline)
		if !at.After(v.in.Now) {
			return true
		}
		if next.IsZero() || at.Before(next) {
			next = at
		}
		return false
	}
	for _, i := range v.facts.layout.wanted {
		p := v.facts.desired.statefulPods[i]
		if p == nil || p.Spec.State != v1alpha1.Running || available(p) || p.Status.Since == nil {
			continue
		}
		since := p.Status.Since.Time
		if created := lastOperations[p.Name]; created.After(since) {
			since = created
		}
		if passed(since) {
			late = append(late, failureOf(p, actual[p.Name]))
		}
	}
	if f, since := v.heldBack(); f != nil && passed(since) {
		late = append(late, *f)
	}
	if again := v.in.Now.Add(lookAgain); len(late) > 0 && (next.IsZero() || again.Before(next)) {
		next = again
	}
	return late, next
}

// lastOperations is, by pod, when its newest live Operation was created.
func (v *view) lastOperations() map[string]time.Time {
	at := map[string]time.Time{}
	for n := range v.in.Operations {
		o := &v.in.Operations[n]
		if o.Ended() {
			continue
		}
		for i := range o.Spec.Instances {
			if made := o.CreationTimestamp.Time; made.After(at[o.Spec.Instances[i].Pod]) {
				at[o.Spec.Instances[i].Pod] = made
			}
		}
	}
	return at
}

// heldBack is the first pod that a policy has been deferring since nothing moves anymore; nil while anything is in flight,
// and while a person holds the set.
func (v *view) heldBack() (*failure, time.Time) {
	var first *v1alpha1.InstanceStatus
	var moved time.Time
	if v.paused() {
		return nil, moved
	}
	for _, o := range v.open {
		for i := range o.Status.Instances {
			s := &o.Status.Instances[i]
			if s.State.InFlight() {
				return nil, moved
			}
			if s.Since != nil && s.Since.After(moved) {
				moved = s.Since.Time
			}
			if first == nil && s.State == v1alpha1.Waiting && s.Verdict == string(question.Defer) && len(s.Reasons) > 0 {
				first = s
			}
		}
	}
	if first == nil {
		return nil, moved
	}
	class := classPolicy
	if strings.HasPrefix(first.Reasons[0].Code, "acm.") {
		class = classPlatform // nobody to ask
	}
	return &failure{class, "deferred", explain.ForSet(first)}, moved
}

// failureOf says why a StatefulPod's Pod is not available.
func failureOf(p *v1alpha1.StatefulPod, pod *corev1.Pod) failure {
	text := cmp.Or(p.Status.Message, "not available")
	if !statefulpod.Owned(p, pod) {
		if meta.IsStatusConditionFalse(p.Status.Conditions, v1alpha1.ConditionClaimsReady) {
			return failure{classPlatform, "volume", p.Name + ": " + text}
		}
		return failure{classPlatform, "pod missing", p.Name + ": " + text}
	}
	if pod.Status.Phase == corev1.PodFailed && pod.Status.Reason != "" { // given by its node, not by the application
		return failure{classPlatform, "node", p.Name + ": " + text}
	}
	if c := statefulpod.PodCondition(pod, corev1.PodScheduled); c != nil && c.Status == corev1.ConditionFalse {
		return failure{classPlatform, "scheduling", p.Name + ": " + cmp.Or(c.Message, c.Reason)}
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for i := range list {
			if f, found := failureOfContainer(&list[i]); found {
				f.text = fmt.Sprintf("%s: container %s %s", p.Name, list[i].Name, f.text)
				return f
			}
		}
	}
	return failure{classApplication, "probe", p.Name + ": " + text}
}

// imageReasons are those with which a kubelet waits for an image.
var imageReasons = []string{
	"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "ImageInspectError", "RegistryUnavailable", "SignatureValidationFailed",
}

func failureOfContainer(s *corev1.ContainerStatus) (failure, bool) {
	ended, waiting := statefulpod.CrashOf(s), s.State.Waiting
	switch {
	case waiting != nil && slices.Contains(imageReasons, waiting.Reason):
		return failure{classPlatform, "image", fmt.Sprintf("waits for image %s: %s", s.Image, cmp.Or(waiting.Message, waiting.Reason))}, true
	case ended != nil:
		return failure{classApplication, "crash", fmt.Sprintf("ended with exit code %d (%s)", ended.ExitCode, cmp.Or(ended.Reason, "no reason given"))}, true
	case waiting == nil || waiting.Reason == "PodInitializing": // an init container says more
	case waiting.Reason == "ContainerCreating", waiting.Reason == "":
		return failure{classPlatform, "volume", "is not created yet: its node prepares volumes and network"}, true
	default:
		return failure{classApplication, "start", fmt.Sprintf("cannot be started: %s", cmp.Or(waiting.Message, waiting.Reason))}, true
	}
	return failure{}, false
}
