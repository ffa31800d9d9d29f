package listatefulset

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

// world is a set and what belongs to it, built line by line.
type world struct{ Input }

func set(name string, replicas int32, image string) *world {
	return &world{Input{
		Now: noon,
		Set: &v1alpha1.LiStatefulSet{
			ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "ns", UID: "uid-" + "set", Generation: 1},
			Spec:       v1alpha1.LiStatefulSetSpec{Policy: "etcd", Replicas: ptr.To(replicas), Template: template(image)},
		},
	}}
}

func template(image string) runtime.RawExtension {
	return runtime.RawExtension{Raw: fmt.Appendf(nil, `{"spec":{"containers":[{"name":"main","image":%q}]}}`, image)}
}

// edit changes the set as a user does: the generation grows.
func (w *world) edit(change func(*v1alpha1.LiStatefulSetSpec)) *world {
	w.Set = w.Set.DeepCopy()
	change(&w.Set.Spec)
	w.Set.Generation++
	return w
}

func (w *world) image(image string) *world {
	return w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Template = template(image) })
}

func (w *world) replicas(n int32) *world {
	return w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Replicas = ptr.To(n) })
}

// store is what an API server would hold after the plan was carried out.
func (w *world) store(p Plan) *world {
	w.Revisions = append(w.Revisions, p.Revisions...)
	for _, x := range p.IndexChanges.Create {
		x.Generation, x.Status.ObservedGeneration = 1, 1
		w.Indexes = append(w.Indexes, x)
	}
	for _, x := range p.IndexChanges.Update {
		x.Generation++
		x.Status.ObservedGeneration = x.Generation
		for i := range w.Indexes {
			if w.Indexes[i].Name == x.Name {
				w.Indexes[i] = x
			}
		}
	}
	w.storeServices(p)
	w.storeRevisions(p)
	w.Set = w.Set.DeepCopy()
	w.Set.Status = p.Status
	return w
}

// storeServices stores Services, budget and claims as the API server would return them.
func (w *world) storeServices(p Plan) {
	for _, s := range p.RemoveServices {
		w.Services = slices.DeleteFunc(w.Services, func(o corev1.Service) bool { return o.Name == s.Name })
	}
	for _, s := range p.Services {
		w.Services = slices.DeleteFunc(w.Services, func(o corev1.Service) bool { return o.Name == s.Name })
		w.Services = append(w.Services, s)
	}
	for _, b := range p.RemovePDBs {
		w.PDBs = slices.DeleteFunc(w.PDBs, func(o policyv1.PodDisruptionBudget) bool { return o.Name == b.Name })
	}
	if p.PDB != nil {
		w.PDBs = slices.DeleteFunc(w.PDBs, func(o policyv1.PodDisruptionBudget) bool { return o.Name == p.PDB.Name })
		w.PDBs = append(w.PDBs, *p.PDB)
	}
	for _, c := range p.PVCs {
		w.PVCs[slices.IndexFunc(w.PVCs, func(o corev1.PersistentVolumeClaim) bool { return o.Name == c.Name })] = c
	}
}

func (w *world) storeRevisions(p Plan) {
	for _, r := range p.RevisionStatus {
		for i := range w.Revisions {
			if w.Revisions[i].Name == r.Name {
				w.Revisions[i] = r
			}
		}
	}
	gone := map[string]bool{}
	for _, r := range p.Unused {
		gone[r.Name] = true
	}
	var kept []v1alpha1.Revision
	for _, r := range w.Revisions {
		if !gone[r.Name] {
			kept = append(kept, r)
		}
	}
	w.Revisions = kept
}

// settle carries plans out until nothing is planned anymore, and makes the pods as desired and available.
func (w *world) settle() *world {
	for range 9 {
		p := Make(w.Input)
		w.store(p)
		w.StatefulPods, w.Pods = nil, nil
		for _, x := range w.Indexes {
			for _, e := range x.Spec.Indices {
				if e.Presence == v1alpha1.Present {
					pod := statefulPod(w.Set.Name, e.Index, e.Revision)
					pod.Spec.Restart = e.Restart
					w.StatefulPods, w.Pods = append(w.StatefulPods, pod), append(w.Pods, actual(&pod))
				}
			}
		}
		if again := Make(w.Input); nothing(again) && reflect.DeepEqual(again.Status, w.Set.Status) {
			break
		}
	}
	return w
}

// nothing says whether a plan writes nothing but perhaps the set's status.
func nothing(p Plan) bool {
	return len(p.Revisions)+len(p.RevisionStatus)+len(p.Unused)+len(p.PVCs) == 0 && p.IndexChanges.Empty() &&
		len(p.Services)+len(p.RemoveServices)+len(p.RemovePDBs) == 0 && p.PDB == nil && p.Scale.Empty()
}

func statefulPod(set string, index int32, revision string) v1alpha1.StatefulPod {
	return v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.PodName(set, index, 0), UID: types.UID(v1alpha1.PodName(set, index, 0))},
		Spec:       v1alpha1.StatefulPodSpec{Set: set, Index: index, Revision: revision, State: v1alpha1.Running},
		Status: v1alpha1.StatefulPodStatus{
			Available: true, EverAvailable: true, PodRevision: revision, Since: &metav1.Time{Time: noon.Add(-time.Hour)},
		},
	}
}

// actual is a StatefulPod's Pod, Ready.
func actual(p *v1alpha1.StatefulPod) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: p.Name, Labels: map[string]string{v1alpha1.LabelSet: p.Spec.Set, "app": "db"},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(p, v1alpha1.GroupVersion.WithKind("StatefulPod"))},
		},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
}

// operation is an open one with one instance.
func operation(name string, kind v1alpha1.OperationType, pod string, state v1alpha1.InstanceState, code, message string) v1alpha1.Operation {
	return v1alpha1.Operation{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       v1alpha1.OperationSpec{Type: kind, Instances: []v1alpha1.OperationInstance{{Pod: pod}}},
		Status: v1alpha1.OperationStatus{
			State: string(state), Reason: code, Message: pod + ": " + message, Since: &metav1.Time{Time: noon.Add(-time.Minute)},
			Instances: []v1alpha1.InstanceStatus{{Pod: pod, State: state, Reasons: []v1alpha1.Reason{{Code: code, Message: message}}}},
		},
	}
}
