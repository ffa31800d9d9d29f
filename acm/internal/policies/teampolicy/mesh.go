package teampolicy

import (
	"context"
	"regexp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/operator/api/connection"
)

// likeAProxy matches the errors with which a sidecar refuses a client without the mesh's certificate. Istio's Envoy accepts the
// connection and closes it, which MySQL's driver calls an invalid or bad connection. Linkerd does the same, but answers HTTP with 403 and
// gRPC with PermissionDenied. So does an AuthorizationPolicy of Istio.
var likeAProxy = regexp.MustCompile(`(?i)\bEOF\b|connection reset|broken pipe|(invalid|bad) connection|closed (idle )?connection|connection closed|` +
	`answers 403 Forbidden$|RBAC: access denied|unauthorized (request|connection)`)

// refusingMesh returns the mesh of a pod whose problem a sidecar may have caused; empty if there is none.
func (r *Registry) refusingMesh(ctx context.Context, namespace, name string, p *facts.Pod, problem string) connection.Mesh {
	if !likeAProxy.MatchString(problem) {
		return ""
	}
	// The cache of pods has no sidecars, and a pod's containers never change. If the pod cannot be read, the usual advice stands.
	mesh, _ := readCached(ctx, r.namespaceOf(namespace), "mesh of pod "+p.UID, sweepEvery, func(ctx context.Context) (connection.Mesh, error) { //nolint:errcheck // see above
		pod, err := r.o.Client.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{ResourceVersion: "0"})
		if err != nil {
			return "", err
		}
		return connection.MeshOf(&pod.Spec), nil
	})
	return mesh
}
