package change

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/plugin/scan"
)

// GuardScanned carries out a scan's plan.
func (e Editor) GuardScanned(ctx context.Context, a *scan.Application) (string, error) {
	switch p := &a.Plan; {
	case p.Done:
		return fmt.Sprintf("%s has policy %s already. Nothing is changed", a.Name, p.Policy), nil
	case p.Create == nil:
		return e.GuardAll(ctx, a.Namespace, a.Names(), p.Policy, p.Application)
	}
	p, sets := a.Plan.Create.DeepCopy(), strings.Join(a.Names(), ", ")
	if a.Plan.Group != "" {
		sets = "the pods of " + sets
	}
	switch err := e.Client.Create(ctx, p); {
	case apierrors.IsAlreadyExists(err):
		return "", fmt.Errorf("namespace %s has a Policy %s already, which does not guard %s; delete it, or edit it as --print shows", a.Namespace, p.Name, sets)
	case err != nil:
		return "", fmt.Errorf("creating Policy %s: %w", p.Name, err)
	case !a.Plan.Label:
		return fmt.Sprintf("Policy %s is created. It extends %s, and selects %s. No pod restarts\n%s", p.Name, p.Spec.Extends, sets, a.OnlyDrains()), nil
	}
	// Guard would refuse a Policy that the ACM has not loaded yet. The guard begins once it has.
	for _, name := range a.Names() {
		o, err := e.statefulSet(ctx, client.ObjectKey{Namespace: a.Namespace, Name: name})
		if err == nil {
			err = e.patch(ctx, o, object{"metadata": object{"labels": a.Plan.Labels()}})
		}
		if err != nil {
			return "", fmt.Errorf("labeling %s for the new Policy %s: %w", name, p.Name, err)
		}
	}
	return fmt.Sprintf("Policy %s is created. It extends %s, and the label on %s names it. No pod restarts", p.Name, p.Spec.Extends, sets), nil
}

// GuardAll labels no set unless it can label all: half an application is judged by half its members.
func (e Editor) GuardAll(ctx context.Context, namespace string, names []string, policy, application string) (string, error) {
	editors := []Editor{e}
	if len(names) > 1 {
		dry := e
		dry.Client = client.NewDryRunClient(e.Client)
		editors = []Editor{dry, e}
	}
	lines := make([]string, len(names))
	for _, editor := range editors {
		for i, name := range names {
			var err error
			if lines[i], err = editor.Guard(ctx, client.ObjectKey{Namespace: namespace, Name: name}, policy, application); err != nil {
				return "", err
			}
		}
	}
	return strings.Join(lines, "\n"), nil
}
