package change

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// ownSource is a LiStatefulSet.
type ownSource struct {
	Editor
	set *snapshot.Set
}

func (s ownSource) patchSpec(ctx context.Context, spec object) error {
	return s.mergePatch(ctx, s.set.DeepCopy(), object{"spec": spec})
}

func (s ownSource) setPaused(ctx context.Context, mode any) error {
	return s.patchSpec(ctx, object{"paused": mode})
}

func (s ownSource) restartPods(ctx context.Context, pods []string) error {
	indices, err := indicesOf(s.set, pods)
	if err != nil {
		return err
	}
	return s.patchSpec(ctx, object{"restart": object{"id": s.Now.UTC().Format("20060102-150405.000"), "indices": indices}})
}

func (s ownSource) listRevisions(context.Context) ([]pastRevision, error) {
	var all []pastRevision
	for i := range s.set.Revisions {
		r := &s.set.Revisions[i]
		all = append(all, pastRevision{r.Name, r.CreationTimestamp.Time, r.Spec.Template.Raw})
	}
	return all, nil
}

func (s ownSource) rollBack(ctx context.Context, to *pastRevision, fields object) (note string, err error) {
	patch := object{}
	if replicas, changes := fields["replicas"]; changes {
		// The limit of spec.scaleIn.maxPercent is against slips. It must not keep an undo from removing what the edit has added.
		patch = annotationsPatch(object{v1alpha1.AnnotationConfirmReplicas: fmt.Sprintf("%d@%d", replicas, s.set.Generation)})
	}
	if to != nil {
		fields["revision"] = to.name
		note = " Edits of spec.template have no effect until you run: " + s.Shell.Kubectl(s.set.Namespace, "assent", "undo", s.set.Name, "--cancel")
	}
	patch["spec"] = fields
	return note, s.mergePatch(ctx, s.set.DeepCopy(), patch)
}

func (s ownSource) cancelUndo(ctx context.Context) error {
	return s.patchSpec(ctx, object{"revision": nil})
}

func (s ownSource) liveObject(context.Context) (client.Object, error) { return s.set.DeepCopy(), nil }

func (ownSource) emptyObject() (client.Object, types.PatchType) {
	return &v1alpha1.LiStatefulSet{}, types.MergePatchType
}

func (s ownSource) simulateEdit(_, edited client.Object, _ []pastRevision) (report.Edit, error) {
	return report.Edit{Set: s.set, Edited: edited.(*v1alpha1.LiStatefulSet)}, nil
}
