package connection

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// VolumeKind says what becomes of a volume's files when its pod is recreated.
type VolumeKind string

// The kinds of volumes. The empty one is for the container's own file system.
const (
	// Lasting is a PVC, a network share, or a hostPath of a pod that can run on only one node.
	Lasting  VolumeKind = "lasting"
	EmptyDir VolumeKind = "emptyDir"
	// HostPath stays behind if the pod moves to another node.
	HostPath VolumeKind = "hostPath"
	// Expendable is a generic ephemeral volume, or a volume that expendableAnnotation lists.
	Expendable VolumeKind = "expendable"
	// ImageVolume is a VOLUME of the image within a lasting volume. Whether it hides that folder depends on the container runtime.
	ImageVolume VolumeKind = "image"
)

// expendableAnnotation is cluster-autoscaler's. It lists the emptyDir and hostPath volumes whose content may be lost.
const expendableAnnotation = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"

// Storage is where a pod's database can write, and where the pod's spec says that it does.
type Storage struct {
	// Mounts are the writable mounts of the database's container, by path. If that container is not recognized, they are those of all.
	Mounts map[string]VolumeKind `json:"m,omitempty"`
	// Dirs are the directories of the data, or empty if the database is not recognized.
	Dirs []string `json:"d,omitempty"`
	// Guessed is true if Dirs is a default of the image, which a configuration file may have changed.
	Guessed bool `json:"g,omitempty"`
	// Logs are the directories that the spec names for the database's log, and LogFolders its usual folders within Dirs.
	// A database does not report them, and cannot start without them.
	Logs       []string `json:"l,omitempty"`
	LogFolders []string `json:"f,omitempty"`
	// InMemory is true if an argument keeps all data in memory.
	InMemory bool `json:"i,omitempty"`
	// IgnoresLog is true if Redis starts without reading its append-only file, whatever CONFIG SET has changed since.
	IgnoresLog bool `json:"a,omitempty"`
}

// StorageOf reads a pod, or the template of a StatefulSet.
func StorageOf(pod *corev1.Pod) Storage {
	containers := containersOf(&pod.Spec)[:len(pod.Spec.Containers)]
	server, layout := findServer(containers)
	if layout != nil {
		containers = []container{server}
	}
	s := Storage{}
	for _, c := range containers {
		for _, m := range writableMounts(pod, c) {
			s.addMount(m.MountPath, volumeKindOf(pod, m.Name))
		}
	}
	switch declared := pod.Annotations[DataDirAnnotation]; {
	case path.IsAbs(declared):
		s.Dirs = strings.Split(declared, ",")
	case layout != nil:
		s.addImageVolume(server.Image)
		s.Dirs, s.Guessed = layout.dirsOf(server, s)
	}
	if layout != nil {
		s.addLogsAndModes(server, layout.images[0])
	}
	return s
}

func (s *Storage) addMount(at string, kind VolumeKind) {
	at = path.Join("/", at)
	if kind == "" || s.Mounts[at] == Lasting {
		return
	}
	if s.Mounts == nil {
		s.Mounts = map[string]VolumeKind{}
	}
	s.Mounts[at] = kind
}

// writableMounts returns the mounts in the container's spec, those that the kubelet reports, and the block devices.
func writableMounts(pod *corev1.Pod, c container) []corev1.VolumeMount {
	mounts := slices.Clone(c.VolumeMounts)
	for i := range pod.Status.ContainerStatuses {
		if status := &pod.Status.ContainerStatuses[i]; status.Name == c.Name {
			for _, m := range status.VolumeMounts {
				mounts = append(mounts, corev1.VolumeMount{Name: m.Name, MountPath: m.MountPath, ReadOnly: m.ReadOnly})
			}
		}
	}
	for _, d := range c.VolumeDevices {
		mounts = append(mounts, corev1.VolumeMount{Name: d.Name, MountPath: d.DevicePath})
	}
	return slices.DeleteFunc(mounts, func(m corev1.VolumeMount) bool { return m.ReadOnly })
}

// volumeKindOf returns "" for a volume that holds no data, such as a ConfigMap. In a StatefulSet's template, a mount without a volume is a PVC.
func volumeKindOf(pod *corev1.Pod, name string) VolumeKind {
	at := slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	if at < 0 {
		return Lasting
	}
	v := &pod.Spec.Volumes[at]
	isListed := slices.Contains(strings.Fields(strings.ReplaceAll(pod.Annotations[expendableAnnotation], ",", " ")), name)
	switch {
	case v.PersistentVolumeClaim != nil && !v.PersistentVolumeClaim.ReadOnly, v.NFS != nil, v.ISCSI != nil, v.FC != nil:
		return Lasting
	case v.Ephemeral != nil, isListed:
		return Expendable
	case v.EmptyDir != nil:
		return EmptyDir
	case v.HostPath == nil, isSocketOrDevice(v.HostPath):
		return ""
	case isPinned(&pod.Spec):
		return Lasting
	}
	return HostPath
}

func isSocketOrDevice(v *corev1.HostPathVolumeSource) bool {
	isTypedSo := v.Type != nil && (*v.Type == corev1.HostPathSocket || *v.Type == corev1.HostPathCharDev)
	return isTypedSo || strings.HasSuffix(v.Path, ".sock")
}

// isPinned reports whether the pod's successor can run on only one node. nodeName proves nothing, since the scheduler sets it too.
func isPinned(spec *corev1.PodSpec) bool {
	if spec.NodeSelector[corev1.LabelHostname] != "" {
		return true
	}
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return false
	}
	required := spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if required == nil || len(required.NodeSelectorTerms) != 1 {
		return false
	}
	term := required.NodeSelectorTerms[0]
	return slices.ContainsFunc(slices.Concat(term.MatchExpressions, term.MatchFields), func(r corev1.NodeSelectorRequirement) bool {
		namesNode := r.Key == corev1.LabelHostname || r.Key == "metadata.name"
		return namesNode && r.Operator == corev1.NodeSelectorOpIn && len(r.Values) == 1
	})
}

// Has reports whether a mount is of that kind.
func (s Storage) Has(kind VolumeKind) bool {
	for _, mounted := range s.Mounts {
		if mounted == kind {
			return true
		}
	}
	return false
}

// KindAt returns the kind of the innermost mount above an absolute directory, or "" if there is none.
func (s Storage) KindAt(dir string) VolumeKind {
	for dir = path.Clean(dir); path.IsAbs(dir) && dir != "/"; dir = path.Dir(dir) {
		if kind, mounted := s.Mounts[dir]; mounted {
			return kind
		}
	}
	return ""
}

// LostDir returns a directory of the data that is on no lasting volume, or "". The directories that the database has reported take
// precedence over Dirs. certain is false for an image's default that is on no volume at all, and for an image's VOLUME.
func (s Storage) LostDir(reported []string) (dir string, certain bool) {
	dirs := slices.DeleteFunc(slices.Clone(reported), func(dir string) bool { return !path.IsAbs(dir) })
	guessed := false
	if len(dirs) == 0 {
		dirs = s.Dirs
		guessed = s.Guessed
	}
	for _, dir := range dirs {
		if kind := s.KindAt(dir); kind != Lasting {
			return dir, kind != ImageVolume && (!guessed || kind != "")
		}
	}
	logs := slices.Clone(s.Logs)
	for _, dir := range dirs {
		for _, folder := range s.LogFolders {
			logs = append(logs, path.Join(dir, folder))
		}
	}
	if at := slices.IndexFunc(logs, func(dir string) bool { return s.KindAt(dir) != Lasting }); at >= 0 {
		return logs[at], true
	}
	return "", true
}

// LocalData returns EmptyDir or HostPath if the pod's only place for its data is such a volume, and otherwise "".
func (s Storage) LocalData() VolumeKind {
	dir, _ := s.LostDir(nil)
	switch kind := s.KindAt(dir); {
	case kind == EmptyDir, kind == HostPath:
		return kind
	case kind == Expendable, s.Has(Lasting):
		return ""
	case s.Has(HostPath):
		return HostPath
	case s.Has(EmptyDir):
		return EmptyDir
	}
	return ""
}
