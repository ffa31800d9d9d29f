//go:build integration

package console

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata/fake"

	"assent.dev/assent/acm/internal/serving/server/servertest"
	"assent.dev/assent/operator/api/v1alpha1"
)

func TestNodesPage(t *testing.T) {
	node := func(name, turn, answer string) *metav1.PartialObjectMetadata {
		return &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{
			v1alpha1.AnnotationTurn: `{"began": "2026-01-01T00:00:00Z", ` + turn + `}`, v1alpha1.AnnotationMaintenanceStatus: answer,
		}}}
	}
	scheme := fake.NewTestScheme()
	require.NoError(t, metav1.AddMetaToScheme(scheme))
	nodes := NewNodes(fake.NewSimpleMetadataClient(scheme,
		node("n1", `"state": "Leaving"`, `{"state": "Clear"}`), node("n2", `"state": "Waiting", "behind": "n1"`, ""), node("unreadable", "", ""),
		node("n3", `"state": "Waiting", "deadline": "2200-01-01T00:00:00Z", "forces": true, "holders": [{"namespace": "shop", "pod": "<img src=x>", "code": "window.closed"}]`, "")))
	ended := make(chan error, 1)
	go func() { ended <- nodes.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	s := serve(t, servertest.Options{})
	s.console.o.Nodes = nodes
	s.watchSets(apiWith(t, setWith("cart", &v1alpha1.RootCause{Code: "node.closed", Subject: "node/n1", Set: "cart", Message: "node n1 is cordoned"})))
	s.underWay("cart")
	p := s.browse()
	p.open("")
	for _, text := range []string{"shop/<img src=x> blocks the drain", "its drainer proceeds anyway in", "It waits until node n1 is open again."} {
		p.sees(".nodes .row", text)
	}
	p.sees("[role=status]", "1 of 1 application waits.")
	require.Equal(t, []string{"Waiting", "Clear", "Waiting", "Waiting"}, evaluate[[]string](p, `[...document.querySelectorAll(".badge")].map((e) => e.textContent)`))
}
