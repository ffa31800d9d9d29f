package change

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// guardedSource is the owner of a stand-in.
type guardedSource struct {
	Editor
	set *snapshot.Set
}

// getStatefulSet reads the guarded StatefulSet. It fails for other kinds of workload, whose fields Assent does not know.
func (s guardedSource) getStatefulSet(ctx context.Context) (*appsv1.StatefulSet, error) {
	if set := s.set.LiStatefulSet; workload.IsGroup(set) {
		return nil, fmt.Errorf("%s is a group of pods that Policy %s selects, and Assent holds only their drains; %s rolls and scales them, so make the change there",
			set.Name, set.Spec.Policy, workload.PodCreator(set))
	}
	if kind := s.set.WorkloadKind(); kind != workload.StatefulSetKind.Kind {
		return nil, fmt.Errorf("%s is a %s, and this command knows only the fields of StatefulSets and LiStatefulSets", s.set.Name, kind)
	}
	o := &appsv1.StatefulSet{}
	return o, s.Client.Get(ctx, client.ObjectKeyFromObject(s.set), o)
}

func (s guardedSource) setPaused(ctx context.Context, mode any) error {
	state := s.set.Guard()
	if mode != nil && state.Mode == guarding.Observed && state.Unheld {
		return fmt.Errorf("policy %s has mode Observe, so nothing of %s can be paused; write mode: Enforce first", s.set.Spec.Policy, s.set.Name)
	}
	if mode != nil && state.Mode == guarding.Suspended {
		return fmt.Errorf("nothing of %s can be paused while Assent is suspended; use the StatefulSet's partition, or ask a cluster admin to resume", s.set.Name)
	}
	owner := metav1.GetControllerOf(s.set)
	if owner == nil {
		return fmt.Errorf("the stand-in %s has no owner, and the operator is about to recreate it; try again", s.set.Name)
	}
	o := &unstructured.Unstructured{}
	o.SetAPIVersion(owner.APIVersion)
	o.SetKind(owner.Kind)
	o.SetNamespace(s.set.Namespace)
	o.SetName(owner.Name)
	return s.mergePatch(ctx, o, annotationsPatch(object{guard.Option("paused"): mode}))
}

func (s guardedSource) restartPods(ctx context.Context, pods []string) error {
	if len(pods) > 0 {
		return s.evictPods(ctx, pods)
	}
	o, err := s.getStatefulSet(ctx)
	switch {
	case err != nil:
		return err
	case o.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType:
		return errors.New("spec.updateStrategy is OnDelete, so no pod would restart; write RollingUpdate there first")
	}
	// The annotation of kubectl rollout restart.
	mark := annotationsPatch(object{"kubectl.kubernetes.io/restartedAt": s.Now.UTC().Format(time.RFC3339Nano)})
	return s.mergePatch(ctx, o, object{"spec": object{"template": mark}})
}

// listRevisions returns the StatefulSet's ControllerRevisions.
func (s guardedSource) listRevisions(ctx context.Context) ([]pastRevision, error) {
	o, err := s.getStatefulSet(ctx)
	if err != nil {
		return nil, err
	}
	list := &appsv1.ControllerRevisionList{}
	if err := s.Client.List(ctx, list, client.InNamespace(o.Namespace), client.MatchingLabels(o.Spec.Selector.MatchLabels)); err != nil {
		return nil, err
	}
	var all []pastRevision
	for i := range list.Items {
		if r := &list.Items[i]; metav1.IsControlledBy(r, o) {
			all = append(all, pastRevision{r.Name, r.CreationTimestamp.Time, r.Data.Raw})
		}
	}
	return all, nil
}

// rollBack sends the patch that kubectl rollout undo sends, with the fields.
func (s guardedSource) rollBack(ctx context.Context, to *pastRevision, fields object) (string, error) {
	patch, err := json.Marshal(object{"spec": fields})
	if err == nil && to != nil {
		patch, err = jsonpatch.MergePatch(to.template, patch)
	}
	if err != nil {
		return "", fmt.Errorf("building the patch of %s: %w", s.set.Name, err)
	}
	o := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: s.set.Namespace, Name: s.set.Name}}
	return "", s.Client.Patch(ctx, o, client.RawPatch(types.StrategicMergePatchType, patch))
}

func (s guardedSource) cancelUndo(ctx context.Context) error {
	if _, err := s.getStatefulSet(ctx); err != nil {
		return err
	}
	return errors.New("--cancel: an undo of a StatefulSet has changed its template; apply the template that you want, or give --to")
}

func (s guardedSource) liveObject(ctx context.Context) (client.Object, error) {
	return s.getStatefulSet(ctx)
}

func (guardedSource) emptyObject() (client.Object, types.PatchType) {
	return &appsv1.StatefulSet{}, types.StrategicMergePatchType
}

func (s guardedSource) simulateEdit(live, edited client.Object, history []pastRevision) (report.Edit, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(edited)
	if err != nil {
		return report.Edit{}, err
	}
	o := &unstructured.Unstructured{Object: content}
	o.SetGroupVersionKind(workload.StatefulSetKind)
	w, err := guard.Read(o)
	if err != nil {
		return report.Edit{}, err
	}
	w.Resolve(s.set.Policies, s.set.LiStatefulSet)
	switch {
	case s.set.IsSuspended():
		return report.Edit{}, fmt.Errorf("since Assent is suspended, Kubernetes would apply this edit of %s without approval", s.set.Name)
	case w.Observed():
		return report.Edit{}, fmt.Errorf("policy %s has mode Observe, so Kubernetes would apply this edit of %s without approval", w.Policy(), s.set.Name)
	case !w.Asks() && guard.Targeted(s.set.LiStatefulSet):
		return report.Edit{}, fmt.Errorf("after this edit no Policy that you may list selects %s, so Kubernetes would apply it without approval", s.set.Name)
	case !w.Asks():
		return report.Edit{}, fmt.Errorf("this edit removes the label %s from %s, so Kubernetes would apply it without approval", v1alpha1.LabelPolicy, s.set.Name)
	case w.Unfit() != "":
		return report.Edit{}, fmt.Errorf("after this edit %s cannot be guarded: %s", s.set.Name, w.Unfit())
	}
	templates := map[string][]byte{}
	for _, r := range history {
		templates[r.name] = r.template
	}
	standIn, fromTheTop := guard.Suppose(s.set.LiStatefulSet, live.(*appsv1.StatefulSet), w, templates)
	return report.Edit{Set: s.set, Edited: standIn, FromTheTop: fromTheTop}, nil
}
