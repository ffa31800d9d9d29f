package main

import (
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/cache"
)

// watchedNamespaces returns the namespaces of the caches, or nil for all.
func (o *options) watchedNamespaces() map[string]cache.Config {
	if o.namespace != "" {
		return map[string]cache.Config{o.namespace: {}}
	}
	if len(o.excludedNamespaces) == 0 {
		return nil
	}
	var others []fields.Selector
	for _, name := range o.excludedNamespaces {
		others = append(others, fields.OneTermNotEqualSelector("metadata.namespace", name))
	}
	return map[string]cache.Config{cache.AllNamespaces: {FieldSelector: fields.AndSelectors(others...)}}
}

func (o *options) checkExcludedNamespaces() error {
	if o.namespace != "" && len(o.excludedNamespaces) > 0 {
		return errors.New("--exclude-namespaces: --namespace excludes all others already; give only one of the two")
	}
	for _, name := range o.excludedNamespaces {
		if len(validation.IsDNS1123Label(name)) > 0 {
			return fmt.Errorf("--exclude-namespaces: %.80q is no name of a namespace; write whole names with commas between them, such as kube-system,monitoring", name)
		}
	}
	return nil
}
