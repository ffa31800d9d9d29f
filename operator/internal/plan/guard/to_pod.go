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
	"assent.dev/assent/operator/internal/plan/unknown"
)

// ToPod is the Pod that the StatefulSet controller makes of a revision (newStatefulSetPod in Kubernetes), with the fields that its Go
// type lacks.
func (w *Workload) ToPod(index int32, revision *appsv1.ControllerRevision) (*corev1.Pod, unknown.Fields, error) {
	var patch struct {
		Spec struct {
			Template map[string]json.RawMessage `json:"template"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(revision.Data.Raw, &patch); err != nil {
		return nil, unknown.Fields{}, fmt.Errorf("reading ControllerRevision %s: %w", revision.Name, err)
	}
	delete(patch.Spec.Template, "$patch")
	pod := &corev1.Pod{}
	fields, err := decode(patch.Spec.Template, pod)
	if err != nil {
		return nil, fields, fmt.Errorf("reading the template of ControllerRevision %s: %w", revision.Name, err)
	}
	name := v1alpha1.PodName(w.GetName(), index, 0)
	pod.ObjectMeta = metav1.ObjectMeta{
		Name: name, GenerateName: w.GetName() + "-", Namespace: w.GetNamespace(), OwnerReferences: []metav1.OwnerReference{w.AsOwner()},
		Annotations: pod.Annotations, Finalizers: pod.Finalizers,
		Labels: labels.Merge(pod.Labels, labels.Set{
			appsv1.StatefulSetPodNameLabel: name, appsv1.PodIndexLabel: strconv.Itoa(int(index)), appsv1.ControllerRevisionHashLabelKey: revision.Name,
		}),
	}
	pod.Spec.Hostname, pod.Spec.Subdomain = name, w.statefulSet.Spec.ServiceName
	for i := range w.statefulSet.Spec.VolumeClaimTemplates {
		volume := w.statefulSet.Spec.VolumeClaimTemplates[i].Name
		pod.Spec.Volumes = append(slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == volume }), corev1.Volume{
			Name:         volume,
			VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: v1alpha1.ClaimName(volume, name)}},
		})
	}
	return pod, fields, nil
}

// ToClaim is the claim that the StatefulSet controller makes of its nth template (getPersistentVolumeClaims in Kubernetes).
func (w *Workload) ToClaim(n int, pod string) (*corev1.PersistentVolumeClaim, unknown.Fields, error) {
	claim, fields := &corev1.PersistentVolumeClaim{}, unknown.Fields{}
	templates, _, err := unstructured.NestedSlice(w.Object, "spec", "volumeClaimTemplates")
	if err == nil {
		fields, err = decode(templates[n], claim)
	}
	if err != nil {
		return nil, fields, fmt.Errorf("reading the claim templates of %s: %w", w.GetName(), err)
	}
	claim.Name, claim.Namespace = v1alpha1.ClaimName(claim.Name, pod), w.GetNamespace()
	claim.Labels = labels.Merge(claim.Labels, w.statefulSet.Spec.Selector.MatchLabels)
	return claim, fields, nil
}

func decode(written, into any) (unknown.Fields, error) {
	raw, err := json.Marshal(written)
	if err != nil {
		return unknown.Fields{}, err
	}
	return unknown.Decode(raw, into)
}
