package released

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

var (
	helpFlag    = regexp.MustCompile(`(?m)^ +((?:-\w, )?--[\w-]+(?: \w+)?)  `)
	helpCommand = regexp.MustCompile(`(?m)^  ([\w-]+) `)
)

// Flags lists a program's commands and their flags, as its help names them. run gives what the program prints.
func Flags(run func(args ...string) string, command ...string) []string {
	name := strings.Join(append([]string{"command"}, command...), " ")
	_, usage, _ := strings.Cut(run(append(slices.Clone(command), "--help")...), "Usage:")
	lines := []string{name}
	for _, m := range helpFlag.FindAllStringSubmatch(usage, -1) {
		if !strings.HasSuffix(m[1], "--help") && !strings.HasSuffix(m[1], "--version") { // cobra adds those when it runs
			lines = append(lines, name+" "+m[1])
		}
	}
	for _, m := range helpCommand.FindAllStringSubmatch(commandSections(usage), -1) {
		if m[1] != "help" && m[1] != "completion" { // those are cobra's
			lines = append(lines, Flags(run, append(slices.Clone(command), m[1])...)...)
		}
	}
	return lines
}

// commandSections returns the lines of a help text that list commands: those under "Available Commands:", or under the title of a group.
func commandSections(usage string) string {
	var commands strings.Builder
	for section := range strings.SplitSeq(usage, "\n\n") {
		title, body, _ := strings.Cut(section, "\n")
		isTitle := strings.HasSuffix(title, ":") && !strings.HasPrefix(title, " ")
		if isTitle && !slices.Contains([]string{"Aliases:", "Examples:", "Flags:", "Global Flags:"}, title) {
			commands.WriteString(body + "\n")
		}
	}
	return commands.String()
}

// declarations find names in the source. A running program shows a metric or a code only once its cause has occurred.
var declarations = []struct {
	prefix string
	// pattern has the name as its first group, and a metric's labels as its second.
	pattern *regexp.Regexp
}{
	{"metric ", regexp.MustCompile(`(?s)"(assent_acm_\w+)",\s+(?:Help: )?"[^"]*"(?:,\s+Buckets: [^}]*\})?\}?,\s+(?:\[\]string\{([^}]*)\})?`)},
	{"metric assent_operator_", regexp.MustCompile(`\b(?:counter|gauge|histogram|describe|desc|newCounter|newGauge|newHistogram|newDesc)\("(\w+)",\s+"[^"]*"([^)]*)\)`)},
	{"metric assent_operator_", regexp.MustCompile(`Subsystem: "operator", Name: "(\w+)"()`)},
	{"code ", regexp.MustCompile(`[cC]ode\w*[")]?\s*(?:=|:=?)\s*"([a-z_]{2,}\.[a-z_.]+)"()`)},
	{"reason ", regexp.MustCompile(`\b(?:[rR]eason|Condition)[A-Z]\w*\s+= "([A-Z]\w+)"()`)},
}

// Names lists what the source at root declares: metrics with their labels, reason codes, conditions and their reasons,
// and the kinds' fields with their types and choices.
func Names(root string) ([]string, error) {
	names := map[string]bool{}
	for _, dir := range []string{"operator", "acm", "proto", "policies", "bundles", "config/crd/bases"} {
		err := filepath.WalkDir(filepath.Join(root, dir), func(path string, d fs.DirEntry, err error) error {
			source := slices.Contains([]string{".go", ".rego", ".proto"}, filepath.Ext(path)) && !strings.Contains(filepath.Base(path), "_test.")
			kind := dir == "config/crd/bases"
			if err != nil || d.IsDir() || !source && !kind {
				return err
			}
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			if kind {
				return addKind(names, text)
			}
			addDeclared(names, string(text))
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("reading the names in %s: %w", dir, err)
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}

func addDeclared(names map[string]bool, source string) {
	for _, d := range declarations {
		for _, m := range d.pattern.FindAllStringSubmatch(source, -1) {
			names[d.prefix+m[1]] = true
			for _, label := range strings.Fields(strings.NewReplacer(`"`, "", ",", "").Replace(m[2])) {
				names[d.prefix+m[1]+" by "+label] = true
			}
		}
	}
}

// schema is the part of a kind's schema that a client relies on.
type schema struct {
	Type       string
	Enum       []string
	Properties map[string]schema
	Items      *schema
}

func addKind(names map[string]bool, text []byte) error {
	var crd struct {
		Spec struct {
			Names    struct{ Kind string }
			Versions []struct {
				Name   string
				Served bool
				Schema struct{ OpenAPIV3Schema schema }
			}
		}
	}
	if err := yaml.Unmarshal(text, &crd); err != nil {
		return err
	}
	for _, v := range crd.Spec.Versions {
		if v.Served {
			addFields(names, "field "+v.Name+" "+crd.Spec.Names.Kind, v.Schema.OpenAPIV3Schema)
		}
	}
	return nil
}

func addFields(names map[string]bool, path string, s schema) {
	if s.Items != nil {
		addFields(names, path+"[]", *s.Items)
	} else if len(s.Properties) == 0 {
		names[strings.TrimSpace(path+" "+s.Type)] = true
	}
	for _, choice := range s.Enum {
		names[fmt.Sprintf("%s = %q", path, choice)] = true
	}
	for name, member := range s.Properties {
		addFields(names, path+"."+name, member)
	}
}
