package guard

import (
	"slices"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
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

// Heard says whether a try to delete the Pod need not be recorded again yet.
func Heard(s *v1alpha1.StatefulPod, podUID string, now time.Time) bool {
	return s.Annotations[v1alpha1.AnnotationDeletionWish] == podUID && now.Sub(wishedAt(s)) < wishEvery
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
			delete(to.Annotations, v1alpha1.AnnotationDeletionWish)
			delete(to.Annotations, v1alpha1.AnnotationDeletionWishAt)
			p.Wishes = append(p.Wishes, Relabel{From: &s.ObjectMeta, To: to})
		}
	}
}
