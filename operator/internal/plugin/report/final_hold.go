package report

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// factsPatience is how long why waits for the first facts of an idle application.
const factsPatience = 3 * time.Second

// finalHold says what would hold two members at rest for good, and what settles that. It is empty if nothing would.
func (r *Reporter) finalHold(ctx context.Context, set *snapshot.Set) string {
	var pods int32
	for _, s := range set.Application {
		pods += s.Status.Replicas
	}
	if pods != 2 || !meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionMembersVisible) {
		return ""
	}
	waiting, cancel := context.WithTimeout(ctx, factsPatience)
	defer cancel()
	f := &FirstFacts{}
	r.whoCouldGo(ctx, waiting, set, f)
	for _, step := range f.Steps {
		for _, why := range step.Reasons {
			if way := set.Causes(r.Shell, nil).AcceptOutage(why); why.Kind == v1alpha1.KindFinal && way.Command != "" {
				return fmt.Sprintf(". A drain or a rollout would be held for good (%s). Add a member, or accept the outage: %s", why.Code, way.Command)
			}
		}
	}
	return ""
}
