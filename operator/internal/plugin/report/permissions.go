package report

import (
	"context"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
)

// Withheld is a way out that needs a permission that the user lacks.
type Withheld struct {
	Does string `json:"does"`
	// Needs is such as "patch nodes".
	Needs string `json:"needs"`
}

// addWays sets the commands of the cause that the user may run, and names those that need another permission.
func (r *Reporter) addWays(ctx context.Context, c *Cause) {
	firstLackingRight := func(w cause.Way) int {
		return slices.IndexFunc(w.Needs, func(right cause.Right) bool { return !r.userMay(ctx, right) })
	}
	mayRun := func(w cause.Way) bool { return firstLackingRight(w) < 0 }
	ways, withheld := c.root.WaysFor(mayRun)
	switch second := c.root.SecondPod(); {
	case second.Command == "":
	case mayRun(second):
		ways = slices.Insert(ways, 0, second)
	default:
		withheld = append(withheld, second)
	}
	c.WaysOut = ways
	for _, w := range withheld {
		does, _, _ := strings.Cut(w.Does, " (set ") // of no use without the command
		lacks := w.Needs[firstLackingRight(w)]
		c.Withheld = append(c.Withheld, Withheld{does, strings.TrimSuffix(lacks.Verb+" "+lacks.Resource+"/"+lacks.Subresource, "/")})
	}
	completesSafely := func(w cause.Way) bool { return !w.CallsOff && !w.OnlyReads && w.Risk == "" }
	if !slices.ContainsFunc(ways, completesSafely) && c.root.Outlook() != v1alpha1.WaitingHelps {
		c.Ask = c.root.WhomToAsk()
	}
	c.Details = slices.DeleteFunc(c.root.Details(ways), func(w cause.Way) bool { return !mayRun(w) })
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
