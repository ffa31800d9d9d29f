package chain

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/simulation/apiserver"
)

// withNodes keeps the Ready Nodes n1 and n2 in memory. Real Nodes would be shared with all other tests of the API server.
type withNodes struct {
	client.Client
	nodes client.Client
}

func addNodes(t *testing.T, c client.Client, clock *clocktesting.FakePassiveClock) withNodes {
	nodes := apiserver.New(schemeOf(t), clock).Client("operator")
	require.NoError(t, nodes.Create(t.Context(), readyNode("n1")))
	require.NoError(t, nodes.Create(t.Context(), readyNode("n2")))
	return withNodes{c, nodes}
}

func readyNode(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

func (c withNodes) clientFor(o runtime.Object) client.Client {
	switch o.(type) {
	case *corev1.Node, *corev1.NodeList:
		return c.nodes
	}
	return c.Client
}

func (c withNodes) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	return c.clientFor(o).Get(ctx, key, o, opts...)
}

func (c withNodes) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return c.clientFor(list).List(ctx, list, opts...)
}

func (c withNodes) Patch(ctx context.Context, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
	return c.clientFor(o).Patch(ctx, o, patch, opts...)
}
