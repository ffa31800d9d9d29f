//go:build !etcdonly

package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// Where OpenSearch's operator mounts the login and the certificates for HTTP (its builders/cluster.go and reconcilers/tls.go).
const (
	operatorCredentials  = "/mnt/admin-credentials"
	operatorCertificates = "/usr/share/opensearch/config/tls-http"
)

// OperatedOpenSearch is the labeled sample, laid out as OpenSearch's operator does it. The files are ca.crt, tls.crt and tls.key.
func OperatedOpenSearch(files map[string][]byte) (Labeled, error) {
	app := securedOpenSearch()
	secrets := ""
	for name, data := range map[string]map[string][]byte{
		"opensearch-http-cert":      files,
		"opensearch-admin-password": {"username": []byte(app.login.User), "password": []byte(app.login.Password)},
	} {
		text, err := yaml.Marshal(corev1.Secret{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Data: data,
		})
		if err != nil {
			return Labeled{}, err
		}
		secrets += separator + string(text)
	}
	const service = separator + "apiVersion: v1\nkind: Service\n"
	changes := func(h *here) [][2]string {
		entryPoint := image(h.root, "opensearch")
		operated := strings.Join([]string{image(h.root, "opensearch-operated"), operatorCredentials, operatorCertificates}, ", ")
		return append(h.opensearch(), [2]string{entryPoint + ",", operated + ","}, [2]string{service, secrets + service})
	}
	return Labeled{Name: "opensearch", app: app, changes: changes, setUp: refusesStrangers, tune: layOutAsOperator}, nil
}

func layOutAsOperator(set *appsv1.StatefulSet) {
	set.Labels = map[string]string{"opensearch.org/opensearch-cluster": "opensearch", "app.kubernetes.io/managed-by": "opensearch-operator"}
	set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
	pod := &set.Spec.Template.Spec
	server := &pod.Containers[0]
	server.Env = slices.DeleteFunc(server.Env, func(e corev1.EnvVar) bool {
		return e.Name == "plugins.security.ssl.http.enabled" || e.Name == "OPENSEARCH_INITIAL_ADMIN_PASSWORD"
	})
	for _, mount := range [][2]string{{"opensearch-admin-password", operatorCredentials}, {"opensearch-http-cert", operatorCertificates}} {
		name, path := mount[0], mount[1]
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: name}}})
		server.VolumeMounts = append(server.VolumeMounts, corev1.VolumeMount{Name: name, MountPath: path})
	}
}

// OperatedLives are the one command that guards the cluster, and a drain.
func (r *Run) OperatedLives() []Life {
	return []Life{
		{"guard alone lets the ACM see every member", r.guardOperated, 0},
		{"kubectl drain empties the leader's node", r.guardedDrain, 1},
	}
}

func (r *Run) guardOperated(ctx context.Context) error {
	if err := r.settles(ctx, "assent guard "+r.app.Name+" --wait=0"); err != nil {
		return err
	}
	if err := r.shows(ctx, []string{"assent", "scan"}, "the ACM sees them"); err != nil {
		return err
	}
	said, err := r.s.Shell(ctx, "kubectl assent scan")
	if err != nil || strings.Contains(said, "To do") || !strings.Contains(said, "holds only drains") {
		return errors.Join(err, fmt.Errorf("scan says:\n%s", said))
	}
	return errors.Join(r.writesOn(ctx), r.checkStops(0, ""))
}
