package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/lifecycle"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// wayBackRetry is when a closed way back is checked again.
const wayBackRetry = 15 * time.Second

// ReplacementPreviewer returns a lasting reason against the replacement of a pod that has stopped. The code is empty if there is
// none. An error means that the ACM has not answered.
type ReplacementPreviewer func(ctx context.Context, set *v1alpha1.LiStatefulSet, pod string) (v1alpha1.Reason, error)

// makePlan plans, and checks the way back of each pod that the plan would stop. If one is closed, it plans again.
func (c *Controller) makePlan(ctx context.Context, in *plan.Input, app *application) (plan.Plan, error) {
	if err := c.reopenWays(ctx, in, app); err != nil {
		return plan.Plan{}, err
	}
	for {
		in.ClosedWays = maps.Clone(app.closedWays)
		p := plan.Make(*in)
		for i := range p.Grants {
			g := &p.Grants[i]
			if err := c.checkWayBack(ctx, in, app, g.Ref, g.WayBack); err != nil {
				return plan.Plan{}, err
			}
		}
		if len(app.closedWays) == len(in.ClosedWays) {
			return p, nil
		}
	}
}

// reopenWays forgets the closed ways whose time is over. It checks a placement again at once. A swap needs a new approval first, since
// the policy may want a preparation by now.
func (c *Controller) reopenWays(ctx context.Context, in *plan.Input, app *application) error {
	byPod := func(a, b plan.Ref) int { return strings.Compare(a.Pod, b.Pod) }
	for _, ref := range slices.SortedFunc(maps.Keys(app.closedWays), byPod) {
		closed := app.closedWays[ref]
		if in.Now.Before(closed.Until) {
			continue
		}
		delete(app.closedWays, ref)
		if _, isLive := app.lastDecisions[ref]; isLive && closed.Successor != nil {
			if err := c.checkWayBack(ctx, in, app, ref, closed.WayBack); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkWayBack adds the way to app.closedWays if it is closed.
func (c *Controller) checkWayBack(ctx context.Context, in *plan.Input, app *application, ref plan.Ref, way plan.WayBack) error {
	closed := plan.ClosedWay{WayBack: way, Until: in.Now.Add(wayBackRetry)}
	var err error
	switch {
	case way.Successor != nil:
		closed.Why, err = c.whyUnplaceable(ctx, in, way)
		if err != nil {
			return err
		}
	case way.Set != nil && c.PreviewReplacement != nil:
		closed.Why, err = c.PreviewReplacement(ctx, way.Set, ref.Pod)
		if err != nil {
			closed.Why = v1alpha1.Reason{Code: acmrequest.CodeUnavailable, Message: "the ACM has not said whether the replacement may start: " + err.Error()}
		} else if closed.Why.Code != "" {
			closed.Why = plan.RefusedReplacement(ref.Pod, closed.Why)
		}
		if !acmrequest.ByPolicy(closed.Why) { // a fault of the ACM or its facts is usually short
			closed.Until = in.Now.Add(firstDryRunRetry)
		}
	}
	if closed.Why.Code == "" {
		return nil
	}
	if app.closedWays == nil {
		app.closedWays = map[plan.Ref]plan.ClosedWay{}
	}
	app.closedWays[ref] = closed
	return nil
}

// whyUnplaceable returns why the scheduler could not place the successor.
func (c *Controller) whyUnplaceable(ctx context.Context, in *plan.Input, way plan.WayBack) (why v1alpha1.Reason, err error) {
	s := way.Successor
	revision, err := c.revisionOf(ctx, types.NamespacedName{Namespace: s.Namespace, Name: s.Spec.Revision})
	if err != nil {
		return why, client.IgnoreNotFound(err) // the dry run reports a missing Revision
	}
	next, _, err := lifecycle.OfPod(s).NextPod(s, revision, in.Pods)
	if err != nil {
		return v1alpha1.Reason{Code: acmrequest.CodePodRefused, Message: err.Error()}, nil
	}
	successor := kube.Successor{Pod: next, Node: way.Node, Nodes: in.Nodes, Neighbors: in.Pods}
	if way.Node != "" {
		pods := &corev1.PodList{}
		if err := c.deps.Cached.List(ctx, pods, client.InNamespace(s.Namespace), kube.Shared); err != nil {
			return why, fmt.Errorf("listing the neighbors of %s: %w", s.Name, err)
		}
		successor.Neighbors = pods.Items
	}
	why, err = successor.WhyUnplaceable(ctx, c.deps.Live)
	if apierrors.IsForbidden(err) && way.Node != "" { // an operator for some namespaces may not list the others
		return successor.Stays("its next Pod requests more, and the operator may not list the pods of all namespaces to see the room on node " + way.Node +
			"; grant it that, or write update: InPlaceIfPossible and change only resources, which the kubelet checks while the pod runs"), nil
	}
	return why, err
}
