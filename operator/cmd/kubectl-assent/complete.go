package main

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Kinds whose names are offered.
var (
	sets                = v1alpha1.GroupVersion.WithKind("LiStatefulSetList")
	statefulPods        = v1alpha1.GroupVersion.WithKind("StatefulPodList")
	operations          = v1alpha1.GroupVersion.WithKind("OperationList")
	revisions           = v1alpha1.GroupVersion.WithKind("RevisionList")
	statefulSets        = appsv1.SchemeGroupVersion.WithKind("StatefulSetList")
	controllerRevisions = appsv1.SchemeGroupVersion.WithKind("ControllerRevisionList")
	nodes               = corev1.SchemeGroupVersion.WithKind("NodeList")
	namespaces          = corev1.SchemeGroupVersion.WithKind("NamespaceList")
)

// completionTimeout is how long a shell may hang on one request.
const completionTimeout = 5 * time.Second

func complete(cmd *cobra.Command, flag string, f cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, f); err != nil {
		panic(err) // a misspelled flag fails every run
	}
}

func files(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

func firstArgument(f cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return f(cmd, args, typed)
	}
}

func matching(names []string, typed string) ([]string, cobra.ShellCompDirective) {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !strings.HasPrefix(name, typed) }), cobra.ShellCompDirectiveNoFileComp
}

// offer completes from the cluster. What cannot be read offers nothing: an error would land in the line that is being typed.
func (p *plugin) offer(find func(ctx context.Context, conn connection, args []string) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if !cmd.Flags().Changed("request-timeout") {
			p.requestTimeout = completionTimeout
		}
		conn, err := p.connect()
		if err != nil {
			return matching(nil, typed)
		}
		return matching(find(cmd.Context(), conn, args), typed)
	}
}

// names offers objects of these kinds. After a set's name it offers those of that set only.
func (p *plugin) names(prefix string, kinds ...schema.GroupVersionKind) cobra.CompletionFunc {
	return p.offer(func(ctx context.Context, conn connection, args []string) (names []string) {
		for _, kind := range kinds {
			list := &metav1.PartialObjectMetadataList{}
			list.SetGroupVersionKind(kind)
			if conn.List(ctx, list, client.InNamespace(conn.namespace)) != nil {
				continue
			}
			for i := range list.Items {
				o := &list.Items[i]
				owner := metav1.GetControllerOf(o)
				if len(args) == 0 || kind == namespaces || o.Labels[v1alpha1.LabelSet] == args[0] || owner != nil && owner.Name == args[0] {
					names = append(names, prefix+o.Name)
				}
			}
		}
		return names
	})
}

// subjects are what why explains.
func (p *plugin) subjects(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	prefix, _, _ := strings.Cut(typed, "/")
	kind, known := map[string]schema.GroupVersionKind{"pod": statefulPods, "op": operations, "operation": operations, "set": sets, "node": nodes}[prefix]
	if known && prefix != typed {
		return p.names(prefix+"/", kind)(cmd, args, typed)
	}
	return p.names("", statefulPods, operations, sets, nodes)(cmd, args, typed)
}

func (p *plugin) nodesAndZones(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	return p.offer(func(ctx context.Context, conn connection, _ []string) (names []string) {
		zones, err := (&snapshot.Cluster{Client: conn}).Zones(ctx)
		if err != nil {
			return nil
		}
		for node, zone := range zones {
			if names = append(names, node); zone != "" {
				names = append(names, "zone="+zone)
			}
		}
		return names
	})(cmd, args, typed)
}

// policies are those that the namespace's sets use. No call lists those of an ACM.
func (p *plugin) policies(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	return p.offer(func(ctx context.Context, conn connection, _ []string) []string {
		names, list := []string{"default"}, &v1alpha1.LiStatefulSetList{}
		if conn.List(ctx, list, client.InNamespace(conn.namespace)) == nil {
			for i := range list.Items {
				names = append(names, list.Items[i].Spec.Policy)
			}
		}
		return names
	})(cmd, args, typed)
}

func (p *plugin) contexts(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	config, err := p.loaded().RawConfig()
	if err != nil {
		return matching(nil, typed)
	}
	return matching(slices.Collect(maps.Keys(config.Contexts)), typed)
}
