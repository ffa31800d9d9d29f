package probe

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Size is how many rights an installation has.
type Size string

// The sizes, from the smallest.
const (
	// Trial may read, and write Assent's own objects and labels. It holds nothing.
	Trial Size = "trial"
	// Guard may also evict and delete pods, and write PDBs.
	Guard Size = "guard"
	// Full may also create pods, create and delete PVCs, write Services, and grant the ACM its Secrets.
	Full Size = "full"
)

// Installation has the settings of config/guards/installation.yaml. The zero value stands for missing admission policies:
// nothing is known to be refused then.
type Installation struct {
	Size Size
	// Namespaces are those that the operator serves; empty for all but ExcludedNamespaces.
	Namespaces, ExcludedNamespaces []string
	// Unanswered is the default of the option eviction.unanswered.
	Unanswered v1alpha1.UnansweredMode
	// ExemptsAccounts is true if some accounts are never held. Only the operator knows that, from its webhook configuration.
	ExemptsAccounts bool
}

// Installation reads the installation's settings. Any namespace will do in which the caller may create Inspections.
func (create DryRun) Installation(ctx context.Context, namespace string) (Installation, error) {
	answer, err := create.sendProbe(ctx, namespace, "assent-installation-probe", kindInstallation, installationAnswer)
	settings := map[string]string{}
	for field := range strings.FieldsSeq(answer) {
		name, value, _ := strings.Cut(field, "=")
		settings[name] = value
	}
	return Installation{
		Size:               Size(settings["size"]),
		Namespaces:         splitAtCommas(settings["namespaces"]),
		ExcludedNamespaces: splitAtCommas(settings["excludedNamespaces"]),
		Unanswered:         v1alpha1.UnansweredMode(settings["unanswered"]),
	}, err
}

func splitAtCommas(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

// Serves reports whether the operator works in the namespace.
func (i Installation) Serves(namespace string) bool {
	isListed := len(i.Namespaces) == 0 || slices.Contains(i.Namespaces, namespace)
	return isListed && !slices.Contains(i.ExcludedNamespaces, namespace)
}

// Has reports whether the installation has at least that size.
func (i Installation) Has(size Size) bool {
	switch i.Size {
	case Trial:
		return size == Trial
	case Guard:
		return size != Full
	default:
		return true
	}
}

// CheckNamespace returns an error with the reason and the fix, if the operator does not serve the namespace.
func (i Installation) CheckNamespace(namespace string) error {
	if i.Serves(namespace) {
		return nil
	}
	//nolint:staticcheck // Assent is a name
	return fmt.Errorf("Assent does not serve namespace %s, so it guards and runs nothing there; the platform team can add that namespace to the installation", namespace)
}

// CheckSize returns an error with the reason and the fix, if the installation is too small for a feature. alternative is what the user
// can do instead, and may be empty.
func (i Installation) CheckSize(feature string, needs Size, alternative string) error {
	if i.Has(needs) {
		return nil
	}
	if alternative != "" {
		alternative += ", or "
	}
	return fmt.Errorf("%s needs the size %s, and Assent is installed in the size %s; %shave the platform team install the size %[2]s", feature, needs, i.Size, alternative)
}
