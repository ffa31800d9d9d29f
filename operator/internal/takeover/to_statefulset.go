package takeover

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

func (giveBack) toJournal(v *view, r *report) (*journal, error) {
	set := v.set
	r.addNote("LiStatefulSet %s becomes a StatefulSet, guarded by policy %s. Its pods and PVCs get new labels and owners.", v.name, set.Spec.Policy)
	r.addNote("give-back restarts only the pods that are named below, each once the policy approves.")
	template, err := portableTemplate(v, r)
	if err != nil {
		return nil, err
	}
	var original origin
	if text := set.Annotations[annotationOrigin]; text != "" {
		if err := json.Unmarshal([]byte(text), &original); err != nil {
			return nil, fmt.Errorf("metadata.annotations[%s]: %w; undo the edit or remove the annotation", annotationOrigin, err)
		}
	}
	next := toStatefulSet(v, template, original, r)
	keepVariables(set, template, &next.Spec.Template.Spec, original, r)
	checkOldOwner(v, set, r)
	checkConsents(v, template, r)
	noteRestarts(v, next, r)
	checkSetPods(v, next, r)
	checkScaledInPVCs(v, r)
	j := &journal{Command: commandGiveBack, From: set.UID, StatefulSet: next, ScaledIn: scaledInData(v)}
	if err := recordUnknownOfSet(v, template, j); err != nil {
		return nil, fmt.Errorf("converting unknown fields: %w", err)
	}
	return j, noteLostFields(set, next, r)
}

// toStatefulSet returns the StatefulSet that creates the same pods and PVCs as the set.
func toStatefulSet(v *view, template listatefulset.Template, original origin, r *report) *appsv1.StatefulSet {
	t := template.Decoded.DeepCopy()
	s := v.set.Spec.DeepCopy()
	next := &appsv1.StatefulSet{ObjectMeta: inheritedMetadata(v.set), Spec: appsv1.StatefulSetSpec{
		Replicas: s.Replicas, Selector: original.Selector, Template: *t, ServiceName: cmp.Or(t.Spec.Subdomain, v.set.GoverningService()),
		PodManagementPolicy: cmp.Or(s.PodManagementPolicy, appsv1.ParallelPodManagement),
		UpdateStrategy:      appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
		MinReadySeconds:     s.MinReadySeconds, RevisionHistoryLimit: s.RevisionHistoryLimit,
	}}
	if original.NoService {
		next.Spec.ServiceName = t.Spec.Subdomain
	}
	// Without a partition, a pod that is deleted out of order comes back with the old template (newVersionedStatefulSetPod).
	next.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(int32)}
	next.Spec.UpdateStrategy = ptr.Deref(original.Rolling, next.Spec.UpdateStrategy)
	if original.OnDelete && s.Paused == v1alpha1.PausedRollout {
		s.Paused = ""
		next.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
		r.addNote("spec.paused: Rollout becomes the update strategy OnDelete.")
	}
	guard.WriteOptions(s, &next.ObjectMeta)
	if first := lowestIndex(v); first > 0 {
		next.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: first}
	}
	if p := s.Retention; p != nil {
		next.Spec.PersistentVolumeClaimRetentionPolicy = &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{
			WhenScaled: appsv1.PersistentVolumeClaimRetentionPolicyType(p.WhenScaled), WhenDeleted: appsv1.PersistentVolumeClaimRetentionPolicyType(p.WhenDeleted),
		}
	}
	nameLabel := map[string]string{labelName: v.name}
	services := ownServices(v)
	// The set has no original selector if it was never a StatefulSet.
	needsNewSelector := !selectorMatches(original.Selector, t.Labels)
	if needsNewSelector {
		next.Spec.Selector = &metav1.LabelSelector{MatchLabels: nameLabel}
		original.PVCLabels = nil
		original.PVCs = nil
	}
	if needsNewSelector || len(services) > 0 || strings.Contains(string(template.Canonical), labelName) {
		next.Spec.Template.Labels = mergeMaps(t.Labels, nameLabel)
	}
	for _, service := range services {
		r.addNote("%s stays, and is yours from now on. It selects the pods by their new label %s.", kindAndName(service), labelName)
	}
	for _, c := range s.VolumeClaimTemplates {
		next.Spec.VolumeClaimTemplates = append(next.Spec.VolumeClaimTemplates, toPVCTemplate(c, original))
	}
	original.Template.restoreInto(&next.Spec.Template)
	return next
}

// toPVCTemplate undoes what the take-over did to a PVC template. Kubernetes refuses any change of one, so the original manifest
// can be applied only if the template is exactly as it was.
func toPVCTemplate(c v1alpha1.VolumeClaimTemplate, original origin) corev1.PersistentVolumeClaim {
	m := original.PVCs[c.Name]
	maps.DeleteFunc(c.Labels, func(key, _ string) bool { return slices.Contains(original.PVCLabels[c.Name], key) })
	m.Name = c.Name
	m.Labels = mergeIfAny(c.Labels, m.Labels)
	m.Annotations = c.Annotations
	return corev1.PersistentVolumeClaim{ObjectMeta: m, Spec: c.Spec}
}

func (l lostOfTemplate) restoreInto(t *corev1.PodTemplateSpec) {
	t.Spec.Hostname = cmp.Or(t.Spec.Hostname, l.Hostname)
	t.Spec.Subdomain = cmp.Or(t.Spec.Subdomain, l.Subdomain)
	t.Labels = mergeIfAny(t.Labels, l.Labels)
	t.Annotations = mergeIfAny(t.Annotations, l.Annotations)
}

// mergeIfAny is mergeMaps, but returns under itself, which may be nil, if over is empty.
func mergeIfAny(under, over map[string]string) map[string]string {
	if len(over) == 0 {
		return under
	}
	return mergeMaps(under, over)
}

func lowestIndex(v *view) int32 {
	if len(v.statefulPods.Items) == 0 {
		return v.set.FirstIndex()
	}
	byIndex := func(a, b v1alpha1.StatefulPod) int { return cmp.Compare(a.Spec.Index, b.Spec.Index) }
	return slices.MinFunc(v.statefulPods.Items, byIndex).Spec.Index
}

// keepVariables writes into the template the environment variables that the operator gave each container. A script in the image may
// read any of them, so it writes all. For a set that began as a StatefulSet, it writes only those that the template mentions.
func keepVariables(set *v1alpha1.LiStatefulSet, t listatefulset.Template, spec *corev1.PodSpec, original origin, r *report) {
	field := func(path string) *corev1.EnvVarSource {
		return &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: path}}
	}
	label := func(key string) *corev1.EnvVarSource { return field("metadata.labels['" + key + "']") }
	beganAsStatefulSet := original.Selector != nil
	env := slices.DeleteFunc([]corev1.EnvVar{
		{Name: statefulpod.EnvIndex, ValueFrom: label(appsv1.PodIndexLabel)},
		{Name: statefulpod.EnvIncarnation, Value: "0"},
		{Name: statefulpod.EnvRevision, ValueFrom: label(appsv1.StatefulSetRevisionLabel)},
		{Name: statefulpod.EnvSet, Value: set.Name},
		{Name: statefulpod.EnvApplication, Value: set.ApplicationName()},
		{Name: statefulpod.EnvZone, ValueFrom: label(corev1.LabelTopologyZone)},
		{Name: statefulpod.EnvNode, ValueFrom: field("spec.nodeName")},
	}, func(e corev1.EnvVar) bool {
		return beganAsStatefulSet && !strings.Contains(string(t.Canonical), e.Name)
	})
	if len(env) > 0 {
		statefulpod.AddEnv(env, spec)
		r.addNote("The template sets the ASSENT_* variables itself. Remove those that nothing reads with your next edit.")
	}
}

// checkSetPods refuses the move until the set has exactly the pods that it wants.
func checkSetPods(v *view, next *appsv1.StatefulSet, r *report) {
	set := v.set
	if set.Status.ObservedGeneration != set.Generation {
		r.addTransientRefusal("the operator has not observed the set's last edit; check that it runs, and wait")
	}
	if n, count := len(v.statefulPods.Items), workload.Replicas(set); n != int(count) {
		r.addTransientRefusal("it has %d pods and wants %d; wait until it is Stable", n, count)
	}
	for _, s := range v.statefulPods.Items {
		if desiredIndex(v, s.Spec.Index).Presence != v1alpha1.Present {
			r.addTransientRefusal("pod %s is being scaled in; wait until it is gone", s.Name)
			continue
		}
		pod := checkPod(v, s.Name, cmp.Or(s.Spec.ClaimsFrom, s.Name), &s, set.Spec.VolumeClaimTemplates, r)
		switch {
		case pod == nil:
		case isOutdated(v, &s):
			r.addTransientRefusal("pod %s runs another template; let the rollout finish, or undo it", pod.Name)
		case !runsCanary(v, &s):
			checkSetPod(pod, next, r)
		}
		if s.Spec.Incarnation > 0 {
			checkRename(v, &s, r)
		}
	}
	for _, pod := range v.pods.Items {
		isForeign := indexOf(v.name, pod.Name) >= 0 && findByName(v.statefulPods.Items, pod.Name) == nil
		if isForeign && selectorMatches(next.Spec.Selector, pod.Labels) {
			r.addRefusal("pod %s is not the set's, but the StatefulSet would adopt it; delete it or change its labels", pod.Name)
		}
	}
}

// desiredIndex returns the index's entry in the PodIndex. Its Revision may differ from status.updateRevision: a pod keeps its Revision if
// the template only lost a restart mark.
func desiredIndex(v *view, index int32) v1alpha1.StagedIndex {
	for _, block := range v.indexes.Items {
		for _, e := range block.Spec.Indices {
			if e.Index == index {
				return e
			}
		}
	}
	return v1alpha1.StagedIndex{}
}

// isOutdated reports whether a rollout has yet to reach the Pod.
func isOutdated(v *view, s *v1alpha1.StatefulPod) bool {
	pod := findByName(v.pods.Items, s.Name)
	e := desiredIndex(v, s.Spec.Index)
	return pod != nil && e.Presence == v1alpha1.Present && pod.Labels[v1alpha1.LabelRevision] != e.Revision
}

func checkSetPod(pod *corev1.Pod, next *appsv1.StatefulSet, r *report) {
	if !selectorMatches(next.Spec.Selector, mergeMaps(next.Spec.Template.Labels, pod.Labels)) {
		r.addRefusal("pod %s would not match the selector %s; give it the template's labels again", pod.Name, metav1.FormatLabelSelector(next.Spec.Selector))
	}
	if subdomain := pod.Spec.Subdomain; subdomain != "" && next.Spec.ServiceName != "" && subdomain != next.Spec.ServiceName {
		r.addRefusal("pod %s is known under Service %s, and would come back under %s; remove spec.template.spec.subdomain",
			pod.Name, subdomain, next.Spec.ServiceName)
	}
}

// noteLostFields adds a note for each field of the set that neither the StatefulSet nor its guard has. It finds them by converting the
// StatefulSet back to a set.
func noteLostFields(set *v1alpha1.LiStatefulSet, next *appsv1.StatefulSet, r *report) error {
	back, err := toSet(next, "", &report{})
	if err != nil {
		return err
	}
	have, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&set.Spec)
	if err != nil {
		return err
	}
	kept, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&back.Spec)
	if err != nil {
		return err
	}
	rewritten := []string{"template", "volumeClaimTemplates", "retention", "ordinals", "clientService", "restart", "revision", "reservedIndices"}
	for _, field := range slices.Sorted(maps.Keys(have)) {
		if !reflect.DeepEqual(have[field], kept[field]) && !slices.Contains(rewritten, field) {
			r.addNote("spec.%s is dropped: a StatefulSet has nothing like it.", field)
		}
	}
	return nil
}
