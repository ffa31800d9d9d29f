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
	// assigned are the variables that the script sets, so the pod's spec does not show their values.
	assigned map[string]bool
	// parsed is the size of all scripts that were examined so far. maxParsedBytes limits it.
	parsed int
}

// findFlagInScript returns a flag's value in the first command or array that has it, else in a string. Within a command the last one counts.
// It reads a script with a syntax error up to that error. nestingLeft is how many levels of scripts within strings it may still follow.
func (s *script) findFlagInScript(name, source string, nestingLeft int) (value setting, there bool) {
	s.parsed += len(source)
	if len(source) > maxScriptBytes || !strings.Contains(source, name) {
		return setting{}, false
	}
	source = unescapeKubernetes.Replace(source)
	words, next := s.parse(source)
	for _, w := range words {
		value, there = s.flagAt(name, w, next[w], source, nestingLeft)
		if !there {
			continue
		}
		for later := next[w]; later != nil; later = next[later] {
			if laterValue, ok := s.flagAt(name, later, next[later], source, nestingLeft); ok {
				value = laterValue
			}
		}
		return value, true
	}
	for _, w := range words {
		if there || nestingLeft == 0 || s.parsed >= maxParsedBytes {
			break
		}
		if text, tail := splitLiteralPrefix(w); hasLiteral(text, tail, name) {
			value, there = s.findFlagInScript(name, unescape.Replace(sourceText(text, tail, source)), nestingLeft-1)
		}
	}
	return value, there
}

// flagAt returns the flag's value if the word is `name=VALUE`, or is `name` with the value in the following word, which may be nil.
// Unless nestingLeft is 0, a word with further flags after the = is a nested script, and not a value.
func (s *script) flagAt(name string, word, following *syntax.Word, source string, nestingLeft int) (value setting, there bool) {
	text, tail := splitLiteralPrefix(word)
	if text == name && len(tail) == 0 {
		text, tail = splitLiteralPrefix(following)
		return s.resolveWord(text, tail, source), true
	}
	after, hasPrefix := strings.CutPrefix(text, name+"=")
	isNestedScript := nestingLeft != 0 && strings.Contains(after, " --")
	if !hasPrefix || isNestedScript {
		return setting{}, false
	}
	return s.resolveWord(after, tail, source), true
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
			if assign, ok := node.(*syntax.Assign); ok && assign.Name != nil {
				s.assigned[assign.Name.Value] = true
			} else if w, ok := node.(*syntax.Word); ok {
				words = append(words, w)
			}
			list := argumentsOf(node)
			for i := 1; i < len(list); i++ {
				next[list[i-1]] = list[i]
				if list[0] != nil && list[0].Lit() == "read" && list[i] != nil {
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

// splitLiteralPrefix returns the literal text at a word's start, without quotes, and the parts after it. The word may be nil.
func splitLiteralPrefix(w *syntax.Word) (text string, tail []syntax.WordPart) {
	if w == nil {
		return "", nil
	}
	for _, part := range w.Parts {
		if quoted, ok := part.(*syntax.DblQuoted); ok {
			tail = append(tail, quoted.Parts...)
		} else {
			tail = append(tail, part)
		}
	}
	var literal strings.Builder
	for ; len(tail) > 0; tail = tail[1:] {
		if lit, ok := tail[0].(*syntax.Lit); ok && !strings.Contains(lit.Value, `\`) {
			literal.WriteString(lit.Value)
		} else if quoted, ok := tail[0].(*syntax.SglQuoted); ok && !quoted.Dollar {
			literal.WriteString(quoted.Value)
		} else {
			break
		}
	}
	return literal.String(), tail
}

// sourceText returns the result of splitLiteralPrefix as one text, with the tail as it is written in the source.
func sourceText(text string, tail []syntax.WordPart, source string) string {
	all := []string{text}
	for _, part := range tail {
		all = append(all, source[part.Pos().Offset():part.End().Offset()])
	}
	return strings.Join(all, "")
}

// hasLiteral reports whether the literal parts of a word contain name. It ignores substitutions, whose words are visited by themselves.
func hasLiteral(text string, tail []syntax.WordPart, name string) bool {
	return strings.Contains(text, name) || slices.ContainsFunc(tail, func(part syntax.WordPart) bool {
		lit, ok := part.(*syntax.Lit)
		return ok && strings.Contains(lit.Value, name)
	})
}

// resolveWord returns what a word stands for. It follows a text, $NAME, ${NAME}, ${NAME:?}, $(cat FILE) and Kubernetes' $(NAME).
// Whatever else the shell would compute is unknown.
func (s *script) resolveWord(text string, tail []syntax.WordPart, source string) setting {
	if len(tail) == 0 {
		return s.resolveText(text, len(s.Env))
	}
	written := sourceText(text, tail, source)
	if variableReference.MatchString(written) {
		return s.resolveText(written, len(s.Env))
	}
	if text == "" && len(tail) == 1 {
		if name := variableOf(tail[0]); name != "" && !s.assigned[name] {
			return s.resolveText("$("+name+")", len(s.Env))
		}
		if file := fileOf(tail[0]); file != nil {
			text, tail = splitLiteralPrefix(file)
			return s.resolveWord(text, tail, source).fileContent()
		}
	}
	return setting{Value: Value{Text: strings.ReplaceAll(written, `"`, "")}, unknown: true}
}

// variableOf returns the variable's name if the part stands for its whole value, and "" otherwise.
func variableOf(part syntax.WordPart) string {
	p, ok := part.(*syntax.ParamExp)
	if !ok || p.Param == nil {
		return ""
	}
	transformsValue := p.Excl || p.Length || p.Index != nil || p.Slice != nil || p.Repl != nil
	hasOtherExpansion := p.Exp != nil && p.Exp.Op != syntax.ErrorUnset && p.Exp.Op != syntax.ErrorUnsetOrNull
	if transformsValue || hasOtherExpansion {
		return ""
	}
	return p.Param.Value
}

// fileOf returns the FILE of $(cat FILE) or $(< FILE), and nil for any other part.
func fileOf(part syntax.WordPart) *syntax.Word {
	substitution, ok := part.(*syntax.CmdSubst)
	if !ok || len(substitution.Stmts) != 1 {
		return nil
	}
	statement := substitution.Stmts[0]
	switch {
	case statement.Cmd == nil && len(statement.Redirs) == 1 && statement.Redirs[0].Op == syntax.RdrIn:
		return statement.Redirs[0].Word
	case len(argumentsOf(statement.Cmd)) == 2 && argumentsOf(statement.Cmd)[0].Lit() == "cat":
		return argumentsOf(statement.Cmd)[1]
	}
	return nil
}
