package drainable

import (
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/drainability"
	"assent.dev/assent/operator/internal/model/setstate"
	"assent.dev/assent/operator/internal/model/workload"
)

const (
	// checkEvery is long, because each check makes the ACM collect the application's facts for some seconds.
	checkEvery = 5 * time.Minute
	// checkFaultEvery is shorter, so that a repair shows soon.
	checkFaultEvery = time.Minute
	// BusyRetry is the delay before a set that is not idle is reconciled again.
	BusyRetry = 30 * time.Second
	// confirmFor is how long a hold must last before it is written. First facts, an election and a restart of the ACM take less.
	confirmFor = 10 * time.Second
	// confirmCollectingFor applies instead while the ACM says that facts are on their way. A large database takes long to list its shards.
	confirmCollectingFor = 90 * time.Second
	// confirmForecastFor is how long the first approval of a trial must last. guard acts on it, and the ACM may not have all pods yet.
	confirmForecastFor = 4 * time.Second
	// labelingTime is how long the operator may need to label the pods of a new trial, in a large cluster.
	labelingTime = 5 * time.Minute
	// minRetry and maxRetry bound the delay between checks meanwhile. The ACM keeps collecting for longer than maxRetry.
	minRetry = time.Second
	maxRetry = 4 * time.Second
	// restartTime is how long a pod may be unavailable before that counts as a fault. It may be part of an owner's rollout.
	restartTime = 5 * time.Minute
	// ownersPause is how long an owner may wait between two pods of a rollout that has no Operation.
	ownersPause = time.Minute
	// maxPods is how many pods of a set one check previews, in addition to the pod that was held last.
	maxPods = 8
)

func hasOperations(set *v1alpha1.LiStatefulSet) bool {
	return setstate.HasOperations(set.Status.Conditions)
}

// Idle reports whether no set of an application is changing. Otherwise the condition stays as it is, so that a rollout causes
// no writes.
func Idle(application []v1alpha1.LiStatefulSet, now time.Time) bool {
	return !slices.ContainsFunc(application, func(set v1alpha1.LiStatefulSet) bool { return isChanging(&set, now) })
}

// isChanging reports whether the set has an Operation or an outdated status, or its owner may be rolling it without an Operation.
// It is false in mode Observe, and while an Operation is held: the condition must not contradict status.cause for long.
func isChanging(set *v1alpha1.LiStatefulSet, now time.Time) bool {
	facts := workload.FactsOf(set)
	ready := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case facts.Guard.Unheld, hasOperations(set) && isHeld(set.Status.Cause, now):
		return false
	case ready == nil, set.Status.ObservedGeneration != set.Generation, hasOperations(set):
		return true
	case ready.Status != metav1.ConditionTrue:
		since := set.Status.Summary.Since // it is reset by each pod that goes down
		return since != nil && now.Sub(since.Time) < restartTime
	}
	justReady := now.Sub(ready.LastTransitionTime.Time) < ownersPause
	return !facts.Guard.Holds(v1alpha1.HeldRollouts) && justReady && drainability.StoredFinding(set, v1alpha1.ConditionDrainable) != nil
}

// isHeld reports whether the steps are stuck, or have long waited for their policy, as a rollout does for the next window.
func isHeld(cause *v1alpha1.RootCause, now time.Time) bool {
	if cause == nil {
		return false
	}
	waitsLong := cause.ByPolicy && cause.Since != nil && now.Sub(cause.Since.Time) >= BusyRetry
	return cause.Stuck || waitsLong
}

// AwaitsPods reports whether a new trial has not labeled all pods of the application yet. A forecast would then miss those pods.
// A pod that Kubernetes cannot create keeps it waiting only for labelingTime.
func (c Condition) AwaitsPods(application []v1alpha1.LiStatefulSet, labeledPods int, now time.Time) bool {
	wanted := 0
	isNew := false
	for i := range application {
		set := &application[i]
		wanted += int(workload.Replicas(set))
		isNew = isNew || (drainability.StoredFinding(set, string(c)) == nil && now.Sub(set.CreationTimestamp.Time) < labelingTime)
	}
	return c == IfEnforced && isNew && labeledPods < wanted
}

// checkPeriod numbers the periods of checkEvery, and returns the time until the next one. Each application has its own offset, which
// spreads the checks evenly. Its sets share the offset, so that the ACM collects their facts once.
func checkPeriod(set *v1alpha1.LiStatefulSet, now time.Time) (number int64, remaining time.Duration) {
	hash := fnv.New32a()
	hash.Write([]byte(set.Namespace + "/" + set.ApplicationName()))
	period := checkEvery.Milliseconds()
	shifted := now.UnixMilli() + int64(hash.Sum32())
	return shifted / period, time.Duration(period-shifted%period) * time.Millisecond
}

// FirstDelay returns how long a new leader waits before it checks the set, so that it does not check all sets at once.
// A set without the condition is checked at once.
func (c Condition) FirstDelay(set *v1alpha1.LiStatefulSet, now time.Time) time.Duration {
	f := drainability.StoredFinding(set, string(c))
	if f == nil {
		return 0
	}
	return c.nextCheck(*f, set, now)
}

// nextCheck returns the delay until the next check: the rest of the period, or at most checkFaultEvery after a fault.
// A trial is checked that often too, since the ACM collects its facts anyway.
func (c Condition) nextCheck(f drainability.Finding, set *v1alpha1.LiStatefulSet, now time.Time) time.Duration {
	_, remaining := checkPeriod(set, now)
	if c == IfEnforced || f.Reason == drainability.ReasonHeld || f.Reason == drainability.ReasonNoAnswer {
		return min(remaining, checkFaultEvery)
	}
	return remaining
}

// Suspicion is a finding that is not written until it has lasted for confirmFor. The zero value is none.
type Suspicion struct {
	Pod   string
	Since time.Time
}

// Sample returns the names of the pods to preview, in order. The pod that was held last comes first, so that the message keeps naming
// it. For AsItIs, the other pods of a large set take turns.
func (c Condition) Sample(set *v1alpha1.LiStatefulSet, scheduledPods []string, suspicion Suspicion, now time.Time) []string {
	pods := slices.Sorted(slices.Values(scheduledPods))
	limit := maxPods
	if c == IfEnforced {
		limit = len(pods)
	}

	lastHeld := suspicion.Pod
	written := drainability.StoredFinding(set, string(c))
	if lastHeld == "" && written != nil {
		lastHeld = written.Pod
	}
	var sample []string
	lastHeldAt := slices.Index(pods, lastHeld)
	if lastHeldAt >= 0 {
		sample = append(sample, pods[lastHeldAt])
	}
	start := 0
	if len(pods) > limit {
		number, _ := checkPeriod(set, now)
		start = int(number * maxPods % int64(len(pods)))
	}
	for i := range min(len(pods), limit) {
		next := (start + i) % len(pods)
		if next != lastHeldAt {
			sample = append(sample, pods[next])
		}
	}
	return sample
}

// Plan is what follows from one check.
type Plan struct {
	// Conditions are all conditions of the set; nil if nothing is to be written.
	Conditions []metav1.Condition
	// DrainsWaitFor is the next value of that field of the status; nil if it stays.
	DrainsWaitFor *string
	// Suspicion is the input of the next check, which is due after Again.
	Suspicion Suspicion
	Again     time.Duration
}

// Make compares a finding with the set's condition. It plans True at once, and any other value once it has lasted, as it does a first forecast.
func (c Condition) Make(set *v1alpha1.LiStatefulSet, found drainability.Finding, suspicion Suspicion, now time.Time) Plan {
	written := drainability.StoredFinding(set, string(c))
	if written != nil && written.SameAs(found) {
		return Plan{Again: c.nextCheck(found, set, now)}
	}
	if suspicion.Since.IsZero() {
		suspicion.Since = now
	}
	suspicion.Pod = found.Pod
	age := now.Sub(suspicion.Since)
	isCollecting := found.Code == acmrequest.CodeFactsBehind && age < confirmCollectingFor
	isFreshHold := found.Status != metav1.ConditionTrue && (age < confirmFor || isCollecting)
	isFreshForecast := c == IfEnforced && written == nil && age < confirmForecastFor
	if isFreshHold || isFreshForecast {
		return Plan{Suspicion: suspicion, Again: min(max(age, minRetry), maxRetry)}
	}
	conditions := slices.Clone(set.Status.Conditions)
	if written == nil { // a blind forecast must not pass its time on
		meta.RemoveStatusCondition(&conditions, string(c))
	}
	meta.SetStatusCondition(&conditions, metav1.Condition{
		Type: string(c), Status: found.Status, Reason: found.Reason, Message: found.Text(),
		LastTransitionTime: metav1.NewTime(now.Truncate(time.Second)),
	})
	// The set's controller sorts them, and would write the status once more for that.
	slices.SortFunc(conditions, func(a, b metav1.Condition) int { return strings.Compare(a.Type, b.Type) })
	return Plan{Conditions: conditions, Again: c.nextCheck(found, set, now)}
}

// Changed reports whether an update of the set may change its condition.
func Changed(before, after *v1alpha1.LiStatefulSet) bool {
	reason := func(set *v1alpha1.LiStatefulSet, kind string) string {
		c := meta.FindStatusCondition(set.Status.Conditions, kind)
		if c == nil {
			return ""
		}
		return c.Reason
	}
	for _, kind := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionMembersVisible, v1alpha1.ConditionClaimsAsWanted, v1alpha1.ConditionOverrideActive} {
		if reason(before, kind) != reason(after, kind) {
			return true
		}
	}
	return before.Generation != after.Generation || before.Status.ObservedGeneration != after.Status.ObservedGeneration
}
