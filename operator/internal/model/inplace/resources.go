package inplace

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// resizePossible returns false and the reason for a resize that the API server would reject: one that removes a request or limit,
// or changes the Pod's QoS class.
func resizePossible(from, to *corev1.PodSpec) (bool, string) {
	for i := range from.Containers {
		if taken := removedResource(&from.Containers[i], &to.Containers[i]); taken != "" {
			return false, "spec.containers" + taken
		}
	}
	for i := range from.InitContainers {
		if taken := removedResource(&from.InitContainers[i], &to.InitContainers[i]); taken != "" {
			return false, "spec.initContainers" + taken
		}
	}
	if a, b := qosClassOf(from), qosClassOf(to); a != b {
		return false, fmt.Sprintf("spec.containers[].resources would change the quality of service from %s to %s", a, b)
	}
	return true, ""
}

// restartsTwice returns a message if a container would restart for its resize, and again for its new image; otherwise "".
//
// No request changes both: only the subresource resize changes resources, and it drops all other changes (podResizeStrategy
// in pkg/registry/core/pod). The kubelet acts on each request, and restarts for a changed request or limit of a resource whose
// resizePolicy is RestartContainer (computePodResizeAction). So only a new Pod gets both with one restart.
func restartsTwice(from, to *corev1.PodSpec, newImages []corev1.Container) string {
	for i := range newImages {
		old := containerOf(from, newImages[i].Name)
		wanted := containerOf(to, newImages[i].Name)
		if old == nil || wanted == nil {
			continue
		}
		a := effectiveResources(&old.Resources)
		b := effectiveResources(&wanted.Resources)
		for _, policy := range wanted.ResizePolicy {
			r := policy.ResourceName
			if policy.RestartPolicy == corev1.RestartContainer && resourceDiffers(&a, &b, r) {
				return fmt.Sprintf("container %s would restart twice: for its image, and for its %s (resizePolicy)", wanted.Name, r)
			}
		}
	}
	return ""
}

// removedResource returns a message if the new container lacks a cpu or memory request or limit of the old one; otherwise "".
func removedResource(from, to *corev1.Container) string {
	a := effectiveResources(&from.Resources)
	b := effectiveResources(&to.Resources)
	for _, r := range resizable {
		kind := ""
		switch {
		case hasAmount(a.Requests, r) && !hasAmount(b.Requests, r):
			kind = "requests"
		case hasAmount(a.Limits, r) && !hasAmount(b.Limits, r):
			kind = "limits"
		default:
			continue
		}
		return fmt.Sprintf("[%s].resources.%s.%s cannot be removed from a running pod", from.Name, kind, r)
	}
	return ""
}

// applyResize gives the Pod's containers the admitted values of the cpu and memory that differ between the templates, and reports whether
// that changed the Pod. A resource that is equal in both templates stays, even if admission or somebody else has changed it on the Pod.
func applyResize(pod *corev1.Pod, from, to, admitted *corev1.PodSpec) bool {
	changed := false
	for _, name := range resizedContainers(from, to) {
		old := containerOf(from, name)
		wanted := containerOf(to, name)
		onPod := containerOf(&pod.Spec, name)
		asAdmitted := containerOf(admitted, name)
		if onPod == nil || asAdmitted == nil {
			continue
		}
		a := effectiveResources(&old.Resources)
		b := effectiveResources(&wanted.Resources)
		amounts := effectiveResources(&asAdmitted.Resources)
		for _, r := range resizable {
			// Admission may derive the request from the limit or the reverse, so set both.
			if !resourceDiffers(&a, &b, r) {
				continue
			}
			assigned := assignAmount(&onPod.Resources, &amounts, r)
			changed = changed || assigned
		}
	}
	return changed
}

// resizedContainers returns the names of the containers whose cpu or memory differs between the templates.
func resizedContainers(from, to *corev1.PodSpec) []string {
	var names []string
	for _, list := range [][]corev1.Container{to.InitContainers, to.Containers} {
		for i := range list {
			old := containerOf(from, list[i].Name)
			if old == nil {
				continue
			}
			a := effectiveResources(&old.Resources)
			b := effectiveResources(&list[i].Resources)
			if slices.ContainsFunc(resizable, func(r corev1.ResourceName) bool { return resourceDiffers(&a, &b, r) }) {
				names = append(names, list[i].Name)
			}
		}
	}
	return names
}

// resourceDiffers reports whether the request or the limit of a resource differs.
func resourceDiffers(a, b *corev1.ResourceRequirements, r corev1.ResourceName) bool {
	return !sameAmount(a.Requests, b.Requests, r) || !sameAmount(a.Limits, b.Limits, r)
}

// sameAmount reports whether two lists have the same amount of a resource. A missing one counts as zero.
func sameAmount(a, b corev1.ResourceList, r corev1.ResourceName) bool {
	x := a[r]
	y := b[r]
	return x.Cmp(y) == 0
}

// assignAmount copies the request and the limit of a resource, as far as amounts has them, and reports whether that changed anything.
func assignAmount(into, amounts *corev1.ResourceRequirements, r corev1.ResourceName) bool {
	changed := false
	set := func(list *corev1.ResourceList, amounts corev1.ResourceList) {
		// An explicit zero is copied too, because the API server would replace a missing request by the limit.
		wanted, isWanted := amounts[r]
		current, isSet := (*list)[r]
		if !isWanted || (isSet && current.Cmp(wanted) == 0) {
			return
		}
		if *list == nil {
			*list = corev1.ResourceList{}
		}
		(*list)[r] = wanted
		changed = true
	}
	set(&into.Requests, amounts.Requests)
	set(&into.Limits, amounts.Limits)
	return changed
}

// effectiveResources returns a container's resources after the API server's defaulting: a limit without a request is the request too.
// An explicit request of zero stays.
func effectiveResources(r *corev1.ResourceRequirements) corev1.ResourceRequirements {
	e := *r.DeepCopy()
	for _, name := range resizable {
		limit, hasLimit := e.Limits[name]
		_, hasRequest := e.Requests[name]
		if hasLimit && !hasRequest {
			if e.Requests == nil {
				e.Requests = corev1.ResourceList{}
			}
			e.Requests[name] = limit
		}
	}
	return e
}

// hasAmount reports whether the list has a non-zero amount of the resource.
func hasAmount(l corev1.ResourceList, name corev1.ResourceName) bool {
	q, ok := l[name]
	return ok && !q.IsZero()
}

// qosClassOf returns the Pod's QoS class as Kubernetes computes it: from pod-level resources if there are any, and otherwise from its containers.
func qosClassOf(spec *corev1.PodSpec) corev1.PodQOSClass {
	var all []corev1.ResourceRequirements
	if spec.Resources != nil && len(spec.Resources.Requests)+len(spec.Resources.Limits) > 0 {
		all = append(all, effectiveResources(spec.Resources))
	} else {
		for _, list := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
			for i := range list {
				all = append(all, effectiveResources(&list[i].Resources))
			}
		}
	}
	given := false
	guaranteed := true
	for i := range all {
		for _, name := range resizable {
			request := all[i].Requests[name]
			limit := all[i].Limits[name]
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
