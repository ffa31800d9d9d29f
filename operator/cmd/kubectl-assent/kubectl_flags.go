package main

import (
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/tools/clientcmd"
)

// Without a kubeconfig, cli-runtime tries localhost:8080. It does so in a pod too, once a flag such as --as is given.
// Without that default, the plugin uses the pod's service account, or says that the kubeconfig is missing.
func init() {
	clientcmd.ClusterDefaults.Server = ""
}

// listedFlags are those of kubectl's flags that the help lists. The others would bury each command's own flags.
var listedFlags = map[string]string{
	"kubeconfig": "kubeconfig file (default: as kubectl)",
	"context":    "context of the kubeconfig (default: its current one)",
	"namespace":  "namespace (default: the context's)",
	"as":         "user to impersonate; kubectl's --as-group, --cluster, --user and similar flags work too",
}

// secretFlags may hold a credential. People paste reports into tickets, so no suggested command repeats them.
var secretFlags = []string{"token", "proxy-url"}

// addClusterFlags gives all commands the flags with which kubectl selects a cluster and a user.
func (p *plugin) addClusterFlags(root *cobra.Command) {
	p.kubectl = genericclioptions.NewConfigFlags(false)
	p.kubectl.TLSServerName = nil // ours names the ACM's certificate
	p.kubectl.Timeout = nil       // ours has a default, and is not passed on to a drain
	flags := root.PersistentFlags()
	p.kubectl.AddFlags(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		usage, isListed := listedFlags[f.Name]
		f.Usage = usage
		f.Hidden = !isListed
	})
	p.requestTimeout = time.Minute
	flags.Var((*timeoutFlag)(&p.requestTimeout), "request-timeout", "timeout of one request to the API server; 0 for no limit")
	completeFlag(root, "kubeconfig", completeFiles)
	completeFlag(root, "context", p.completeContexts)
	completeFlag(root, "namespace", p.completeNames("", namespaces))
}

// timeoutFlag is a duration. As in kubectl, a number without a unit is seconds.
type timeoutFlag time.Duration

func (f *timeoutFlag) Set(text string) error {
	timeout, err := clientcmd.ParseTimeout(text)
	*f = timeoutFlag(timeout)
	return err
}

func (f *timeoutFlag) String() string { return time.Duration(*f).String() }

func (*timeoutFlag) Type() string { return "duration" }

// givenKubectlFlags returns the arguments with which kubectl reaches the same cluster as the same user, apart from the flags in except.
func givenKubectlFlags(cmd *cobra.Command, except ...string) []string {
	var arguments []string
	cmd.Root().PersistentFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Changed || f.Name == "namespace" || f.Name == "request-timeout" || slices.Contains(except, f.Name) {
			return
		}
		values := []string{f.Value.String()}
		if repeated, isRepeatable := f.Value.(pflag.SliceValue); isRepeatable {
			values = repeated.GetSlice()
		}
		for _, value := range values {
			arguments = append(arguments, "--"+f.Name+"="+value)
		}
	})
	return arguments
}
