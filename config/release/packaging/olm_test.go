//go:build integration && release

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// asOLM imitates what OLM makes of the bundle in an OperatorGroup for all namespaces. The rules are from
// operator-lifecycle-manager:
//
//	resolver/steps.go, catalog/operator.go  Each manifest is created, a namespaced one in the Subscription's namespace.
//	resolver/rbac.go                        Permissions become accounts, and roles and bindings with generated names.
//	install/deployment.go                   A Deployment has the name, the labels and the spec of its entry.
//	olm/operatorgroup.go                    Namespaced permissions count everywhere. Each owned kind adds to admin, edit and view.
func (s *shell) asOLM() (installed, addedRoles []*object) {
	const namespace = "assent-system"
	// The kinds of operator-registry's supported_resources.go that a plain cluster has, and whether they are namespaced.
	supported := map[string]bool{
		"ClusterServiceVersion": true, "CustomResourceDefinition": false, "ClusterRole": false, "ClusterRoleBinding": false, "PriorityClass": false,
		"Service": true, "ServiceAccount": true, "Role": true, "RoleBinding": true, "Secret": true, "ConfigMap": true,
		"PodDisruptionBudget": true, "NetworkPolicy": true,
	}
	var csv *object
	for _, o := range s.objects("for file in bin/packages/olm/manifests/*; do echo ---; cat $file; done") {
		require.Contains(s.t, supported, o.GetKind())
		if supported[o.GetKind()] {
			o.SetNamespace(namespace)
		}
		if o.GetKind() == "ClusterServiceVersion" {
			csv = o
		} else {
			installed = append(installed, o)
		}
	}
	entries := func(path ...string) (all []fields) {
		list, _, err := unstructured.NestedSlice(csv.Object, append([]string{"spec"}, path...)...)
		require.NoError(s.t, err)
		for _, entry := range list {
			all = append(all, entry.(fields))
		}
		return all
	}
	require.Empty(s.t, entries("webhookdefinitions"), "not imitated")
	const rbac = "rbac.authorization.k8s.io/v1"
	for _, d := range entries("install", "spec", "deployments") {
		installed = append(installed, &object{Object: fields{
			"apiVersion": "apps/v1", "kind": "Deployment", "metadata": fields{"name": d["name"], "namespace": namespace, "labels": d["label"]}, "spec": d["spec"],
		}})
	}
	for i, p := range append(entries("install", "spec", "clusterPermissions"), entries("install", "spec", "permissions")...) {
		account, name := p["serviceAccountName"], fmt.Sprintf("%s-%d", csv.GetName(), i)
		installed = append(installed,
			&object{Object: fields{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": fields{"name": account, "namespace": namespace}}},
			&object{Object: fields{"apiVersion": rbac, "kind": "ClusterRole", "metadata": fields{"name": name}, "rules": p["rules"]}},
			&object{Object: fields{
				"apiVersion": rbac, "kind": "ClusterRoleBinding", "metadata": fields{"name": name}, "roleRef": fields{"kind": "ClusterRole", "name": name},
				"subjects": []any{fields{"kind": "ServiceAccount", "name": account, "namespace": namespace}},
			}})
	}
	for _, owned := range entries("customresourcedefinitions", "owned") {
		resource, group, _ := strings.Cut(owned["name"].(string), ".")
		for role, verbs := range map[string][]string{"admin": {"*"}, "edit": {"create", "update", "patch", "delete"}, "view": {"get", "list", "watch"}} {
			addedRoles = append(addedRoles, &object{Object: fields{
				"apiVersion": rbac, "kind": "ClusterRole",
				"metadata": fields{"name": resource + "-" + role, "labels": fields{"rbac.authorization.k8s.io/aggregate-to-" + role: "true"}},
				"rules":    []fields{{"apiGroups": []string{group}, "resources": []string{resource}, "verbs": verbs}},
			}})
		}
	}
	return installed, addedRoles
}

// withAccountNames names each account's cluster-wide role and binding after the account, and drops what OLM leaves out of them.
func withAccountNames(objects []*object) []*object {
	accounts := map[string]string{}
	for _, o := range objects {
		if o.GetKind() == "ClusterRoleBinding" {
			accounts[o.Object["roleRef"].(fields)["name"].(string)] = o.Object["subjects"].([]any)[0].(fields)["name"].(string)
			delete(o.Object, "roleRef")
		}
	}
	for _, o := range objects {
		if account := accounts[o.GetName()]; account != "" && strings.HasPrefix(o.GetKind(), "ClusterRole") {
			o.Object["metadata"] = fields{"name": account}
		}
		if o.GetKind() == "ServiceAccount" {
			o.SetLabels(nil)
		}
	}
	return objects
}

func TestOLMBundleAndPrerequisitesHaveWhatKubectlBuilds(t *testing.T) {
	s := newShell(t).withPackages()
	installed, _ := s.asOLM()
	require.Equal(t, installed, without(installed, "Secret"), "an upgrade would empty it")
	// TestOLMInstalls shows what config/guards/olm adds and changes.
	onlyForOLM := func(o *object) bool {
		return strings.HasPrefix(o.GetName(), "assent-olm-") || o.GetName() == "assent-override"
	}
	have := append(s.objects("cat bin/packages/olm/prerequisites.yaml"), installed...)
	requireSame(t, withAccountNames(slices.DeleteFunc(s.built(), onlyForOLM)), withAccountNames(slices.DeleteFunc(have, onlyForOLM)))

	require.Equal(t, s.must("sed -n 's/^  //; s/: /=/p' bin/packages/olm/metadata/annotations.yaml"),
		s.must("sed -n 's/^LABEL //p' bin/packages/olm/bundle.Dockerfile"))
}
