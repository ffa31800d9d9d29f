package inplace

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Change is the input for updating a Pod to another template. Possible must be true for the two templates.
type Change struct {
	// Pod as read live.
	Pod *corev1.Pod
	// From is the template that the Pod was made from, To the one wanted.
	From, To runtime.RawExtension
	// Admitted is the API server's dry-run result for a new Pod of To; nil if there is none. What admission changes at creation,
	// such as a registry mirror in front of images, must also apply to a Pod that is changed in place.
	Admitted *corev1.Pod
	// Decision that allows it.
	Decision string
	Now      time.Time
}

// Kind of step.
type Kind string

// Kinds of steps. A change of images alone has one step, the last.
const (
	// Note records on the Pod what its containers were.
	Note Kind = "note"
	// Resize changes cpu and memory, through the Pod's subresource.
	Resize Kind = "resize"
	// Wait for the node to say whether it can resize.
	Wait Kind = "wait"
	// Refuse: the node cannot.
	Refuse Kind = "refuse"
	// Finish changes images, template labels and annotations, all in one patch.
	Finish Kind = "finish"
)

// Step is the next thing to do to a Pod. Once it is done the next one follows from the Pod alone.
type Step struct {
	Kind Kind
	// Pod as it should become; nil for Wait and Refuse.
	Pod *corev1.Pod
	// Why it waits or is refused.
	Why string
	// In is the delay until the next reconcile if the node reports nothing; zero for none.
	In time.Duration
}

// Next returns the next step of the change. It returns an error if a template cannot be parsed.
func Next(c Change) (Step, error) {
	var from, to corev1.PodTemplateSpec
	if err := json.Unmarshal(c.From.Raw, &from); err != nil {
		return Step{}, fmt.Errorf("reading the template that pod %s was created from: %w", c.Pod.Name, err)
	}
	if err := json.Unmarshal(c.To.Raw, &to); err != nil {
		return Step{}, fmt.Errorf("reading the template that pod %s is to become: %w", c.Pod.Name, err)
	}
	admitted := &to.Spec
	if c.Admitted != nil {
		admitted = &c.Admitted.Spec
	} else if name := containerWithRewrittenImage(c.Pod, &from.Spec, &to.Spec); name != "" {
		return Step{Kind: Refuse, Why: fmt.Sprintf("admission has changed the image of container %s, and a dry run with the new image is not possible", name)}, nil
	}
	next := c.Pod.DeepCopy()
	needsResize := applyResize(next, &from.Spec, &to.Spec, admitted)
	begun := Begun(c.Pod, c.Decision)
	// Possible has seen only the templates. Admission may have added a resizePolicy, or derived a limit.
	if why := restartsTwice(&c.Pod.Spec, &next.Spec, changedImages(&from.Spec, &to.Spec)); why != "" {
		return Step{Kind: Refuse, Why: why}, nil
	}
	switch {
	case needsResize && begun:
		return Step{Kind: Resize, Pod: next}, nil
	case needsResize:
		next = c.Pod.DeepCopy()
		return Step{Kind: Note, Pod: next}, recordFor(c, &from.Spec, &to.Spec).writeTo(next)
	case begun:
		if s := resizeVerdict(c.Pod, c.Now); s.Kind != "" {
			return s, nil
		}
	}
	for _, container := range changedImages(&from.Spec, &to.Spec) {
		into := containerOf(&next.Spec, container.Name)
		wanted := containerOf(admitted, container.Name)
		if into != nil && wanted != nil {
			into.Image = wanted.Image
		}
	}
	next.Labels = mergeTemplateEntries(next.Labels, from.Labels, to.Labels)
	next.Annotations = mergeTemplateEntries(next.Annotations, from.Annotations, to.Annotations)
	return Step{Kind: Finish, Pod: next}, recordFor(c, &from.Spec, &to.Spec).writeTo(next)
}

// Undo returns a copy of the Pod with its former resources, if its node has not applied a resize that was given up. It returns nil if
// there is nothing to undo. Containers that were not resized are not affected.
func Undo(pod *corev1.Pod, decision string) *corev1.Pod {
	if decision == "" || !Begun(pod, decision) {
		return nil
	}
	r := recordOf(pod)
	if !nodeLagsGeneration(pod) && trueCondition(pod, corev1.PodResizePending) == nil && trueCondition(pod, corev1.PodResizeInProgress) == nil {
		return nil
	}
	next := pod.DeepCopy()
	changed := false
	for i := range r.Containers {
		old := &r.Containers[i]
		current := containerOf(&next.Spec, old.Name)
		if old.Resources == nil || current == nil {
			continue
		}
		for _, resource := range resizable {
			assigned := assignAmount(&current.Resources, old.Resources, resource)
			changed = changed || assigned
		}
	}
	if !changed {
		return nil
	}
	return next
}

// changedImages lists the containers and sidecars whose images differ, as they are to become.
func changedImages(from, to *corev1.PodSpec) []corev1.Container {
	var changed []corev1.Container
	for _, pair := range [][2][]corev1.Container{{from.InitContainers, to.InitContainers}, {from.Containers, to.Containers}} {
		for i := range pair[1] {
			if i < len(pair[0]) && pair[0][i].Image != pair[1][i].Image {
				changed = append(changed, pair[1][i])
			}
		}
	}
	return changed
}

// containerWithRewrittenImage returns the name of a container whose image is to change, and differs from its old template's; or "".
func containerWithRewrittenImage(pod *corev1.Pod, from, to *corev1.PodSpec) string {
	for _, container := range changedImages(from, to) {
		current := containerOf(&pod.Spec, container.Name)
		old := containerOf(from, container.Name)
		if current != nil && old != nil && current.Image != old.Image {
			return container.Name
		}
	}
	return ""
}

func containerOf(spec *corev1.PodSpec, name string) *corev1.Container {
	for _, list := range [][]corev1.Container{spec.Containers, spec.InitContainers} {
		for i := range list {
			if list[i].Name == name {
				return &list[i]
			}
		}
	}
	return nil
}

// recordFor returns the record of the present state of the containers that change. It keeps the resources from a record of the same
// decision. It also keeps a container that an earlier change has not reached yet, because the node will still restart it.
func recordFor(c Change, from, to *corev1.PodSpec) *Record {
	last := cmp.Or(recordOf(c.Pod), &Record{})
	r := &Record{Decision: c.Decision, At: metav1.NewTime(c.Now.Truncate(time.Second))}
	former := func(name string) *Former {
		if f := r.entryOf(name); f != nil {
			return f
		}
		r.Containers = append(r.Containers, Former{Name: name})
		return &r.Containers[len(r.Containers)-1]
	}
	for _, container := range changedImages(from, to) {
		former(container.Name).recordImage(c.Pod, last, c.Now)
	}
	for _, f := range last.Containers {
		if r.entryOf(f.Name) == nil && last.unfinishedEntry(c.Pod, f.Name, c.Now) != nil {
			f.Resources = nil
			r.Containers = append(r.Containers, f)
		}
	}
	for _, name := range resizedContainers(from, to) {
		f := former(name)
		if old := last.entryOf(name); last.Decision == c.Decision && old != nil && old.Resources != nil {
			f.Resources = old.Resources
		} else if current := containerOf(&c.Pod.Spec, name); current != nil {
			f.Resources = current.Resources.DeepCopy()
		}
	}
	return r
}

// mergeTemplateEntries updates a Pod's labels or annotations: it removes the keys that only the old template has, and sets those of the new one.
func mergeTemplateEntries(pod, from, to map[string]string) map[string]string {
	for k := range from {
		if _, stays := to[k]; !stays {
			delete(pod, k)
		}
	}
	for k, v := range to {
		if pod == nil {
			pod = map[string]string{}
		}
		pod[k] = v
	}
	return pod
}
