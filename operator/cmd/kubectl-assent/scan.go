package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/screen"
)

func (p *plugin) scan() *cobra.Command {
	var all bool
	var from filenames
	cmd := &cobra.Command{
		Use: "scan", Short: "List StatefulSets and other pods with PVCs: their system, what protects them in a drain, and the command that guards them",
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
	r := &reporting{plugin: p}
	r.formatFlag(cmd)
	cmd.Flags().BoolVarP(&all, "all-namespaces", "A", false, "scan all namespaces")
	from.flags(cmd, "scan files, folders or URLs in place of a cluster; - is standard input")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := r.checkFormat(); err != nil {
			return err
		}
		if all && len(from.names) > 0 {
			return errors.New("-A is for a cluster; leave it out with -f")
		}
		made, _, err := p.scanned(cmd, from, all, scan.Wish{})
		if err != nil {
			return err
		}
		made.SortByRisk()
		return show(r, made, report.Done, screen.Scan)
	}
	return cmd
}

// scanned scans the files if there are any, else the cluster.
func (p *plugin) scanned(cmd *cobra.Command, from filenames, everywhere bool, wish scan.Wish) (*scan.Report, scan.Systems, error) {
	systems, err := scan.Shipped()
	if err != nil {
		return nil, nil, err
	}
	in, err := p.toScan(cmd.Context(), from, everywhere)
	if err != nil {
		return nil, nil, err
	}
	return scan.Make(in, systems, p.shell(cmd), wish), systems, nil
}

func (p *plugin) toScan(ctx context.Context, from filenames, everywhere bool) (scan.Input, error) {
	if len(from.names) == 0 {
		conn, err := p.connect()
		if err != nil {
			return scan.Input{}, err
		}
		return scan.Read(ctx, conn, conn.namespace, everywhere)
	}
	manifests, err := from.objects(ctx, p.in, slices.Collect(maps.Keys(scan.Kinds)))
	if err != nil {
		return scan.Input{}, err
	}
	if !slices.ContainsFunc(manifests, func(m *unstructured.Unstructured) bool { return m.GetKind() == "StatefulSet" }) {
		return scan.Input{}, fmt.Errorf("-f %s: has no StatefulSet; give what helm template or kustomize build prints", strings.Join(from.names, ","))
	}
	namespace, _, err := p.loaded().Namespace()
	if err != nil { // files need no kubeconfig
		namespace = "default"
	}
	return scan.Of(lastOfEach(manifests, namespace), namespace)
}
