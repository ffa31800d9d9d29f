package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/screen"
)

func (p *plugin) scanCommand() *cobra.Command {
	var all bool
	var from filenames
	cmd := &cobra.Command{
		Use: "scan", Short: "List stateful applications, their risks in a drain, and the commands that guard them",
		Long: "List StatefulSets and other pods with PVCs: their system, which belong together, what protects them in a drain, and the command that guards them.\n" +
			"It works before Assent is installed, changes nothing, and reads no Secret.",
		Example: "  kubectl assent scan\n  kubectl assent scan -A\n  kubectl assent scan -f rendered.yaml",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("want no name; choose with -n NAMESPACE, -A or -f FILE; got %.80q", args)
			}
			return nil
		},
	}
	r := &reportRun{plugin: p}
	r.addFormatFlag(cmd)
	cmd.Flags().BoolVarP(&all, "all-namespaces", "A", false, "scan all namespaces")
	from.addFlags(cmd, "scan files, folders or URLs in place of a cluster; - is standard input")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := r.checkFormat(); err != nil {
			return err
		}
		if all && len(from.names) > 0 {
			return errors.New("-A is for a cluster; leave it out with -f")
		}
		scanned, _, err := p.runScan(cmd, from, all, scan.Request{})
		if err != nil {
			return err
		}
		scanned.SortByRisk()
		return printReport(r, scanned, report.Done, screen.Scan)
	}
	return cmd
}

// runScan scans the files if -f names any, and otherwise the cluster.
func (p *plugin) runScan(cmd *cobra.Command, from filenames, allNamespaces bool, request scan.Request) (*scan.Report, scan.Systems, error) {
	systems, err := scan.Shipped()
	if err != nil {
		return nil, nil, err
	}
	in, err := p.readScanInput(cmd.Context(), from, allNamespaces)
	if err != nil {
		return nil, nil, err
	}
	return scan.Make(in, systems, p.userShell(cmd), request), systems, nil
}

// readScanInput reads the objects to scan from the files if -f names any, and otherwise from the cluster.
func (p *plugin) readScanInput(ctx context.Context, from filenames, allNamespaces bool) (scan.Input, error) {
	if len(from.names) == 0 {
		conn, err := p.connect()
		if err != nil {
			return scan.Input{}, err
		}
		return scan.Read(ctx, conn, kube.Probes(conn), conn.namespace, allNamespaces)
	}
	manifests, err := from.readObjects(scan.ReadsKind)
	if err != nil {
		return scan.Input{}, err
	}
	namespace, _, err := p.kubectl.ToRawKubeConfigLoader().Namespace()
	if err != nil { // files need no kubeconfig
		namespace = "default"
	}
	in, err := scan.FromManifests(lastOfEach(manifests, namespace), namespace)
	hasStatefulSet := slices.ContainsFunc(manifests, func(m *unstructured.Unstructured) bool { return m.GroupVersionKind() == workload.StatefulSetKind })
	if err == nil && !hasStatefulSet && len(in.CustomResources) == 0 {
		return in, fmt.Errorf("-f %s: has no StatefulSet; give what helm template or kustomize build prints", strings.Join(from.names, ","))
	}
	return in, err
}
