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
	Name         string    `json:"name"`
	State        string    `json:"state"`
	Began        time.Time `json:"began"`
	Behind       string    `json:"behind,omitempty"`
	BlockingPods []struct {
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
	}, pagedLists{}), &metav1.PartialObjectMetadata{}, 0)}
}

// Run watches until ctx ends. If the ACM may not watch Nodes, no node is shown.
func (n *Nodes) Run(ctx context.Context) error {
	if err := n.informer.SetTransform(trimNode); err != nil {
		return fmt.Errorf("preparing the cache of Nodes: %w", err)
	}
	n.informer.RunWithContext(ctx)
	return nil
}

// trimNode drops the large fields that the console does not read.
func trimNode(o any) (any, error) {
	if node, ok := o.(*metav1.PartialObjectMetadata); ok {
		node.ManagedFields, node.Labels = nil, nil
	}
	return o, nil
}

// sortedRows returns a row for each Node that has a turn. Nodes that a pod blocks come first, then the oldest.
func (n *Nodes) sortedRows() (rows []nodeRow) {
	if n == nil {
		return nil
	}
	for _, o := range n.informer.GetStore().List() {
		node, err := meta.Accessor(o)
		if err != nil {
			continue
		}
		annotations := node.GetAnnotations()
		var row, maintenance nodeRow
		if err := json.Unmarshal([]byte(annotations[v1alpha1.AnnotationTurn]), &row); err != nil {
			continue
		}
		row.Name = node.GetName()
		err = json.Unmarshal([]byte(annotations[v1alpha1.AnnotationMaintenanceStatus]), &maintenance)
		row.Clear = err == nil && maintenance.State == "Clear"
		rows = append(rows, row)
	}
	rank := func(row nodeRow) int {
		if len(row.BlockingPods) > 0 {
			return 0
		}
		return 1
	}
	slices.SortFunc(rows, func(a, b nodeRow) int {
		return cmp.Or(rank(a)-rank(b), a.Began.Compare(b.Began), cmp.Compare(a.Name, b.Name))
	})
	return rows
}
