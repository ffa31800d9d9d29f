//go:build !etcdonly

package cli

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// defaultServiceAccountDir is where Kubernetes mounts the token of a pod's ServiceAccount.
const defaultServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

func addAccountFlag(cmd *cobra.Command, accountDir *string) {
	cmd.Flags().StringVar(accountDir, "service-account", defaultServiceAccountDir, "directory with the token of a ServiceAccount that may evict this pod")
}

// evictOwnPod requests an eviction of the pod, so that it is recreated. A 429 is no error: the eviction usually has to wait for an
// approval.
func evictOwnPod(ctx context.Context, accountDir, pod string) error {
	namespace, err := os.ReadFile(filepath.Join(accountDir, "namespace"))
	if err != nil {
		return fmt.Errorf("reading the pod's ServiceAccount: %w", err)
	}
	client, err := kubernetes.NewForConfig(&rest.Config{
		Host:            "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")),
		BearerTokenFile: filepath.Join(accountDir, "token"), TLSClientConfig: rest.TLSClientConfig{CAFile: filepath.Join(accountDir, "ca.crt")},
	})
	if err != nil {
		return fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: pod, Namespace: string(namespace)}}
	err = client.PolicyV1().Evictions(string(namespace)).Evict(ctx, eviction)
	if err != nil && !apierrors.IsTooManyRequests(err) {
		return fmt.Errorf("evicting pod %s: %w", pod, err)
	}
	return nil
}
