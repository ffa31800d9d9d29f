//go:build integration

package released

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/exp/apidiff"
)

const module = "assent.dev/assent/"

// contradictions are changes between the released commits themselves. To undo one for the older commit would break the
// newer one. Nothing else belongs here.
var contradictions = map[string][]string{
	"bd2afca operator/chain": {
		"Options: old is comparable, new is not", // 7d04792 has a field that is a function
		// An interface can neither gain nor lose a method.
		"operation: Asker.Notified: added", "operation: Asker.Nudged: removed",
		"operation: Asker.PolicyStatus: added", "operation: Asker.Standing: removed",
		// These were slices, and the Question of 7d04792 is comparable. Question.State has their content.
		"question: Question.Disabled: removed", "question: Question.Forced: removed", "question: Question.Holding: removed",
		"question: Question.Instances: removed", "question: Question.Operations: removed", "question: Question.Pods: removed",
		"question: Question.Sets: removed",
	},
	"bd2afca proto/acm/v1": {"InspectServiceClient.Explain: added"}, // it breaks only a client that is written by hand
}

// TestPublicAPI holds each package that a released commit lets users import to apidiff's rules of compatibility.
func TestPublicAPI(t *testing.T) {
	today := compile(t, "../../..")
	for _, commit := range Commits {
		t.Run(commit, func(t *testing.T) {
			dir, err := Source(t.Context(), "../../..", commit)
			require.NoError(t, err)
			old := compile(t, dir)
			require.Contains(t, old.public, module+"operator/api/v1alpha1")
			for _, path := range old.public {
				name := strings.TrimPrefix(path, module)
				t.Run(name, func(t *testing.T) {
					require.Contains(t, today.public, path, "the package is gone")
					require.ElementsMatch(t, contradictions[commit+" "+name], breaks(t, old, today, path), "code that was written for %s no longer compiles", commit)
				})
			}
		})
	}
}

// compiled is one version of the module.
type compiled struct {
	// public are the packages that users may import.
	public   []string
	importer types.Importer
}

func compile(t *testing.T, dir string) compiled {
	list := func(args ...string) []string {
		var complaints strings.Builder
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
		cmd.Dir, cmd.Stderr = dir, &complaints
		out, err := cmd.Output()
		require.NoError(t, err, "%s", &complaints)
		return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
	}
	public := slices.DeleteFunc(list("-find", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./..."), func(path string) bool {
		return internal(path) || strings.HasPrefix(path+"/", module+"test/")
	})
	files := map[string]string{}
	for _, line := range list(append([]string{"-export", "-deps", "-f", `{{.ImportPath}}={{.Export}}`}, public...)...) {
		path, file, _ := strings.Cut(line, "=")
		files[path] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
	return compiled{public: public, importer: importer.ForCompiler(token.NewFileSet(), "gc", open)}
}

func (c compiled) load(t *testing.T, path string) *types.Package {
	p, err := c.importer.Import(path)
	require.NoError(t, err)
	return p
}

func internal(path string) bool {
	return strings.HasPrefix(path, module) && strings.Contains(path+"/", "/internal/")
}

// breaks are the incompatible changes of a package. apidiff compares a type of another package only by its path and name
// (establishCorrespondence in its source). But users reach internal types through aliases and fields, and never name their
// path. So these types may move, and their members must stay.
func breaks(t *testing.T, old, today compiled, path string) []string {
	before, now := old.load(t, path), today.load(t, path)
	var found []string
	for _, message := range incompatible(before, now) {
		name, _, _ := strings.Cut(message, ": changed from ")
		if was, is := behindAlias(before, name), behindAlias(now, name); was != nil && is != nil {
			found = append(found, incompatible(was, is)...) // the internal type has another name
		} else {
			found = append(found, message)
		}
	}
	reachableNow := reachable(now)
	for _, was := range reachable(before) {
		at := indexOfSuccessor(reachableNow, was)
		if at < 0 {
			found = append(found, breaksOfRenamed(reachableNow, was)...)
			continue // if it has no new name, what led to the type is gone or changed, and is reported
		}
		about := regexp.MustCompile(`^(\(\*)?` + was.Name() + `\b`)
		for _, message := range incompatible(old.load(t, was.Pkg().Path()), today.load(t, reachableNow[at].Pkg().Path())) {
			if about.MatchString(message) {
				found = append(found, was.Pkg().Name()+": "+message)
			}
		}
	}
	return found
}

// indexOfSuccessor finds the type that an internal one has become, or returns -1. Several packages may have a type of its name.
// So it looks in the same package first, then in one of the same name, and then in any.
func indexOfSuccessor(candidates []*types.TypeName, was *types.TypeName) int {
	for _, isItsPackage := range []func(*types.Package) bool{
		func(p *types.Package) bool { return p.Path() == was.Pkg().Path() },
		func(p *types.Package) bool { return p.Name() == was.Pkg().Name() },
		func(*types.Package) bool { return true },
	} {
		at := slices.IndexFunc(candidates, func(is *types.TypeName) bool { return is.Name() == was.Name() && isItsPackage(is.Pkg()) })
		if at >= 0 {
			return at
		}
	}
	return -1
}

// breaksOfRenamed compares an internal type with the one that has its new name, if there is one.
func breaksOfRenamed(candidates []*types.TypeName, was *types.TypeName) []string {
	name := renamedTypes.Replace(was.Name())
	at := slices.IndexFunc(candidates, func(is *types.TypeName) bool { return is.Name() == name })
	if at < 0 {
		return nil
	}
	is := candidates[at]
	return incompatible(declaring(is.Pkg(), name, was.Type().(*types.Named)), declaring(is.Pkg(), name, is.Type().(*types.Named)))
}

// behindAlias is a package that declares, under an alias's name, the internal type that it stands for. It is nil for any other name.
func behindAlias(p *types.Package, name string) *types.Package {
	alias, isType := p.Scope().Lookup(name).(*types.TypeName)
	if !isType {
		return nil
	}
	target, isNamed := types.Unalias(alias.Type()).(*types.Named)
	if !isNamed || target.Obj().Pkg() == nil || !internal(target.Obj().Pkg().Path()) {
		return nil
	}
	return declaring(p, name, target)
}

// declaring is a package at p's path that has only the target type, under the given name.
func declaring(p *types.Package, name string, target *types.Named) *types.Package {
	alone := types.NewPackage(p.Path(), p.Name())
	declared := types.NewNamed(types.NewTypeName(token.NoPos, alone, name, nil), target.Underlying(), slices.Collect(target.Methods()))
	alone.Scope().Insert(declared.Obj())
	return alone
}

var (
	changedType  = regexp.MustCompile(`: changed from (.*) to (.*)$`)
	internalPath = regexp.MustCompile(regexp.QuoteMeta(module) + `(\w+/)*internal(/\w+)*\.`)
	// renamedTypes are internal types that one released commit has under another name than the next. No user can write these names,
	// but apidiff reports each signature that has one.
	renamedTypes = strings.NewReplacer("Remake", "Recreation", "MachineryError", "SystemError")
)

// incompatible leaves out the changes in which only an internal type has moved.
func incompatible(old, today *types.Package) (messages []string) {
	for _, c := range apidiff.Changes(old, today).Changes {
		m := changedType.FindStringSubmatch(internalPath.ReplaceAllString(c.Message, ""))
		if moved := m != nil && renamedTypes.Replace(m[1]) == m[2]; !c.Compatible && !moved {
			messages = append(messages, c.Message)
		}
	}
	return messages
}

// reachable are the internal types that a package's exported names lead to.
func reachable(p *types.Package) (found []*types.TypeName) {
	seen := map[types.Type]bool{}
	var visit func(types.Type)
	exported := func(o types.Object) {
		if o.Exported() {
			visit(o.Type())
		}
	}
	visit = func(t types.Type) {
		if t = types.Unalias(t); seen[t] {
			return
		}
		seen[t] = true
		switch t := t.(type) {
		case *types.Named:
			if from := t.Obj().Pkg(); from != p {
				if from == nil || !internal(from.Path()) {
					return
				}
				found = append(found, t.Obj())
			}
			visit(t.Underlying())
			for m := range t.Methods() {
				exported(m)
			}
		case *types.Struct:
			for f := range t.Fields() {
				exported(f)
			}
		case *types.Interface:
			for m := range t.Methods() {
				exported(m)
			}
		case *types.Signature:
			visit(t.Params())
			visit(t.Results())
		case *types.Tuple:
			for v := range t.Variables() {
				visit(v.Type())
			}
		case *types.Map:
			visit(t.Key())
			visit(t.Elem())
		case interface{ Elem() types.Type }:
			visit(t.Elem())
		}
	}
	for _, name := range p.Scope().Names() {
		exported(p.Scope().Lookup(name))
	}
	return found
}
