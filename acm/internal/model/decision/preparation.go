package decision

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// NeedStatus is an entry of input.operation.needs.
type NeedStatus struct {
	Since    float64 `json:"since"`
	CalledAt float64 `json:"called_at,omitempty"`
}

// NewNeedStatus converts the times to Unix seconds. It leaves out a zero calledAt.
func NewNeedStatus(since, calledAt time.Time) NeedStatus {
	if calledAt.IsZero() {
		return NeedStatus{Since: Unix(since)}
	}
	return NeedStatus{Since: Unix(since), CalledAt: Unix(calledAt)}
}

// clockSkew is by how many seconds a node's clock may be behind the operator's.
const clockSkew = 5

// probeSeconds is how long a readiness probe may take to notice what a preparation has done. Kubernetes' defaults need 30 seconds.
const probeSeconds = 60

// CountsAsUp reports whether a pod is evaluated as if it were up, because the step itself has made it unready.
// That is so if an earlier stage took the pod out of service, or if it became unready after its first need.
// Rules that begin with goes_down must keep holding such a pod. The pod may be nil.
func (i *Instance) CountsAsUp(p *facts.Pod) bool {
	if i.OutOfService || i.assumedUp {
		return true
	}
	if !i.isUnready(p) {
		return false
	}
	// A member that leaves may end its process, as etcd does once it is removed. Before a restart, that may as well be a crash.
	return (p.Runs() || i.Leaves()) && i.wentDownSinceNeed(p)
}

// AssumedUp returns the instance with its pod counted as up, if a preparation may have taken the pod down although CountsAsUp is false:
// the process has ended, or the preparation was given up. Otherwise it returns nil. The pod may be nil.
func (i *Instance) AssumedUp(p *facts.Pod) *Instance {
	if !i.isUnready(p) || i.CountsAsUp(p) {
		return nil
	}
	if !i.wentDownSinceNeed(p) && !i.wentDownInPastPreparation(p) {
		return nil
	}
	up := *i
	up.assumedUp = true
	return &up
}

// isUnready reports whether the step would stop a pod that exists and is not available.
func (i *Instance) isUnready(p *facts.Pod) bool {
	return i.TakesDown() && p != nil && !p.Available && !p.Terminating && !p.Missing()
}

func (i *Instance) wentDownSinceNeed(p *facts.Pod) bool {
	for _, need := range i.Needs {
		if p.Since >= need.Since-clockSkew {
			return true
		}
	}
	return false
}

func (i *Instance) wentDownInPastPreparation(p *facts.Pod) bool {
	if i.PreparedUntil.IsZero() || p.Since < Unix(i.PreparedSince)-clockSkew {
		return false
	}
	// A removed member stays removed, however often its container starts again.
	return i.Leaves() || p.Since <= Unix(i.PreparedUntil)+probeSeconds
}

// Preparing is a pod that has a need to meet before it goes down, or whose preparation is not undone yet.
type Preparing struct{ Set, Pod, CapUnit string }

// MaxPreparing returns checks.preparation.max_pods, at most acmv1.MaxPreparing. It returns 0 if the option is not set.
func (o *Options) MaxPreparing() int {
	if o == nil {
		return 0
	}
	check, _ := o.Checks["preparation"].(map[string]any)
	maxPods, _ := asNumber(check["max_pods"])
	return int(min(max(maxPods, 0), acmv1.MaxPreparing))
}

// PreparationCounts reports whether the step's needs count against the caps.
// They do not for a pod that is added or does not serve, since meeting its needs may be what frees the cap.
func (i *Instance) PreparationCounts() bool { return i.CapUnit != "" && !i.Down && !i.OutOfService }

// Preparations counts the pods that prepare, together with those that already count against the caps.
type Preparations struct {
	caps   CapUsage
	byUnit map[string]Preparing
}

// NewPreparations counts the pods that the request reports as preparing, and those whose instances have needs.
func NewPreparations(s *State, b CapUsage) *Preparations {
	p := &Preparations{caps: b, byUnit: map[string]Preparing{}}
	for _, pod := range s.Preparing {
		p.byUnit[pod.CapUnit] = pod
	}
	for n := range s.Instances {
		if i := &s.Instances[n]; len(i.Needs) > 0 && i.PreparationCounts() {
			p.countAsPreparing(i)
		}
	}
	return p
}

func (p *Preparations) countAsPreparing(i *Instance) {
	p.byUnit[i.CapUnit] = Preparing{i.Set, i.Pod, i.CapUnit}
}

// Admit counts the step as preparing, or returns why it may not begin to prepare. A step that has begun is always admitted.
// Unless maxPods is 0, it replaces the caps' limits.
func (p *Preparations) Admit(i *Instance, maxPods int) (why string) {
	if len(i.Needs) > 0 {
		return ""
	}
	for _, set := range []string{i.Set, ""} {
		r := p.caps[set]
		if r == nil {
			continue
		}
		limit := r.limit
		if maxPods > 0 {
			limit = maxPods
		}
		others := maps.Clone(r.taken)
		names := []string{}
		for unit, pod := range p.byUnit {
			if unit != i.CapUnit && (set == "" || pod.Set == set) {
				others[unit] = true
				names = append(names, pod.Pod)
			}
		}
		delete(others, i.CapUnit)
		if len(others) >= limit {
			return noRoomToPrepare(len(others), limit, names)
		}
	}
	p.countAsPreparing(i)
	return ""
}

// noRoomToPrepare returns the message of cap.preparing.
func noRoomToPrepare(others, limit int, names []string) string {
	why := fmt.Sprintf("not asked to prepare yet: %d pods would prepare or be down, %d allowed", others+1, limit)
	slices.Sort(names)
	if len(names) > 0 {
		why += "; preparing: " + strings.Join(names[:min(len(names), facts.MaxExamples)], ", ")
	}
	return why
}

// OnlyNeeds reports whether every reason has a need, so that the step can go once it is prepared.
func (j Judgement) OnlyNeeds() bool {
	return !slices.ContainsFunc(j.Reasons, func(r Reason) bool { return r.Need == nil })
}

// ReasonsWithActionsMarked returns the reasons. Those of a deferral that an action ends say so in their details.
func (j Judgement) ReasonsWithActionsMarked() []Reason {
	reasons := slices.Clone(j.Reasons)
	for i := range reasons {
		if r := &reasons[i]; j.Verdict == Defer && (r.Need != nil || r.Postponed) {
			r.setDetail(acmv1.DetailAwaitsAction, true)
		}
	}
	return reasons
}

// Withheld returns the defer without its needs.
// It adds cap.preparing after the policy's reasons, unless the ACM has already given cap.full.
func (j Judgement) Withheld(why string) Judgement {
	j.Needs = nil
	hasCapFull := slices.ContainsFunc(j.Reasons, func(r Reason) bool {
		return r.Code == CodeCapFull && !r.ByPolicy
	})
	if !hasCapFull {
		kept := j.Reasons[:min(len(j.Reasons), acmv1.MaxReasons-1)]
		j.Reasons = append(slices.Clone(kept), Reason{Code: CodeCapPreparing, Message: why})
	}
	return j
}
