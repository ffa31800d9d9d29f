package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// revisionData is what a ControllerRevision holds: a strategic merge patch that replaces the template (getPatch).
type revisionData struct {
	Spec struct {
		Template struct {
			Patch string `json:"$patch"`
			corev1.PodTemplateSpec
		} `json:"template"`
	} `json:"spec"`
}

func templateOf(revision *appsv1.ControllerRevision) (*corev1.PodTemplateSpec, error) {
	data := &revisionData{}
	if err := json.Unmarshal(revision.Data.Raw, data); err != nil {
		return nil, fmt.Errorf("reading ControllerRevision %s: %w", revision.Name, err)
	}
	return &data.Spec.Template.PodTemplateSpec, nil
}

// findRevisions sets the current and the update revision, and returns those that existed before, the oldest first.
// A template that comes back keeps its ControllerRevision, which gets the next number (getStatefulSetRevisions).
func (s *syncer) findRevisions(ctx context.Context) ([]appsv1.ControllerRevision, error) {
	list, data := &appsv1.ControllerRevisionList{}, revisionData{}
	if err := s.List(ctx, list, client.InNamespace(s.set.Namespace)); err != nil {
		return nil, err
	}
	history := slices.DeleteFunc(list.Items, func(r appsv1.ControllerRevision) bool { return !metav1.IsControlledBy(&r, s.set) })
	slices.SortFunc(history, func(a, b appsv1.ControllerRevision) int { return cmp.Compare(a.Revision, b.Revision) })
	data.Spec.Template.Patch, data.Spec.Template.PodTemplateSpec = "replace", s.set.Spec.Template
	raw, err := json.Marshal(data)
	if err != nil {
		return nil, fmt.Errorf("encoding the template: %w", err)
	}
	name, last := fmt.Sprintf("%s-%08x", s.set.Name, crc32.ChecksumIEEE(raw)), int64(0)
	for i := range history {
		r := &history[i]
		if last = r.Revision; r.Name == name {
			s.update = r
		}
		if r.Name == s.set.Status.CurrentRevision {
			s.current = r
		}
	}
	switch {
	case s.update == nil:
		s.update = &appsv1.ControllerRevision{Revision: last + 1, ObjectMeta: metav1.ObjectMeta{
			Namespace: s.set.Namespace, Name: name, Labels: s.set.Spec.Template.Labels,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(s.set, StatefulSetKind)},
		}}
		s.update.Data.Raw = raw
		err = s.Create(ctx, s.update)
	case s.update.Revision != last:
		s.update.Revision = last + 1
		err = s.Update(ctx, s.update)
	}
	s.current = cmp.Or(s.current, s.update)
	return history, err
}

// trimHistory deletes the oldest revisions that neither the status nor a Pod names (truncateHistory).
func (s *syncer) trimHistory(ctx context.Context, history []appsv1.ControllerRevision, pods []corev1.Pod) error {
	unused := slices.DeleteFunc(slices.Clone(history), func(r appsv1.ControllerRevision) bool {
		return r.Name == s.current.Name || r.Name == s.update.Name ||
			slices.ContainsFunc(pods, func(p corev1.Pod) bool { return RevisionOf(&p) == r.Name })
	})
	for i := range len(unused) - int(*s.set.Spec.RevisionHistoryLimit) {
		if err := s.Delete(ctx, &unused[i]); err != nil {
			return err
		}
	}
	return nil
}
