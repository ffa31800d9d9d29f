package admission

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/hardcap"
	"assent.dev/assent/operator/internal/model/override"
	"assent.dev/assent/operator/internal/model/unknownfields"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/listatefulset"
)

// Edit is the creation or update of a LiStatefulSet.
type Edit struct {
	Set *v1alpha1.LiStatefulSet
	// Old is the set as it was; nil for a new one.
	Old *v1alpha1.LiStatefulSet
	// Namesake is the StatefulSet that has the name of a new set; nil when there is none.
	Namesake *appsv1.StatefulSet
	// ACMs are the names of the ACMs that the operator knows. If it is empty, any name is accepted.
	ACMs []string
	// Operations of the set; needed only when the override changes.
	Operations []v1alpha1.Operation
	Now        time.Time
}

// Verdict is the result of Review.
type Verdict struct {
	// Problems are the reasons to refuse the edit. Each names the field and says what to write instead.
	Problems []string
	// Warnings are shown to the author of the edit.
	Warnings []string
	// Templates are the new, readable pod templates by field path. The webhook tries them in a dry run.
	Templates map[string]Template
	// PVCTemplates are the PVC templates with new unknown fields, by field path. Only the API server can check those.
	PVCTemplates map[string]*v1alpha1.VolumeClaimTemplate
}

// Template is a pod template with a volume for each of the set's PVCs.
type Template struct {
	corev1.PodTemplateSpec
	Unknown unknownfields.Fields
}

// Review checks what the edit changes, and nothing else. So a mistake that an earlier version accepted, or that was stored while the webhook
// was unreachable, never blocks another edit.
func Review(e Edit) Verdict {
	r := &review{Edit: e, out: Verdict{Templates: map[string]Template{}, PVCTemplates: map[string]*v1alpha1.VolumeClaimTemplate{}}}
	r.created = e.Old == nil
	if r.created {
		r.Old = &v1alpha1.LiStatefulSet{}
	}
	if ChangesOverride(e.Set, e.Old) {
		r.checkBreakGlass()
	}
	if workload.Of(e.Set).Creates() && !reflect.DeepEqual(r.Old.Spec, e.Set.Spec) {
		r.checkNamesake()
		r.checkACM()
		r.checkTemplates()
		r.collectPVCTemplates()
		r.checkCanaries()
		r.checkClientService()
		r.warnOfMaxUnavailable()
	}
	return r.out
}

// Problems returns what Review would refuse in the spec of a stored set, which the webhook may never have seen.
func Problems(set *v1alpha1.LiStatefulSet, namesake *appsv1.StatefulSet) []string {
	return Review(Edit{Set: set, Old: &v1alpha1.LiStatefulSet{ObjectMeta: set.ObjectMeta}, Namesake: namesake}).Problems
}

// ChangesOverride reports whether the edit adds or changes the break-glass annotation.
func ChangesOverride(set, old *v1alpha1.LiStatefulSet) bool {
	text, there := set.Annotations[v1alpha1.AnnotationBreakGlass]
	return there && (old == nil || old.Annotations[v1alpha1.AnnotationBreakGlass] != text)
}

type review struct {
	Edit
	created bool
	out     Verdict
	// main is the template of spec.template, once it was read.
	main *corev1.PodTemplateSpec
}

func (r *review) addProblem(format string, args ...any) {
	r.out.Problems = append(r.out.Problems, fmt.Sprintf(format, args...))
}

func (r *review) addWarning(format string, args ...any) {
	r.out.Warnings = append(r.out.Warnings, fmt.Sprintf(format, args...))
}

// checkBreakGlass checks the break-glass annotation.
func (r *review) checkBreakGlass() {
	o, err := override.Parse(r.Set.Annotations[v1alpha1.AnnotationBreakGlass])
	name := "metadata.annotations[" + v1alpha1.AnnotationBreakGlass + "]"
	switch {
	case err != nil:
		r.addProblem("%s", err)
	case !o.Until.After(r.Now):
		r.addProblem("%s: until: %s is in the past; write a later time, or remove the annotation", name, o.Until.UTC().Format(time.RFC3339))
	case override.TooLong(o, r.Now) != nil:
		r.addProblem("%s", override.TooLong(o, r.Now))
	default:
		if err := override.CheckForcedOperation(o, r.Operations); err != nil {
			r.addProblem("%s", err)
		}
		if unused := override.DescribeUnusedChecks(o, r.Operations); unused != "" {
			r.addWarning("%s: checks: %s", name, unused)
		}
	}
}

func (r *review) checkACM() {
	changed := r.created || r.Set.ACMName() != r.Old.ACMName()
	if len(r.ACMs) > 0 && changed && !slices.Contains(r.ACMs, r.Set.ACMName()) {
		r.addProblem("spec.acm: the operator knows no %q; write one of %s, or add it to the operator's --acm flags",
			r.Set.ACMName(), strings.Join(slices.Sorted(slices.Values(r.ACMs)), ", "))
	}
}

// checkTemplates checks spec.template and the templates of the canaries.
func (r *review) checkTemplates() {
	r.main = r.checkTemplate("spec.template", r.Set.Spec.Template.Raw, r.Old.Spec.Template.Raw)
	if chosen := r.Set.Spec.Revision; chosen != "" && !r.created && !bytes.Equal(r.Set.Spec.Template.Raw, r.Old.Spec.Template.Raw) {
		r.addWarning("spec.template: has no effect while spec.revision is %s; remove spec.revision to roll the template out", chosen)
	}
	old := map[string][]byte{}
	for i := range r.Old.Spec.Canaries {
		c := &r.Old.Spec.Canaries[i]
		if _, raw, err := listatefulset.CanaryTemplate(r.Old.Spec.Template.Raw, c); err == nil {
			old[c.Name] = raw
			r.warnOfReorderedPromotion(c.Name, raw)
		}
	}
	for i := range r.Set.Spec.Canaries {
		c := &r.Set.Spec.Canaries[i]
		path, raw, err := listatefulset.CanaryTemplate(r.Set.Spec.Template.Raw, c)
		switch {
		case err == nil:
			t := r.checkTemplate(path, raw, old[c.Name])
			if t != nil && r.main != nil && c.Patch != "" && !bytes.Equal(raw, old[c.Name]) {
				r.warnOfAddedContainers(path, &t.Spec)
			}
		case old[c.Name] != nil || !reflect.DeepEqual(r.Set.Spec.Canaries, r.Old.Spec.Canaries):
			r.addProblem("%s", err)
		}
	}
}

// warnOfReorderedPromotion warns if an edit gives spec.template a canary's items in another order. That is another Revision, since the
// order of variables and containers has a meaning.
func (r *review) warnOfReorderedPromotion(canary string, raw []byte) {
	var ofCanary, promoted any
	isEdited := !bytes.Equal(r.Set.Spec.Template.Raw, r.Old.Spec.Template.Raw)
	if !isEdited || json.Unmarshal(raw, &ofCanary) != nil || json.Unmarshal(r.Set.Spec.Template.Raw, &promoted) != nil || reflect.DeepEqual(ofCanary, promoted) {
		return
	}
	if reflect.DeepEqual(withSortedLists(ofCanary), withSortedLists(promoted)) {
		r.addWarning("spec.template: has the items of canary %s in another order, so its pods restart too; a patch puts a new item first in its list", canary)
	}
}

// withSortedLists sorts each list of decoded JSON in place.
func withSortedLists(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for _, inner := range v {
			withSortedLists(inner)
		}
	case []any:
		for _, inner := range v {
			withSortedLists(inner)
		}
		slices.SortFunc(v, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return value
}

// warnOfAddedContainers warns of each container that only a canary's patch has. A mistyped name adds one.
func (r *review) warnOfAddedContainers(path string, patched *corev1.PodSpec) {
	warn := func(containers, ofTemplate []corev1.Container) {
		var known []string
		for i := range ofTemplate {
			known = append(known, ofTemplate[i].Name)
		}
		for i := range containers {
			if name := containers[i].Name; len(known) > 0 && !slices.Contains(known, name) {
				r.addWarning("%s: adds the container %s; to change one of spec.template, write its name: %s", path, name, strings.Join(known, ", "))
			}
		}
	}
	warn(patched.InitContainers, r.main.Spec.InitContainers)
	warn(patched.Containers, r.main.Spec.Containers)
}

// collectPVCTemplates adds the PVC templates whose unknown fields have changed to the verdict.
func (r *review) collectPVCTemplates() {
	for i := range r.Set.Spec.VolumeClaimTemplates {
		t := &r.Set.Spec.VolumeClaimTemplates[i]
		same := func(old v1alpha1.VolumeClaimTemplate) bool {
			return old.Name == t.Name && old.UnknownSpec == t.UnknownSpec
		}
		if t.UnknownSpec != "" && !slices.ContainsFunc(r.Old.Spec.VolumeClaimTemplates, same) {
			r.out.PVCTemplates["spec.volumeClaimTemplates["+t.Name+"]"] = t
		}
	}
}

// checkTemplate checks and returns one pod template, or nil if it cannot be read. It reports the mistakes of changed templates only.
func (r *review) checkTemplate(path string, raw, old []byte) *corev1.PodTemplateSpec {
	t, err := listatefulset.ReadTemplateAt(path, raw)
	changed := !bytes.Equal(raw, old)
	if err != nil {
		if changed {
			r.addProblem("%s", err)
		}
		return nil
	}
	if changed {
		r.warnOfFixedHostnames(path, &t.Decoded.Spec)
	}
	if changed || !reflect.DeepEqual(r.Set.Spec.VolumeClaimTemplates, r.Old.Spec.VolumeClaimTemplates) {
		if r.checkMounts(path, &t.Decoded) {
			r.out.Templates[path] = Template{r.withPVCVolumes(t.Decoded), t.Unknown}
		}
	}
	return &t.Decoded
}

// checkMounts reports whether every mount has a volume, and adds a problem for each that has none. It warns of PVCs that no container
// mounts.
func (r *review) checkMounts(path string, t *corev1.PodTemplateSpec) bool {
	volumes, used := map[string]bool{}, map[string]bool{}
	for i := range t.Spec.Volumes {
		volumes[t.Spec.Volumes[i].Name] = true
	}
	for i := range r.Set.Spec.VolumeClaimTemplates {
		volumes[r.Set.Spec.VolumeClaimTemplates[i].Name] = true
	}
	complete := true
	check := func(at, name string) {
		used[name] = true
		if !volumes[name] {
			complete = false
			known := "there are none yet"
			if len(volumes) > 0 {
				known = "there are " + strings.Join(slices.Sorted(maps.Keys(volumes)), ", ")
			}
			r.addProblem("%s.%s.name: there is no volume %q; add it to spec.volumeClaimTemplates or to %s.spec.volumes (%s)", path, at, name, path, known)
		}
	}
	for _, group := range []struct {
		field string
		all   []corev1.Container
	}{{"initContainers", t.Spec.InitContainers}, {"containers", t.Spec.Containers}} {
		for i := range group.all {
			for j, m := range group.all[i].VolumeMounts {
				check(fmt.Sprintf("spec.%s[%d].volumeMounts[%d]", group.field, i, j), m.Name)
			}
			for j, d := range group.all[i].VolumeDevices {
				check(fmt.Sprintf("spec.%s[%d].volumeDevices[%d]", group.field, i, j), d.Name)
			}
		}
	}
	for i := range r.Set.Spec.VolumeClaimTemplates {
		if name := r.Set.Spec.VolumeClaimTemplates[i].Name; !used[name] {
			r.addWarning("spec.volumeClaimTemplates[%s]: no container of %s mounts it, so its PVCs stay empty", name, path)
		}
	}
	return complete
}

// withPVCVolumes returns the template with a volume for each PVC that its pods will have.
func (r *review) withPVCVolumes(t corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	for i := range r.Set.Spec.VolumeClaimTemplates {
		name := r.Set.Spec.VolumeClaimTemplates[i].Name
		volume := corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: v1alpha1.ClaimName(name, v1alpha1.PodName(r.Set.Name, 0, 0))},
		}}
		at := slices.IndexFunc(t.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
		if at < 0 {
			t.Spec.Volumes = append(t.Spec.Volumes, volume)
		} else {
			t.Spec.Volumes[at] = volume
		}
	}
	return t
}

// warnOfMaxUnavailable warns if a changed spec.maxUnavailable covers all pods, or else says how many pods its percentage is.
func (r *review) warnOfMaxUnavailable() {
	m, n := r.Set.Spec.MaxUnavailable, workload.Replicas(r.Set)
	same := reflect.DeepEqual(m, r.Old.Spec.MaxUnavailable) && r.Old.Spec.Replicas != nil && n == workload.Replicas(r.Old)
	if m == nil || n == 0 || same {
		return
	}
	pods := hardcap.Of(m, int(n))
	switch {
	case pods >= n && n > 1:
		r.addWarning("spec.maxUnavailable: %s is all %d pods: the operator's own cap never holds anything back", m.String(), n)
	case m.Type == intstr.String:
		r.addWarning("spec.maxUnavailable: %s of %d pods is %d at a time, rounded up", m.String(), n, pods)
	}
}
