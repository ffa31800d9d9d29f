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

// questionView is what a trial starts from. Input and Facts are texts, because a browser would round large numbers.
type questionView struct {
	Decision entry  `json:"decision"`
	Policy   string `json:"policy"`
	Folder   string `json:"folder"`
	Files    []file `json:"files"`
	Input    string `json:"input"`
	Facts    string `json:"facts"`
	// Omitted are the facts that the policy read and that are masked or too large.
	Omitted []string `json:"omitted"`
}

// question is a kept question with the facts that the policy read, and the files that may be edited. It never has live
// facts: a trial could read the masked ones.
func (c *Console) question(_ context.Context, seen server.Seen, q query) any {
	d := c.find(seen, q)
	if d == nil || d.Question == nil {
		return nil
	}
	key := c.o.Server.Resolve(d.Application.Namespace, d.Application.Policy)
	loaded, _ := c.o.Bundles.LastGood(key)
	if loaded == nil {
		return nil
	}
	out := questionView{
		Decision: entryOf(d), Policy: key, Folder: loaded.Content.Name, Input: inputText(d.Question, ""),
		Files: slices.DeleteFunc(filesOf(loaded.Content), func(f file) bool { return f.TooLarge || !bundle.Editable(f.Name) }),
	}
	for _, f := range d.Facts {
		if f.Omitted != "" {
			out.Omitted = append(out.Omitted, f.Path)
		}
	}
	out.Facts = indented(documentOf(d.Facts), "")
	return out
}

// documentOf nests the facts that were read. A fact covers all facts below it.
func documentOf(read []decisionlog.Fact) any {
	root := map[string]any{}
	for _, f := range read {
		if f.Value == nil {
			continue
		}
		path := contract.PathOf(f.Path)
		if len(path) == 0 {
			return f.Value
		}
		put(root, path, f.Value)
	}
	return root
}

func put(into map[string]any, path []string, value json.RawMessage) {
	if len(path) == 1 {
		into[path[0]] = value
		return
	}
	if into[path[0]] == nil {
		into[path[0]] = map[string]any{}
	}
	if below, open := into[path[0]].(map[string]any); open {
		put(below, path[1:], value)
	}
}

// inputText writes a question without its options, which come from the bundle's data.
func inputText(q *decision.Question, prefix string) string {
	return indented(struct {
		*decision.Question
		Options *struct{} `json:"options,omitempty"`
	}{Question: q}, prefix)
}

// indented writes a value that was JSON before, and so can be written.
func indented(value any, prefix string) string {
	text, err := json.MarshalIndent(value, prefix, "\t")
	if err != nil {
		return err.Error()
	}
	return string(text)
}
