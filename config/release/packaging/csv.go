package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"
)

const (
	// userKind and policyKind are the CRDs that people write.
	userKind   = "LiStatefulSet"
	policyKind = "Policy"

	description = summary + `. Before a pod goes, the operator asks a Rego policy, which knows who leads, who votes and who has caught up.

**Apply prerequisites.yaml of this version first, and install into the namespace assent-system.** That file has the admission
policies, the webhooks and the Secrets. The pods do not start without it.
`
)

type fields = map[string]any

// withClusterServiceVersion replaces Deployments, service accounts and their cluster-wide rights by a
// ClusterServiceVersion, from which OLM recreates them.
//
// Roles and RoleBindings stay manifests. OLM would grant spec.install.spec.permissions in every namespace, and with
// them the right to write every Lease of the cluster.
func withClusterServiceVersion(root string, objects []*object, o Options) ([]*object, error) {
	permissions, objects, err := takeClusterPermissions(objects)
	if err != nil {
		return nil, err
	}
	var deployments []fields
	var manifests []*object
	for _, each := range objects {
		if each.GetKind() == "Deployment" {
			deployments = append(deployments, fields{"name": each.GetName(), "label": each.GetLabels(), "spec": each.Object["spec"]})
		} else {
			manifests = append(manifests, each)
		}
	}
	owned, internal, err := ownedCRDs(objects)
	if err != nil {
		return nil, err
	}
	examples, err := almExamples(root)
	if err != nil {
		return nil, err
	}
	operator := o.Repository + "/operator:" + o.Tag
	return append(manifests, &object{Object: fields{
		"apiVersion": "operators.coreos.com/v1alpha1",
		"kind":       "ClusterServiceVersion",
		"metadata": fields{
			"name":   "assent.v" + strings.ToLower(o.plainVersion()),
			"labels": fields{versionLabel: o.Version},
			"annotations": fields{
				// The next level, Seamless Upgrades, needs a test in which OLM upgrades the operator.
				"capabilities":   "Basic Install",
				"categories":     "Database",
				"description":    summary,
				"containerImage": operator,
				"alm-examples":   examples,
				"olm.skipRange":  "<" + o.plainVersion(),

				"operatorframework.io/suggested-namespace":        "assent-system",
				"operators.operatorframework.io/internal-objects": `["` + strings.Join(internal, `","`) + `"]`,
			},
		},
		"spec": fields{
			"displayName":    "Assent",
			"description":    description,
			"provider":       fields{"name": "Assent"},
			"version":        o.plainVersion(),
			"maturity":       "alpha",
			"minKubeVersion": oldestVersion,
			"relatedImages":  []fields{{"name": "operator", "image": operator}, {"name": "acm", "image": o.Repository + "/acm:" + o.Tag}},
			"installModes": []fields{
				{"type": "AllNamespaces", "supported": true}, {"type": "OwnNamespace", "supported": false},
				{"type": "SingleNamespace", "supported": false}, {"type": "MultiNamespace", "supported": false},
			},
			"customresourcedefinitions": fields{"owned": owned},
			"install":                   fields{"strategy": "deployment", "spec": fields{"deployments": deployments, "clusterPermissions": permissions}},
		},
	}}), nil
}

// takeClusterPermissions returns the rules of each ClusterRole that is bound to a service account, and the objects without these roles,
// bindings and accounts.
func takeClusterPermissions(objects []*object) (permissions []fields, remaining []*object, err error) {
	find := func(kind, name string) int {
		return slices.IndexFunc(objects, func(o *object) bool { return o.GetKind() == kind && o.GetName() == name })
	}
	taken := map[int]bool{}
	for i, each := range objects {
		if each.GetKind() != "ClusterRoleBinding" {
			continue
		}
		var binding rbacv1.ClusterRoleBinding
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(each.Object, &binding); err != nil {
			return nil, nil, fmt.Errorf("reading ClusterRoleBinding %s: %w", each.GetName(), err)
		}
		for _, subject := range binding.Subjects {
			role := find("ClusterRole", binding.RoleRef.Name)
			account := find(subject.Kind, subject.Name)
			if role < 0 || account < 0 {
				return nil, nil, fmt.Errorf("ClusterRoleBinding %s binds %s to %s: for OLM, both have to be in config/", binding.Name, binding.RoleRef.Name, subject.Name)
			}
			permissions = append(permissions, fields{"serviceAccountName": subject.Name, "rules": objects[role].Object["rules"]})
			taken[i] = true
			taken[role] = true
			taken[account] = true
		}
	}
	for i, each := range objects {
		if !taken[i] {
			remaining = append(remaining, each)
		}
	}
	return permissions, remaining, nil
}

// ownedCRDs describes the CRDs, and names those that a catalog should not offer to people.
func ownedCRDs(objects []*object) (owned []fields, internal []string, err error) {
	for _, each := range objects {
		if each.GetKind() != "CustomResourceDefinition" {
			continue
		}
		var crd apiextensionsv1.CustomResourceDefinition
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(each.Object, &crd); err != nil {
			return nil, nil, fmt.Errorf("reading CustomResourceDefinition %s: %w", each.GetName(), err)
		}
		kind := crd.Spec.Names.Kind
		for _, v := range crd.Spec.Versions {
			owned = append(owned, fields{
				"name": crd.Name, "version": v.Name, "kind": kind, "displayName": kind, "description": v.Schema.OpenAPIV3Schema.Description,
			})
		}
		if kind != userKind && kind != policyKind {
			internal = append(internal, crd.Name)
		}
	}
	return owned, internal, nil
}

// almExamples returns the set of config/samples/default.yaml and a Policy, as the JSON list that catalogs show.
func almExamples(root string) (string, error) {
	path := filepath.Join(root, "config", "samples", "default.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		var sample fields
		if err := yaml.Unmarshal([]byte(document), &sample); err != nil {
			return "", fmt.Errorf("reading %s: %w", path, err)
		}
		if sample["kind"] == userKind {
			policy := fields{"apiVersion": sample["apiVersion"], "kind": policyKind, "metadata": fields{"name": "orders"}, "spec": fields{"extends": "default"}}
			list, err := json.Marshal([]fields{sample, policy})
			return string(list), err
		}
	}
	return "", fmt.Errorf("%s has no %s to show as the example", path, userKind)
}
