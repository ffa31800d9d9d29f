package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/tools/cache"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Nodes caches what the operator has written on the nodes that are being emptied. No decision depends on it. Safe for concurrent use.
type Nodes struct{ informer cache.SharedInformer }

// nodeRow is a Node's turn, with the state of the answer to its mark.
type nodeRow struct {
	Name    string    `json:"name"`
	State   string    `json:"state"`
	Began   time.Time `json:"began"`
	Behind  string    `json:"behind,omitempty"`
	Holders []struct {
		Namespace string `json:"namespace"`
		Pod       string `json:"pod"`
		Code      string `json:"code"`
		Final     bool   `json:"final,omitempty"`
	} `json:"holders,omitempty"`
	Deadline time.Time `json:"deadline,omitzero"`
	Forces   bool      `json:"forces,omitempty"`
	Clear    bool      `json:"clear,omitempty"`
}

// NewNodes creates an empty cache, which Run fills.
func NewNodes(client metadata.Interface) *Nodes {
	all := client.Resource(corev1.SchemeGroupVersion.WithResource("nodes"))
	return &Nodes{cache.NewSharedInformer(cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) },
		WatchFuncWithContext: all.Watch,
	}, paged{}), &metav1.PartialObjectMetadata{}, 0)}
}

// Run watches until ctx ends. Without the right to, no node is shown.
func (n *Nodes) Run(ctx context.Context) error {
	if err := n.informer.SetTransform(trimNode); err != nil {
		return fmt.Errorf("preparing the cache of Nodes: %w", err)
	}
	n.informer.RunWithContext(ctx)
	return nil
}

func trimNode(o any) (any, error) {
	if node, ok := o.(*metav1.PartialObjectMetadata); ok {
		node.ManagedFields, node.Labels = nil, nil
	}
	return o, nil
}

// rows has the nodes that are held first, then the oldest.
func (n *Nodes) rows() (rows []nodeRow) {
	if n == nil {
		return nil
	}
	for _, o := range n.informer.GetStore().List() {
		node, err := meta.Accessor(o)
		var row, answer nodeRow
		if err != nil || json.Unmarshal([]byte(node.GetAnnotations()[v1alpha1.AnnotationTurn]), &row) != nil {
			continue
		}
		row.Name = node.GetName()
		row.Clear = json.Unmarshal([]byte(node.GetAnnotations()[v1alpha1.AnnotationMaintenanceStatus]), &answer) == nil && answer.State == "Clear"
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b nodeRow) int {
		return cmp.Or(min(len(b.Holders), 1)-min(len(a.Holders), 1), a.Began.Compare(b.Began), cmp.Compare(a.Name, b.Name))
	})
	return rows
}
