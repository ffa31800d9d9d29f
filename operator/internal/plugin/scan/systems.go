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
		budget, _ := checks["budget"].(map[string]any)
		limits, _ := budget["application"].(map[string]any)
		s.goesByZone = limits["at_once"] == true
		restart, _ := checks["restart"].(map[string]any)
		s.mayHoldPermanently = restart["final"] != nil
		all = append(all, s)
	}
	for _, s := range all {
		s.plain = len(s.Signs) == 0 && slices.ContainsFunc(all, func(o *System) bool { return o != s && o.sharesImage(s) })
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

func (s *System) sharesImage(other *System) bool {
	return slices.ContainsFunc(s.Images, func(image string) bool { return slices.Contains(other.Images, image) })
}

// Named returns the system of a shipped policy, or nil.
func (all Systems) Named(policy string) *System {
	if at := slices.IndexFunc(all, func(s *System) bool { return s.Policy == policy }); at >= 0 {
		return all[at]
	}
	return nil
}

// recognizeSystem returns the system that a pod runs. It returns nil if none or several fit: a wrong one is worse than none.
func (all Systems) recognizeSystem(spec *corev1.PodSpec) *System {
	fits := all.filter(func(s *System) bool { return s.Runs(spec) && (len(s.Signs) == 0 || s.Shows(spec)) })
	showsOtherBundle := func(s *System) bool { return len(fits) > 0 && s.sharesImage(fits[0]) && s.Shows(spec) }
	if signed := fits.filter(func(s *System) bool { return !s.plain }); len(signed) > 0 {
		fits = signed
	} else if slices.ContainsFunc(all, showsOtherBundle) {
		return nil // it has the sign of a bundle that it does not fit, as Galera's arbitrator does
	}
	if len(fits) != 1 {
		return nil
	}
	return fits[0]
}

func (all Systems) filter(keep func(*System) bool) Systems {
	return slices.DeleteFunc(slices.Clone(all), func(s *System) bool { return !keep(s) })
}
