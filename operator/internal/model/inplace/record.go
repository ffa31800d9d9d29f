package inplace

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Record is the state of a Pod's containers before its last in-place change. It is stored as JSON in an annotation, before or
// together with the first change, so that the next leader after a crash knows what is half done.
type Record struct {
	// Decision under which the change was begun, and when its last step was sent.
	Decision string      `json:"decision"`
	At       metav1.Time `json:"at"`
	// Containers that change, sidecars included.
	Containers []Former `json:"containers"`
}

// Former is the state of one container before the change.
type Former struct {
	Name string `json:"name"`
	// Image that the running container was started with, as the spec named it.
	Image string `json:"image,omitempty"`
	// Between are images that the spec has named since, and that the node may still start.
	Between []string `json:"between,omitempty"`
	// Resources, if they change.
	Resources *corev1.ResourceRequirements `json:"resources,omitempty"`
	// Running is the container's status before the change, if its image changes.
	Running *Running `json:"running,omitempty"`
}

// Running identifies a running container, as its runtime reports it.
type Running struct {
	ID       string `json:"id,omitempty"`
	Image    string `json:"image,omitempty"`
	ImageID  string `json:"imageID,omitempty"`
	Restarts int32  `json:"restarts,omitempty"`
}

// recordImage records what the container runs now, before its image changes. The previous change may not have reached it yet.
func (f *Former) recordImage(pod *corev1.Pod, last *Record, now time.Time) {
	container := containerOf(&pod.Spec, f.Name)
	s := statusOf(pod, f.Name)
	f.Running = &Running{}
	if s != nil {
		f.Running = &Running{ID: s.ContainerID, Image: s.Image, ImageID: s.ImageID, Restarts: s.RestartCount}
	}
	if container == nil {
		return
	}
	f.Image = container.Image
	if earlier := last.unfinishedEntry(pod, f.Name, now); earlier != nil {
		f.Between = slices.Clone(earlier.Between)
		if earlier.Running.isSameContainer(s) {
			f.Image = earlier.Image
		} else if s != nil {
			f.Image = cmp.Or(earlier.startedBetween(s, container.Image), f.Image)
		}
	}
	// Without a container, the node may be pulling the present image.
	if (f.Image != container.Image || f.Running.ID == "") && !slices.Contains(f.Between, container.Image) {
		f.Between = append(f.Between, container.Image)
	}
}

// unfinishedEntry returns the container's entry if its node has not applied the image change yet, and nil otherwise.
func (r *Record) unfinishedEntry(pod *corev1.Pod, name string, now time.Time) *Former {
	if f := r.entryOf(name); f != nil {
		if why, _ := f.pendingImageChange(pod, r.At.Time, now); why != "" {
			return f
		}
	}
	return nil
}

// recordOf returns the Pod's record, or nil if it has none or that cannot be parsed.
func recordOf(pod *corev1.Pod) *Record {
	text, ok := pod.Annotations[v1alpha1.AnnotationInPlace]
	if !ok {
		return nil
	}
	r := &Record{}
	if err := json.Unmarshal([]byte(text), r); err != nil {
		return nil
	}
	return r
}

// LastChangeTime returns when the last in-place change was sent, or the zero time.
func LastChangeTime(pod *corev1.Pod) time.Time {
	if r := recordOf(pod); r != nil {
		return r.At.Time
	}
	return time.Time{}
}

// Begun reports whether a change of the Pod was begun under that decision. Any leader may finish such a change.
func Begun(pod *corev1.Pod, decision string) bool {
	r := recordOf(pod)
	return r != nil && r.Decision == decision
}

func (r *Record) writeTo(pod *corev1.Pod) error {
	text, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("recording the previous containers of pod %s: %w", pod.Name, err)
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, v1alpha1.AnnotationInPlace, string(text))
	return nil
}

func (r *Record) entryOf(name string) *Former {
	for i := range r.Containers {
		if r.Containers[i].Name == name {
			return &r.Containers[i]
		}
	}
	return nil
}

// statusOf returns the status of a container or sidecar, or nil.
func statusOf(pod *corev1.Pod, name string) *corev1.ContainerStatus {
	for _, list := range [][]corev1.ContainerStatus{pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses} {
		for i := range list {
			if list[i].Name == name {
				return &list[i]
			}
		}
	}
	return nil
}
