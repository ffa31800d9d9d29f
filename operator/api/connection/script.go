package connection

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

const (
	// maxScriptBytes also bounds the parser's stack, which grows with each opening bracket.
	maxScriptBytes = 64 << 10
	// maxQuoting is how many scripts within strings are followed, as in su -c "db --pass $X".
	maxQuoting = 2
	// maxParsedBytes is for a script and those within it together. Nested words overlap, so without it the work is cubic.
	maxParsedBytes = (1 + maxQuoting) * maxScriptBytes
)

// script reads a container's shell script. Nothing is run.
type script struct {
	container
	// assigned are the variables that the script sets, so that the pod's spec does not tell their value.
	assigned map[string]bool
	// parsed counts against maxParsedBytes.
	parsed int
}

// flag returns a flag's value in the first command or array that has it, else in a string. Within a command the last one counts.
// Of a script with a syntax error, what comes before the error is read.
func (s *script) flag(name, source string, quoting int) (value setting, there bool) {
	if s.parsed += len(source); len(source) > maxScriptBytes || !strings.Contains(source, name) {
		return setting{}, false
	}
	source = unescapeKubernetes.Replace(source)
	words, next := s.parse(source)
	direct := func(w *syntax.Word) bool {
		text, rest := split(w)
		if text == name && len(rest) == 0 {
			text, rest = split(next[w])
		} else if after, is := strings.CutPrefix(text, name+"="); is && (quoting == 0 || !strings.Contains(after, " --")) {
			text = after
		} else {
			return false
		}
		value, there = s.value(text, rest, source), true
		return true
	}
	if at := slices.IndexFunc(words, direct); at >= 0 {
		for w := next[words[at]]; w != nil; w = next[w] {
			direct(w)
		}
	}
	for _, w := range words {
		if there || quoting == 0 || s.parsed >= maxParsedBytes {
			break
		}
		if text, rest := split(w); hasLiteral(text, rest, name) {
			value, there = s.flag(name, unescape.Replace(spell(text, rest, source)), quoting-1)
		}
	}
	return value, there
}

// unescapeKubernetes turns $$ into $, as the kubelet does (Container.command). The space tells a command from Kubernetes' $(NAME).
var unescapeKubernetes = strings.NewReplacer("$$(", "$( ", "$${", "${")

// parse returns all words, and the argument that follows each. It notes the variables that are assigned.
func (s *script) parse(source string) (words []*syntax.Word, next map[*syntax.Word]*syntax.Word) {
	next = map[*syntax.Word]*syntax.Word{}
	for statement, err := range syntax.NewParser().StmtsSeq(strings.NewReader(source)) {
		if err != nil {
			break
		}
		syntax.Walk(statement, func(node syntax.Node) bool {
			if assign, is := node.(*syntax.Assign); is && assign.Name != nil {
				s.assigned[assign.Name.Value] = true
			} else if w, is := node.(*syntax.Word); is {
				words = append(words, w)
			}
			list := argumentsOf(node)
			for i := 1; i < len(list); i++ {
				if next[list[i-1]] = list[i]; list[0] != nil && list[0].Lit() == "read" && list[i] != nil {
					s.assigned[list[i].Lit()] = true
				}
			}
			return true
		})
	}
	return words, next
}

// unescape removes the backslashes that the shell removes within double quotes.
var unescape = strings.NewReplacer(`\"`, `"`, `\$`, `$`, `\\`, `\`)

func argumentsOf(node syntax.Node) (all []*syntax.Word) {
	switch n := node.(type) {
	case *syntax.CallExpr:
		return n.Args
	case *syntax.ArrayExpr:
		for _, element := range n.Elems {
			all = append(all, element.Value)
		}
	}
	return all
}

// split returns the literal text at a word's start, without quotes, and the parts after it. The word may be nil.
func split(w *syntax.Word) (text string, rest []syntax.WordPart) {
	if w == nil {
		return "", nil
	}
	for _, part := range w.Parts {
		if quoted, is := part.(*syntax.DblQuoted); is {
			rest = append(rest, quoted.Parts...)
		} else {
			rest = append(rest, part)
		}
	}
	var literal strings.Builder
	for ; len(rest) > 0; rest = rest[1:] {
		if lit, is := rest[0].(*syntax.Lit); is && !strings.Contains(lit.Value, `\`) {
			literal.WriteString(lit.Value)
		} else if quoted, is := rest[0].(*syntax.SglQuoted); is && !quoted.Dollar {
			literal.WriteString(quoted.Value)
		} else {
			break
		}
	}
	return literal.String(), rest
}

// spell returns the result of split as it is written.
func spell(text string, rest []syntax.WordPart, source string) string {
	all := []string{text}
	for _, part := range rest {
		all = append(all, source[part.Pos().Offset():part.End().Offset()])
	}
	return strings.Join(all, "")
}

// hasLiteral ignores substitutions, whose words are visited by themselves.
func hasLiteral(text string, rest []syntax.WordPart, name string) bool {
	return strings.Contains(text, name) || slices.ContainsFunc(rest, func(part syntax.WordPart) bool {
		lit, is := part.(*syntax.Lit)
		return is && strings.Contains(lit.Value, name)
	})
}

// value follows a text, $NAME, ${NAME}, ${NAME:?}, $(cat FILE) and Kubernetes' $(NAME). Whatever else the shell would compute is unknown.
func (s *script) value(text string, rest []syntax.WordPart, source string) setting {
	if len(rest) == 0 {
		return s.text(text, len(s.Env))
	}
	written := spell(text, rest, source)
	if reference.MatchString(written) {
		return s.text(written, len(s.Env))
	}
	if text == "" && len(rest) == 1 {
		if name := variableOf(rest[0]); name != "" && !s.assigned[name] {
			return s.text("$("+name+")", len(s.Env))
		}
		if file := fileOf(rest[0]); file != nil {
			text, rest = split(file)
			return s.value(text, rest, source).content()
		}
	}
	return setting{Value: Value{Text: strings.ReplaceAll(written, `"`, "")}, unknown: true}
}

// variableOf is empty unless the part stands for a variable's whole value.
func variableOf(part syntax.WordPart) string {
	p, is := part.(*syntax.ParamExp)
	if !is || p.Param == nil || p.Excl || p.Length || p.Index != nil || p.Slice != nil || p.Repl != nil ||
		p.Exp != nil && p.Exp.Op != syntax.ErrorUnset && p.Exp.Op != syntax.ErrorUnsetOrNull {
		return ""
	}
	return p.Param.Value
}

// fileOf is the FILE of $(cat FILE) or $(< FILE), else nil.
func fileOf(part syntax.WordPart) *syntax.Word {
	substitution, is := part.(*syntax.CmdSubst)
	if !is || len(substitution.Stmts) != 1 {
		return nil
	}
	switch statement := substitution.Stmts[0]; {
	case statement.Cmd == nil && len(statement.Redirs) == 1 && statement.Redirs[0].Op == syntax.RdrIn:
		return statement.Redirs[0].Word
	case len(argumentsOf(statement.Cmd)) == 2 && argumentsOf(statement.Cmd)[0].Lit() == "cat":
		return argumentsOf(statement.Cmd)[1]
	}
	return nil
}
