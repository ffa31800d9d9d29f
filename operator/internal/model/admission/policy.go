package admission

import "assent.dev/assent/operator/internal/model/acmrequest"

// AnnotationFindPolicy on a set in a dry run asks whether its policy exists. The webhook always answers by a refusal: an
// acceptance could also mean that the webhook is away.
const AnnotationFindPolicy = "assent.dev/find-policy"

// The answers. PolicyMissing is followed by the ACM's words.
const (
	PolicyFound      = "the ACM has the policy"
	PolicyMissing    = "the ACM lacks the policy: "
	PolicyUnanswered = "no ACM answers"
)

// PolicyAnswer words the result of a lookup.
func PolicyAnswer(l acmrequest.PolicyLookup) string {
	switch {
	case l.Found:
		return PolicyFound
	case l.Missing != "":
		return PolicyMissing + l.Missing
	}
	return PolicyUnanswered
}
