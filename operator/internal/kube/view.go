package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/actionrecord"
)

// Watched returns the resources that the View indexes. Resources that the operator may lack the right to watch are cached beside them.
func Watched() []client.Object {
	return []client.Object{
		&v1alpha1.LiStatefulSet{}, &v1alpha1.Revision{}, &v1alpha1.PodIndex{}, &v1alpha1.Operation{}, &v1alpha1.StatefulPod{},
		&corev1.Pod{}, &corev1.PersistentVolumeClaim{}, &corev1.Service{}, &policyv1.PodDisruptionBudget{},
	}
}

// View is the cache that all controllers share. Watch events keep it indexed by application, set and block. A list by those
// labels costs as much as it returns; the plain cache would search the whole namespace.
type View struct{ client.Reader }

const groupField = "group"

// NewView adds the index to a cache.
func NewView(ctx context.Context, c cache.Cache) (*View, error) {
	for _, kind := range Watched() {
		if err := c.IndexField(ctx, kind, groupField, groupsOf); err != nil {
			return nil, fmt.Errorf("indexing %T: %w", kind, err)
		}
	}
	return &View{c}, nil
}

// Group narrows a list of the View. Other readers ignore it, so callers filter the result too.
type Group string

// ApplyToList changes nothing: only the View looks for a Group.
func (Group) ApplyToList(*client.ListOptions) {}

// OfNoSet are the objects without a set's label.
const OfNoSet Group = "set/"

// WithMaintenance are the PodIndexes with a maintenance request.
const WithMaintenance Group = "maintenance"

// WithActions are the sets with a record of an action, and the Operations with a need.
const WithActions Group = "actions"

// OfApplication returns the Group of an application's objects. Its sets are among them, though they have no such label.
func OfApplication(name string) Group { return Group("application/" + name) }

// AboutNode returns the Group of the Pods and StatefulPods on a node, the StatefulPods whose rebuild names it, and the Operations that
// take pods off it.
func AboutNode(name string) Group { return Group("node/" + name) }

func ofBlock(name string) Group { return Group("block/" + name) }

// groupsByLabels returns the groups that follow from the labels, the smallest first.
func groupsByLabels(label func(string) (string, bool)) []string {
	var names []string
	if set, ok := label(v1alpha1.LabelSet); ok {
		if block, ok := label(v1alpha1.LabelBlock); ok {
			names = append(names, "set/"+set+"/"+block)
		}
		names = append(names, "set/"+set)
	}
	if application, ok := label(v1alpha1.LabelApplication); ok {
		names = append(names, string(OfApplication(application)))
	}
	return names
}

func groupsOf(o client.Object) []string {
	names := groupsByLabels(labels.Set(o.GetLabels()).Lookup)
	for _, group := range groupsByContent(o) {
		names = append(names, string(group))
	}
	if o.GetLabels()[v1alpha1.LabelSet] == "" {
		names = append(names, string(OfNoSet))
	}
	if inBlock(o) {
		names = append(names, string(ofBlock(BlockOf(o))))
	}
	return names
}

// groupsByContent returns the groups that follow from the object's spec and status.
func groupsByContent(o client.Object) (groups []Group) {
	addIf := func(isMember bool, group Group) {
		if isMember {
			groups = append(groups, group)
		}
	}
	addNode := func(name string) { addIf(name != "", AboutNode(name)) }
	switch o := o.(type) {
	case *v1alpha1.LiStatefulSet:
		groups = append(groups, OfApplication(o.ApplicationName()))
		addIf(len(o.Status.Actions) > 0, WithActions)
	case *v1alpha1.PodIndex:
		addIf(len(o.Spec.Maintenance) > 0, WithMaintenance)
	case *v1alpha1.Operation:
		addNode(o.Spec.Target.Node)
		addIf(actionrecord.HasNeeds(o), WithActions)
	case *v1alpha1.StatefulPod:
		addNode(o.Status.Node)
		if o.Spec.Rebuild != nil {
			addNode(o.Spec.Rebuild.Node)
		}
	case *corev1.Pod:
		addNode(o.Spec.NodeName)
	case *policyv1.PodDisruptionBudget:
		groups = append(groups, groupOfPDB(o))
	}
	return groups
}

// List uses the index where the options allow it.
func (v *View) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	o := (&client.ListOptions{}).ApplyOptions(options)
	var names []string
	for _, option := range options {
		if g, ok := option.(Group); ok {
			names = append(names, string(g))
		}
	}
	if len(names) == 0 && o.LabelSelector != nil && o.FieldSelector == nil {
		names = groupsByLabels(o.LabelSelector.RequiresExactMatch)
		terms, _ := o.LabelSelector.Requirements()
		// A group's name has one slash for each label that it stands for.
		if len(names) > 0 && len(terms) == strings.Count(names[0], "/") {
			o.LabelSelector = nil // the group covers every term of the selector
		}
	}
	if len(names) > 0 && o.FieldSelector == nil {
		client.MatchingFields{groupField: names[0]}.ApplyToList(o)
	}
	return v.Reader.List(ctx, list, o)
}

// SetsOf lists the sets of an application.
func SetsOf(ctx context.Context, reads *Reads, application string) []v1alpha1.LiStatefulSet {
	all := List(ctx, reads, &v1alpha1.LiStatefulSetList{}, OfApplication(application)).Items
	return slices.DeleteFunc(all, func(s v1alpha1.LiStatefulSet) bool { return s.ApplicationName() != application })
}
