package report

import (
	"context"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"

	"assent.dev/assent/operator/internal/diagnose/cause"
)

// Withheld is a way out that needs a permission that the user lacks.
type Withheld struct {
	Does string `json:"does"`
	// Needs is such as "patch nodes".
	Needs string `json:"needs"`
}

// splitByPermission returns the commands that the user may run, and the others. It omits a last resort if the user has another way to go
// ahead.
func (r *Reporter) splitByPermission(ctx context.Context, all []cause.Way) (ways []cause.Way, withheld []Withheld) {
	for _, w := range all {
		if w.LastResort && slices.ContainsFunc(ways, cause.Way.GoesAhead) {
			continue
		}
		at := slices.IndexFunc(w.Needs, func(right cause.Right) bool { return !r.userMay(ctx, right) })
		if at < 0 {
			ways = append(ways, w)
			continue
		}
		does, _, _ := strings.Cut(w.Does, " (set ") // of no use without the command
		lacks := w.Needs[at]
		withheld = append(withheld, Withheld{does, strings.TrimSuffix(lacks.Verb+" "+lacks.Resource+"/"+lacks.Subresource, "/")})
	}
	return ways, withheld
}

// userMay reports whether the user has the permission, and caches the result. If the review fails it returns true: at worst the command is
// refused.
func (r *Reporter) userMay(ctx context.Context, right cause.Right) bool {
	if allowed, known := r.rights[right]; known {
		return allowed
	}
	if r.Reviews == nil {
		return true
	}
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: new(right)}}
	if err := r.Reviews.Create(ctx, review); err != nil {
		r.NoteMissing("your rights: %v", err)
		review.Status.Allowed = true
	}
	if r.rights == nil {
		r.rights = map[cause.Right]bool{}
	}
	r.rights[right] = review.Status.Allowed
	return review.Status.Allowed
}
