package cli

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/proto/acm/transport"
)

// The admission policy assent-inspections allows only dry runs.
//
// +kubebuilder:rbac:groups=assent.dev,resources=inspections,verbs=create

// A drain evicts all pods of a node at once. Any pod can call the webhook, so its requests to the API server are limited.
const (
	webhookQPS   = 50
	webhookBurst = 250
)

// addWebhook serves the webhook acm.evictions.assent.dev. It needs no token: it stores nothing, and tells only whether a pod is held.
func (p *process) addWebhook(o serveOptions, config *rest.Config) error {
	if o.webhook == "" {
		return nil
	}
	config = rest.CopyConfig(config)
	config.QPS, config.Burst = webhookQPS, webhookBurst
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("creating the webhook's Kubernetes client: %w", err)
	}
	listener, err := listenAt("webhook", o.webhook)
	if err != nil {
		return err
	}
	server := &http.Server{Addr: o.webhook, Handler: probe.UnansweredEvictions(dryRunWith(objects)), ReadTimeout: headerTimeout}
	// A connection that is kept open stays with this replica, and the API server does not repeat a call that meets its end.
	server.SetKeepAlivesEnabled(false)
	p.web = append(p.web, page{server, "webhook", tls.NewListener(listener, webhookTLS(o.tls))})
	return nil
}

// webhookTLS reads the files for each connection, so a renewed certificate counts at once. Calls are rare.
func webhookTLS(files transport.Files) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(files.Certificate, files.Key)
		return &pair, err
	}}
}

func dryRunWith(objects dynamic.Interface) probe.DryRun {
	inspections := objects.Resource(v1alpha1.GroupVersion.WithResource("inspections"))
	return func(ctx context.Context, i *v1alpha1.Inspection) error {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(i)
		if err != nil {
			return err
		}
		dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
		_, err = inspections.Namespace(i.Namespace).Create(ctx, &unstructured.Unstructured{Object: content}, dryRun)
		return err
	}
}
