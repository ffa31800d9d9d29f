package decisionlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/policies"
)

// Mask lists paths below data.facts that are not written. A key "*" is any.
type Mask [][]string

// MaskOf reads JSON pointers.
func MaskOf(pointers []string) Mask {
	var m Mask
	for _, p := range pointers {
		m = append(m, contract.PathOf(p))
	}
	return m
}

// covers says whether what is at the path may hold something masked: it is at, below or above a masked path.
func (m Mask) covers(path []string) bool {
	for _, masked := range m {
		same := 0
		for same < min(len(path), len(masked)) && (masked[same] == "*" || masked[same] == path[same]) {
			same++
		}
		if same == min(len(path), len(masked)) {
			return true
		}
	}
	return false
}

// CheckMask refuses a pointer that no fact can match: what it was to hide would be written. Collectors are the keys of /raw;
// what is below them nobody but the source knows.
func CheckMask(pointers, collectors []string) error {
	raw, err := fs.ReadFile(policies.Files(), policies.FactsSchema)
	if err != nil {
		return fmt.Errorf("reading the schema of facts: %w", err)
	}
	root := &place{}
	if err := json.Unmarshal(raw, root); err != nil {
		return fmt.Errorf("reading the schema of facts: %w", err)
	}
	sources := &place{Type: "object", Properties: map[string]*place{}}
	for _, name := range collectors {
		sources.Properties[name] = &place{}
	}
	root.Properties["raw"] = sources
	for _, pointer := range pointers {
		err := root.leadsTo(contract.PathOf(pointer))
		if err == nil {
			continue
		}
		hint := "write the keys below data.facts with a slash before each, and * for any one key, for example /raw/http or /pods/*/node"
		if meant := slashed(pointer); meant != pointer && root.leadsTo(contract.PathOf(meant)) == nil {
			hint = fmt.Sprintf("did you mean %q?", meant)
		}
		return fmt.Errorf("%q would leave nothing out: %w; %s", pointer, err, hint)
	}
	return nil
}

// slashed is a pointer for what was written as a policy writes it: data.facts.raw.http.
func slashed(written string) string {
	keys := strings.FieldsFunc(written, func(r rune) bool { return strings.ContainsRune(`./[]"`, r) })
	if len(keys) > 2 && keys[0] == "data" && keys[1] == "facts" {
		keys = keys[2:]
	}
	for i, key := range keys {
		if key == "_" {
			keys[i] = "*"
		}
	}
	return contract.Pointer(keys)
}

// place is the part of a JSON schema that says which keys there may be.
type place struct {
	Type       string            `json:"type"`
	Properties map[string]*place `json:"properties"`
	// Others are all other keys of an object; false when there are none.
	Others others `json:"additionalProperties"`
	Items  *place `json:"items"`
}

type others struct{ *place }

// UnmarshalJSON reads false or a place.
func (o *others) UnmarshalJSON(text []byte) error {
	if string(text) == "false" {
		return nil
	}
	return json.Unmarshal(text, &o.place)
}

func (p *place) leadsTo(path []string) error {
	if len(path) == 0 {
		return errors.New("it is empty")
	}
	at := []*place{p}
	for i, key := range path {
		switch {
		case key == "":
			return errors.New("a key in it is empty")
		case key != "*" && strings.Contains(key, "*"):
			return fmt.Errorf("%q is no key, and * stands for a whole one", key)
		}
		var next []*place
		known := map[string]bool{}
		for _, here := range at {
			next = append(next, here.below(key)...)
			for name := range here.Properties {
				known[name] = true
			}
			if rows := here.Others.place; rows != nil && rows.Properties[key] != nil {
				return fmt.Errorf("%q is a key of every row in %s: %s", key, contract.Pointer(path[:i]), contract.Pointer(slices.Concat(path[:i], []string{"*", key})))
			}
		}
		if len(next) == 0 {
			return fmt.Errorf("there is no %q in data.facts%s, which has: %s", key, contract.Pointer(path[:i]), strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
		at = next
	}
	return nil
}

// below are the places to which a key may lead.
func (p *place) below(key string) []*place {
	if p.Type == "" {
		return []*place{p}
	}
	var all []*place
	for name, next := range p.Properties {
		if key == "*" || key == name {
			all = append(all, next)
		}
	}
	if p.Others.place != nil {
		all = append(all, p.Others.place)
	}
	if _, err := strconv.ParseUint(key, 10, 31); p.Items != nil && (key == "*" || err == nil) {
		all = append(all, p.Items)
	}
	return all
}
