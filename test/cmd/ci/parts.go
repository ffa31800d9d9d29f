package main

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// part is the least that runs or is left out.
type part struct {
	// target is make's. The parts of one target that have a package run in one call, side by side.
	target, pkg, system string
	// reads tells whether a file is an input.
	reads func(file string) bool
	// fixed parts run without a record.
	fixed bool
	// owns tells the files whose change runs the part also without a record. It may be nil.
	owns func(file string) bool
	// needs tells the files whose change runs the part whatever that costs. It may be nil.
	needs func(file string) bool
}

func (p part) String() string { return p.target + " " + p.pkg + p.system }

const realNodes = "test/realnode"

// system is a database that has a scenario. .ci/systems has the same names.
type system struct {
	name string
	// folder has its collector and its agents, below acm/internal/systems. It is empty for a bundle without Go.
	folder string
	// words are in the paths of its files, as the name of the folder is.
	words []string
}

var systems = []system{
	{"consul", "", []string{"consul", "plain_http", "alone_http"}},
	{"etcd", "etcd", nil},
	{"galera", "galera", []string{"mariadb", "mysql/client"}},
	{"kafka", "kafka", nil},
	{"mongodb", "mongodb", nil},
	{"mysql", "mysql", []string{"load/sql"}},
	{"mysql-replication", "mysql", []string{"load/sql", "mariadb"}},
	{"nats", "", []string{"/nats", "plain_http", "alone_http"}},
	{"opensearch", "elasticsearch", []string{"opensearch"}},
	{"patroni", "patroni", []string{"load/sql", "samples/postgres.", "images/postgres"}},
	{"postgresql", "postgresql", []string{"load/sql", "images/postgres"}},
	{"prometheus", "", []string{"bundles/prometheus", "labeled/prometheus", "load/prometheus", "plain_http", "alone_http"}},
	{"rabbitmq", "rabbitmq", nil},
	{"redis", "redis", nil},
	{"redis-cluster", "redis", nil},
	{"redis-replication", "redis", nil},
	{"vault", "", []string{"vault", "plain_http", "alone_http"}},
	{"zookeeper", "zookeeper", nil},
}

// owns is true for the system's code, bundle, samples and scenario, and false for their pages and unit tests.
func (s system) owns(file string) bool {
	if path.Ext(file) == ".md" || strings.Contains(file, "_test.") || strings.Contains(file, "/testdata/") || strings.HasPrefix(file, "test/controlplane/") {
		return false
	}
	// Systems that share a folder have bundles and samples of their own.
	for _, other := range systems {
		if other.folder == s.folder && other.name != s.name && (strings.HasPrefix(file, "bundles/"+other.name+"/") || path.Base(file) == other.name+".yaml") {
			return false
		}
	}
	return slices.ContainsFunc(append([]string{s.folder}, s.words...), func(word string) bool { return word != "" && strings.Contains(file, word) })
}

// The fixed selection has to fit into 50 minutes on two cores.
var (
	// notFixed are the tests of the benchmarks, and those that repeat a scenario of make test with a fault after each write.
	notFixed = paths{"test/bench": true, "operator/chain": true, "operator/internal/controller": true, "test/simulation": true}
	// fixedRace are the packages that share most between goroutines.
	fixedRace = []string{
		"acm/internal/facts/collect", "acm/internal/deciding/evaluator", "acm/internal/model/facts", "acm/internal/serving/server",
		"operator/internal/acm", "operator/internal/kube", "operator/internal/session",
	}
	// fixedSystem meets its real server. Its scenario is left out: the demo's scenarios are much the same.
	fixedSystem = "etcd"
)

// tooSlowForRace take as long under the detector as all others together. `make race` runs them, and race-built programs run their code.
var tooSlowForRace = []string{"operator/chain", "acm/internal/cli"}

// harness runs the parts. It is an input of the fixed ones, which use all of it.
var harness = paths{"Makefile": true, ".ci": true, "test/cmd/gotest": true, "test/cmd/offline": true}

// partsOf returns the parts in the order in which they run: the quickest first.
func partsOf(r *repository) ([]part, error) {
	var race, integration, nodes []part
	for _, name := range slices.Sorted(maps.Keys(r.packages)) {
		p := r.packages[name]
		tests := below(name, p.TestGoFiles, p.XTestGoFiles)
		if len(tests) == 0 {
			continue
		}
		inputs, err := r.inputsOfTests(name)
		if err != nil {
			return nil, err
		}
		top, _, _ := strings.Cut(name, "/")
		own := func(file string) bool { return path.Dir(file) == name }
		if slices.Contains([]string{"operator", "acm", "proto"}, top) && !slices.Contains(tooSlowForRace, name) {
			race = append(race, part{target: "test-race", pkg: name, reads: inputs.has, fixed: slices.Contains(fixedRace, name), owns: own})
		}
		if tagged, err := r.hasTag(tests, "integration"); err != nil {
			return nil, err
		} else if !tagged {
			continue
		}
		inputs = maps.Clone(inputs)
		if top != "acm" && top != "operator" { // some build or read the product without importing it
			r.addProduct(inputs)
		}
		if name == realNodes {
			nodes = append(nodes, part{target: "test-nodes", pkg: name, reads: inputs.has, fixed: true})
		} else {
			integration = append(integration, part{target: "test-tagged", pkg: name, reads: inputs.has, fixed: !notFixed.has(name), owns: own})
		}
	}
	servers, scenarios, err := partsOfSystems(r)
	all := slices.Concat(servers, race, integration, nodes, scenarios)
	for i, p := range all {
		if p.fixed {
			all[i].reads = func(file string) bool { return p.reads(file) || harness.has(file) }
		}
	}
	return all, err
}

// partsOfSystems gives each folder a part in which collector and agents meet the real server, with all the inputs of those tests.
//
// Each system also has its scenario. Its inputs are only the system's own files: all scenarios together take over an hour, and what
// they share meets a real etcd in the integration tier. The scenarios' common code is an input of etcd's.
func partsOfSystems(r *repository) (servers, scenarios []part, err error) {
	for i, s := range systems {
		fixed, reads := s.name == fixedSystem, s.owns
		if fixed {
			reads = func(file string) bool { return s.owns(file) || ofScenarios(file) }
		}
		scenarios = append(scenarios, part{target: "test-scenario", system: s.name, reads: reads, owns: reads})
		if s.folder == "" || i > 0 && systems[i-1].folder == s.folder {
			continue
		}
		folder := paths{"acm/internal/systems/" + s.folder: true}
		inputs, err := r.inputsOfTests(slices.DeleteFunc(slices.Collect(maps.Keys(r.packages)), func(name string) bool { return !folder.has(name) })...)
		if err != nil {
			return nil, nil, err
		}
		inputs[".ci/install"], inputs["test/tools/"+s.name] = true, true // they have the servers' versions
		// The tests compare their facts with those in their own bundles, which they find by name.
		othersBundle := func(file string) bool {
			return strings.HasPrefix(file, "bundles/") && !strings.HasPrefix(file, "bundles/"+s.folder)
		}
		read := func(file string) bool { return inputs.has(file) && !othersBundle(file) }
		servers = append(servers, part{target: "test-servers", system: s.name, reads: read, fixed: fixed, owns: read, needs: folder.has})
	}
	return servers, scenarios, nil
}

// ofScenarios is true for the code that the scenarios share.
func ofScenarios(file string) bool {
	return paths{"test/e2e/scenario": true, "test/e2e/load": true, "test/e2e/record": true, "test/e2e/lives_test.go": true}.has(file) &&
		!slices.ContainsFunc(systems, func(s system) bool { return s.owns(file) })
}

func (r *repository) hasTag(files []string, tag string) (bool, error) {
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(r.dir, file))
		if err != nil {
			return false, err
		}
		if first, _, _ := strings.Cut(string(text), "\n"); strings.HasPrefix(first, "//go:build ") && slices.Contains(strings.Fields(first), tag) {
			return true, nil
		}
	}
	return false, nil
}
