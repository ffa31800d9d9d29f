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
	"assent.dev/assent/operator/internal/model/setstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// hashLength is how many hex digits of the content's SHA-256 a Revision's name carries: with 40 bits, two of a
// million templates of one set share a name with odds below one in two, and then a suffix keeps them apart.
const hashLength = 10

// revisions is which Revisions the spec asks for.
type revisions struct {
	// baseline is spec.revision or that of spec.template.
	baseline revision
	// canaries has each canary's revision by name. That of a canary with an invalid template has no update.
	canaries map[string]revision
	// create are the Revisions to create.
	create []v1alpha1.Revision
	// problem says why the baseline cannot be used; canaryProblem says why a canary cannot.
	problem, canaryProblem *specProblem
}

// revision is what some of the pods are to run.
type revision struct {
	// update is the Revision wanted; empty while there is none.
	update string
	// equal holds every Revision of the same content, and those that includeRestartMarked adds: a pod on any of them is up to date.
	equal map[string]bool
	// template is its content.
	template Template
}

// specProblem is a problem that a user has to fix, as a condition's reason and message.
type specProblem struct{ reason, message string }

// RevisionName names the Revision of a canonical template: <set>-<hash>, and <set>-<hash>-<attempt> when another
// content already has that name. The name is a label of the pods: if it would be too long, the hash is shortened.
func RevisionName(set string, canonical []byte, attempt int) string {
	sum := sha256.Sum256(canonical)
	name := set + "-" + hex.EncodeToString(sum[:])[:hashLength]
	if attempt > 0 {
		suffix := fmt.Sprintf("-%d", attempt)
		name = name[:min(len(name), content.LabelValueMaxLength-len(suffix))] + suffix
	}
	return name
}

// toRevisions finds the Revision of each template by content, not by name, so that an equal one is never created twice.
func toRevisions(in Input, s desired) revisions {
	if name := workload.FactsOf(in.Set).Revision; name != "" {
		return namedRevision(in, name)
	}
	a := newArchive(in, s)
	r := revisions{canaries: map[string]revision{}}
	r.baseline, r.problem = a.baselineRevision()
	if r.problem != nil {
		return r
	}
	lastOfCanary := map[string]string{}
	for _, c := range in.Set.Status.Canaries {
		lastOfCanary[c.Name] = c.Revision
	}
	for i := range in.Set.Spec.Canaries {
		c := &in.Set.Spec.Canaries[i]
		t, err := readCanaryTemplate(r.baseline.template.Canonical, c)
		if err != nil {
			r.canaries[c.Name] = revision{}
			if r.canaryProblem == nil {
				r.canaryProblem = &specProblem{setstate.ReasonTemplateInvalid, err.Error() + "; the canary's pods keep their current Revision"}
			}
			continue
		}
		r.canaries[c.Name] = a.includeRestartMarked(a.findOrCreate(t, lastOfCanary[c.Name]))
	}
	r.create = a.create
	return r
}

// archive is the set's Revisions by name and by content.
type archive struct {
	in        Input
	byName    map[string]*v1alpha1.Revision
	byContent map[string][]string
	// desired has the Revisions that a PodIndex names.
	desired map[string]bool
	// create are the Revisions that this plan adds.
	create []v1alpha1.Revision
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
	for _, e := range s.stored {
		a.desired[e.Revision] = true
	}
	for _, b := range in.IdleBlocks {
		for _, name := range b.desired {
			a.desired[name] = true
		}
	}
	return a
}

// baselineRevision returns the Revision that spec.revision names, or else that of spec.template.
func (a *archive) baselineRevision() (revision, *specProblem) {
	set := a.in.Set
	if set.Spec.Revision == "" {
		t, err := ReadTemplate(set.Spec.Template.Raw)
		if err != nil {
			return revision{}, &specProblem{setstate.ReasonTemplateInvalid, err.Error()}
		}
		return a.includeRestartMarked(a.findOrCreate(t, set.Status.UpdateRevision)), nil
	}
	named := a.byName[set.Spec.Revision]
	if named == nil {
		return revision{}, &specProblem{setstate.ReasonRevisionNotFound, fmt.Sprintf(
			"spec.revision: this set has no Revision %s; write one of %s, or remove the field to run spec.template", set.Spec.Revision, a.listNames())}
	}
	t, err := ReadTemplateAt("Revision "+named.Name, named.Spec.Template.Raw)
	if err != nil {
		return revision{}, &specProblem{setstate.ReasonTemplateInvalid, err.Error()}
	}
	return a.findOrCreate(t, named.Name), nil
}

// listNames lists the set's Revisions, the one last used first.
func (a *archive) listNames() string {
	list := slices.Clone(a.in.Revisions)
	slices.SortFunc(list, func(a, b v1alpha1.Revision) int { return byLastUse(&b, &a) })
	names := make([]string, len(list))
	for i := range list {
		names[i] = list[i].Name
	}
	return strings.Join(names, ", ")
}

// findOrCreate returns the Revision of a template. Of several equal ones it prefers the one named preferred, and then one that
// a PodIndex names. If there is none, it plans to create one.
func (a *archive) findOrCreate(t Template, preferred string) revision {
	r := revision{equal: map[string]bool{}, template: t}
	equal := a.byContent[string(t.Canonical)]
	for _, n := range equal {
		r.equal[n] = true
	}
	switch {
	case r.equal[preferred]:
		r.update = preferred
	case len(equal) > 0:
		inUse := slices.DeleteFunc(slices.Clone(equal), func(n string) bool { return !a.desired[n] })
		r.update = shortestName(inUse)
		if r.update == "" {
			r.update = shortestName(equal)
		}
	default:
		r.update = a.addRevision(t.Canonical)
		r.equal[r.update] = true
	}
	return r
}

// addRevision plans to create a Revision under the first free name, and returns that name.
func (a *archive) addRevision(canonical []byte) string {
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

// shortestName returns the shortest name, which is the one without a suffix. Of equally short ones it returns the first in order, and "" for none.
func shortestName(names []string) string {
	best := ""
	for _, n := range names {
		winsTie := len(n) == len(best) && n < best
		if best == "" || len(n) < len(best) || winsTie {
			best = n
		}
	}
	return best
}

// NewRevision returns the Revision of a canonical template, with the set as its controlling owner.
func NewRevision(set *v1alpha1.LiStatefulSet, canonical []byte, attempt int) *v1alpha1.Revision {
	return &v1alpha1.Revision{
		ObjectMeta: ownMeta(set, RevisionName(set.Name, canonical, attempt)),
		Spec:       v1alpha1.RevisionSpec{Set: set.Name, Template: runtime.RawExtension{Raw: slices.Clone(canonical)}},
	}
}

// wantedForCanary returns the revision for the members of a canary, or the baseline if canary is empty.
func (r revisions) wantedForCanary(canary string) revision {
	if canary == "" {
		return r.baseline
	}
	return r.canaries[canary]
}

// revisionFor returns the Revision that an index should run. The index keeps its Revision if that has the wanted content, or if
// its canary's template is invalid. stored is its entry in the PodIndex, and pod may be nil.
func (r revisions) revisionFor(canary string, stored v1alpha1.StagedIndex, pod *v1alpha1.StatefulPod) string {
	want := r.wantedForCanary(canary)
	switch {
	case want.equal[stored.Revision]:
		return stored.Revision
	case pod != nil && want.equal[pod.Spec.Revision]:
		return pod.Spec.Revision
	case want.update != "":
		return want.update
	case stored.Revision != "":
		return stored.Revision
	case pod != nil:
		return pod.Spec.Revision
	}
	return r.baseline.update
}
