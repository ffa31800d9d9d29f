package change

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Supposer finds what an edit would make of a set, and changes nothing.
type Supposer struct {
	Editor
	*snapshot.Cluster
}

// Scale supposes another number of replicas.
func (s Supposer) Scale(ctx context.Context, set *snapshot.Set, replicas int32) (report.Edit, error) {
	live, err := s.sourceOf(set).live(ctx)
	if err != nil {
		return report.Edit{}, err
	}
	return s.patched(ctx, set, live, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas))
}

// Apply supposes kubectl apply. That merges three ways: with the live object, and with the manifest that was applied last.
func (s Supposer) Apply(ctx context.Context, set *snapshot.Set, manifest *unstructured.Unstructured) (report.Edit, error) {
	if manifest.GetKind() != set.WorkloadKind() && !guard.IsGroup(set.LiStatefulSet) { // live refuses a group
		return report.Edit{}, fmt.Errorf("%s is a %s in the file and a %s in the cluster; take-over and give-back change the kind", set.Name, manifest.GetKind(), set.WorkloadKind())
	}
	live, err := s.sourceOf(set).live(ctx)
	if err != nil {
		return report.Edit{}, err
	}
	last := live.GetAnnotations()[corev1.LastAppliedConfigAnnotation]
	if last == "" {
		last = "{}"
		s.Lack("removed fields: %s keeps no last applied file, so what your file leaves out counts as unchanged", set.Name)
	}
	manifest.SetNamespace(set.Namespace)
	for _, field := range [][]string{{"status"}, {"metadata", "resourceVersion"}, {"metadata", "managedFields"}} { // of an exported object
		unstructured.RemoveNestedField(manifest.Object, field...)
	}
	wanted, errWanted := json.Marshal(manifest)
	current, errCurrent := json.Marshal(live)
	if err := errors.Join(errWanted, errCurrent); err != nil {
		return report.Edit{}, err
	}
	var patch []byte
	if _, kind := s.sourceOf(set).blank(); kind == types.StrategicMergePatchType {
		schema := strategicpatch.PatchMetaFromStruct{T: strategicpatch.GetTagStructTypeOrDie(live)}
		patch, err = strategicpatch.CreateThreeWayMergePatch([]byte(last), wanted, current, schema, true)
	} else {
		patch, err = jsonmergepatch.CreateThreeWayJSONMergePatch([]byte(last), wanted, current)
	}
	if err != nil {
		return report.Edit{}, fmt.Errorf("comparing %s with the file: %w", set.Name, err)
	}
	return s.patched(ctx, set, live, patch)
}

// patched lets the API server try the patch, with its defaults and refusals. For an account that may not, it patches a copy.
func (s Supposer) patched(ctx context.Context, set *snapshot.Set, live client.Object, patch []byte) (report.Edit, error) {
	edited, kind := s.sourceOf(set).blank()
	edited.SetNamespace(set.Namespace)
	edited.SetName(set.Name)
	// The guards refuse with Forbidden too. A patch that changes nothing tells whether the right is missing.
	err := s.Editor.Client.Patch(ctx, edited, client.RawPatch(kind, patch), client.DryRunAll, client.FieldValidation("Strict"))
	if apierrors.IsForbidden(err) && apierrors.IsForbidden(s.patch(ctx, edited, object{}, client.DryRunAll)) {
		s.Lack("the API server's defaults and refusals: you may not try an edit of %s", set.Name)
		err = patchCopy(live, kind, patch, edited)
	}
	if err != nil {
		return report.Edit{}, fmt.Errorf("this edit of %s would be refused: %w", set.Name, err)
	}
	return s.withHistory(ctx, set, live, edited)
}

// withHistory makes the edit. From the set's revisions, rules learn the images and whether the edit goes back.
func (s Supposer) withHistory(ctx context.Context, set *snapshot.Set, live, edited client.Object) (report.Edit, error) {
	history, err := s.sourceOf(set).history(ctx)
	if apierrors.IsForbidden(err) {
		s.Lack("earlier images and revisions of %s: you may not list controllerrevisions", set.Name)
	} else if err != nil {
		return report.Edit{}, fmt.Errorf("reading the revisions of %s: %w", set.Name, err)
	}
	edit, err := s.sourceOf(set).supposed(live, edited, history)
	edit.History = map[string]operation.Template{}
	for _, r := range history {
		edit.History[r.name] = operation.ReadTemplate(r.template, r.made)
	}
	return edit, err
}

func patchCopy(live client.Object, kind types.PatchType, patch []byte, into client.Object) error {
	raw, err := json.Marshal(live)
	if err != nil {
		return err
	}
	if kind == types.StrategicMergePatchType {
		raw, err = strategicpatch.StrategicMergePatch(raw, patch, live)
	} else {
		raw, err = jsonpatch.MergePatch(raw, patch)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, into)
}
