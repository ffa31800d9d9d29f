package console

import (
	"context"
	"encoding/json"
	"slices"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/serving/server"
)

// trialStart is what a trial starts from. Input and Facts are texts, because a browser would round large numbers.
type trialStart struct {
	Decision timelineEntry `json:"decision"`
	Policy   string        `json:"policy"`
	Folder   string        `json:"folder"`
	Files    []file        `json:"files"`
	Input    string        `json:"input"`
	Facts    string        `json:"facts"`
	// Omitted are the facts that the policy read and that are masked or too large.
	Omitted []string `json:"omitted"`
}

// inputView returns a cached input with the facts that the policy read, and the files that may be edited. It returns nil if there is
// none. It never includes live facts, because a trial could read the masked ones.
func (c *Console) inputView(_ context.Context, seen server.Seen, q query) any {
	d := c.findDecision(seen, q)
	if d == nil || d.Input == nil {
		return nil
	}
	key := c.o.Server.Resolve(d.Application.Namespace, d.Application.Policy)
	loaded, _ := c.o.Bundles.LastGood(key)
	if loaded == nil {
		return nil
	}
	out := trialStart{
		Decision: timelineEntryOf(d), Policy: key, Folder: loaded.Content.Name, Input: inputText(d.Input, ""),
		Files: slices.DeleteFunc(filesOf(loaded.Content), func(f file) bool { return f.TooLarge || !bundle.Editable(f.Name) }),
	}
	for _, f := range d.Facts {
		if f.Omitted != "" {
			out.Omitted = append(out.Omitted, f.Path)
		}
	}
	out.Facts = indentJSON(factsDocument(d.Facts), "")
	return out
}

// factsDocument builds one nested document from the facts that were read. A fact includes all facts below its path.
func factsDocument(read []decisionlog.Fact) any {
	root := map[string]any{}
	for _, f := range read {
		if f.Value == nil {
			continue
		}
		path := contract.PathOf(f.Path)
		if len(path) == 0 {
			return f.Value
		}
		setNested(root, path, f.Value)
	}
	return root
}

// setNested sets the value at the path, and creates the maps on the way. It does nothing if a value already covers the path.
func setNested(into map[string]any, path []string, value json.RawMessage) {
	if len(path) == 1 {
		into[path[0]] = value
		return
	}
	if into[path[0]] == nil {
		into[path[0]] = map[string]any{}
	}
	if below, isMap := into[path[0]].(map[string]any); isMap {
		setNested(below, path[1:], value)
	}
}

// inputText returns a policy's input as JSON, without its options, which come from the bundle's data.
func inputText(q *decision.Question, prefix string) string {
	return indentJSON(struct {
		*decision.Question
		Options *struct{} `json:"options,omitempty"`
	}{Question: q}, prefix)
}

// indentJSON returns the value as indented JSON. The value was decoded from JSON, so encoding it does not fail in practice.
func indentJSON(value any, prefix string) string {
	text, err := json.MarshalIndent(value, prefix, "\t")
	if err != nil {
		return err.Error()
	}
	return string(text)
}
