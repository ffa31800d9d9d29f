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
	switch {
	case a.Plan.Done && a.Plan.AtOnce != "":
		return fmt.Sprintf("%s has policy %s already", a.Name, a.Plan.Policy), nil
	case a.Plan.Done:
		return fmt.Sprintf("%s has policy %s already. Nothing is changed", a.Name, a.Plan.Policy), nil
	case a.Plan.Create == nil:
		return e.GuardAll(ctx, a.Namespace, a.Names(), a.Plan.Policy, a.Plan.Application)
	}
	p := a.Plan.Create.DeepCopy()
	sets := strings.Join(a.Names(), ", ")
	if a.Plan.Group != "" {
		sets = "the pods of " + sets
	}
	err := e.Client.Create(ctx, p)
	switch {
	case apierrors.IsAlreadyExists(err):
		return "", fmt.Errorf("namespace %s has a Policy %s already, which does not guard %s; delete it, or edit it as --print shows", a.Namespace, p.Name, sets)
	case err != nil:
		return "", fmt.Errorf("creating Policy %s: %w", p.Name, err)
	case !a.Plan.Label:
		return fmt.Sprintf("Policy %s is created. It extends %s, and selects %s. No pod restarts\n%s", p.Name, p.Spec.Extends, sets, a.OnlyDrainsNote()), nil
	}
	// Guard would refuse a Policy that the ACM has not loaded yet. The guard begins once it has.
	for _, name := range a.Names() {
		o, err := e.getStatefulSet(ctx, client.ObjectKey{Namespace: a.Namespace, Name: name})
		if err == nil {
			err = e.mergePatch(ctx, o, object{"metadata": object{"labels": a.Plan.Labels()}})
		}
		if err != nil {
			return "", fmt.Errorf("labeling %s for the new Policy %s: %w", name, p.Name, err)
		}
	}
	return fmt.Sprintf("Policy %s is created. It extends %s, and the label on %s names it. No pod restarts", p.Name, p.Spec.Extends, sets), nil
}

// GuardAll labels all the sets, or none if a dry run fails for one. Otherwise the policy would see only some of the application's members.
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
			line, err := editor.Guard(ctx, client.ObjectKey{Namespace: namespace, Name: name}, policy, application)
			if err != nil {
				return "", err
			}
			lines[i] = line
		}
	}
	return strings.Join(lines, "\n"), nil
}
