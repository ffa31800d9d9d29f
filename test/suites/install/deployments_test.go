//go:build integration

package install_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

// startPrograms runs both as their Deployments say. The ACM gets the named ones of the bundles that are mounted there, or else all.
func startPrograms(t *testing.T, cp *controlplane.ControlPlane, only ...string) (acm, operator *program) {
	t.Helper()
	bundles, address := t.TempDir(), freeAddress(t)
	operator = startOperator(t, cp, "default", address)
	mountBundles(t, build(t, "default"), bundles, only...)
	return startACM(t, cp, address, bundles), operator
}

// startACM runs it as its Deployment says. It waits for its certificate, so an operator must have run before.
func startACM(t *testing.T, cp *controlplane.ControlPlane, address, bundles string, flags ...string) *program {
	t.Helper()
	d := deployment(t, build(t, "default"), "assent-acm")
	here := []string{"assent-acm." + namespace + ".svc:50051", address, ":50051", address, "=/bundles", "=" + bundles}
	pod := d.Spec.Template.Spec
	pod.Containers[0].Args = append(pod.Containers[0].Args, flags...)
	for _, v := range pod.Volumes {
		for _, m := range pod.Containers[0].VolumeMounts {
			if m.Name == v.Name && v.Projected == nil {
				here = append(here, "="+m.MountPath+"/", "="+mounted(t, cp, v.VolumeSource)+"/")
			}
		}
	}
	acm := run(t, cp, d, here...)
	acm.bundles, acm.address = bundles, address
	return acm
}

// mounted is a folder with the files of a ConfigMap, or of a Secret as soon as it has any.
func mounted(t *testing.T, cp *controlplane.ControlPlane, v corev1.VolumeSource) string {
	t.Helper()
	core, err := typedcorev1.NewForConfig(cp.Config())
	require.NoError(t, err)
	files, dir := map[string]string{}, t.TempDir()
	if v.ConfigMap != nil {
		c, err := core.ConfigMaps(namespace).Get(t.Context(), v.ConfigMap.Name, metav1.GetOptions{})
		require.NoError(t, err)
		files = c.Data
	} else {
		var s *corev1.Secret
		wait.For(t, fmt.Sprintf("the operator fills Secret %s", v.Secret.SecretName), func() bool {
			s, err = core.Secrets(namespace).Get(t.Context(), v.Secret.SecretName, metav1.GetOptions{})
			return err == nil && len(s.Data) > 0
		})
		for key, value := range s.Data {
			files[key] = string(value)
		}
		files = projected(t, files, v.Secret.Items)
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// askCertificate is a folder for $ASSENT_TLS.
func askCertificate(t *testing.T, cp *controlplane.ControlPlane) string {
	t.Helper()
	return mounted(t, cp, corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "assent-ask"}})
}

// startOperator runs it as its Deployment says and tells the API server where its webhooks are.
func startOperator(t *testing.T, cp *controlplane.ControlPlane, layer, acm string, flags ...string) *program {
	t.Helper()
	webhooks := freeAddress(t)
	apply(t, cp, layer, webhooks)
	d := deployment(t, build(t, layer), "assent-operator")
	c := &d.Spec.Template.Spec.Containers[0]
	c.Args = append(append(c.Args, flags...), "--webhook-host=127.0.0.1", "--acm-host=127.0.0.1")
	return run(t, cp, d, "dns:///assent-acm."+namespace+".svc:50051", acm, ":9443", webhooks)
}

// run starts the program of a Deployment under the Deployment's account.
func run(t *testing.T, cp *controlplane.ControlPlane, d *appsv1.Deployment, here ...string) *program {
	t.Helper()
	pod := d.Spec.Template.Spec
	kubeconfig, err := cp.KubeconfigFor(t.Context(), namespace, pod.ServiceAccountName)
	require.NoError(t, err)
	return start(t, pod.Containers[0], kubeconfig, here...)
}
