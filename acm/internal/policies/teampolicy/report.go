package teampolicy

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/acm/internal/facts/collect"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/judge"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/ask"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const maxSightMessage = 400

// localAddress matches this end of a connection in Go's errors. It differs each time, so a status with it would be rewritten for ever.
var localAddress = regexp.MustCompile(`\S+:\d+->`)

// stableProblems returns the problems in err, with texts that stay the same as long as the cause does.
func stableProblems(err error) bundle.Problems {
	found := slices.Clone(bundle.ProblemsOf(err))
	for i := range found {
		found[i].Message = acmv1.CutBundleError(localAddress.ReplaceAllString(found[i].Message, ""))
	}
	return found
}

// Report returns a Policy's status. It queries the members on connections of its own, so it also tests the current credentials.
func (r *Registry) Report(ctx context.Context, asked *acmv1.GetPolicyRequest) (_ *acmv1.GetPolicyResponse, err error) {
	out := &acmv1.GetPolicyResponse{Floor: r.o.Floor}
	s := r.stateOf(asked.GetNamespace(), asked.GetName())
	if s == nil || s.tried == 0 {
		return out, nil
	}
	out.Uid = string(s.object.UID)
	out.Generation = s.tried
	out.Revision = s.good.revisionOrEmpty()
	out.Problem = acmv1.CutBundleError(cmp.Or(s.problems.Error(), r.FloorProblem()))
	if s.good == nil {
		return out, nil
	}
	out.LastGood, out.LastGoodDigest, err = s.good.encodeStored()
	if err != nil {
		return nil, err
	}
	if out.LastGoodDigest == asked.GetStoredDigest() {
		out.LastGood = nil
	}
	manifest := judge.Bound{Policy: s.good.loaded.Policy, Team: r.accessOf(s)}.Manifest()
	ctx, end := memory.Replies.Allow(ctx, asked.GetNamespace())
	defer end()
	var found existing
	var mu sync.Mutex
	var all recovery.Group
	for _, name := range slices.Compact(slices.Sorted(maps.Values(asked.GetSets()))) {
		all.Go(func() {
			a := decision.ApplicationRef{Cluster: asked.GetCluster(), Namespace: asked.GetNamespace(), Name: name, Policy: asked.GetName()}
			seen := collect.Once(r.forCheck(ctx, reportPatience), r.o.Kinds, r.o.Clock, a, manifest, facts.Changes{Pods: r.o.Pods.Pods(a.Namespace, name)})
			members := clearEarlyTimeouts(memberSights(seen, asked.GetSets()), manifest, reportPatience)
			r.accessOf(s).addMissingGrant(ctx, a, members)
			mu.Lock()
			defer mu.Unlock()
			out.Members = append(out.Members, members...)
			found.add(a, seen)
		})
	}
	all.Wait()
	absent := found.absenceWarning(s.good.loaded.Lookups, s.good.loaded.Bundle.Manifest)
	out.OutdatedTests = acmv1.CutBundleError(s.good.statusWarnings(absent...))
	return out, nil
}

// addMissingGrant adds to each refused login that the ACM may not read the Secret with the pods' password, if that is so.
func (c access) addMissingGrant(ctx context.Context, a decision.ApplicationRef, members []*acmv1.MemberSight) {
	isRefused := func(m *acmv1.MemberSight) bool { return m.GetKind() == acmv1.ProblemKind_PROBLEM_KIND_LOGIN }
	if !slices.ContainsFunc(members, isRefused) {
		return
	}
	named, _ := c.namedCredentials(ctx, a) //nolint:errcheck // each member's problem has it
	problem := c.findPodCredentials(ctx, a, named, c.registry.podsOf(a, c)).problem
	for _, m := range members {
		if isRefused(m) && apierrors.IsForbidden(problem) {
			m.Problem = acmv1.CutText(problem.Error()+"; "+m.GetProblem(), maxSightMessage)
		}
	}
}

// memberSights returns an entry for each pod of the sets, with why its member is not visible. A failing collector is the problem of every
// member that has none of its own.
func memberSights(seen *facts.Snapshot, sets map[string]string) (all []*acmv1.MemberSight) {
	var failing string
	for _, name := range sortedKeys(seen.Collectors()) {
		if ok, why := seen.Collectors()[name].Status(); !ok {
			failing = cmp.Or(failing, "collector "+name+": "+strings.TrimPrefix(why, "nothing is known: "))
		}
	}
	if failing == "" && noneIsHealthy(seen.Members()) && !someHasCondition(seen.Members()) {
		failing = noHealthyMember
	}
	for name, p := range seen.Pods().All() {
		if sets[p.Set] != "" {
			problem := localAddress.ReplaceAllString(cmp.Or(whyNoAnswer(seen.Members().Get(name)), failing), "")
			all = append(all, &acmv1.MemberSight{Set: p.Set, Pod: name, Problem: acmv1.CutText(problem, maxSightMessage), Kind: kindOf(problem)})
		}
	}
	return all
}

// clearEarlyTimeouts clears the time-outs of members that accepted the connection, if the manifest allows them more time than the caller could wait.
// Such a member may well answer the collector that decisions use.
func clearEarlyTimeouts(members []*acmv1.MemberSight, m contract.Manifest, waited time.Duration) []*acmv1.MemberSight {
	var allowed time.Duration
	for _, c := range m.Collectors {
		allowed += c.Timeout // collect.Once runs them in turn
	}
	if allowed <= waited {
		return members
	}
	for _, member := range members {
		connected := !strings.HasSuffix(member.GetProblem(), ask.NoConnection)
		if connected && member.GetKind() == acmv1.ProblemKind_PROBLEM_KIND_TIMEOUT {
			member.Problem = ""
			member.Kind = acmv1.ProblemKind_PROBLEM_KIND_UNSPECIFIED
		}
	}
	return members
}

// noHealthyMember is the problem of each member that answers, while none of several is known to be healthy.
const noHealthyMember = "no member is known to be healthy"

// someHasCondition reports whether a member names what is wrong with it. The ACM does not misread such a member.
func someHasCondition(members *facts.Table[facts.Member]) bool {
	for _, m := range members.All() {
		if m.Condition != nil {
			return true
		}
	}
	return false
}

// noneIsHealthy reports whether there are several members, and none is known to be healthy. The ACM probably misreads them then.
func noneIsHealthy(members *facts.Table[facts.Member]) bool {
	for _, m := range members.All() {
		if m.Healthy != nil && *m.Healthy {
			return false
		}
	}
	return members.Len() > 1
}

// whyNoAnswer returns why a member did not answer, or "". A member that answers that it is unhealthy has answered.
func whyNoAnswer(m *facts.Member) string {
	if m == nil {
		return ""
	}
	return cmp.Or(ask.WhyGone(m), m.Unknown["healthy"], m.Error)
}
