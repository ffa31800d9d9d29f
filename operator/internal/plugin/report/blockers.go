package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Blockers returns a line for each application that would block a drain of these nodes now. A handover, or a leader that goes last, does not
// count as blocking.
func (r *Reporter) Blockers(ctx context.Context, sets []*snapshot.Set, nodes []string) (lines []string, err error) {
	chosen := map[string]bool{}
	for _, name := range nodes {
		chosen[name] = true
	}
	preview, err := r.previewNodes(ctx, sets, chosen)
	if err != nil {
		return nil, err
	}
	if preview.Unanswered {
		return nil, errors.New("no verdicts from the ACM: " + strings.Join(preview.Lacks, "; "))
	}
	for _, a := range preview.Applications {
		for _, s := range a.Steps {
			at := slices.IndexFunc(s.Reasons, func(r v1alpha1.Reason) bool { return !cause.OnlyOrders(r) })
			onlyWaitsForNeeds := len(s.Needs) >= len(s.Reasons) // assumes that each need comes with one reason
			if at >= 0 && !onlyWaitsForNeeds {
				lines = append(lines, fmt.Sprintf("%s/%s would block %s: %s: %s", a.Namespace, s.Pod, s.Node, s.Reasons[at].Code, s.Reasons[at].Message))
				break
			}
		}
	}
	return lines, nil
}
