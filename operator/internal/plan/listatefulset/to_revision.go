package listatefulset

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
)

// hashLength is how many hex digits of the content's SHA-256 a Revision's name carries: with 40 bits, two of a
// million templates of one set share a name with odds below one in two, and then a suffix keeps them apart.
const hashLength = 10

// revisions is which Revisions the spec asks for.
type revisions struct {
	// baseline is spec.revision or that of spec.template.
	baseline revision
	// canaries by name; one whose template cannot be used has no update.
	canaries map[string]revision
	// create are the Revisions to make.
	create []v1alpha1.Revision
	// problem says why the baseline cannot be used; misfit says why a canary cannot.
	problem, misfit *specProblem
}

// revision is what some of the pods are to run.
type revision struct {
	// update is the Revision wanted; empty while there is none.
	update string
	// equal holds every Revision of the same content: a pod on any of them is up to date.
	equal map[string]bool
	// template is its content.
	template Template
}

// specProblem is what a user has to mend.
type specProblem struct{ reason, message string }

// RevisionName names the Revision of a canonical template: <set>-<hash>, and <set>-<hash>-<attempt> when another
// content already has that name. The name is a label of the pods: where it would be too long, the hash gives way.
func RevisionName(set string, canonical []byte, attempt int) string {
	sum := sha256.Sum256(canonical)
	name := set + "-" + hex.EncodeToString(sum[:])[:hashLength]
	if attempt > 0 {
		suffix := fmt.Sprintf("-%d", attempt)
		name = name[:min(len(name), content.LabelValueMaxLength-len(suffix))] + suffix
	}
	return name
}

// toRevisions finds the Revision of each template by content, not by name, so that an equal one is never made twice.
func toRevisions(in Input, s desired) revisions {
	if name := workload.FactsOf(in.Set).Revision; name != "" {
		return namedRevision(in, name)
	}
	a := newArchive(in, s)
	r := revisions{canaries: map[string]revision{}}
	r.baseline, r.problem = a.baseline()
	if r.problem != nil {
		return r
	}
	last := map[string]string{}
	for _, c := range in.Set.Status.Canaries {
		last[c.Name] = c.Revision
	}
	for i := range in.Set.Spec.Canaries {
		c := &in.Set.Spec.Canaries[i]
		t, err := ReadTemplateAt("spec.canaries["+c.Name+"].template", c.Template.Raw)
		if err != nil {
			r.canaries[c.Name] = revision{}
			if r.misfit == nil {
				r.misfit = &specProblem{reasonTemplateInvalid, err.Error() + "; its pods stay on what they have"}
			}
			continue
		}
		r.canaries[c.Name] = a.orMarked(a.find(t, last[c.Name]))
	}
	r.create = a.create
	return r
}

// archive is the set's Revisions by name and by content.
type archive struct {
	in        Input
	byName    map[string]*v1alpha1.Revision
	byContent map[string][]string
	desired   map[string]bool
	create    []v1alpha1.Revision
}

func newArchive(in Input, s desired) *archive {
	a := &archive{in: in, byName: map[string]*v1alpha1.Revision{}, byContent: map[string][]string{}, desired: map[string]bool{}}
	for i := range in.Revisions {
		r := &in.Revisions[i]
		a.byName[r.Name] = r
		if canonical, err := Canonical(r.Spec.Template.Raw); err == nil {
			a.byContent[string(canonical)] = append(a.byContent[string(canonical)], r.Name)
		}
	}
	for _, e := range s.before {
		a.desired[e.Revision] = true
	}
	for _, b := range in.Resting {
		for _, name := range b.desired {
			a.desired[name] = true
		}
	}
	return a
}

// baseline is spec.revision if that is named, and otherwise the Revision of spec.template.
func (a *archive) baseline() (revision, *specProblem) {
	set := a.in.Set
	if set.Spec.Revision == "" {
		t, err := ReadTemplate(set.Spec.Template.Raw)
		if err != nil {
			return revision{}, &specProblem{reasonTemplateInvalid, err.Error()}
		}
		return a.orMarked(a.find(t, set.Status.UpdateRevision)), nil
	}
	named := a.byName[set.Spec.Revision]
	if named == nil {
		return revision{}, &specProblem{reasonRevisionNotFound, fmt.Sprintf(
			"spec.revision: this set has no Revision %s; write one of %s, or remove the field to run spec.template", set.Spec.Revision, a.names())}
	}
	t, err := ReadTemplateAt("Revision "+named.Name, named.Spec.Template.Raw)
	if err != nil {
		return revision{}, &specProblem{reasonTemplateInvalid, err.Error()}
	}
	r := a.find(t, named.Name)
	return r, nil
}

// names lists the set's Revisions, the one last used first.
func (a *archive) names() string {
	list := slices.Clone(a.in.Revisions)
	slices.SortFunc(list, func(a, b v1alpha1.Revision) int { return byLastUse(&b, &a) })
	names := make([]string, len(list))
	for i := range list {
		names[i] = list[i].Name
	}
	return strings.Join(names, ", ")
}

// find is the Revision of a template. Of several equal ones it is the one last wanted, else one in use; when there is
// none it is to be made.
func (a *archive) find(t Template, last string) revision {
	r := revision{equal: map[string]bool{}, template: t}
	equal := a.byContent[string(t.Canonical)]
	for _, n := range equal {
		r.equal[n] = true
	}
	switch {
	case r.equal[last]:
		r.update = last
	case len(equal) > 0:
		inUse := slices.DeleteFunc(slices.Clone(equal), func(n string) bool { return !a.desired[n] })
		if r.update = shortest(inUse); r.update == "" {
			r.update = shortest(equal)
		}
	default:
		r.update = a.make(t.Canonical)
		r.equal[r.update] = true
	}
	return r
}

func (a *archive) make(canonical []byte) string {
	attempt := 0
	for a.byName[RevisionName(a.in.Set.Name, canonical, attempt)] != nil {
		attempt++
	}
	r := NewRevision(a.in.Set, canonical, attempt)
	a.byName[r.Name] = r
	a.byContent[string(canonical)] = []string{r.Name}
	a.create = append(a.create, *r)
	return r.Name
}

// shortest is the shortest name, then the first: the one without a suffix. It is empty for none.
func shortest(names []string) string {
	best := ""
	for _, n := range names {
		if best == "" || len(n) < len(best) || len(n) == len(best) && n < best {
			best = n
		}
	}
	return best
}

// NewRevision is the Revision of a canonical template. The set becomes its controlling owner when it is created.
func NewRevision(set *v1alpha1.LiStatefulSet, canonical []byte, attempt int) *v1alpha1.Revision {
	return &v1alpha1.Revision{
		ObjectMeta: ownMeta(set, RevisionName(set.Name, canonical, attempt)),
		Spec:       v1alpha1.RevisionSpec{Set: set.Name, Template: runtime.RawExtension{Raw: slices.Clone(canonical)}},
	}
}

// wantedOf is what the members of a canary are to run; the baseline for no name.
func (r revisions) wantedOf(canary string) revision {
	if canary == "" {
		return r.baseline
	}
	return r.canaries[canary]
}

// of is the Revision that an index is to run: what it has already if the content is the wanted one. Members of a canary
// that cannot be used stay as they are.
func (r revisions) of(canary string, desired v1alpha1.StagedIndex, pod *v1alpha1.StatefulPod) string {
	want := r.wantedOf(canary)
	switch {
	case want.equal[desired.Revision]:
		return desired.Revision
	case pod != nil && want.equal[pod.Spec.Revision]:
		return pod.Spec.Revision
	case want.update != "":
		return want.update
	case desired.Revision != "":
		return desired.Revision
	case pod != nil:
		return pod.Spec.Revision
	}
	return r.baseline.update
}
