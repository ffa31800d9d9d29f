package evaluator

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// flightTracker records when the application last changed in a way that application facts must reflect: an instance entered or left
// flight, a Pod's UID or readiness changed, or a step was requested for the first time.
// The last case is for a step that waited without being requested, as in a paused set. It must not be approved on facts from before the
// request: a member may have died in between, and nothing else would show that.
type flightTracker struct {
	// seen has what the last request showed of past and running steps: each step in flight, each Operation's count of finished
	// instances, the newest entry of the history, and the digest of the omitted pods.
	seen map[string]string
	pods []podState
	// requested has the stage of each waiting step that takes a pod down, by operation and pod.
	requested map[[2]string]decision.Stage
	changedAt time.Time
}

type podState struct {
	name, uid string
	ready     bool
}

// detectChange records the request, and reports whether it shows a change. The first request is a change. A step that is no longer
// requested is not.
func (t *flightTracker) detectChange(s *decision.State, flight *decision.Flight, now time.Time) bool {
	seen := make(map[string]string, len(t.seen))
	requested := make(map[[2]string]decision.Stage, len(t.requested))
	for pod, step := range flight.Steps() {
		seen["flight/"+pod] = step.Operation + "/" + string(step.Stage)
	}
	pods := statesOf(s.Pods)
	// A step may have begun and ended while the operator used another replica. An update in place leaves no other trace.
	for _, o := range s.Operations {
		if o.Progress.Done > 0 {
			seen["done/"+o.Name] = strconv.Itoa(o.Progress.Done)
		}
	}
	if s.History != nil && len(s.History.Approved) > 0 {
		seen["approved"] = strconv.FormatFloat(s.History.Approved[0], 'f', -1, 64)
	}
	if s.OmittedPods != 0 {
		seen["omitted"] = strconv.FormatUint(s.OmittedPods, 10)
	}
	hasNewStep := false
	for i := range s.Instances {
		if in := &s.Instances[i]; !in.State.InFlight() && in.TakesDown() {
			key := [2]string{in.Operation, in.Pod}
			requested[key] = in.Stage
			hasNewStep = hasNewStep || t.requested[key] != in.Stage
		}
	}
	t.requested = requested
	unchanged := t.seen != nil && maps.Equal(t.seen, seen) && slices.Equal(t.pods, pods)
	if unchanged && !hasNewStep {
		return false
	}
	t.seen = seen
	t.pods = pods
	t.changedAt = now
	return true
}

// freshness evaluates the status of the manifest's collectors for one request.
type freshness struct {
	manifest contract.Manifest
	// collectors are the manifest's, sorted.
	collectors []string
	now        time.Time
	changedAt  time.Time
	// operatorVersion is the highest Pod resourceVersion that the operator has seen.
	operatorVersion uint64
	// outdatedPod is a Pod that the operator sees down, and of which this ACM has only an older version; else nil. A restarted watch
	// delivers the pods in any order, so the highest resourceVersion proves nothing about the other pods.
	outdatedPod *decision.PodVersion
	// foreignPod is one of the operator's Pods if this ACM sees none of them; else nil.
	foreignPod *decision.PodVersion
	// ofPreview is true if nothing is approved. The facts of a costly collector then count while it rests.
	ofPreview bool
}

func newFreshness(m contract.Manifest, s *decision.State, snapshot *facts.Snapshot, changedAt, now time.Time) freshness {
	f := freshness{manifest: m, now: now, changedAt: changedAt, foreignPod: foreignPod(s.Pods, snapshot)}
	f.collectors = slices.Sorted(maps.Keys(m.Collectors))
	for i := range s.Pods {
		p := &s.Pods[i]
		f.operatorVersion = max(f.operatorVersion, facts.Version(p.ResourceVersion))
		down := !p.Ready || p.WithinMinReady
		if f.outdatedPod == nil && down && isOlderVersion(snapshot.Pods().Get(p.Name), p) {
			f.outdatedPod = p
		}
	}
	return f
}

// isOlderVersion reports whether the ACM's row of a Pod is older than the version that the operator has seen.
func isOlderVersion(row *facts.Pod, seen *decision.PodVersion) bool {
	return row != nil && row.ResourceVersion != "" && facts.Version(row.ResourceVersion) < facts.Version(seen.ResourceVersion)
}

// foreignPod returns the first of the operator's Pods if this ACM sees none of them, and nil if it sees any. The ACM then watches another
// cluster, where an application of the same name may be healthy.
func foreignPod(pods []decision.PodVersion, snapshot *facts.Snapshot) *decision.PodVersion {
	var first *decision.PodVersion
	for i := range pods {
		p := snapshot.Pods().Get(pods[i].Name)
		switch {
		case pods[i].UID == "":
		case p != nil && p.UID == pods[i].UID:
			return nil
		case first == nil:
			first = &pods[i]
		}
	}
	return first
}

// maxClockSkew is how far in the future facts may be dated. They carry this process's own time, so it is small.
const maxClockSkew = time.Second

// collectorFault returns why a collector's facts cannot support an approval, or nil. With checkBehind, facts that are older than the last
// step, or than the operator's Pods, are a fault too.
func (f freshness) collectorFault(name string, snapshot *facts.Snapshot, checkBehind bool) *decision.SystemError {
	source := snapshot.Collectors()[name]
	spec := f.manifest.Collectors[name]
	switch {
	case !source.Delivered() && source != nil && source.Pace.Costly && source.Error == "":
		return newFactsFault(decision.CodeFactsBehind, name, "collector %s is listing the shards", name)
	case !source.Delivered() && (source == nil || source.Error == ""):
		return newFactsFault(decision.CodeFactsMissing, name, "collector %s has delivered nothing yet", name)
	case !source.Delivered() || !source.OK:
		return newFactsFault(decision.CodeFactsMissing, name, "collector %s fails: %s", name, source.Error)
	}
	age := f.ageOf(source)
	switch {
	case source.AsOf > decision.Unix(f.now.Add(maxClockSkew)):
		return newFactsFault(decision.CodeFactsStale, name, "facts of collector %s are from the future: this ACM's clock was set back; new ones are being collected", name)
	case source.Pace.Costly && !f.ofPreview && f.hasExpired(name, source):
		return newFactsFault(decision.CodeFactsBehind, name, "collector %s pauses between two lists of shards; the next one is on its way", name)
	case !source.Pace.Costly && f.hasExpired(name, source):
		return newFactsFault(decision.CodeFactsStale, name, "facts of collector %s are %s old, %s allowed", name, age.Round(time.Millisecond), spec.MaxAge)
	case !checkBehind:
		return nil
	case name == facts.Kubernetes:
		return f.podsBehindOperator(snapshot)
	case source.AsOf <= decision.Unix(f.changedAt):
		return newFactsFault(decision.CodeFactsBehind, name, "facts of collector %s are older than the last change; new ones are being collected", name)
	case source.Pace.WarmingUp:
		return newFactsFault(decision.CodeFactsBehind, name, "collector %s watches for a few seconds whether the members keep up with the writes", name)
	}
	return nil
}

// hasExpired reports whether a collector's facts are older than its max_age_seconds. The time of a costly collection comes on top.
func (f freshness) hasExpired(name string, source *facts.Source) bool {
	took := time.Duration(source.Pace.Took * float64(time.Second))
	return f.ageOf(source) > f.manifest.Collectors[name].MaxAge+took
}

// usesExpiredFacts reports whether the facts of a costly collector have expired.
func (f freshness) usesExpiredFacts(snapshot *facts.Snapshot) bool {
	return slices.ContainsFunc(f.collectors, func(name string) bool {
		source := snapshot.Collectors()[name]
		return source != nil && source.Pace.Costly && source.AsOf > 0 && f.hasExpired(name, source)
	})
}

// podsBehindOperator returns a fault if the operator has seen newer Pods than this ACM, or other Pods.
func (f freshness) podsBehindOperator(snapshot *facts.Snapshot) *decision.SystemError {
	const name = facts.Kubernetes
	switch {
	case snapshot.Seen() < f.operatorVersion:
		return newFactsFault(decision.CodeFactsBehind, name, "the operator has seen pods at resourceVersion %d, the ACM at %d", f.operatorVersion, snapshot.Seen())
	case f.foreignPod != nil:
		return newFactsFault(decision.CodeFactsBehind, name, "the operator sees pod %s with UID %s, but this ACM sees none of the operator's pods; if this persists, check that both use the same cluster",
			f.foreignPod.Name, f.foreignPod.UID)
	case f.outdatedPod != nil && isOlderVersion(snapshot.Pods().Get(f.outdatedPod.Name), f.outdatedPod):
		return newFactsFault(decision.CodeFactsBehind, name, "the operator has seen pod %s at resourceVersion %s, the ACM at %s",
			f.outdatedPod.Name, f.outdatedPod.ResourceVersion, snapshot.Pods().Get(f.outdatedPod.Name).ResourceVersion)
	}
	return nil
}

func (f freshness) ageOf(source *facts.Source) time.Duration {
	return max(0, time.Duration((decision.Unix(f.now)-source.AsOf)*float64(time.Second)))
}

func newFactsFault(code, collector, format string, args ...any) *decision.SystemError {
	return &decision.SystemError{Code: code, Message: fmt.Sprintf(format, args...), Details: map[string]any{"collector": collector}}
}

// checkFactsFor returns the collector's fault that defers an instance. Without one, it returns the failing collectors, whose facts
// the policy must treat as unknown. A failing collector defers these steps:
//
//   - Kubernetes facts say whether the pod is available, so they are needed for whatever takes a pod down or deletes data. Before
//     the first of them have arrived, an add waits too. No other collector defers an add.
//   - Application facts are needed if the pod is available, or only out of service. For other pods they are unknown, or the first
//     pod and every repair would deadlock. With onlyPod, the pod does without its database's facts, as a pod that is down does.
//   - Facts that are only behind, or are being collected for the first time, are waited for. They are on their way, and without
//     them a member could go that nobody has removed, or come back that nobody knows.
//   - A release deletes data for good, so it needs the facts of the members that remain.
func (f freshness) checkFactsFor(i *decision.Instance, snapshot *facts.Snapshot, onlyPod bool) (*decision.SystemError, []string) {
	var unknown []string
	p := snapshot.Pods().Get(i.Pod)
	available := p != nil && (p.Available || i.CountsAsUp(p))
	adds := i.Stage == decision.StageAdd
	releases := i.Stage == decision.StageRelease && snapshot.Pods().Len() > 0
	for _, name := range f.collectors {
		fault := f.collectorFault(name, snapshot, !adds)
		if fault == nil {
			continue
		}
		source := snapshot.Collectors()[name]
		if name == facts.Kubernetes {
			if !adds || !source.Delivered() {
				return fault, nil
			}
			continue
		}
		spec := f.manifest.Collectors[name]
		firstCollection := source == nil && f.now.Sub(f.changedAt) < spec.MaxAge
		beingCollected := fault.Code == decision.CodeFactsBehind || firstCollection
		exempt := onlyPod && spec.OfSystem
		neededForPod := available && !exempt
		if !adds && (neededForPod || beingCollected || releases) {
			return fault, nil
		}
		unknown = append(unknown, name)
	}
	return nil, unknown
}

// faultSummary returns a short text that changes whenever the result of checkFactsFor may change.
func (f freshness) faultSummary(snapshot *facts.Snapshot) string {
	text := ""
	for _, name := range f.collectors {
		if fault := f.collectorFault(name, snapshot, true); fault != nil {
			// A first failure has the same code as no facts yet. But it ends the wait for first facts, and shows users the cause.
			text += fmt.Sprintf("%s=%s,%t;", name, fault.Code, snapshot.Collectors()[name] == nil)
		}
	}
	return text
}

// oldestAge returns the age of the oldest facts among the manifest's collectors that have delivered.
func (f freshness) oldestAge(snapshot *facts.Snapshot) time.Duration {
	var oldest time.Duration
	for name := range f.manifest.Collectors {
		if source := snapshot.Collectors()[name]; source.Delivered() {
			oldest = max(oldest, f.ageOf(source))
		}
	}
	return oldest
}
