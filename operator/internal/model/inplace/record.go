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

// Record is what a Pod's containers were before its last change in place, kept on the Pod as JSON. It is written before, or
// together with, the first thing that changes, so that whoever comes after a crash knows what is half done.
type Record struct {
	// Decision under which the change was begun, and when its last step was sent.
	Decision string      `json:"decision"`
	At       metav1.Time `json:"at"`
	// Containers that change, sidecars included.
	Containers []Former `json:"containers"`
}

// Former is what one container was.
type Former struct {
	Name string `json:"name"`
	// Image that the running container was started with, as the spec named it.
	Image string `json:"image,omitempty"`
	// Between are images that the spec has named since, and that the node may still start.
	Between []string `json:"between,omitempty"`
	// Resources, if they change.
	Resources *corev1.ResourceRequirements `json:"resources,omitempty"`
	// Running is what the node said of it, if its image changes.
	Running *Running `json:"running,omitempty"`
}

// Running names a container that runs, in the words of its runtime.
type Running struct {
	ID       string `json:"id,omitempty"`
	Image    string `json:"image,omitempty"`
	ImageID  string `json:"imageID,omitempty"`
	Restarts int32  `json:"restarts,omitempty"`
}

// noteImage records what the container runs now, before its image changes. The last change may not have reached it.
func (f *Former) noteImage(pod *corev1.Pod, last *Record, now time.Time) {
	container, s := containerOf(&pod.Spec, f.Name), statusOf(pod, f.Name)
	f.Running = &Running{}
	if s != nil {
		f.Running = &Running{ID: s.ContainerID, Image: s.Image, ImageID: s.ImageID, Restarts: s.RestartCount}
	}
	if container == nil {
		return
	}
	f.Image = container.Image
	if earlier := last.unfinished(pod, f.Name, now); earlier != nil {
		f.Between = slices.Clone(earlier.Between)
		if earlier.Running.is(s) {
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

// unfinished is the container's entry while its node is behind with its image; else nil.
func (r *Record) unfinished(pod *corev1.Pod, name string, now time.Time) *Former {
	if f := r.of(name); f != nil {
		if why, _ := f.behind(pod, r.At.Time, now); why != "" {
			return f
		}
	}
	return nil
}

// recordOf reads the record; nil when there is none, or one that cannot be read.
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

// Since is when the last change in place was sent; zero when there was none.
func Since(pod *corev1.Pod) time.Time {
	if r := recordOf(pod); r != nil {
		return r.At.Time
	}
	return time.Time{}
}

// Begun says whether a change of the Pod was begun under that decision. Whoever sees it may finish it.
func Begun(pod *corev1.Pod, decision string) bool {
	r := recordOf(pod)
	return r != nil && r.Decision == decision
}

func (r *Record) write(pod *corev1.Pod) error {
	text, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("writing what the containers of pod %s were: %w", pod.Name, err)
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, v1alpha1.AnnotationInPlace, string(text))
	return nil
}

func (r *Record) of(name string) *Former {
	for i := range r.Containers {
		if r.Containers[i].Name == name {
			return &r.Containers[i]
		}
	}
	return nil
}

// statusOf is what the node says of a container or sidecar; nil when it says nothing.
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
