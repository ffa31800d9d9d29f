// Package probe asks Assent's admission policies what they would do, by dry runs of Inspections. The answer is what the API server
// enforces now, and needs no right beyond those of the role view. The operator, the ACM and the kubectl plugin share this package.
//
// It serves this project and is no public API: its names may change in any release.
package probe

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// DryRun creates the Inspection in a dry run.
type DryRun func(context.Context, *v1alpha1.Inspection) error

// Values of the label v1alpha1.LabelProbe, and the texts by which config/guards answers them.
const (
	kindEviction     = "eviction"
	kindInstallation = "installation"
	kindHold         = "hold"
	kindInstalled    = "installed"

	evictionAnswer     = "the Assent operator did not answer"
	installationAnswer = "this installation has"
	suspensionAnswer   = "this refusal answers a probe"
)

// Suspended reports whether Assent is suspended or uninstalled. It is false where config/guards is missing, or older than suspension.
func (create DryRun) Suspended(ctx context.Context, namespace string) (bool, error) {
	const name = "assent-suspension-probe"
	holdRefusal, err := create.sendProbe(ctx, namespace, name, kindHold, suspensionAnswer)
	if err != nil || holdRefusal != "" {
		return false, err
	}
	installedRefusal, err := create.sendProbe(ctx, namespace, name, kindInstalled, suspensionAnswer)
	return installedRefusal != "", err
}

// EvictionRefusal returns the message with which an eviction of the pod is refused unless the operator has marked it, or "".
func (create DryRun) EvictionRefusal(ctx context.Context, namespace, pod string) (string, error) {
	return create.sendProbe(ctx, namespace, pod, kindEviction, evictionAnswer)
}

// OperatorIsDown reports whether no replica of the operator answers: no webhook then fills in an Inspection's status. It asks twice,
// since a single call may get lost.
func (create DryRun) OperatorIsDown(ctx context.Context, namespace, set string) (bool, error) {
	for range 2 {
		inspection := &v1alpha1.Inspection{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: set},
			// Without a pod, the operator answers by itself, and does not wait for an ACM.
			Spec: v1alpha1.InspectionSpec{Call: v1alpha1.InspectExplain, Set: set},
		}
		if err := create(ctx, inspection); err != nil || inspection.Status.Result != "" {
			return false, err
		}
	}
	return true, nil
}

// sendProbe creates an Inspection with the probe's label as a dry run. It returns the API server's refusal from the expected text on,
// or "" if the probe passes. Any other failure is an error.
func (create DryRun) sendProbe(ctx context.Context, namespace, name, kind, expected string) (string, error) {
	err := create(ctx, &v1alpha1.Inspection{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Inspection"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{v1alpha1.LabelProbe: kind}},
		Spec:       v1alpha1.InspectionSpec{Call: v1alpha1.InspectMembers},
	})
	if err == nil {
		return "", nil
	}
	_, after, found := strings.Cut(err.Error(), expected)
	if !found {
		return "", fmt.Errorf("asking the admission policies by a dry run of an Inspection: %w", err)
	}
	return expected + after, nil
}
