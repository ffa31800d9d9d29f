package operation

import (
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"assent.dev/assent/operator/internal/model/acmrequest"
)

// Asker asks an ACM. No method blocks; what comes back waits until it is taken, and the application's name on Changed
// tells that something did. At most one request of an application is under way: a further one replaces it, and the
// answer to the replaced one is dropped.
type Asker interface {
	// Ask sends a request. Its end, with an answer or a failure, comes by Answer.
	Ask(q acmrequest.Question)
	// Answer takes the end of the last request, once.
	Answer(application types.NamespacedName) (acmrequest.Answer, bool)
	// Follow listens for notifications about an application and for how its policy stands, from the named ACM, until
	// Unfollow. Repeating it changes nothing.
	Follow(application types.NamespacedName, policy, acm string)
	// Unfollow stops listening and forgets the application.
	Unfollow(application types.NamespacedName)
	// Notified takes whether "ask again" has come since it was last taken.
	Notified(application types.NamespacedName) bool
	// PolicyStatus takes what the ACM told of the application's policy by itself since it was last taken.
	PolicyStatus(application types.NamespacedName) (acmrequest.PolicyStatus, bool)
	// Changed names applications for which Answer, Notified or PolicyStatus has something.
	Changed() <-chan event.TypedGenericEvent[types.NamespacedName]
}

// previewAsker is an Asker whose ACM gives previews. It is apart because users of package chain implement Asker.
type previewAsker interface {
	// StateWanted takes whether the ACM has asked for the state since it was last taken.
	StateWanted(application types.NamespacedName) bool
}
