package objects

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

const (
	maxLists         = 8
	maxSelectorBytes = 1024
)

var (
	listName   = regexp.MustCompile(`^[a-z][a-z0-9_]{0,62}$`)
	apiVersion = regexp.MustCompile(`^(v1|[a-z0-9][a-z0-9.-]{0,252}/[a-z][a-z0-9-]{0,62})$`)
)

// List is the settings of one list.
type List struct {
	APIVersion string `json:"api_version"`
	Resource   string `json:"resource"`
	Selector   string `json:"selector"`
	Name       string `json:"name"`
}

// query is a validated List, with one application's placeholders replaced.
type query struct {
	List
	// key is the list's name in the facts.
	key, namespace string
}

// parseQueries validates the settings, and returns the application's queries, sorted by key.
func parseQueries(settings map[string]any, a decision.ApplicationRef) ([]query, error) {
	var lists map[string]List
	if _, some := settings["port"]; some {
		return nil, errors.New("port: this collector asks the API server; remove it")
	}
	if err := collectorapi.Read(settings, &lists); err != nil {
		return nil, fmt.Errorf("%w; %s", err, example)
	}
	if len(lists) == 0 || len(lists) > maxLists {
		return nil, fmt.Errorf("want 1 to %d lists; %s", maxLists, example)
	}
	if len(content.IsDNS1123Label(a.Namespace)) > 0 {
		return nil, fmt.Errorf("%.80q is no name of a namespace", a.Namespace)
	}
	if len(content.IsLabelValue(a.Name)) > 0 { // it could change what a selector means
		return nil, fmt.Errorf("%.80q is no name of an application", a.Name)
	}
	var queries []query
	fill := strings.NewReplacer("{application}", a.Name, "{namespace}", a.Namespace).Replace
	for _, key := range slices.Sorted(maps.Keys(lists)) {
		if !listName.MatchString(key) || key == "unknown" {
			return nil, fmt.Errorf("%.80q: want a name of a-z, 0-9 and _ that begins with a letter, and is not unknown", key)
		}
		q := query{lists[key], key, a.Namespace}
		if len(q.Selector) > maxSelectorBytes {
			return nil, fmt.Errorf("%s.selector: want at most %d bytes", key, maxSelectorBytes)
		}
		q.Selector, q.Name = fill(q.Selector), fill(q.Name)
		if err := q.validate(); err != nil {
			return nil, fmt.Errorf("%s.%w", key, err)
		}
		queries = append(queries, q)
	}
	return queries, nil
}

const example = `a list is written as "backups": {"api_version": "batch/v1", "resource": "jobs", "selector": "app=backup"}`

// validate rejects invalid settings, Secrets, and anything that could lead out of the namespace's URL path.
func (l List) validate() error {
	_, err := labels.Parse(l.Selector)
	switch {
	case !apiVersion.MatchString(l.APIVersion):
		return fmt.Errorf("api_version: %.80q, want v1 or GROUP/VERSION, such as batch/v1", l.APIVersion)
	case len(content.IsDNS1123Label(l.Resource)) > 0:
		return fmt.Errorf("resource: %.80q, want a plural in lower case as kubectl api-resources prints it, such as jobs", l.Resource)
	case l.Resource == "secrets":
		return errors.New("resource: rules never see Secrets, since facts are logged and shown; use a ConfigMap")
	case err != nil:
		return fmt.Errorf("selector: want labels as for kubectl -l, such as app={application}: %w", err)
	case l.Name != "" && len(content.IsDNS1123Subdomain(l.Name)) > 0:
		return fmt.Errorf("name: %.80q, want the name of one object, such as {application}-backup", l.Name)
	}
	return nil
}

// listURL returns the URL of the list. It selects a single name by a field selector.
// So a missing object gives an empty list, and only a missing resource gives 404.
func (q query) listURL(server *url.URL, parameters url.Values) string {
	prefix := "apis"
	if q.APIVersion == "v1" {
		prefix = "api"
	}
	if q.Selector != "" {
		parameters.Set("labelSelector", q.Selector)
	}
	if q.Name != "" {
		parameters.Set("fieldSelector", "metadata.name="+q.Name)
	}
	return server.JoinPath(prefix, q.APIVersion, "namespaces", q.namespace, q.Resource).String() + "?" + parameters.Encode()
}

// qualifiedResource returns RESOURCE.GROUP, as kubectl create role takes it.
func (q query) qualifiedResource() string {
	return strings.TrimRight(q.Resource+"."+path.Dir(q.APIVersion), ".")
}

// Check refuses settings that are wrong for every application.
func Check(settings map[string]any) error {
	_, err := parseQueries(settings, decision.ApplicationRef{Namespace: "n", Name: "a"})
	return err
}

// Doubts returns no warnings, since Check rejects a misspelled placeholder.
func Doubts(map[string]any) []string { return nil }

// Raw returns which keys data.facts.raw.objects will have with these settings.
func Raw(settings map[string]any) *facts.Shape {
	return facts.ShapeOf(slices.Collect(maps.Keys(settings))...)
}
