package acm

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/policy"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// membersTimeout leaves the ACM time to read a Secret, and to wait for a member that hangs.
const membersTimeout = 10 * time.Second

// getMembers calls GetMembers. The response is nil if the set's ACM is not configured, or does not implement the call.
func (p Policies) getMembers(ctx context.Context, set *v1alpha1.LiStatefulSet, podSpec []byte) (*acmv1.GetMembersResponse, error) {
	conn := p.Connections[set.ACMName()]
	name := set.ApplicationName()
	if conn == nil {
		return nil, nil
	}
	r, err := acmv1.NewPolicyServiceClient(conn).GetMembers(transport.ForApplication(ctx, p.Cluster, set.Namespace, name), &acmv1.GetMembersRequest{
		Application: &acmv1.Application{Cluster: p.Cluster, Namespace: set.Namespace, Name: name, Policy: set.Spec.Policy}, PodSpec: podSpec,
	})
	if status.Code(err) == codes.Unimplemented {
		return nil, nil
	}
	return r, err
}

// See has the set's ACM query the members of its application, and returns what it sees.
func (p Policies) See(ctx context.Context, set *v1alpha1.LiStatefulSet) policy.Sight {
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	r, err := p.getMembers(ctx, set, nil)
	sight := policy.Sight{
		Silent: err != nil, Asks: r.GetAsks(), Advice: acmv1.CutBundleError(r.GetAdvice()), Secrets: r.GetSecrets(), Forbidden: r.GetForbidden(), Outside: r.GetOutside(),
	}
	sight.NoneSeen = r.GetUnseen()
	sight.DataAtRisk = r.GetDataAtRisk()
	sight.OldLogin = acmv1.CutBundleError(r.GetOldLogin())
	sight.Unhealthy = map[string]v1alpha1.SickMember{}
	for pod, member := range r.GetUnhealthy() {
		problem, fact := acmrequest.ProblemOf(member.GetFields())
		sight.Unhealthy[pod] = v1alpha1.SickMember{Pod: pod, Unhealthy: true, Problem: problem, Fact: fact}
	}
	for _, pod := range slices.Sorted(maps.Keys(r.GetConditions())) {
		c := acmrequest.ConditionOf(pod, r.GetConditions()[pod].GetFields())
		isPodName := len(validation.IsDNS1123Subdomain(pod)) == 0 // it appears in a command
		if c != nil && isPodName && len(sight.Conditions) < acmv1.MaxConditions {
			sight.Conditions = append(sight.Conditions, *c)
		}
	}
	sight.Unseen.ConnectionHelps = r.GetConnectionHelps()
	// The name and the key appear in a command that the user may copy, so they must be valid.
	if len(validation.IsDNS1123Subdomain(r.GetRefusedSecret()))+len(validation.IsConfigMapKey(r.GetRefusedKey())) == 0 {
		sight.Unseen.RefusedSecret = r.GetRefusedSecret()
		sight.Unseen.RefusedKey = r.GetRefusedKey()
	}
	sight.SetOf = map[string]string{}
	for _, m := range r.GetMembers() {
		sight.Members = append(sight.Members, memberOf(m))
		sight.SetOf[m.GetPod()] = m.GetSet()
	}
	p.keepFactsFresh(ctx, set, sight)
	return sight
}

func memberOf(m *acmv1.MemberSight) v1alpha1.PolicyMember {
	timedOut := m.GetKind() == acmv1.ProblemKind_PROBLEM_KIND_TIMEOUT
	return v1alpha1.PolicyMember{Pod: m.GetPod(), Visible: m.GetProblem() == "", Message: acmv1.CutBundleError(m.GetProblem()), TimedOut: timedOut}
}

// ReviewPods returns the Secrets that the set's ACM would read for such pods, and its advice if another policy fits them. It returns
// neither if the ACM does not answer within a second.
func (p Policies) ReviewPods(ctx context.Context, set *v1alpha1.LiStatefulSet, pod *corev1.PodSpec) (secrets []string, advice string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	raw, _ := json.Marshal(pod)         //nolint:errcheck // it was decoded from JSON
	r, _ := p.getMembers(ctx, set, raw) //nolint:errcheck // the set's status will report it
	return r.GetSecrets(), acmv1.CutBundleError(r.GetAdvice())
}
