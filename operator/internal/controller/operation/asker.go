package operation

import (
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"assent.dev/assent/operator/internal/model/acmrequest"
)

// Asker sends requests to an ACM. No method blocks. A result is kept until it is fetched, and the application's name is sent on Changed
// when there is one. At most one request of an application is in flight: a further one replaces it, and the answer to the
// replaced one is dropped.
type Asker interface {
	// Ask sends a request. Answer returns its result, which is an answer or a failure.
	Ask(q acmrequest.Question)
	// Answer returns the result of the last request, only once.
	Answer(application types.NamespacedName) (acmrequest.Answer, bool)
	// Follow listens for notifications about an application and for the status of its policy, from the named ACM, until
	// Unfollow. Repeating it changes nothing.
	Follow(application types.NamespacedName, policy, acm string)
	// Unfollow stops listening and forgets the application.
	Unfollow(application types.NamespacedName)
	// Notified reports whether the ACM has sent "ask again" since the last call.
	Notified(application types.NamespacedName) bool
	// PolicyStatus returns the status of the application's policy, if the ACM has pushed one since the last call.
	PolicyStatus(application types.NamespacedName) (acmrequest.PolicyStatus, bool)
	// Changed names applications for which Answer, Notified or PolicyStatus has something.
	Changed() <-chan event.TypedGenericEvent[types.NamespacedName]
}

// previewAsker is an Asker whose ACM gives previews. It is a separate interface because users of package chain implement Asker.
type previewAsker interface {
	// StateWanted reports whether the ACM has requested the application's state since the last call.
	StateWanted(application types.NamespacedName) bool
}
