package report

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const (
	maxWarnings = 2
	// warningLead is how long before the start of a wait an event still counts. An event may precede the operator's record of its effect.
	warningLead = 30 * time.Second
)

// warningEvents returns the newest Warning events about a pod that is down, its PVCs and its workload. They show what no status does: a failed
// mount, a probe's output, a Pod that the controller may not create.
func (r *Reporter) warningEvents(ctx context.Context, set *snapshot.Set, root cause.Cause) (lines []string) {
	if !root.OfPod() {
		return nil
	}
	events := &corev1.EventList{}
	if err := r.Client.List(ctx, events, client.InNamespace(set.Namespace), client.MatchingFields{"type": corev1.EventTypeWarning}); err != nil {
		r.NoteMissing("Kubernetes' warnings: %v", err)
		return nil
	}
	slices.SortStableFunc(events.Items, func(a, b corev1.Event) int { return lastSeen(&b).Compare(lastSeen(&a)) })
	since := r.Now
	if root.Since != nil {
		since = root.Since.Time
	}
	seenReasons := map[string]bool{}
	for i := range events.Items {
		e := &events.Items[i]
		isOld := lastSeen(e).Before(since.Add(-warningLead))
		isOutdated := isOld || isResolvedFailedScheduling(e, set)
		if isOutdated || seenReasons[e.Reason] || len(lines) >= maxWarnings || !isEventAbout(e, set, root) {
			continue
		}
		seenReasons[e.Reason] = true
		if !strings.Contains(root.Message, e.Message) {
			lines = append(lines, e.Reason+": "+e.Message)
		}
	}
	return lines
}

// isResolvedFailedScheduling reports whether the event is the scheduler's, about a pod that is available by now.
func isResolvedFailedScheduling(e *corev1.Event, set *snapshot.Set) bool {
	isAvailable := func(s v1alpha1.StatefulPod) bool { return s.Name == e.InvolvedObject.Name && s.Status.Available }
	return e.Reason == "FailedScheduling" && slices.ContainsFunc(set.StatefulPods, isAvailable)
}

// isEventAbout reports whether the event is about the root cause's pod, its PVCs or its workload.
func isEventAbout(e *corev1.Event, set *snapshot.Set, root cause.Cause) bool {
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

// lastSeen returns when the event last occurred. The core API has lastTimestamp, and events.k8s.io has eventTime and a series.
func lastSeen(e *corev1.Event) time.Time {
	switch {
	case e.Series != nil:
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	}
	return e.CreationTimestamp.Time
}
