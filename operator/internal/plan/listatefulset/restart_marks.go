package listatefulset

import (
	"maps"
	"regexp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// restartKey matches the annotation of kubectl rollout restart, kubectl.kubernetes.io/restartedAt, and its imitations.
var restartKey = regexp.MustCompile(`(?i)restarted-?at$`)

// isRestartMark reports whether an annotation of a template is only there to restart the pods. Other annotations configure
// something, such as a sidecar, so their removal has to reach the pods.
func isRestartMark(key, value string) bool {
	_, err := time.Parse(time.RFC3339, value)
	return err == nil || restartKey.MatchString(key)
}

// differsOnlyByRestartMarks reports whether a Revision equals the wanted template, except for restart marks that the template no longer has.
func differsOnlyByRestartMarks(r *v1alpha1.Revision, want *Template) bool {
	have := &corev1.PodTemplateSpec{}
	fields, err := unknownfields.Decode(r.Spec.Template.Raw, have)
	if err != nil || unknownfields.Difference(fields, want.Unknown) != "" {
		return false
	}
	before := len(have.Annotations)
	maps.DeleteFunc(have.Annotations, func(key, value string) bool {
		_, kept := want.Decoded.Annotations[key]
		return !kept && isRestartMark(key, value)
	})
	return len(have.Annotations) < before && equality.Semantic.DeepEqual(have, &want.Decoded)
}

// includeRestartMarked adds to r.equal the Revisions in use that differ only by removed restart marks, so that their pods count as
// up to date. Unused Revisions are left out, so that the history limit still removes them.
func (a *archive) includeRestartMarked(r revision) revision {
	used := maps.Clone(a.desired)
	for i := range a.in.StatefulPods {
		used[a.in.StatefulPods[i].Spec.Revision] = true
	}
	for _, b := range a.in.IdleBlocks {
		for name := range b.revisionUses {
			used[name] = true
		}
	}
	for name := range used {
		if have := a.byName[name]; have != nil && !r.equal[name] && differsOnlyByRestartMarks(have, &r.template) {
			r.equal[name] = true
		}
	}
	return r
}
