package inplace

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// minRunning is how long a new container that still shows the old image must run to count as updated. It may have
// restarted just before its node saw the change, and will restart again. Or the new image is the old one under another
// name. No runtime distinguishes the two cases.
const minRunning = 10 * time.Second

// PendingChange returns which part of the last in-place change the Pod's node has not applied yet, or "" if it has applied all.
// in is the time until that ends by itself; zero if that is not known.
//
// Two rules of the kubelet decide (pkg/kubelet):
//   - It restarts a container if the spec names another image than the container was started with. It compares only
//     the newest spec that it has seen (containerChanged and HashContainer).
//   - It syncs a Pod for one spec at a time, and reports the status before it acts (Kubelet.SyncPod). So a status with the
//     newest generation shows all that was done for earlier specs, and maybe nothing of what the newest needs.
func PendingChange(pod *corev1.Pod, now time.Time) (why string, in time.Duration) {
	if trueCondition(pod, corev1.PodResizeInProgress) != nil {
		return "its containers are being resized", 0
	}
	r := recordOf(pod)
	if r == nil {
		return "", 0
	}
	for i := range r.Containers {
		if why, in := r.Containers[i].pendingImageChange(pod, r.At.Time, now); why != "" {
			return why, in
		}
	}
	return "", 0
}

// pendingImageChange returns why the container's image change is not applied yet, or "", and the time until that ends by itself.
func (f *Former) pendingImageChange(pod *corev1.Pod, changed, now time.Time) (why string, in time.Duration) {
	container := containerOf(&pod.Spec, f.Name)
	s := statusOf(pod, f.Name)
	switch {
	case f.Running == nil || container == nil:
		return "", 0
	case f.Running.isSameContainer(s) && s.State.Running != nil && container.Image == f.Image:
		return f.pendingAfterRevert(pod, changed, now)
	case s == nil || !wasRestarted(f.Running, s, container.Image):
		return fmt.Sprintf("container %s has not been restarted with image %s", f.Name, container.Image), 0
	case f.startedBetween(s, container.Image) != "":
		return fmt.Sprintf("container %s has image %s, and has not been restarted with image %s", f.Name, s.Image, container.Image), 0
	}
	showsOldImage := s.Image != container.Image && s.Image == f.Running.Image && s.ImageID == f.Running.ImageID
	mayRunIntermediate := len(f.Between) > 0 && !showsImage(s, container.Image)
	if s.State.Running != nil && (showsOldImage || mayRunIntermediate) {
		if wait := s.State.Running.StartedAt.Add(minRunning).Sub(now); wait > 0 {
			return fmt.Sprintf("container %s still shows image %s", f.Name, s.Image), wait
		}
	}
	return "", 0
}

// pendingAfterRevert is pendingImageChange for a container that still runs the image that is wanted again. It needs no restart, but
// its node may be stopping it for an intermediate image.
func (f *Former) pendingAfterRevert(pod *corev1.Pod, changed, now time.Time) (why string, in time.Duration) {
	why = fmt.Sprintf("its node may still restart container %s for an image change that was reverted", f.Name)
	if nodeLagsGeneration(pod) {
		return why, 0
	}
	// Before Kubernetes 1.34 a Pod does not say which change its node has seen.
	if len(f.Between) > 0 && pod.Status.ObservedGeneration == 0 {
		if wait := changed.Add(verdictTimeout + gracePeriod(pod)).Sub(now); wait > 0 {
			return why, wait
		}
	}
	return "", 0
}

// startedBetween returns the intermediate image that a new container was started with, or "". A runtime may show an image under any of
// its names, so after more starts than there are intermediate images, the name shown proves nothing.
func (f *Former) startedBetween(s *corev1.ContainerStatus, wanted string) string {
	starts := int(s.RestartCount - f.Running.Restarts)
	if f.Running.ID == "" {
		starts++ // the first is no restart
	}
	i := slices.IndexFunc(f.Between, func(image string) bool { return showsImage(s, image) })
	if i < 0 || showsImage(s, wanted) || starts > len(f.Between) {
		return ""
	}
	return f.Between[i]
}

// isSameContainer reports whether the status is of this very container.
func (r *Running) isSameContainer(s *corev1.ContainerStatus) bool {
	return s != nil && r.ID != "" && r.ID == s.ContainerID
}

// wasRestarted reports whether the container differs from the one that ran when the image was changed, as far as the runtime shows.
func wasRestarted(before *Running, current *corev1.ContainerStatus, image string) bool {
	if before.ID != "" {
		return current.ContainerID != "" && current.ContainerID != before.ID
	}
	return current.ContainerID != "" || current.Image == "" || current.Image == image
}

// showsImage reports whether the status names the image of a spec. Runtimes write out the default registry, namespace and tag.
func showsImage(s *corev1.ContainerStatus, image string) bool {
	if _, digest, pinned := strings.Cut(image, "@"); pinned {
		return strings.HasSuffix(s.ImageID, digest) || strings.HasSuffix(s.Image, digest)
	}
	short := func(name string) string {
		return strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(name, "docker.io/"), "library/"), ":latest")
	}
	return short(s.Image) == short(image)
}
