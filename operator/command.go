package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap/zapcore"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"

	"assent.dev/assent/operator/internal/acm"
	"assent.dev/assent/operator/internal/webhook/certificate"
	"assent.dev/assent/proto/telemetry/buildinfo"
)

// options are the flags.
type options struct {
	acmAccount        string
	acms              []string
	acmTLS            acm.Files
	acmSecret         string
	acmHosts          []string
	askSecret         string
	cluster           string
	namespace         string
	guardKinds        []string
	leaderElect       bool
	leaderNamespace   string
	metricsAddress    string
	healthAddress     string
	webhookAddress    string
	webhookHosts      []string
	webhookName       string
	webhookClientCA   string
	webhookClientName string
	pprofAddress      string
	evaluateTimeout   time.Duration
	kubeconfig        string
	developmentOutput bool
}

// command is the program, with the options that its flags set.
func command() (*cobra.Command, *options) {
	o := &options{}
	c := &cobra.Command{
		Use:   "operator",
		Short: "Run stateful applications on Kubernetes, and ask before touching a pod",
		Long: `The operator turns LiStatefulSets into pods. Before it adds, replaces or removes one, it asks the Application Cluster
Manager (ACM) that the set names; without an approval it does nothing but put back what is missing.

Without --acm-secret or --acm-tls-cert, connections to ACMs are not encrypted: keep them on one machine.`,
		Version:      buildinfo.Version(),
		SilenceUsage: true,
		Args:         cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			log := zap.New(zap.UseDevMode(o.developmentOutput), zap.StacktraceLevel(zapcore.PanicLevel))
			ctrl.SetLogger(log)
			return run(c.Context(), log, o)
		},
	}
	f := c.Flags()
	f.StringArrayVar(&o.acms, "acm", nil, `an ACM as name=address, repeatable; a set names one in spec.acm ("default" if it does not)`)
	f.StringVar(&o.acmSecret, "acm-secret", "", "keep a certificate in this Secret for the ACM behind the Service of the same name, and speak TLS with it (default: none)")
	f.StringArrayVar(&o.acmHosts, "acm-host", nil, "a further name or IP address of that ACM, repeatable (default: only the Service)")
	f.StringVar(&o.acmAccount, "acm-account", "assent-acm", "the ACM's ServiceAccount in the operator's namespace, which is allowed to read what Policies name")
	f.StringVar(&o.askSecret, "ask-secret", "", "keep a certificate in this Secret with which people may read from that ACM (default: none)")
	f.StringVar(&o.acmTLS.Certificate, "acm-tls-cert", "", "file with the certificate (PEM) to show to all ACMs, in place of --acm-secret; rotated files count from the next connection on")
	f.StringVar(&o.acmTLS.Key, "acm-tls-key", "", "file with its key")
	f.StringVar(&o.acmTLS.CA, "acm-tls-ca", "", "file with the CAs that sign the ACMs' certificates")
	c.MarkFlagsRequiredTogether("acm-tls-cert", "acm-tls-key", "acm-tls-ca")
	f.StringVar(&o.cluster, "cluster", "default", "name of this cluster, as ACMs and policies know it")
	f.StringVar(&o.namespace, "namespace", "", "only look at this namespace (default: all)")
	f.StringArrayVar(&o.guardKinds, "guard-kind", nil, "a kind besides StatefulSet that the label assent.dev/policy guards, as Kind.group, repeatable")
	f.BoolVar(&o.leaderElect, "leader-elect", false, "of several replicas, let one act")
	f.StringVar(&o.leaderNamespace, "leader-election-namespace", "assent-system", "the operator's own namespace, of the leader's Lease and the Secrets with certificates")
	f.StringVar(&o.metricsAddress, "metrics-bind-address", ":8080", `address for Prometheus metrics ("0": none)`)
	f.StringVar(&o.healthAddress, "health-probe-bind-address", ":8081", `address for /healthz and /readyz ("0": none)`)
	f.StringVar(&o.webhookAddress, "webhook-bind-address", "0", `address for the API server's questions, such as :9443 ("0": none)`)
	f.StringArrayVar(&o.webhookHosts, "webhook-host", nil, "a further name or IP address under which the API server reaches them, repeatable (default: only the Service)")
	f.StringVar(&o.webhookName, "webhook-name", certificate.Configuration, "the name that the webhooks' configurations, Service and Secret have in common")
	f.StringVar(&o.webhookClientCA, "webhook-client-ca", "", "file with the CAs of the API server's client certificate, which calls then need beside their token (default: none)")
	f.StringVar(&o.webhookClientName, "webhook-client-name", "", "the common name in that certificate")
	c.MarkFlagsRequiredTogether("webhook-client-ca", "webhook-client-name")
	f.StringVar(&o.pprofAddress, "pprof-bind-address", "", "address for Go's profiles, which show memory: keep it private (default: none)")
	f.DurationVar(&o.evaluateTimeout, "evaluate-timeout", 2*time.Second, "how long to wait for an ACM's answer")
	f.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig file (default: $KUBECONFIG, else the pod's service account)")
	f.BoolVar(&o.developmentOutput, "log-for-people", false, "log lines for people, not JSON")
	return c, o
}

// addresses reads --acm.
func (o *options) addresses() (map[string]string, error) {
	out := map[string]string{}
	for _, entry := range o.acms {
		name, address, ok := strings.Cut(entry, "=")
		if !ok || name == "" || address == "" {
			return nil, fmt.Errorf("--acm %q: want name=address, for example default=dns:///assent-acm.assent-system:50051", entry)
		}
		if _, twice := out[name]; twice {
			return nil, fmt.Errorf("--acm %q: %q is given twice", entry, name)
		}
		out[name] = address
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("--acm: give at least one, for example --acm default=dns:///assent-acm.assent-system:50051")
	}
	return out, nil
}

// check refuses what cannot work.
func (o *options) check() error {
	if o.evaluateTimeout < 100*time.Millisecond || o.evaluateTimeout > 30*time.Second {
		return fmt.Errorf("--evaluate-timeout %s: want 100ms to 30s", o.evaluateTimeout)
	}
	if o.acmSecret == "" && (o.askSecret != "" || len(o.acmHosts) > 0) {
		return fmt.Errorf("--ask-secret and --acm-host: needs --acm-secret, for example --acm-secret assent-acm")
	}
	if o.leaderElect && o.leaderNamespace == "" {
		return fmt.Errorf("--leader-election-namespace: needed with --leader-elect")
	}
	if o.webhookAddress != "0" {
		_, _, err := o.webhookListener()
		return err
	}
	return nil
}
