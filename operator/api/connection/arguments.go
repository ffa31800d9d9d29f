package connection

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// shellWord ends at a space or an operator outside quotes and $( ).
const shellWord = `(?:\$\([^)\n]*\)|"(?:\$\([^)\n]*\)|[^"\n])*"|'[^'\n]*'|[^\s;&|)"'])+`

var (
	comment = regexp.MustCompile(`(?m)^\s*#.*`)
	// afterFlag is what follows a flag's name in a script: its value, or nothing.
	afterFlag     = regexp.MustCompile(`^["']?(?:(?:=|(?:[ \t]|\\\n)+)(` + shellWord + `)|[\s;)]|$)`)
	shellVariable = regexp.MustCompile(`^\$(?:(\w+)|\{(\w+)(?::?\?[^}]*)?\})$`)
	shellFile     = regexp.MustCompile(`^\$\((?:cat\s|<)\s*([^\s()]+)\s*\)$`)
)

// commandLines are the container's own, then variables such as MONGODB_EXTRA_FLAGS, then those of its probes.
func (c container) commandLines() [][]string {
	all := [][]string{slices.Concat(c.Command, c.Args)}
	for _, e := range c.Env {
		if strings.HasSuffix(e.Name, "_FLAGS") || strings.HasSuffix(e.Name, "_ARGS") {
			all = append(all, []string{" " + e.Value}) // the space makes it a script, not one argument
		}
	}
	for _, p := range []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe, c.StartupProbe} {
		if p != nil && p.Exec != nil {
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
			script := comment.ReplaceAllString(arg, "")
			for _, rest := range strings.Split(script, name)[1:] {
				if found := afterFlag.FindStringSubmatch(rest); found != nil {
					return c.word(found[1], script), true
				}
			}
		}
	}
	return setting{}, false
}

// word follows a text, $NAME, ${NAME} and $(cat FILE). Whatever else the shell would compute is unknown.
func (c container) word(word, script string) setting {
	if strings.Count(word, "'") == 2 && word[0] == '\'' && word[len(word)-1] == '\'' {
		return c.text(word[1:len(word)-1], len(c.Env))
	}
	word = strings.ReplaceAll(word, `"`, "")
	if found := shellFile.FindStringSubmatch(word); found != nil {
		return c.word(found[1], script).content()
	}
	if found := shellVariable.FindStringSubmatch(word); found != nil {
		if name := found[1] + found[2]; !regexp.MustCompile(`(^|[\s;])` + name + `=`).MatchString(script) {
			word = "$(" + name + ")"
		}
	}
	if strings.ContainsAny(word, "$`\\'") && !reference.MatchString(word) {
		return setting{Value: Value{Text: word}, unknown: true}
	}
	return c.text(word, len(c.Env))
}
