package chain

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// withNodes shows the Ready Nodes n1 and n2. Real Nodes would be shared with all other tests of the API server.
type withNodes struct{ client.Client }

func readyNode(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

func (c withNodes) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	if node, isNode := o.(*corev1.Node); isNode && (key.Name == "n1" || key.Name == "n2") {
		*node = *readyNode(key.Name)
		return nil
	}
	return c.Client.Get(ctx, key, o, opts...)
}

func (c withNodes) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if nodes, isNodes := list.(*corev1.NodeList); isNodes {
		nodes.Items = []corev1.Node{*readyNode("n1"), *readyNode("n2")}
		return nil
	}
	return c.Client.List(ctx, list, opts...)
}
