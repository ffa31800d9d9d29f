package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"
)

const rightsFile = "config/rbac/rights.yaml"

// sizes are in ascending order. Each has the features of those before it.
var sizes = []string{"trial", "guard", "full"}

// Where a rule applies. rights.yaml explains each.
const (
	inServedNamespaces = ""
	inCluster          = "cluster"
	inOwnNamespace     = "own"
)

type rights struct {
	Operator []feature `json:"operator"`
	ACM      []feature `json:"acm"`
}

type feature struct {
	Name    string `json:"feature"`
	Size    string `json:"size"`
	Purpose string `json:"purpose"`
	Rules   []rule `json:"rules"`
}

type rule struct {
	rbacv1.PolicyRule `json:",inline"`
	Where             string `json:"where"`
}

func (f feature) isIn(size string) bool {
	return slices.Index(sizes, f.Size) <= slices.Index(sizes, size)
}

func readRights(root string) (rights, error) {
	text, err := os.ReadFile(filepath.Join(root, rightsFile))
	if err != nil {
		return rights{}, err
	}
	r, err := parseRights(text)
	if err != nil {
		return rights{}, fmt.Errorf("%s: %w", rightsFile, err)
	}
	return r, nil
}

func parseRights(text []byte) (rights, error) {
	var r rights
	if err := yaml.UnmarshalStrict(text, &r); err != nil {
		return r, err
	}
	for _, f := range r.Operator {
		if err := f.validate(sizes, inServedNamespaces, inCluster, inOwnNamespace); err != nil {
			return r, err
		}
	}
	for _, f := range r.ACM {
		if err := f.validate(sizes[:1], inCluster); err != nil {
			return r, err
		}
	}
	return r, nil
}

func (f feature) validate(allowedSizes []string, places ...string) error {
	if !slices.Contains(allowedSizes, f.Size) {
		return fmt.Errorf("feature %q: size is %q, want one of %q", f.Name, f.Size, allowedSizes)
	}
	for _, r := range f.Rules {
		if !slices.Contains(places, r.Where) {
			return fmt.Errorf("feature %q: where is %q, want one of %q", f.Name, r.Where, places)
		}
		// The sizes patch only ClusterRoles.
		if r.Where == inOwnNamespace && f.Size != sizes[0] {
			return fmt.Errorf("feature %q: a right in Assent's own namespace needs the size %s", f.Name, sizes[0])
		}
	}
	return nil
}

// readComponents returns the rights that components add.
func readComponents(root string) ([]feature, error) {
	rebuild, errRebuild := readComponent(root, "rebuild", "Rebuilds", "[Give a member new disks](../nodes/replace-a-disk.md)")
	surge, errSurge := readComponent(root, "surge", "Second instances", "[Drain a single instance of CloudNativePG](../nodes/single-instances.md)")
	return []feature{rebuild, surge}, errors.Join(errRebuild, errSurge)
}

// readComponent reads a component's ClusterRole, which is the first object of its file.
func readComponent(root, component, name, purpose string) (feature, error) {
	file := filepath.Join(root, "config", "components", component, "rbac.yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		return feature{}, err
	}
	first, _, _ := strings.Cut(string(text), "\n---\n")
	var role rbacv1.ClusterRole
	if err := yaml.UnmarshalStrict([]byte(first), &role); err != nil {
		return feature{}, fmt.Errorf("%s: %w", file, err)
	}
	f := feature{Name: name, Size: "full", Purpose: purpose + ". Only with the component or Helm value `" + component + "`."}
	for _, r := range role.Rules {
		f.Rules = append(f.Rules, rule{PolicyRule: r, Where: inCluster})
	}
	return f, nil
}
