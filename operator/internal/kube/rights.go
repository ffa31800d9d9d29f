package kube

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Right is a permission that the operator can do without.
type Right struct {
	Verb, Group, Resource, Subresource, Name string
	// Without says what the operator gives up without it.
	Without string
}

// The rights that a smaller installation, or a role of the platform team's own, may lack.
var (
	CreatePods = Right{Verb: "create", Resource: "pods",
		Without: "no successor is tried in a dry run, no missing pod is recreated, and no LiStatefulSet is run"}
	DeletePVCs = Right{Verb: "delete", Resource: "persistentvolumeclaims",
		Without: "the PVCs of a scale-in stay, also with whenScaled: Delete"}
	DeletePDBs = Right{Verb: "delete", Group: "policy", Resource: "poddisruptionbudgets",
		Without: "the PDBs of guards that have ended stay; see: kubectl get pdb -A -l assent.dev/guard"}
	PatchNodes = Right{Verb: "patch", Resource: "nodes",
		Without: "maintenance marks get no answer, and drained nodes take no turns"}
	PatchPVs = Right{Verb: "patch", Resource: "persistentvolumes",
		Without: "no member is rebuilt"}
	ScaleClusters = Right{Verb: "patch", Group: "postgresql.cnpg.io", Resource: "clusters", Subresource: "scale",
		Without: "no single instance of CloudNativePG gets a second one for a drain"}
	GrantSecrets = Right{Verb: "escalate", Group: "rbac.authorization.k8s.io", Resource: "roles", Name: "assent-policy-secrets",
		Without: "the ACM reads only what teams grant it; kubectl assent guard prints the commands"}
)

// RightsTTL is how long an answer about a right is reused. So a change of the roles needs no restart.
const RightsTTL = 10 * time.Second

// Rights asks the API server before the operator uses a Right, so that the audit log gets no 403. A nil Rights allows everything.
type Rights struct {
	Client client.Writer
	Clock  clock.PassiveClock
	Log    logr.Logger

	// answers has a rightAnswer for each namespacedRight. logged has the Rights whose lack was logged.
	answers, logged sync.Map
}

type namespacedRight struct {
	Right
	namespace string
}

type rightAnswer struct {
	allowed bool
	at      time.Time
}

// Allow reports whether the operator has the right in a namespace, or in the cluster for "". It logs the lack of each right once.
// If the review fails, the last answer counts. Without one the result is true, and the request itself will tell.
func (r *Rights) Allow(ctx context.Context, namespace string, right Right) bool {
	if r == nil {
		return true
	}
	key := namespacedRight{right, namespace}
	last := rightAnswer{allowed: true}
	if stored, known := r.answers.Load(key); known {
		last = stored.(rightAnswer)
	}
	now := r.Clock.Now()
	if now.Sub(last.at) < RightsTTL {
		return last.allowed
	}
	allowed, err := Review(ctx, r.Client, authorizationv1.ResourceAttributes{
		Namespace: namespace, Verb: right.Verb, Group: right.Group, Resource: right.Resource, Subresource: right.Subresource, Name: right.Name,
	})
	if err != nil {
		return last.allowed
	}
	r.answers.Store(key, rightAnswer{allowed, now})
	if allowed {
		return true
	}
	if _, wasLogged := r.logged.LoadOrStore(right, true); !wasLogged {
		r.Log.Info(fmt.Sprintf("this account may not %s %s, so %s", right.Verb, right.Resource, right.Without))
	}
	return false
}

// Review asks the API server whether the client's account may do that.
func Review(ctx context.Context, c client.Writer, request authorizationv1.ResourceAttributes) (bool, error) {
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &request}}
	if err := c.Create(ctx, review); err != nil {
		return false, fmt.Errorf("asking whether this account may %s %s: %w", request.Verb, request.Resource, err)
	}
	return review.Status.Allowed, nil
}
