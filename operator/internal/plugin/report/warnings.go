package report

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const (
	maxWarnings = 2
	// warningLead: a warning may come shortly before the operator notes its effect.
	warningLead = 30 * time.Second
)

// warnings are Kubernetes' newest Warning events about a pod that is down, its PVCs and its workload.
// They tell what no status does: a failed mount, a probe's output, a Pod that the controller may not create.
func (r *Reporter) warnings(ctx context.Context, set *snapshot.Set, root cause.Cause) (lines []string) {
	if !root.OfPod() {
		return nil
	}
	events := &corev1.EventList{}
	if err := r.Client.List(ctx, events, client.InNamespace(set.Namespace), client.MatchingFields{"type": corev1.EventTypeWarning}); err != nil {
		r.Lack("Kubernetes' warnings: %v", err)
		return nil
	}
	slices.SortStableFunc(events.Items, func(a, b corev1.Event) int { return lastSeen(&b).Compare(lastSeen(&a)) })
	told := map[string]bool{}
	for i := range events.Items {
		e := &events.Items[i]
		old := lastSeen(e).Before(cmp.Or(root.Since, &metav1.Time{Time: r.Now}).Add(-warningLead))
		if !old && !told[e.Reason] && len(lines) < maxWarnings && concerns(e, set, root) {
			if told[e.Reason] = true; !strings.Contains(root.Message, e.Message) {
				lines = append(lines, e.Reason+": "+e.Message)
			}
		}
	}
	return lines
}

func concerns(e *corev1.Event, set *snapshot.Set, root cause.Cause) bool {
	pod, _ := root.Pod()
	switch o := e.InvolvedObject; o.Kind {
	case "Pod":
		return o.Name == pod
	case "PersistentVolumeClaim":
		return strings.HasSuffix(o.Name, "-"+pod)
	}
	// A controller whose delete is held warns of that too, and Assent's own events repeat the status.
	ours := strings.Contains(e.ReportingController, "assent") || strings.Contains(e.Message, "Assent")
	return !ours && e.InvolvedObject.Kind == set.WorkloadKind() && e.InvolvedObject.Name == root.Status().Set
}

// lastSeen covers both event APIs: the core one has lastTimestamp, and events.k8s.io has eventTime and a series.
func lastSeen(e *corev1.Event) time.Time {
	switch {
	case e.Series != nil:
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	}
	return e.CreationTimestamp.Time
}
