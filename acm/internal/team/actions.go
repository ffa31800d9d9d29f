package team

import (
	"context"
	"fmt"

	"assent.dev/assent/acm/internal/action"
	"assent.dev/assent/acm/internal/bundle"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/operator/api/v1alpha1"
)

// RunAction makes a call or an undo of the application's Policy, with its credentials and within its reach.
func (r *Registry) RunAction(ctx context.Context, a decision.ApplicationRef, record *v1alpha1.ActionRecord) error {
	policy := r.Object(a.Namespace, a.Policy)
	if policy == nil {
		return fmt.Errorf("the ACM has no Policy %s in namespace %s", a.Policy, a.Namespace)
	}
	folder, pods, err := r.Of(ctx, a)
	if err != nil {
		return err
	}
	return action.Run(ctx, &policy.Spec, action.Target{Application: a, Credentials: folder, Pods: pods}, record)
}

// checkActions finds the mistakes of all calls. reachable is nil without a cluster.
func checkActions(actions []v1alpha1.Action, namespace string, reachable func(address string) error) (problems bundle.Problems) {
	check := func(i int, field string, c *v1alpha1.Call) {
		address, err := action.Check(c, namespace)
		if address != "" && reachable != nil {
			err = reachable(address)
		}
		if err != nil {
			problems = append(problems, mistake(fmt.Sprintf("spec.actions[%d].%s", i, field), "%v", err)...)
		}
	}
	for i := range actions {
		if check(i, "call", &actions[i].Call); actions[i].Undo != nil {
			check(i, "undo", actions[i].Undo)
		}
	}
	return problems
}
