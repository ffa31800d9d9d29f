package connection

import (
	"slices"
	"strings"
)

// commandLines are the container's own, then variables such as MONGODB_EXTRA_FLAGS, then those of its probes.
func (c container) commandLines() [][]string {
	all := [][]string{slices.Concat(c.Command, c.Args)}
	for _, e := range c.Env {
		if strings.HasSuffix(e.Name, "_FLAGS") || strings.HasSuffix(e.Name, "_ARGS") {
			all = append(all, []string{" " + e.Value}) // the space makes it a script, not one argument
		}
	}
	for _, p := range probesOf(c.Container) {
		if p.Exec != nil {
			all = append(all, p.Exec.Command)
		}
	}
	return all
}

// flag finds --name=VALUE or --name VALUE, also within a script. A flag may be there without a value.
func (c container) flag(name string) (value setting, there bool) {
	for _, line := range c.commandLines() {
		for i, arg := range line {
			if arg == name && i+1 < len(line) {
				return c.text(line[i+1], len(c.Env)), true
			}
			if text, is := strings.CutPrefix(arg, name+"="); is {
				return c.text(text, len(c.Env)), true
			}
			if value, there := (&script{container: c, assigned: map[string]bool{}}).flag(name, arg, maxQuoting); there {
				return value, true
			}
		}
	}
	return setting{}, false
}
