//go:build integration

package main

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"assent.dev/assent/test/harness/binaries"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

// cluster is a shell with an empty cluster. Installations cannot share one at a time: each has to bring the kinds and the guards itself.
type cluster struct {
	*shell
	plane *controlplane.ControlPlane
	api   kubernetes.Interface
}

func (s *shell) withCluster() *cluster {
	plane, err := controlplane.Start(s.t.Context(), controlplane.Options{
		ControllerManager: true,
		// The API server looks for the webhooks' endpoints and finds none, as in a cluster whose operator is down.
		APIServerArgs: []string{"--enable-aggregator-routing"},
	})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, plane.Stop()) })
	s.env = append(s.env, "KUBECONFIG="+plane.Kubeconfig())
	return &cluster{shell: s, plane: plane, api: kubernetes.NewForConfigOrDie(plane.Config())}
}

// awaitAllowed and awaitRefused wait, since the API server learns of roles and policies a moment after it stores them.
func (c *cluster) awaitAllowed(script string) {
	c.t.Helper()
	wait.NoError(c.t, script, func() error {
		_, err := c.run(script)
		return err
	})
}

func (c *cluster) awaitRefused(script, message string) {
	c.t.Helper()
	wait.NoError(c.t, "a refusal", func() error {
		_, err := c.run(script)
		if err != nil && strings.Contains(err.Error(), message) {
			return nil
		}
		return errors.Join(fmt.Errorf("%s: want the refusal %q", script, message), err)
	})
}

// requireWorks runs the installed operator with its Deployment's arguments and account, and leaves a set in the namespace
// default. No kubelet runs, so the ACM is only checked for what it would mount and how it would be reached.
func (c *cluster) requireWorks(namespace, prefix string) {
	t, ctx := c.t, c.t.Context()
	t.Log("checking the installation in", namespace)
	c.must("kubectl wait --for=condition=Established crd --all --timeout=3m")
	operator, acm := c.podOf(namespace, prefix+"assent-operator"), c.podOf(namespace, prefix+"assent-acm")
	log := c.startOperator(operator)
	t.Log("the operator is started")

	sample, err := filepath.Abs(filepath.Join(root, "config", "samples", "default.yaml"))
	require.NoError(t, err)
	c.awaitAllowed("kubectl apply -f '" + sample + "'")
	c.awaitAllowed("kubectl get revisions -o name | grep prometheus")

	// The API server trusts the certificate of the Service that each webhook names.
	wait.NoError(c.t, "trusted webhooks", func() error {
		hooks, err := c.webhooks(prefix + "assent-operator-webhook")
		for _, hook := range hooks {
			err = errors.Join(err, c.reachable(hook.Service.Name, hook.Service.Namespace, hook.CABundle))
		}
		return err
	})
	// Both programs name the ACM's Service, and its certificate is for that name.
	address := fmt.Sprintf("%sassent-acm.%s.svc:50051", prefix, namespace)
	require.Contains(t, arguments(operator), "--acm=default=dns:///"+address)
	require.Contains(t, arguments(acm), "--peers="+address)
	wait.NoError(c.t, "the volumes of the ACM", func() error { return c.mountable(acm) })
	secret, err := c.api.CoreV1().Secrets(namespace).Get(ctx, prefix+"assent-acm", metav1.GetOptions{})
	require.NoError(t, err)
	require.NoError(t, c.reachable(secret.Name, namespace, secret.Data["ca.crt"]))
	// kubectl assent finds its certificate, and the Role for people may read it.
	c.must(fmt.Sprintf("kubectl create rolebinding ask -n %s --role %sassent-ask --user asker", namespace, prefix))
	c.awaitAllowed(fmt.Sprintf("kubectl get secret -n %s %s --as asker -o yaml | grep tls.crt", namespace, acm.Annotations["assent.dev/ask-secret"]))

	// The guards hold, and know the operator's account.
	c.awaitRefused("kubectl delete crd revisions.assent.dev --dry-run=server", "deleting this CRD deletes all its objects")
	c.awaitRefused("kubectl delete revisions --all --dry-run=server", "only the operator deletes")
	c.must(fmt.Sprintf("kubectl delete revisions --all --dry-run=server --as system:serviceaccount:%s:%s", namespace, operator.Spec.ServiceAccountName))
	require.NotContains(t, log.String(), "forbidden")
}

// podOf waits for a pod of a Deployment. So its account exists, and pod security and the quota admit it.
func (c *cluster) podOf(namespace, name string) (pod corev1.Pod) {
	wait.NoError(c.t, "a pod of "+name, func() error {
		d, err := c.api.AppsV1().Deployments(namespace).Get(c.t.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		pods, err := c.api.CoreV1().Pods(namespace).List(c.t.Context(), metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(d.Spec.Selector)})
		if err != nil || len(pods.Items) == 0 {
			return errors.Join(err, fmt.Errorf("%s has no pod: %v", name, d.Status.Conditions))
		}
		pod = pods.Items[0]
		return nil
	})
	return pod
}

func (c *cluster) webhooks(name string) (hooks []admissionv1.WebhookClientConfig, err error) {
	mutating, err := c.api.AdmissionregistrationV1().MutatingWebhookConfigurations().Get(c.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	validating, err := c.api.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(c.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	for _, hook := range mutating.Webhooks {
		hooks = append(hooks, hook.ClientConfig)
	}
	for _, hook := range validating.Webhooks {
		hooks = append(hooks, hook.ClientConfig)
	}
	return hooks, nil
}

// reachable checks that a Service exists, and that the Secret of its name has a certificate for it from the CAs.
// Both Services of the ACM share one Secret.
func (c *cluster) reachable(service, namespace string, authorities []byte) error {
	if _, err := c.api.CoreV1().Services(namespace).Get(c.t.Context(), service, metav1.GetOptions{}); err != nil {
		return err
	}
	secret, err := c.api.CoreV1().Secrets(namespace).Get(c.t.Context(), strings.Replace(service, "acm-webhook", "acm", 1), metav1.GetOptions{})
	if err != nil {
		return err
	}
	block, _ := pem.Decode(secret.Data[corev1.TLSCertKey])
	roots := x509.NewCertPool()
	if block == nil || !roots.AppendCertsFromPEM(authorities) {
		return fmt.Errorf("%s has no certificate, or no CA", service)
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}
	_, err = certificate.Verify(x509.VerifyOptions{Roots: roots, DNSName: service + "." + namespace + ".svc"})
	return err
}

// mountable checks that every volume has its ConfigMaps, and the keys of its Secret.
func (c *cluster) mountable(pod corev1.Pod) error {
	var configMaps []string
	for _, v := range pod.Spec.Volumes {
		switch {
		case v.ConfigMap != nil:
			configMaps = append(configMaps, v.ConfigMap.Name)
		case v.Projected != nil:
			for _, source := range v.Projected.Sources {
				if source.ConfigMap != nil {
					configMaps = append(configMaps, source.ConfigMap.Name)
				}
			}
		case v.Secret != nil:
			secret, err := c.api.CoreV1().Secrets(pod.Namespace).Get(c.t.Context(), v.Secret.SecretName, metav1.GetOptions{})
			if err != nil {
				return err
			}
			for _, item := range v.Secret.Items {
				if len(secret.Data[item.Key]) == 0 {
					return fmt.Errorf("no %s in Secret %s", item.Key, secret.Name)
				}
			}
		}
	}
	for _, name := range configMaps {
		if _, err := c.api.CoreV1().ConfigMaps(pod.Namespace).Get(c.t.Context(), name, metav1.GetOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// arguments of a pod's program, as the kubelet expands them.
func arguments(pod corev1.Pod) (args []string) {
	var variables []string
	for _, e := range pod.Spec.Containers[0].Env {
		if e.ValueFrom != nil {
			e.Value = pod.Namespace
		}
		variables = append(variables, "$("+e.Name+")", e.Value)
	}
	for _, arg := range pod.Spec.Containers[0].Args {
		args = append(args, strings.NewReplacer(variables...).Replace(arg))
	}
	return args
}

// startOperator changes the addresses: each becomes a free port of this machine.
func (c *cluster) startOperator(pod corev1.Pod) *child.Buffer {
	t, log := c.t, &child.Buffer{}
	dir, err := binaries.Dir()
	require.NoError(t, err)
	kubeconfig, err := c.plane.KubeconfigFor(t.Context(), pod.Namespace, pod.Spec.ServiceAccountName)
	require.NoError(t, err)
	args, address := arguments(pod), regexp.MustCompile(`[^=/]*:\d+$`)
	for i := range args {
		args[i] = address.ReplaceAllStringFunc(args[i], func(string) string {
			free, err := child.FreeAddress()
			require.NoError(t, err)
			return free
		})
	}
	// A leader ends when it loses its Lease: on a busy machine, or when its account is removed.
	cmd := exec.Command(filepath.Join(dir, binaries.Operator), append(args, "--leader-elect=false")...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "KUBECONFIG="+kubeconfig), log, log
	running, err := child.Start(cmd)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, cmd.Process.Kill())
		<-running.Exited
		if t.Failed() {
			t.Logf("the operator's log:\n%s", log)
		}
	})
	return log
}
