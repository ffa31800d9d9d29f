package teampolicy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/operator/api/connection"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestMeshAdvice(t *testing.T) {
	text, connectionHelps := access{}.adviceFor(decision.ApplicationRef{}, podCredentials{mesh: connection.Istio}, &facts.Pod{}, &acmv1.MemberSight{Problem: "EOF"})
	require.Equal(t, connection.Istio.Advice(), text)
	require.False(t, connectionHelps)
}

func TestRefusingMesh(t *testing.T) {
	// The API server's pods have a container of their own name.
	apiServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Pod", "spec": {"containers": [{"name": "db"}, {"name": %q}]}}`, path.Base(r.URL.Path))
	}))
	defer apiServer.Close()
	registry := New(Options{Client: kubernetes.NewForConfigOrDie(&rest.Config{Host: apiServer.URL}), Clock: clock.RealClock{}})
	meshOf := func(pod, problem string) connection.Mesh {
		return registry.refusingMesh(t.Context(), "shop", pod, &facts.Pod{UID: pod}, problem)
	}
	require.Empty(t, meshOf("exporter", "EOF"))
	for problem, want := range map[string]connection.Mesh{
		"error reading server preface: read: connection reset by peer": connection.Linkerd,
		"invalid connection": connection.Linkerd,
		"GET http://192.0.2.1:8080/: answers 403 Forbidden":                      connection.Linkerd,
		"GET http://192.0.2.1:8080/: answers 403 Forbidden: the role is missing": "",
		"x509: certificate signed by unknown authority":                          "",
		"NOAUTH Authentication required.":                                        "",
	} {
		require.Equal(t, want, meshOf("linkerd-proxy", problem), problem)
	}
}
