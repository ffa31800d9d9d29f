package connection

import (
	"slices"
	"strings"
)

// commandLines returns the container's own command line, then variables such as MONGODB_EXTRA_FLAGS, then the commands of its probes.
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

// findFlag finds --name=VALUE or --name VALUE, also within a script. For a flag without a value, there is true too.
func (c container) findFlag(name string) (value setting, there bool) {
	for _, line := range c.commandLines() {
		for i, arg := range line {
			if arg == name && i+1 < len(line) {
				return c.resolveText(line[i+1], len(c.Env)), true
			}
			if text, ok := strings.CutPrefix(arg, name+"="); ok {
				return c.resolveText(text, len(c.Env)), true
			}
			asScript := &script{container: c, assigned: map[string]bool{}}
			if value, there := asScript.findFlagInScript(name, arg, maxQuoting); there {
				return value, true
			}
		}
	}
	return setting{}, false
}
