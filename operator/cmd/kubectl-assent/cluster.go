package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const systemNamespace = "assent-system"

// cluster holds the flags that select the cluster and the ACM.
type cluster struct {
	kubectl        *genericclioptions.ConfigFlags
	requestTimeout time.Duration
	acm            inspect.Options
	warnings       warningLog
}

// addACMFlags adds the flags of a command that calls the ACM.
func (c *cluster) addACMFlags(cmd *cobra.Command) {
	f, o := cmd.Flags(), &c.acm
	f.StringVar(&o.Address, "acm", "", "HOST:PORT of the ACM (default: $ASSENT_ACM, else a port-forward to one of its pods, else through the operator)")
	f.StringVar(&o.Namespace, "acm-namespace", systemNamespace, "namespace of the ACM's pods")
	f.StringVar(&o.Cluster, "acm-cluster", "", "the operator's --cluster (default: the one that the ACM knows)")
	f.DurationVar(&o.Timeout, "acm-timeout", 10*time.Second, "timeout of one request to the ACM")
	f.StringVar(&o.TLS.Certificate, "tls-cert", "", "file with your certificate (PEM), for an ACM with TLS")
	f.StringVar(&o.TLS.Key, "tls-key", "", "file with the private key for --tls-cert")
	f.StringVar(&o.TLS.CA, "tls-ca", "", "file with the CAs that sign the ACM's certificate")
	f.StringVar(&o.ServerName, "tls-server-name", "", "name in the ACM's certificate (default: the host of --acm, else assent-acm.NAMESPACE.svc)")
	for _, name := range []string{"tls-cert", "tls-key", "tls-ca"} {
		completeFlag(cmd, name, completeFiles)
	}
}

// connection is a client, and the namespace from -n or the kubeconfig.
type connection struct {
	client.Client
	config    *rest.Config
	namespace string
}

func (c *cluster) connect() (connection, error) {
	kubeconfig := c.kubectl.ToRawKubeConfigLoader()
	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return connection{}, fmt.Errorf("reading the kubeconfig (--kubeconfig, --context, --cluster, --user, --as): %w", err)
	}
	namespace, _, err := kubeconfig.Namespace()
	if err != nil {
		return connection{}, fmt.Errorf("reading the kubeconfig's namespace: %w", err)
	}
	config.QPS = -1 // the API server limits the rate itself
	config.WarningHandler = &c.warnings
	config.Timeout = c.requestTimeout
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return connection{}, err
	}
	apiClient, err := client.New(config, client.Options{Scheme: scheme})
	return connection{apiClient, config, namespace}, err
}

func (c *cluster) openACM(conn connection) (*inspect.Client, error) {
	o := c.acm
	if o.Timeout <= 0 {
		return nil, fmt.Errorf("--acm-timeout: %s is not positive; write a duration such as 10s", o.Timeout)
	}
	o.Address = cmp.Or(o.Address, os.Getenv("ASSENT_ACM"))
	o.TLS = o.TLS.OrFromEnvironment()
	return inspect.Open(o, conn.config, conn.Client)
}

// userShell returns a Shell that repeats the user's flags in suggested commands, so that a copied command cannot reach another cluster.
func (c *cluster) userShell(cmd *cobra.Command) cause.Shell {
	s := cause.Shell{SystemNamespace: c.acm.Namespace, ClusterFlags: givenKubectlFlags(cmd, secretFlags...)}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch f.Name {
		case "acm", "acm-namespace", "acm-cluster", "tls-cert", "tls-key", "tls-ca", "tls-server-name":
			s.ACMFlags = append(s.ACMFlags, "--"+f.Name+"="+f.Value.String())
		}
	})
	return s
}

// warningLog prints each warning of the API server once, and stores it.
type warningLog struct {
	to io.Writer
	// skipped is the beginning of the warnings that are left out, or empty.
	skipped string
	mu      sync.Mutex
	seen    []string
}

// HandleWarningHeader prints and stores a new warning. client-go calls it.
func (w *warningLog) HandleWarningHeader(_ int, _, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isSkipped := w.skipped != "" && strings.HasPrefix(text, w.skipped)
	if text != "" && !isSkipped && !slices.Contains(w.seen, text) {
		w.seen = append(w.seen, text)
		fmt.Fprintln(w.to, "Warning:", text)
	}
}

func (w *warningLog) seenSoFar() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.seen)
}

// newSnapshot returns the reader for one report.
func (c connection) newSnapshot() *snapshot.Cluster {
	return &snapshot.Cluster{Client: c, Probes: kube.Probes(c)}
}

// installation returns the size and the namespaces of Assent's installation. It asks in the connection's namespace, and then in the others.
func (c connection) installation(ctx context.Context, others ...string) probe.Installation {
	return c.newSnapshot().Installation(ctx, append([]string{c.namespace}, others...)...)
}

// checkInstallation returns an error unless Assent serves the connection's namespace, and has the size that a feature needs.
func (c connection) checkInstallation(ctx context.Context, feature string, needs probe.Size, alternative string) error {
	installation := c.installation(ctx)
	return cmp.Or(installation.CheckNamespace(c.namespace), installation.CheckSize(feature, needs, alternative))
}
