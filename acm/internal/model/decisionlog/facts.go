package decisionlog

import (
	"encoding/json"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
)

// MaxFacts is about how many bytes of facts one line of the log holds.
const MaxFacts = 64 << 10

// Fact is what was at one path below data.facts when the policy looked.
type Fact struct {
	// Path is a JSON pointer: "/members/etcd-0/lag"; "" is all of data.facts.
	Path string `json:"path"`
	// Value is absent when nothing was there, and when it was left out.
	Value json.RawMessage `json:"value,omitempty"`
	// Omitted says why a value was left out; empty when none was.
	Omitted string `json:"omitted,omitempty"`
}

// Causes of Omitted.
const (
	OmittedSize = "size"
	OmittedMask = "mask"
)

// Age is how old a collector's facts were at a decision.
type Age struct {
	Collector string
	Age       time.Duration
	// Members: the collector reported members, shards or an election.
	Members bool
}

// FactsOf writes what a policy read, each path once, without what the mask covers and with about left bytes of the rest.
// The causes of absent facts follow, for the explanation.
func FactsOf(e contract.Entry, mask Mask, left int) []Fact {
	var all []Fact
	known := map[string]bool{}
	for _, read := range append(slices.Clip(e.Reads.List), causes(e, mask)...) {
		f := Fact{Path: contract.Pointer(read.Path)}
		if known[f.Path] {
			continue
		}
		known[f.Path] = true
		switch {
		case mask.covers(read.Path):
			f.Omitted = OmittedMask
		case read.Value != nil:
			if text, fits := read.Value.JSON(left); fits {
				f.Value = text
			} else {
				f.Omitted = OmittedSize
			}
		}
		left -= len(f.Path) + len(f.Value)
		all = append(all, f)
	}
	return all
}

// causes are what collectors said about the facts that the policy missed, or that its input lacks.
// A cause may quote a value, so a masked fact has none.
func causes(e contract.Entry, mask Mask) []contract.Read {
	if e.Facts == nil || len(e.Decision.Reasons)+len(e.Decision.Warnings) == 0 {
		return nil
	}
	var all []contract.Read
	add := func(path ...string) {
		if c := e.Facts.CauseOf(path); c.Value != nil && !mask.covers(path) {
			all = append(all, contract.Read{Path: c.Path, Value: decoded{c.Value}})
		}
	}
	for _, read := range e.Reads.List {
		if read.Value == nil {
			add(read.Path...)
		}
	}
	add("members")
	add("shards")
	add("election")
	if q := e.Question; q != nil && q.Target.Others != nil {
		for _, pod := range q.Target.Others.Unknown.Examples {
			add("members", pod, "healthy")
			add("members", pod, "caught_up")
		}
	}
	return all
}

type decoded struct{ value any }

// JSON gives the value unless it is too large.
func (d decoded) JSON(most int) ([]byte, bool) {
	text, err := json.Marshal(d.value)
	return text, err == nil && len(text) <= most
}
