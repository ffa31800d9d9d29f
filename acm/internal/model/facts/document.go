package facts

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"k8s.io/utils/ptr"
)

// FromJSON reads a facts document, as GetApplication, the decision log and acm.testing.world write it.
// It also accepts an object with the document under "facts". It computes the index again. An error names the invalid field.
func FromJSON(text []byte) (*Snapshot, error) {
	var wrapped struct {
		Facts json.RawMessage `json:"facts"`
	}
	if err := json.Unmarshal(text, &wrapped); err != nil {
		return nil, fmt.Errorf("reading facts: %w", err)
	}
	if wrapped.Facts != nil {
		text = wrapped.Facts
	}
	var d document
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&d); err != nil {
		return nil, fmt.Errorf("reading facts: %w", err)
	}
	return d.toSnapshot(), nil
}

// toSnapshot builds the snapshot that the document describes.
func (d *document) toSnapshot() *Snapshot {
	c := Changes{Pods: d.Pods, Nodes: d.Nodes}
	reports := map[string]*Report{}
	for name, source := range d.Collectors {
		if source != nil {
			reports[name] = &Report{Collector: name, OK: true, AsOf: source.AsOf}
		}
	}
	for name, raw := range d.Raw {
		ensureReport(reports, name).Facts = &Facts{Raw: raw}
	}
	if d.Members != nil || d.Shards != nil || d.Election != nil {
		r := ensureReport(reports, d.memberCollector())
		r.Facts = cmp.Or(r.Facts, &Facts{})
		r.Facts.Election = d.Election
		r.Facts.Members = ptr.Deref(d.Members, r.Facts.Members)
		r.Facts.Shards = ptr.Deref(d.Shards, r.Facts.Shards)
	}
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		c.Reports = append(c.Reports, *reports[name])
	}
	next := emptySnapshot().withChanges(c)
	return next.withCollectorStatus(d.Collectors)
}

// withCollectorStatus returns a copy of the snapshot in which the collectors have the given status, and keep their facts.
func (s *Snapshot) withCollectorStatus(collectors map[string]*Collector) *Snapshot {
	next := *s
	next.collectors = maps.Clone(s.collectors)
	for name, c := range collectors {
		if c != nil {
			next.collectors[name] = &Source{Collector: *c, facts: s.collectors[name].facts}
		}
	}
	return &next
}

// memberCollector returns the collector to which the document's members, shards and election are attributed.
// That is the first by name other than kubernetes, or else "document".
func (d *document) memberCollector() string {
	for _, name := range slices.Sorted(maps.Keys(d.Collectors)) {
		if name != Kubernetes {
			return name
		}
	}
	return "document"
}

// ensureReport returns the collector's report, and adds a successful one if there is none.
func ensureReport(reports map[string]*Report, name string) *Report {
	if reports[name] == nil {
		reports[name] = &Report{Collector: name, OK: true}
	}
	return reports[name]
}

// Kubernetes is the name of the collector that delivers pods and nodes.
const Kubernetes = "kubernetes"
