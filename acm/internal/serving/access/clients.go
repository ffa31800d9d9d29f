// Package access decides which client may read or evaluate which applications, by the names in its certificate.
package access

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"sigs.k8s.io/yaml"
)

// Clients are the allowed clients, by a name in their certificate: a DNS name, a URI, an email address or the common name.
type Clients map[string]Client

// Client is what one client may ask about. Entries of the lists may be patterns as in path.Match, such as "team-a-*" or "*".
type Client struct {
	// Clusters are named as in the operator's flag --cluster.
	Clusters   []string `json:"clusters"`
	Namespaces []string `json:"namespaces"`
	// ReadOnly clients may inspect and preview. Only an operator needs to evaluate.
	ReadOnly bool `json:"read_only"`
}

const example = `want for example: {clients: {operator.prod: {clusters: [prod], namespaces: ["*"], read_only: false}}}`

// Parse reads the YAML or JSON of a file with one key, "clients". Unknown keys, bad patterns and empty lists are refused.
func Parse(text []byte) (Clients, error) {
	var file struct {
		Clients Clients `json:"clients"`
	}
	if err := yaml.UnmarshalStrict(text, &file); err != nil {
		return nil, fmt.Errorf("%w; %s", err, example)
	}
	if len(file.Clients) == 0 {
		return nil, errors.New("no clients; " + example)
	}
	for _, name := range slices.Sorted(maps.Keys(file.Clients)) {
		c := file.Clients[name]
		if err := checkPatterns(name, "clusters", c.Clusters); err != nil {
			return nil, err
		}
		if err := checkPatterns(name, "namespaces", c.Namespaces); err != nil {
			return nil, err
		}
	}
	return file.Clients, nil
}

// checkPatterns fails if a list in a client's entry is empty, or has a malformed pattern.
func checkPatterns(client, field string, patterns []string) error {
	if len(patterns) == 0 {
		return fmt.Errorf(`clients: %s: %s is empty; list names, or write ["*"] for all`, client, field)
	}
	for _, p := range patterns {
		if _, err := path.Match(p, ""); err != nil {
			return fmt.Errorf(`clients: %s: %s: %q is no pattern; want a name, "*" or the like of "team-a-*"`, client, field, p)
		}
	}
	return nil
}

// Check returns nil if one of a certificate's names may read the namespace. With evaluate, that name must not be read-only.
// The error names the client and the namespace, and says what to change.
func (c Clients) Check(names []string, cluster, namespace string, evaluate bool) error {
	var outOfScope, readOnly string
	for _, name := range names {
		client, ok := c[name]
		switch {
		case !ok: // this name has no entry
		case !matchesAny(client.Clusters, cluster) || !matchesAny(client.Namespaces, namespace):
			outOfScope = name
		case evaluate && client.ReadOnly:
			readOnly = name
		default:
			return nil
		}
	}
	where := fmt.Sprintf("namespace %q of cluster %q", namespace, cluster)
	switch {
	case readOnly != "":
		return fmt.Errorf("client %q may only read %s: remove read_only from its entry in the ACM's --clients file", readOnly, where)
	case outOfScope != "":
		return fmt.Errorf("client %q may not ask about %s: add them to its entry in the ACM's --clients file", outOfScope, where)
	}
	return fmt.Errorf("client %q may not ask about %s: no name of its certificate is in the ACM's --clients file; add an entry", names, where)
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		ok, err := path.Match(p, name)
		return ok && err == nil
	})
}
