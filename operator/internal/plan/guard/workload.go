package guard

import (
	"fmt"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
	"assent.dev/assent/operator/internal/model/workload"
)

// Workload is an object whose controller creates pods and recreates deleted ones.
type Workload struct {
	*unstructured.Unstructured
	// Selector finds its pods. It may find others too.
	Selector labels.Selector
	replicas int32
	// listed are the names in spec.pods; nil if the field is absent, or an entry has no name.
	listed []string
	// podLabels are those of its pod template.
	podLabels map[string]string
	// statefulSet is nil for other kinds, and for one that is unreadable.
	statefulSet *appsv1.StatefulSet
	unreadable  error
	resolved    resolution
	// group is nil unless a Policy selects its pods.
	group *group
	// owners are the owners of a group's pods, without those that have no pod and are deleted or scaled to zero. Learn sets owners and veto.
	owners []metav1.OwnerReference
	veto   *v1alpha1.Reason
}

// Read parses a StatefulSet, or any object with spec.selector and one of the sizeFields.
func Read(o *unstructured.Unstructured) (*Workload, error) {
	var common struct {
		Spec struct {
			Selector *metav1.LabelSelector          `json:"selector"`
			Pods     []metav1.PartialObjectMetadata `json:"pods"`
			Template metav1.PartialObjectMetadata   `json:"template"`
		} `json:"spec"`
	}
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &common)
	s := &common.Spec
	size, _ := sizeOf(o)
	w := &Workload{Unstructured: o, Selector: labels.Everything(), replicas: int32(size), podLabels: s.Template.Labels}
	if s.Pods != nil && !slices.ContainsFunc(s.Pods, func(p metav1.PartialObjectMetadata) bool { return p.Name == "" }) {
		w.listed = make([]string, len(s.Pods))
		w.replicas = int32(len(s.Pods))
		for i := range s.Pods {
			w.listed[i] = s.Pods[i].Name
		}
	}
	if err == nil && s.Selector != nil {
		w.Selector, err = metav1.LabelSelectorAsSelector(s.Selector)
	}
	if err == nil && o.GroupVersionKind() == workload.StatefulSetKind {
		w.unreadable = unknownfields.CheckQuantities(o.Object, reflect.TypeFor[appsv1.StatefulSet]())
		if w.unreadable == nil {
			w.statefulSet = &appsv1.StatefulSet{}
			err = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, w.statefulSet)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s %s: %w", o.GetKind(), o.GetName(), err)
	}
	return w, nil
}

// Asks reports whether the workload should be guarded: it has the label or a Policy selects it, and it is not being deleted. It is false for
// nil.
func (w *Workload) Asks() bool {
	return w != nil && (w.hasPolicyLabel() || w.resolved.policy != "") && w.GetDeletionTimestamp() == nil
}

// Has reports whether the Pod is one of the workload's.
func (w *Workload) Has(pod *corev1.Pod) bool {
	if w.group != nil {
		return slices.ContainsFunc(w.group.pods, func(p corev1.Pod) bool { return p.UID == pod.UID })
	}
	return metav1.IsControlledBy(pod, w)
}

// Edited returns the object that users edit, and on which they look for events.
func (w *Workload) Edited() *unstructured.Unstructured {
	if w.group == nil {
		return w.Unstructured
	}
	o := w.DeepCopy()
	o.SetName(w.group.policy.Name)
	return o
}

// Holds reports whether the Pod belongs to a workload that asks for an enforcing guard, whether or not that has begun.
func (w *Workload) Holds(pod *corev1.Pod) bool { return w.Asks() && !w.Observed() && w.Has(pod) }

// Unfit returns why the workload cannot be guarded and what to change, or "" if it can be.
func (w *Workload) Unfit() string {
	if w.unreadable != nil {
		return w.unreadable.Error()
	}
	if w.group != nil && len(w.group.pods) > maxGroupPods {
		return fmt.Sprintf("spec.targets: selects more than %d pods for %s; narrow it, or write spec.applicationLabel", maxGroupPods, w.GetName())
	}
	if w.replicas > workload.MaxReplicas {
		return fmt.Sprintf("spec.replicas: at most %d pods can be guarded", workload.MaxReplicas)
	}
	if s := w.statefulSet; s != nil && firstOrdinal(s) > workload.MaxFirstOrdinal {
		return fmt.Sprintf("spec.ordinals.start: write at most %d", workload.MaxFirstOrdinal)
	}
	// Under Recreate the controller creates no pod while an old one exists (recreateDeleteAndWait in Kubernetes).
	if s := w.statefulSet; s != nil && s.Spec.UpdateStrategy.Type == appsv1.RecreateStatefulSetStrategyType {
		return "spec.updateStrategy.type: Recreate stops all pods at once; write RollingUpdate or OnDelete"
	}
	// A controller releases a pod that its selector no longer matches.
	ours := map[string]string{v1alpha1.LabelSet: w.GetName(), v1alpha1.LabelApplication: w.Options().ApplicationName()}
	if w.Selector.Matches(labels.Set(w.podLabels)) && !w.Selector.Matches(labels.Merge(w.podLabels, ours)) {
		return fmt.Sprintf("spec.selector: would not match pods with the labels %s; give the %s the same label %s as its pods",
			labels.Set(ours), w.GetKind(), v1alpha1.LabelApplication)
	}
	return ""
}

// Options returns an otherwise empty set with the workload's name, policy and options.
func (w *Workload) Options() *v1alpha1.LiStatefulSet {
	set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: w.GetNamespace(), Name: w.GetName()}}
	w.readOptions(&set.Spec)
	return set
}

// PodSpec returns the spec of a StatefulSet's pod template, or nil for other kinds.
func (w *Workload) PodSpec() *corev1.PodSpec {
	if w.statefulSet == nil {
		return nil
	}
	return &w.statefulSet.Spec.Template.Spec
}

// statusIsCurrent reports whether the status is about the present spec.
func (w *Workload) statusIsCurrent() bool {
	s := w.statefulSet
	if s == nil {
		return true
	}
	return s.Status.ObservedGeneration == s.Generation && s.Status.UpdateRevision != ""
}

// expectedPods returns how many Pods should exist now, according to the workload.
func (w *Workload) expectedPods() int {
	if w.statefulSet != nil {
		return int(w.statefulSet.Status.Replicas)
	}
	if w.group != nil && len(w.group.pods) == 0 {
		return 0
	}
	return int(w.replicas)
}

// revisionOf returns a Pod's revision hash, or else the workload's name. So kinds other than StatefulSet have only one revision: their
// controllers show which pod is outdated by deleting it.
func (w *Workload) revisionOf(pod *corev1.Pod) string {
	if hash := pod.Labels[appsv1.ControllerRevisionHashLabelKey]; w.statefulSet != nil && hash != "" {
		return hash
	}
	// During give-back the StatefulSet is OnDelete, and an adopted pod is about to get the current revision as its label.
	if s := w.statefulSet; s != nil && s.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType && s.Status.CurrentRevision != "" {
		return s.Status.CurrentRevision
	}
	return w.GetName()
}

// wantsOrdinal reports whether the index is among a StatefulSet's ordinals.
func (w *Workload) wantsOrdinal(index int32) bool {
	return index >= firstOrdinal(w.statefulSet) && index-firstOrdinal(w.statefulSet) < w.replicas
}

// CurrentRevision returns the revision of a StatefulSet's last complete rollout.
func (w *Workload) CurrentRevision() string { return w.statefulSet.Status.CurrentRevision }

func firstOrdinal(s *appsv1.StatefulSet) int32 {
	if s.Spec.Ordinals == nil {
		return 0
	}
	return s.Spec.Ordinals.Start
}

// revisionAtCreation returns the revision at which a StatefulSet creates the pod, once deletedOldPods more of its old pods have been deleted.
func revisionAtCreation(s *appsv1.StatefulSet, index, deletedOldPods int32) string {
	if index < effectivePartition(s, deletedOldPods) {
		return s.Status.CurrentRevision
	}
	return s.Status.UpdateRevision
}

// effectivePartition returns the lowest ordinal that comes back at the update revision, once deletedOldPods more of the old pods have been
// deleted (newVersionedStatefulSetPod in Kubernetes).
func effectivePartition(s *appsv1.StatefulSet, deletedOldPods int32) int32 {
	strategy := s.Spec.UpdateStrategy
	switch {
	case strategy.Type != appsv1.RollingUpdateStatefulSetStrategyType:
		return 0
	case strategy.RollingUpdate != nil:
		return firstOrdinal(s) + min(ptr.Deref(strategy.RollingUpdate.Partition, 0), workload.MaxReplicas)
	case s.Status.CurrentRevision == s.Status.UpdateRevision:
		return 0
	}
	// Many charts write the type alone. Then rollingUpdate gets no default, and every ordinal below the count of old pods comes
	// back old. A deleted pod no longer counts, so the highest old pod is the one that can be updated.
	return firstOrdinal(s) + max(0, s.Status.CurrentReplicas-deletedOldPods)
}

// oldPodCount returns 1 if status.currentReplicas counts a pod of that revision, and otherwise 0.
func oldPodCount(s *appsv1.StatefulSet, revision string) int32 {
	if revision == s.Status.CurrentRevision {
		return 1
	}
	return 0
}
