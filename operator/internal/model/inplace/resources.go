package inplace

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// resizePossible refuses what the API server would: a request or limit that goes away, and a change of the Pod's quality
// of service.
func resizePossible(from, to *corev1.PodSpec) (bool, string) {
	for i := range from.Containers {
		if taken := takenAway(&from.Containers[i], &to.Containers[i]); taken != "" {
			return false, "spec.containers" + taken
		}
	}
	for i := range from.InitContainers {
		if taken := takenAway(&from.InitContainers[i], &to.InitContainers[i]); taken != "" {
			return false, "spec.initContainers" + taken
		}
	}
	if a, b := qualityOf(from), qualityOf(to); a != b {
		return false, fmt.Sprintf("spec.containers[].resources would change the quality of service from %s to %s", a, b)
	}
	return true, ""
}

// restartsTwice says which container would restart for its resize, and again for its new image; empty when none would.
//
// No request changes both: only the subresource resize changes resources, and it drops all other changes (podResizeStrategy
// in pkg/registry/core/pod). The kubelet acts on each request, and restarts for a changed request or limit of a resource whose
// resizePolicy is RestartContainer (computePodResizeAction). So only a new Pod gets both with one restart.
func restartsTwice(from, to *corev1.PodSpec, newImages []corev1.Container) string {
	for i := range newImages {
		old, wanted := containerOf(from, newImages[i].Name), containerOf(to, newImages[i].Name)
		if old == nil || wanted == nil {
			continue
		}
		a, b := effective(&old.Resources), effective(&wanted.Resources)
		for _, policy := range wanted.ResizePolicy {
			r := policy.ResourceName
			if policy.RestartPolicy == corev1.RestartContainer && (!same(a.Requests, b.Requests, r) || !same(a.Limits, b.Limits, r)) {
				return fmt.Sprintf("container %s would restart twice: for its image, and for its %s (resizePolicy)", wanted.Name, r)
			}
		}
	}
	return ""
}

func takenAway(from, to *corev1.Container) string {
	a, b := effective(&from.Resources), effective(&to.Resources)
	for _, r := range resizable {
		kind := ""
		switch {
		case has(a.Requests, r) && !has(b.Requests, r):
			kind = "requests"
		case has(a.Limits, r) && !has(b.Limits, r):
			kind = "limits"
		default:
			continue
		}
		return fmt.Sprintf("[%s].resources.%s.%s cannot be taken away from a running pod", from.Name, kind, r)
	}
	return ""
}

// resize gives the Pod's containers the cpu and memory that differ between the templates, as admission makes them, and says whether that
// changes anything. What admission or somebody else set on the Pod, and the templates do not differ in, stays.
func resize(pod *corev1.Pod, from, to, admitted *corev1.PodSpec) bool {
	changed := false
	for _, name := range resizedContainers(from, to) {
		old, wanted, now, made := containerOf(from, name), containerOf(to, name), containerOf(&pod.Spec, name), containerOf(admitted, name)
		if now == nil || made == nil {
			continue
		}
		a, b, amounts := effective(&old.Resources), effective(&wanted.Resources), effective(&made.Resources)
		for _, r := range resizable {
			// Admission may derive the one from the other.
			if !same(a.Requests, b.Requests, r) || !same(a.Limits, b.Limits, r) {
				changed = assign(&now.Resources, &amounts, r) || changed
			}
		}
	}
	return changed
}

// resizedContainers names those whose cpu or memory differs between the templates.
func resizedContainers(from, to *corev1.PodSpec) []string {
	var names []string
	for _, list := range [][]corev1.Container{to.InitContainers, to.Containers} {
		for i := range list {
			old := containerOf(from, list[i].Name)
			if old == nil {
				continue
			}
			a, b := effective(&old.Resources), effective(&list[i].Resources)
			if slices.ContainsFunc(resizable, func(r corev1.ResourceName) bool {
				return !same(a.Requests, b.Requests, r) || !same(a.Limits, b.Limits, r)
			}) {
				names = append(names, list[i].Name)
			}
		}
	}
	return names
}

// same says whether two lists have as much of a resource, or none.
func same(a, b corev1.ResourceList, r corev1.ResourceName) bool {
	x, y := a[r], b[r]
	return x.Cmp(y) == 0
}

// assign sets cpu or memory as far as it is given, and says whether that changed anything.
func assign(into, amounts *corev1.ResourceRequirements, r corev1.ResourceName) bool {
	changed := false
	set := func(list *corev1.ResourceList, amounts corev1.ResourceList) {
		if !has(amounts, r) || same(*list, amounts, r) {
			return
		}
		if *list == nil {
			*list = corev1.ResourceList{}
		}
		(*list)[r], changed = amounts[r], true
	}
	set(&into.Requests, amounts.Requests)
	set(&into.Limits, amounts.Limits)
	return changed
}

// effective is what the API server makes of a container's resources: a limit without a request is the request too.
func effective(r *corev1.ResourceRequirements) corev1.ResourceRequirements {
	e := *r.DeepCopy()
	for _, name := range resizable {
		if limit, ok := e.Limits[name]; ok && !has(e.Requests, name) {
			if e.Requests == nil {
				e.Requests = corev1.ResourceList{}
			}
			e.Requests[name] = limit
		}
	}
	return e
}

// has says whether the amount is given and not zero, which counts as not given.
func has(l corev1.ResourceList, name corev1.ResourceName) bool {
	q, ok := l[name]
	return ok && !q.IsZero()
}

// qualityOf is the Pod's quality of service class, as Kubernetes computes it from its containers or, where it names
// resources of its own, from those.
func qualityOf(spec *corev1.PodSpec) corev1.PodQOSClass {
	var all []corev1.ResourceRequirements
	if spec.Resources != nil && len(spec.Resources.Requests)+len(spec.Resources.Limits) > 0 {
		all = append(all, effective(spec.Resources))
	} else {
		for _, list := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
			for i := range list {
				all = append(all, effective(&list[i].Resources))
			}
		}
	}
	given, guaranteed := false, true
	for i := range all {
		for _, name := range resizable {
			request, limit := all[i].Requests[name], all[i].Limits[name]
			given = given || !request.IsZero() || !limit.IsZero()
			guaranteed = guaranteed && !limit.IsZero() && request.Cmp(limit) == 0
		}
	}
	switch {
	case !given:
		return corev1.PodQOSBestEffort
	case guaranteed:
		return corev1.PodQOSGuaranteed
	}
	return corev1.PodQOSBurstable
}
