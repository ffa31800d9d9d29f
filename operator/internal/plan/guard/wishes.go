package guard

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

const (
	// wishLasts is how long a controller's refused delete stays a request after its last try. It may have changed its mind since.
	wishLasts = time.Minute
	// wishEvery is how often a repeated try is recorded.
	wishEvery = 15 * time.Second
)

// wishedAt is when the recorded delete was last tried; long ago when that is not known.
func wishedAt(s *v1alpha1.StatefulPod) time.Time {
	at, err := time.Parse(time.RFC3339, s.Annotations[v1alpha1.AnnotationDeletionWishAt])
	if err != nil {
		return time.Time{}
	}
	return at
}

// Among is a hash of what an application's pods are, and whether they serve, apart from one of them.
func Among(pods []corev1.Pod, except string) string {
	var sum uint64 // of any order
	for i := range pods {
		if pod, hash := &pods[i], fnv.New64a(); pod.Name != except {
			ready := cmp.Or(statefulpod.PodCondition(pod, corev1.PodReady), &corev1.PodCondition{})
			fmt.Fprintln(hash, pod.UID, pod.DeletionTimestamp != nil, ready.Status, ready.LastTransitionTime.Unix())
			sum += hash.Sum64()
		}
	}
	return strconv.FormatUint(sum, 36)
}

// Wish is the StatefulPod with the try recorded; nil if that is recent enough. pods are those of its application.
func (d *Delete) Wish(s *v1alpha1.StatefulPod, pods []corev1.Pod, now time.Time) *v1alpha1.StatefulPod {
	next := s.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationDeletionWish, string(d.Pod.UID))
	next.Annotations[v1alpha1.AnnotationDeletionWishAmong], next.Annotations[v1alpha1.AnnotationDeletionWishBy] = Among(pods, d.Pod.Name), d.User.Username
	if maps.Equal(s.Annotations, next.Annotations) && now.Sub(wishedAt(s)) < wishEvery {
		return nil
	}
	next.Annotations[v1alpha1.AnnotationDeletionWishAt] = now.UTC().Format(time.RFC3339)
	return next
}

// stopped are the pods that are down after a program was refused their delete. Some operators stop a member first, and only the delete
// starts it again. A policy that waits for that member would wait for ever.
func stopped(in Input, members []member) (pods []*corev1.Pod) {
	if !Targeted(in.Set) || in.Workload.statefulSet == nil || in.Workload.Observed() || !in.Workload.HoldsBack(v1alpha1.HeldDeletes) ||
		in.Set.Spec.Paused == v1alpha1.PausedAll {
		return nil
	}
	for _, m := range members {
		s := m.statefulPod
		if s != nil && m.deletionWish() == string(m.pod.UID) && strings.HasPrefix(s.Annotations[v1alpha1.AnnotationDeletionWishBy], "system:serviceaccount:") &&
			in.Now.Sub(wishedAt(s)) < wishLasts && m.pod.DeletionTimestamp == nil && !statefulpod.Ready(m.pod) && in.Workload.wants(m.index) {
			pods = append(pods, m.pod)
		}
	}
	return pods
}

// expire drops the wishes that were not repeated. The wish for a pod too many stays: the workload's spec repeats it.
func expire(in Input, members []member, p *Plan) {
	var wanted []int32
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i]
		if s.Annotations[v1alpha1.AnnotationDeletionWish] == "" {
			continue
		}
		if wanted == nil {
			wanted = wantedIndices(in, members)
		}
		switch left := wishedAt(s).Add(wishLasts).Sub(in.Now); {
		case !slices.Contains(wanted, s.Spec.Index):
		case left > 0:
			p.again(left)
		default:
			to := s.ObjectMeta.DeepCopy()
			maps.DeleteFunc(to.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, v1alpha1.AnnotationDeletionWish) })
			p.Wishes = append(p.Wishes, Relabel{From: &s.ObjectMeta, To: to})
		}
	}
}
