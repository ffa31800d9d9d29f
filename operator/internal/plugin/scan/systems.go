package scan

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/bundles"
	"assent.dev/assent/operator/api/connection"
)

// System is a shipped bundle that knows a database.
type System struct {
	// Policy is the bundle's name in a label.
	Policy string
	*connection.Hints
	// hasQuorum is true if the bundle keeps a majority.
	hasQuorum bool
	// goesByZone is true if a set's atOnce lifts the bundle's budget.
	goesByZone bool
	// mayHoldPermanently is true if the bundle can hold two members permanently.
	mayHoldPermanently bool
	// declaresRejoin is true if the bundle says whether a member with empty volumes rejoins.
	declaresRejoin bool
	// plain is true for a primary with replicas: the bundle applies where the other bundles of its image do not.
	plain bool
}

// Systems are those that a scan tells apart.
type Systems []*System

// Shipped reads the bundles that are built into the binary.
func Shipped() (Systems, error) {
	folders, err := fs.ReadDir(bundles.Files(), ".")
	if err != nil {
		return nil, err
	}
	var all Systems
	for _, folder := range folders {
		var manifest struct {
			Metadata struct {
				Assent struct{ Connection *connection.Hints }
			}
		}
		var data struct {
			Apps map[string]struct {
				Config struct{ Checks map[string]any }
			}
		}
		if err := errors.Join(decodeBundleFile(folder.Name(), ".manifest", &manifest), decodeBundleFile(folder.Name(), "data.json", &data)); err != nil {
			return nil, fmt.Errorf("reading the built-in bundle %s: %w", folder.Name(), err)
		}
		s := &System{Policy: strings.ReplaceAll(folder.Name(), "-", "_"), Hints: manifest.Metadata.Assent.Connection}
		if s.Hints == nil {
			continue
		}
		checks := data.Apps[s.Policy].Config.Checks
		quorum := checks["quorum"]
		s.hasQuorum = quorum != nil && quorum != false
		caps, _ := checks["budget"].(map[string]any)
		limits, _ := caps["application"].(map[string]any)
		s.goesByZone = limits["at_once"] == true
		restart, _ := checks["restart"].(map[string]any)
		s.mayHoldPermanently = restart["final"] != nil
		guard, _ := checks["guard"].(map[string]any)
		s.declaresRejoin = guard["rejoins_empty"] != nil
		all = append(all, s)
	}
	catalog := all.catalog()
	for _, s := range all {
		s.plain = catalog.IsPlain(s.Policy)
	}
	return all, nil
}

func decodeBundleFile(folder, file string, into any) error {
	text, err := fs.ReadFile(bundles.Files(), path.Join(folder, file))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func (all Systems) catalog() connection.Catalog {
	catalog := connection.Catalog{}
	for _, s := range all {
		catalog[s.Policy] = s.Hints
	}
	return catalog
}

// Named returns the system of a shipped policy, or nil.
func (all Systems) Named(policy string) *System {
	if at := slices.IndexFunc(all, func(s *System) bool { return s.Policy == policy }); at >= 0 {
		return all[at]
	}
	return nil
}

// GoesOneByOne reports whether the bundle is a shipped one that atOnce does not speed up.
func (all Systems) GoesOneByOne(bundle string) bool {
	s := all.Named(bundle)
	return s != nil && !s.goesByZone
}

// recognizeSystem returns the system that a pod runs, or nil.
func (all Systems) recognizeSystem(spec *corev1.PodSpec) *System {
	return all.Named(all.catalog().Recognize(spec))
}
