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

// serviceAccount is where Kubernetes mounts the token of a pod's account.
const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

func addAccountFlag(cmd *cobra.Command, account *string) {
	cmd.Flags().StringVar(account, "service-account", serviceAccount, "directory with the token of an account that may evict this pod")
}

// evict asks for this pod to be recreated. That it has to wait is the usual answer.
func evict(ctx context.Context, account, pod string) error {
	namespace, err := os.ReadFile(filepath.Join(account, "namespace"))
	if err != nil {
		return fmt.Errorf("reading the pod's account: %w", err)
	}
	client, err := kubernetes.NewForConfig(&rest.Config{
		Host:            "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")),
		BearerTokenFile: filepath.Join(account, "token"), TLSClientConfig: rest.TLSClientConfig{CAFile: filepath.Join(account, "ca.crt")},
	})
	if err != nil {
		return fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	err = client.PolicyV1().Evictions(string(namespace)).Evict(ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: pod, Namespace: string(namespace)}})
	if err != nil && !apierrors.IsTooManyRequests(err) {
		return fmt.Errorf("evicting pod %s: %w", pod, err)
	}
	return nil
}
