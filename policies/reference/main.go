// Command reference writes FACTS.md: every field that a policy can read, from the schemas, and what each collector fills in,
// from its documentation.
package main

import (
	"encoding/json"
	"fmt"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"assent.dev/assent/policies"
)

// collectors are the folders, below the repository's root, whose package comments tell of facts. Those that only help others have none.
var collectors = []string{"acm/internal/collect/*/doc*.go", "acm/internal/system/*/doc*.go"}

const introduction = `<!-- Written by ` + "`make generate`" + ` from schema/ and from the collectors' documentation: edit those. -->
# Everything a policy can read

What to do with it: [README.md](README.md). A field that is not there *always* is absent while nobody knows it, or where it
makes no sense; it is never null. ` + "`*`" + ` stands for a name, such as a pod's, and ` + "`[]`" + ` for each entry of a list.
`

func main() {
	if err := write(os.Stdout, "."); err != nil {
		fmt.Fprintln(os.Stderr, "writing the reference of facts:", err)
		os.Exit(1)
	}
}

// write writes the whole reference; root is the repository's.
func write(out io.Writer, root string) error {
	var text strings.Builder
	text.WriteString(introduction)
	for _, document := range []struct{ name, schema string }{{"input", policies.InputSchema}, {"data.facts", policies.FactsSchema}} {
		raw, err := fs.ReadFile(policies.Files(), document.schema)
		if err != nil {
			return err
		}
		var s schema
		if err := json.Unmarshal(raw, &s); err != nil {
			return fmt.Errorf("%s: %w", document.schema, err)
		}
		fmt.Fprintf(&text, "\n## `%s`\n\n%s\n\n| field | type | always | meaning |\n|---|---|---|---|\n", document.name, s.Description)
		t := table{out: &text, seen: map[string]string{}}
		t.fields(document.name, s)
	}
	text.WriteString("\n## What each collector knows\n")
	for _, pattern := range collectors {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			return err
		}
		for _, file := range files {
			if err := collector(&text, file); err != nil {
				return err
			}
		}
	}
	_, err := io.WriteString(out, text.String())
	return err
}

// schema is what the library's JSON schemas use of the standard.
type schema struct {
	Type        string            `json:"type"`
	Description string            `json:"description"`
	Enum        []string          `json:"enum"`
	Properties  map[string]schema `json:"properties"`
	Required    []string          `json:"required"`
	Items       *schema           `json:"items"`
	// Additional is false for objects whose fields are all named.
	Additional json.RawMessage `json:"additionalProperties"`
}

// table writes one line for each field. An object that has been described before is referred to.
type table struct {
	out  io.Writer
	seen map[string]string
}

func (t *table) fields(at string, s schema) {
	if len(s.Properties) > 0 {
		shape, _ := json.Marshal(s.Properties) //nolint:errcheck // it was JSON
		if _, before := t.seen[string(shape)]; before {
			return
		}
		t.seen[string(shape)] = at
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		t.field(at+"."+name, s.Properties[name], slices.Contains(s.Required, name))
	}
	var each schema
	if json.Unmarshal(s.Additional, &each) == nil && each.Description != "" {
		t.field(at+".*", each, false)
	}
	if s.Items != nil {
		t.fields(at+"[]", *s.Items)
	}
}

func (t *table) field(path string, s schema, always bool) {
	mark := ""
	if always {
		mark = "yes"
	}
	fmt.Fprintf(t.out, "| `%s` | %s | %s | %s%s |\n", path, s.kind(), mark, strings.ReplaceAll(s.Description, "|", `\|`), t.before(s))
	t.fields(path, s)
}

// before names the place that describes the same object.
func (t *table) before(s schema) string {
	if s.Items != nil {
		return t.before(*s.Items)
	}
	shape, _ := json.Marshal(s.Properties) //nolint:errcheck // it was JSON
	if at, ok := t.seen[string(shape)]; ok && len(s.Properties) > 0 {
		return " Fields as in `" + at + "`."
	}
	return ""
}

func (s schema) kind() string {
	switch {
	case len(s.Enum) > 0:
		return "`" + strings.Join(s.Enum, "` `") + "`"
	case s.Items != nil:
		return "list of " + s.Items.kind()
	case s.Type == "":
		return "any"
	default:
		return s.Type
	}
}

// collectorName is how a manifest calls a collector whose package has another name.
var collectorName = regexp.MustCompile(`is the collector "([\w-]+)"`)

// collector writes what a collector's package comment says.
func collector(out io.Writer, file string) error {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments|parser.PackageClauseOnly)
	if err != nil {
		return err
	}
	text, name := parsed.Doc.Text(), parsed.Name.Name
	if own := collectorName.FindStringSubmatch(text); own != nil {
		name = own[1]
	}
	var comments comment.Parser
	var printer comment.Printer
	_, err = fmt.Fprintf(out, "\n### `%s`\n\n%s", name, printer.Markdown(comments.Parse(text)))
	return err
}
