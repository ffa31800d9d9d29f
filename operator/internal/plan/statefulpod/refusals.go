package statefulpod

import (
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// A PDB's status follows its pods within moments. Later tries come as often as those of kubectl drain, and less often after some minutes.
const (
	firstEvictionPause, evictionPause, longEvictionPause = 200 * time.Millisecond, 5 * time.Second, 30 * time.Second
	quickEvictions                                       = 30
)

// EvictionRefused says whether Kubernetes has refused the eviction that the grant allows.
func EvictionRefused(spod *v1alpha1.StatefulPod) bool {
	r, g := spod.Status.EvictionRefused, spod.Spec.Grant
	return r != nil && g != nil && r.Decision == g.Decision
}

// NextEviction is when to try again after a refusal.
func NextEviction(r *v1alpha1.EvictionRefusal) time.Time {
	if r.Tries > quickEvictions {
		return r.At.Add(longEvictionPause)
	}
	return r.At.Add(min(firstEvictionPause<<max(r.Tries-1, 0), evictionPause))
}

func setEvictionRefused(in Input, next *v1alpha1.StatefulPodStatus) {
	if in.EvictionRefused == nil {
		return
	}
	r := &v1alpha1.EvictionRefusal{Decision: in.StatefulPod.Spec.Grant.Decision, Reason: *in.EvictionRefused, At: metav1.NewMicroTime(in.Now.Truncate(time.Microsecond)), Tries: 1}
	if last := next.EvictionRefused; last != nil && in.Now.Before(NextEviction(last).Add(time.Minute)) {
		r.Tries += last.Tries
	}
	next.EvictionRefused = r
}

// OverQuota says whether that refusal of the API server is a quota's. Its plugin ResourceQuota tells that by the text alone.
func OverQuota(refusal string) bool { return strings.Contains(refusal, "exceeded quota") }

// Refused is why the API server does not take the Pod or a PVC; empty when it does.
func Refused(spod *v1alpha1.StatefulPod) string {
	if c := meta.FindStatusCondition(spod.Status.Conditions, v1alpha1.ConditionPodAccepted); c != nil && c.Status == metav1.ConditionFalse {
		return c.Message
	}
	return ""
}
