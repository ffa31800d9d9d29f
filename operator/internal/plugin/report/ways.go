package report

import (
	"context"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"

	"assent.dev/assent/operator/internal/diagnose/cause"
)

// Withheld is a way out that takes a right which the user lacks.
type Withheld struct {
	Does string `json:"does"`
	// Needs is such as "patch nodes".
	Needs string `json:"needs"`
}

// permitted splits commands by the user's rights. It leaves a last resort out if the user has another way to go ahead.
func (r *Reporter) permitted(ctx context.Context, all []cause.Way) (ways []cause.Way, withheld []Withheld) {
	for _, w := range all {
		if w.LastResort && slices.ContainsFunc(ways, cause.Way.GoesAhead) {
			continue
		}
		at := slices.IndexFunc(w.Needs, func(right cause.Right) bool { return !r.may(ctx, right) })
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

// may asks the API server once for each right. Without an answer the command is offered: it would only be refused.
func (r *Reporter) may(ctx context.Context, right cause.Right) bool {
	if allowed, known := r.rights[right]; known || r.Reviews == nil {
		return allowed || !known
	}
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: new(right)}}
	if err := r.Reviews.Create(ctx, review); err != nil {
		r.Lack("your rights: %v", err)
		review.Status.Allowed = true
	}
	if r.rights == nil {
		r.rights = map[cause.Right]bool{}
	}
	r.rights[right] = review.Status.Allowed
	return review.Status.Allowed
}
