package report

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const (
	lookEvery = time.Second / 2
	// staleFor: a MembersVisible that is False may be from before the edit. The operator then looks every five seconds.
	staleFor = 7 * time.Second
)

// FirstFacts are what is known of an application right after its guard began.
type FirstFacts struct {
	// Secrets are those that the ACM uses.
	Secrets []string
	// Unseen says why the ACM cannot see members, and what to write.
	Unseen  []string
	Leaders []string
	// Steps are evictions, each judged alone. One with a turn would be approved.
	Steps []Step
	Lacks []string
}

// Begun is a guard that has just been asked for.
type Begun struct {
	Sets   []string
	Policy string
	// AsksMembers: the policy is known to ask the members, so the sets will get the condition MembersVisible.
	AsksMembers bool
	// ReadyPods is how many pods of a group the operator has to take in. A StatefulSet tells that itself.
	ReadyPods int32
}

// FirstFacts waits at most so long for the ACM to see the members and have facts. It does not fail: the guard has begun whatever it learns.
func (r *Reporter) FirstFacts(ctx context.Context, b Begun, patience time.Duration) *FirstFacts {
	f := &FirstFacts{}
	var sets []*snapshot.Set
	refusals := 0
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := wait.PollUntilContextCancel(waiting, lookEvery, true, func(context.Context) (_ bool, err error) {
		sets, err = r.begun(ctx, b)
		if slices.ContainsFunc(sets, invisible) {
			refusals++
		}
		return sets != nil && !slices.ContainsFunc(sets, b.unseen) || refusals > int(staleFor/lookEvery), err
	})
	switch status := r.Shell.Kubectl(r.Namespace, append([]string{"assent", "status"}, r.Shell.ACMFlags...)...); {
	case err != nil && !wait.Interrupted(err):
		r.Lack("the first facts: %v", err)
	case sets == nil:
		r.Lack("the first facts: the operator has not begun the guard within %s; see: %s", patience, status)
	default:
		f.visibility(sets)
		if !slices.ContainsFunc(sets, b.unseen) {
			r.whoCouldGo(ctx, waiting, sets[0], f)
			if why := unfounded(f.Steps); why != nil {
				f.Steps = nil
				r.Lack("who could go: the ACM has no facts to decide on yet: %s (%s); see: %s", why.Message, why.Code, status)
			}
		} else if len(f.Unseen) == 0 {
			r.Lack("the first facts: the ACM has not seen the members within %s; see: %s", patience, status)
		}
	}
	f.Lacks = r.Lacks
	return f
}

// begun is nil until the operator has taken in all sets and their pods.
func (r *Reporter) begun(ctx context.Context, b Begun) (sets []*snapshot.Set, err error) {
	first, err := r.Set(ctx, r.Namespace, b.Sets[0])
	if errors.Is(err, snapshot.ErrNoSet) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, s := range first.Application {
		counted := guard.Observes(s.LiStatefulSet) || s.Workload == nil && b.ReadyPods <= s.Status.AvailableReplicas ||
			s.Workload != nil && min(s.Workload.Status.AvailableReplicas, listatefulset.Replicas(s.LiStatefulSet)) <= s.Status.AvailableReplicas
		if slices.Contains(b.Sets, s.Name) && s.Spec.Policy == b.Policy && !s.Behind() && counted {
			sets = append(sets, s)
		}
	}
	if len(sets) < len(b.Sets) {
		return nil, nil
	}
	return sets, nil
}

func invisible(s *snapshot.Set) bool {
	return meta.IsStatusConditionFalse(s.Status.Conditions, v1alpha1.ConditionMembersVisible)
}

func (b Begun) unseen(s *snapshot.Set) bool {
	if c := meta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionMembersVisible); c != nil {
		return c.Status != metav1.ConditionTrue
	}
	return b.AsksMembers
}

func (f *FirstFacts) visibility(sets []*snapshot.Set) {
	for _, s := range sets {
		f.Secrets = append(f.Secrets, s.Status.Secrets...)
		c := meta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionMembersVisible)
		if invisible(s) && !slices.Contains(f.Unseen, c.Message) {
			f.Unseen = append(f.Unseen, c.Message)
		}
	}
	slices.Sort(f.Secrets)
	f.Secrets = slices.Compact(f.Secrets)
}

// unfounded is a reason that says that facts are missing, if no pod could go. The first collection may precede the grant of a Secret, or time out.
func unfounded(steps []Step) *v1alpha1.Reason {
	if slices.ContainsFunc(steps, func(s Step) bool { return s.Turn > 0 }) {
		return nil
	}
	for _, s := range steps {
		for _, why := range s.Reasons {
			if strings.HasPrefix(why.Code, "facts.") || why.Code == "bundle.invalid" || strings.HasSuffix(why.Code, ".unknown") {
				return &why
			}
		}
	}
	return nil
}

// settles says whether the step waits out a pause after an election. The ACM counts it from its own first look, however old the leader is.
func settles(s Step) bool {
	return slices.ContainsFunc(s.Reasons, func(why v1alpha1.Reason) bool { return strings.HasSuffix(why.Code, ".settling") })
}

// whoCouldGo asks until the answer rests on facts, or the waiting ends.
func (r *Reporter) whoCouldGo(ctx, waiting context.Context, set *snapshot.Set, f *FirstFacts) {
	in, err := r.plannersInput(ctx, set)
	if err != nil {
		r.Lack("who could go: %v", err)
		return
	}
	pods := slices.SortedFunc(slices.Values(in.StatefulPods), func(a, b v1alpha1.StatefulPod) int { return strings.Compare(a.Name, b.Name) })
	if len(pods) > maxTurns {
		r.Lack("who could go: only the first %d of %d pods were asked about", maxTurns, len(pods))
	}
	var evictions []dryrun.Step
	for _, p := range pods[:min(len(pods), maxTurns)] {
		evictions = append(evictions, slices.DeleteFunc(dryrun.Drain(in, map[string]bool{p.Status.Node: true}), func(s dryrun.Step) bool { return s.Pod != p.Name })...)
	}
	answered := false
	_ = wait.PollUntilContextCancel(waiting, lookEvery, true, func(context.Context) (bool, error) { //nolint:errcheck // the last answer counts
		f.Steps, answered = r.eachAlone(ctx, set, evictions)
		return !answered || unfounded(f.Steps) == nil && !slices.ContainsFunc(f.Steps, settles), nil
	})
	if !answered {
		return
	}
	members, _ := r.members(ctx, set)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if members[name].Role == "leader" {
			f.Leaders = append(f.Leaders, name)
		}
	}
}

// eachAlone judges each eviction as if it were the only one.
func (r *Reporter) eachAlone(ctx context.Context, set *snapshot.Set, evictions []dryrun.Step) (steps []Step, answered bool) {
	for _, eviction := range evictions {
		t := &turns{Reporter: r, set: set, preview: &Preview{}}
		t.take(ctx, []dryrun.Step{eviction}, false)
		if t.preview.Unanswered {
			return steps, false
		}
		steps = append(steps, t.steps...)
		if len(t.steps) > 0 && len(t.steps[0].Reasons) > 0 && strings.HasPrefix(t.steps[0].Reasons[0].Code, "facts.") {
			break // each further pod would wait as long for the same answer
		}
	}
	return steps, true
}
