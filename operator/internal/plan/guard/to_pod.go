package guard

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// ToPod builds the missing Pod from a ControllerRevision. It also returns the fields that the Pod's Go type lacks.
func (w *Workload) ToPod(m Recreation, revision *appsv1.ControllerRevision) (*corev1.Pod, unknownfields.Fields, error) {
	var patch struct {
		Spec struct {
			Template map[string]json.RawMessage `json:"template"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(revision.Data.Raw, &patch); err != nil {
		return nil, unknownfields.Fields{}, fmt.Errorf("reading ControllerRevision %s: %w", revision.Name, err)
	}
	delete(patch.Spec.Template, "$patch")
	from := podSource{set: w.GetName(), namespace: w.GetNamespace(), service: w.statefulSet.Spec.ServiceName, owners: []metav1.OwnerReference{w.AsOwner()}}
	for i := range w.statefulSet.Spec.VolumeClaimTemplates {
		from.volumes = append(from.volumes, w.statefulSet.Spec.VolumeClaimTemplates[i].Name)
	}
	pod, fields, err := from.toPod(m.Index, revision.Name, patch.Spec.Template)
	if err == nil && m.Labels != nil {
		pod.Labels = labels.Merge(labels.Merge(pod.Labels, m.Labels), labels.Set{v1alpha1.LabelRevision: revision.Name})
	}
	return pod, fields, err
}

// Successor returns the Pod that a StatefulSet would create from a stand-in's Revision. Its owner and Service are copied from any other Pod
// of the set.
func Successor(s *v1alpha1.StatefulPod, revision *v1alpha1.Revision, sibling *corev1.Pod) (*corev1.Pod, unknownfields.Fields, error) {
	from := podSource{set: s.Spec.Set, namespace: s.Namespace, service: sibling.Spec.Subdomain}
	if owner := metav1.GetControllerOf(sibling); owner != nil {
		owner.BlockOwnerDeletion = nil // to set it needs a right to change the owner
		from.owners = []metav1.OwnerReference{*owner}
	}
	for i := range s.Spec.Claims {
		from.volumes = append(from.volumes, s.Spec.Claims[i].Name)
	}
	return from.toPod(s.Spec.Index, revision.Name, json.RawMessage(revision.Spec.Template.Raw))
}

// podSource is what a StatefulSet adds to its template.
type podSource struct {
	set, namespace, service string
	owners                  []metav1.OwnerReference
	// volumes are the names of its PVC templates.
	volumes []string
}

// toPod builds a Pod from a template, as newStatefulSetPod in Kubernetes does.
func (s podSource) toPod(index int32, revision string, template any) (*corev1.Pod, unknownfields.Fields, error) {
	pod := &corev1.Pod{}
	fields, err := decodeKeepingUnknown(template, pod)
	if err != nil {
		return nil, fields, fmt.Errorf("reading the template of revision %s: %w", revision, err)
	}
	name := v1alpha1.PodName(s.set, index, 0)
	pod.ObjectMeta = metav1.ObjectMeta{
		Name: name, GenerateName: s.set + "-", Namespace: s.namespace, OwnerReferences: s.owners, Annotations: pod.Annotations, Finalizers: pod.Finalizers,
		Labels: labels.Merge(pod.Labels, labels.Set{
			appsv1.StatefulSetPodNameLabel: name, appsv1.PodIndexLabel: strconv.Itoa(int(index)), appsv1.ControllerRevisionHashLabelKey: revision,
		}),
	}
	pod.Spec.Hostname = name
	pod.Spec.Subdomain = s.service
	for _, volume := range s.volumes {
		pod.Spec.Volumes = slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == volume })
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{
			Name:         volume,
			VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: v1alpha1.ClaimName(volume, name)}},
		})
	}
	return pod, fields, nil
}

// ToPVC returns the PVC that the StatefulSet controller creates from its nth template (getPersistentVolumeClaims in Kubernetes).
func (w *Workload) ToPVC(n int, pod string) (*corev1.PersistentVolumeClaim, unknownfields.Fields, error) {
	pvc := &corev1.PersistentVolumeClaim{}
	fields := unknownfields.Fields{}
	templates, _, err := unstructured.NestedSlice(w.Object, "spec", "volumeClaimTemplates")
	if err == nil {
		fields, err = decodeKeepingUnknown(templates[n], pvc)
	}
	if err != nil {
		return nil, fields, fmt.Errorf("reading the PVC templates of %s: %w", w.GetName(), err)
	}
	pvc.Name = v1alpha1.ClaimName(pvc.Name, pod)
	pvc.Namespace = w.GetNamespace()
	pvc.Labels = labels.Merge(pvc.Labels, w.statefulSet.Spec.Selector.MatchLabels)
	return pvc, fields, nil
}

// decodeKeepingUnknown converts a value into a typed object through JSON, and returns the fields that the type lacks.
func decodeKeepingUnknown(written, into any) (unknownfields.Fields, error) {
	raw, err := json.Marshal(written)
	if err != nil {
		return unknownfields.Fields{}, err
	}
	return unknownfields.Decode(raw, into)
}
