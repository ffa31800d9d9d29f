package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/plan/drainable"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Blocker is a guarded pod that would block the drain of its node.
type Blocker struct {
	Node, Namespace, Pod, Message string
	// Policy is the name of the team's Policy. It is empty if a bundle decides.
	Policy string
}

// Blockers returns a pod for each application and node that would stay if these nodes were marked now. A handover, or a leader that goes last,
// does not count as blocking.
func (r *Reporter) Blockers(ctx context.Context, sets []*snapshot.Set, nodes []string) (blockers []Blocker, err error) {
	chosen := map[string]bool{}
	for _, name := range nodes {
		chosen[name] = true
	}
	preview, err := r.previewNodes(ctx, sets, chosen, dryrun.Mark)
	if err != nil {
		return nil, err
	}
	if preview.Unanswered {
		return nil, errors.New("no verdicts from the ACM: " + strings.Join(preview.Lacks, "; "))
	}
	for _, a := range preview.Applications {
		isNamed := map[string]bool{}
		for _, s := range a.Steps {
			reasons := slices.DeleteFunc(slices.Clone(s.Reasons), cause.OnlyOrders)
			lasting := drainable.Preview{Reasons: reasons, Needs: s.Needs}.ForSet(a.set).LastingReasons()
			if len(lasting) == 0 || isNamed[s.Node] {
				continue
			}
			isNamed[s.Node] = true
			details := r.Shell.Kubectl("", "assent", "preview", "drain", s.Node)
			message := fmt.Sprintf("%s/%s would block %s: %s: %s. Details: %s", a.Namespace, s.Pod, s.Node, lasting[0].Code, lasting[0].Message, details)
			blockers = append(blockers, Blocker{Node: s.Node, Namespace: a.Namespace, Pod: s.Pod, Message: message, Policy: teamPolicyOf(sets, a)})
		}
	}
	return blockers, nil
}

// teamPolicyOf returns the name of the Policy that decides for the application, or "" if a bundle does.
func teamPolicyOf(sets []*snapshot.Set, a Application) string {
	for _, set := range sets {
		decides := func(p v1alpha1.Policy) bool { return p.Name == set.Spec.Policy }
		if set.Namespace == a.Namespace && set.ApplicationName() == a.Name && slices.ContainsFunc(set.Policies, decides) {
			return set.Spec.Policy
		}
	}
	return ""
}
