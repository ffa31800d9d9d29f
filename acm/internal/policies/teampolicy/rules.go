package teampolicy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	// maxWeight bounds what the Policies of one namespace keep compiled, in bytes of source. Each compilation holds a copy of the
	// library, and counts libraryWeight for that.
	maxWeight     = 1 << 20
	libraryWeight = 60 << 10
	// maxSettings bounds the size of checks, collectors, groups and overrides together, which the ACM processes outside a sandbox.
	maxSettings = 32 << 10
	// maxRecordings leaves room for kubectl apply, which keeps a copy of the Policy in at most 256 KiB of annotations.
	maxRecordings = 128 << 10
)

// rules are a Policy's rules that have passed the gate.
type rules struct {
	spec v1alpha1.PolicyRules
	// own is the team's whole bundle, or nil. loaded is the bundle that decides.
	own, loaded *gate.Loaded
	warnings    []bundle.Problem
	weight      int
}

// revisionOrEmpty returns the revision of the rules, or "" for nil.
func (r *rules) revisionOrEmpty() string {
	if r == nil {
		return ""
	}
	return r.loaded.Policy.Revision()
}

// problemIn returns one problem in a field of a Policy. isMistake is true for it.
func problemIn(field, format string, args ...any) bundle.Problems {
	return bundle.Problems{{File: field, Message: fmt.Sprintf(format, args...)}}
}

// ExtensionOf returns what a Policy adds to its bundle, and its size in bytes. The size is 0 if it adds nothing.
func ExtensionOf(name string, spec v1alpha1.PolicyRules) (e bundle.Extension, size int, _ error) {
	raw := func(r *runtime.RawExtension) []byte {
		if r == nil {
			return nil
		}
		return r.Raw
	}
	e = bundle.Extension{Name: name, Checks: raw(spec.Checks), Collectors: raw(spec.Collectors), Rego: spec.Rego, Tests: spec.Tests}
	e.Groups = raw(spec.Groups)
	e.Overrides = raw(spec.Overrides)
	e.Recordings = raw(spec.Recordings)
	settings := len(e.Checks) + len(e.Collectors) + len(e.Groups) + len(e.Overrides)
	switch {
	case settings > maxSettings:
		return e, 0, problemIn("spec", "checks and collectors are larger than %d KiB together, with groups and overrides", maxSettings>>10)
	case len(e.Recordings) > maxRecordings:
		return e, 0, problemIn("spec.recordings", "larger than %d KiB; keep only the fields that the mappings read", maxRecordings>>10)
	}
	return e, settings + len(e.Recordings) + len(e.Rego) + len(e.Tests), nil
}

// statusWarnings returns a text with the warnings about the types of thresholds and raw facts, and further ones, or "".
func (r *rules) statusWarnings(further ...bundle.Problem) string {
	onlyOnApply := func(p bundle.Problem) bool { return !p.InStatus }
	warnings := slices.DeleteFunc(slices.Clone(r.warnings), onlyOnApply)
	return bundle.Problems(append(warnings, further...)).Error()
}

// loadRules loads a Policy's rules, and reuses what is unchanged in last, which may be nil. content is the team's whole bundle, or nil
// for a Policy that extends a bundle of the cluster. passedBefore is true for the stored last good rules.
func (n *namespace) loadRules(ctx context.Context, name string, spec v1alpha1.PolicyRules, content *bundle.Content, last *rules, passedBefore bool) (_ *rules, err error) {
	extension, size, err := ExtensionOf(name, spec)
	if err != nil {
		return nil, err
	}
	r := &rules{spec: spec, weight: size + weightOf(spec, content)}
	if err := n.registry.checkPlatformSignature(content, size); err != nil {
		return nil, err
	}
	if others := n.weightOfOthers(name); others+r.weight > maxWeight {
		return nil, problemIn("spec", "the Policy counts %d KiB and the namespace's other Policies %d, but only %d are allowed together; let several sets share one Policy",
			r.weight>>10, others>>10, maxWeight>>10)
	}
	last = cmp.Or(last, &rules{})
	if content == nil {
		r.loaded, err = n.registry.baseBundle(spec.Extends)
	} else {
		r.own, err = n.loadContent(ctx, content, last.own)
		if err == nil {
			r.loaded = r.own
			r.warnings = wholeBundleWarnings(r.own)
		}
	}
	if err != nil || size == 0 {
		return r, err
	}
	content, err = r.loaded.Bundle.Extended(extension)
	if err == nil {
		content.PassedBefore = passedBefore
		r.loaded, err = n.loadContent(ctx, content, last.loaded)
	}
	if isMistake(err) {
		return nil, bundle.InSpec(bundle.ProblemsOf(err))
	}
	if err != nil {
		return nil, err
	}
	r.warnings = append(r.warnings, OwnWarnings(r.loaded)...)
	return r, nil
}

// wholeBundleWarnings returns the warnings about a team's whole bundle, without the one about missing tests.
func wholeBundleWarnings(own *gate.Loaded) []bundle.Problem {
	warnings := slices.DeleteFunc(slices.Clone(own.Bundle.Warnings), func(p bundle.Problem) bool { return p.Message == gate.NoTests })
	if own.Bundle.Manifest.Connection != nil {
		warnings = append(warnings, problemIn(sourceField, "metadata.assent.connection counts only in the cluster's bundles; write spec.connection, or extends")...)
	}
	return warnings
}

// OwnWarnings returns those warnings of an extended bundle that are about the Policy's fields.
func OwnWarnings(extended *gate.Loaded) []bundle.Problem {
	return slices.DeleteFunc(bundle.InSpec(extended.Bundle.Warnings), func(p bundle.Problem) bool {
		return !strings.HasPrefix(p.File, "spec.") || strings.HasPrefix(p.File, "spec.bundle")
	})
}

// checkPlatformSignature enforces the platform's --verification-key, if there is one. added is the size of the Policy's own fields, which
// cannot be signed.
func (r *Registry) checkPlatformSignature(content *bundle.Content, added int) error {
	key, err := r.o.Bundles.Key()
	switch {
	case key == nil:
		return err
	case added > 0:
		return problemIn("spec", "this ACM takes only rules that the platform has signed; remove checks, collectors, rego and tests, and groups, overrides and recordings")
	case content != nil:
		return key.Verify(content)
	}
	return nil
}

var errLoading = errors.New("is still being loaded")

// baseBundle returns the bundle of the cluster that a Policy extends. If the bundle exists and does not load, the error is not a mistake
// of the team.
func (r *Registry) baseBundle(name string) (*gate.Loaded, error) {
	loaded, status := r.o.Bundles.LastGood(name)
	switch {
	case loaded != nil:
		return loaded, nil
	case status.Policy != "" && len(status.Problems) == 0:
		return nil, fmt.Errorf("spec.extends: bundle %s %w", name, errLoading)
	case status.Policy != "":
		return nil, fmt.Errorf("spec.extends: bundle %s is not in force yet", name)
	}
	var known []string
	for _, s := range r.o.Bundles.Statuses() {
		known = append(known, s.Policy)
	}
	return nil, problemIn("spec.extends", "the cluster has no bundle %s", bundle.Suggest(name, known))
}

// weightOf returns what a Policy counts against maxWeight besides its fields: its whole bundle, and a copy of the library if it needs its
// own compilation.
func weightOf(spec v1alpha1.PolicyRules, content *bundle.Content) (weight int) {
	onlyThresholds := spec.Rego == "" && spec.Tests == "" && spec.Collectors == nil && spec.Groups == nil && spec.Recordings == nil
	if content == nil && onlyThresholds {
		return 0
	}
	if content != nil {
		for _, raw := range content.Files {
			weight += len(raw)
		}
	}
	return weight + libraryWeight
}

// weightOfOthers returns the total weight of the namespace's other Policies.
func (n *namespace) weightOfOthers(name string) (weight int) {
	n.registry.mu.RLock()
	defer n.registry.mu.RUnlock()
	for other, w := range n.policies {
		if good := w.state.Load().good; other != name && good != nil {
			weight += good.weight
		}
	}
	return weight
}
