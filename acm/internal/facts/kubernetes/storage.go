package kubernetes

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// defaultContainerAnnotation is kubectl's. Service meshes set it when they put their proxy first.
const defaultContainerAnnotation = "kubectl.kubernetes.io/default-container"

// defaultContainer returns the name of the container that kubectl logs would choose. That is taken for the member's.
func defaultContainer(p *corev1.Pod) string {
	named := p.Annotations[defaultContainerAnnotation]
	if slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool { return c.Name == named }) {
		return named
	}
	if len(p.Spec.Containers) == 0 {
		return ""
	}
	return p.Spec.Containers[0].Name
}

// isStopped reports whether the kubelet says that the default container waits or has ended.
func isStopped(p *corev1.Pod) bool {
	name := defaultContainer(p)
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.Name == name && (s.State.Waiting != nil || s.State.Terminated != nil)
	})
}

// dataVolumes returns the PVCs and emptyDirs that the pod's containers can write to, without their details, and the mounts of those.
// It returns nothing for a pod without such a PVC. A generic ephemeral volume counts as an emptyDir, since it is deleted with the pod.
func dataVolumes(p *corev1.Pod) (volumes []corev1.Volume, mounts []corev1.VolumeMount) {
	hasPVC := false
	for i := range p.Spec.Volumes {
		v := &p.Spec.Volumes[i]
		kept := corev1.Volume{Name: v.Name}
		switch {
		case v.PersistentVolumeClaim != nil && !v.PersistentVolumeClaim.ReadOnly:
			kept.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{}
		case v.EmptyDir != nil, v.Ephemeral != nil:
			kept.EmptyDir = &corev1.EmptyDirVolumeSource{}
		default:
			continue
		}
		if writable := writableMounts(p, v.Name); len(writable) > 0 {
			volumes = append(volumes, kept)
			mounts = append(mounts, writable...)
			hasPVC = hasPVC || kept.PersistentVolumeClaim != nil
		}
	}
	if !hasPVC {
		return nil, nil
	}
	return volumes, mounts
}

// writableMounts returns where the containers mount a volume for writing. A block device counts as such a mount.
func writableMounts(p *corev1.Pod, volume string) (mounts []corev1.VolumeMount) {
	for i := range p.Spec.Containers {
		for _, m := range p.Spec.Containers[i].VolumeMounts {
			if m.Name == volume && !m.ReadOnly {
				mounts = append(mounts, corev1.VolumeMount{Name: volume, MountPath: m.MountPath})
			}
		}
		for _, d := range p.Spec.Containers[i].VolumeDevices {
			if d.Name == volume {
				mounts = append(mounts, corev1.VolumeMount{Name: volume, MountPath: d.DevicePath})
			}
		}
	}
	return mounts
}

// storageOf returns the values of facts.Pod.Ephemeral and facts.Pod.Mounts.
func storageOf(p *corev1.Pod) (ephemeral bool, isPVCAt map[string]bool) {
	volumes, mounts := dataVolumes(p)
	hasPVC := len(volumes) > 0 // dataVolumes returns emptyDirs only beside a PVC
	hasEmptyDir := slices.ContainsFunc(volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil })
	if !hasEmptyDir {
		return !hasPVC, nil
	}
	isPVCAt = map[string]bool{}
	for _, m := range mounts {
		isPVC := slices.ContainsFunc(volumes, func(v corev1.Volume) bool { return v.Name == m.Name && v.EmptyDir == nil })
		at := path.Clean(m.MountPath)
		isPVCAt[at] = isPVCAt[at] || isPVC
	}
	return false, isPVCAt
}
