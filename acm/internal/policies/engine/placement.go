package engine

import (
	"sync"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/facts"
)

// placementKey is the part of data.facts.index that has the placement classes by pod. It can be read only for one pod at a time, and is
// in no document of facts: together, the lists of all pods are larger than the shards.
const placementKey = "placement"

// maxClassTerms bounds the classes that one application keeps as terms. Each takes about a kilobyte.
const maxClassTerms = 20_000

// placementTerms has the placement classes of one table of shards as terms. Safe for concurrent use.
type placementTerms struct {
	mu      sync.Mutex
	byPod   map[string]*ast.Term
	classes int
}

// termOfPod returns the list of the pod's classes, or nil if the shards are unknown.
func (p *placementTerms) termOfPod(s *facts.Snapshot, pod string) *ast.Term {
	if s.Shards() == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if term := p.byPod[pod]; term != nil {
		return term
	}
	classes := s.Classes().OfPod(pod)
	if len(classes) == 0 {
		return ast.InternedEmptyArray
	}
	if p.byPod == nil || p.classes+len(classes) > maxClassTerms {
		p.byPod = map[string]*ast.Term{}
		p.classes = 0
	}
	p.classes += len(classes)
	p.byPod[pod] = encodeTerm(&classes)
	return p.byPod[pod]
}

// shardRowsIn returns how many shards or placement classes a rule gets by reading a path below data.facts. found is what is there.
func shardRowsIn(path []string, found *ast.Term) int {
	allShards := len(path) == 1 && path[0] == "shards"
	classesOfPod := len(path) == 3 && path[0] == "index" && path[1] == placementKey
	isListOfRows := allShards || classesOfPod
	if found == nil || !isListOfRows {
		return 0
	}
	rows, isCollection := found.Value.(interface{ Len() int })
	if !isCollection {
		return 0
	}
	return rows.Len()
}
