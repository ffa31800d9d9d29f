package teamfolder

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
)

// A Policy's folder has PolicyFile and any number of Rego files. This file turns those Rego files into the Policy's rego and tests.

const (
	// PolicyFile has all other fields of the Policy.
	PolicyFile = "policy.yaml"
	// LibraryLink is a link to an archive of the library, which release 0.1.0 put into each folder.
	LibraryLink = "library" + bundle.TarballSuffix
)

var (
	packageName  = regexp.MustCompile(`(?m)^\s*package\s+([\w.]+)`)
	regoOutput   = regexp.MustCompile(`(?m)^(deny|defer)\b`)
	signOfPolicy = regexp.MustCompile(`apiVersion["']?\s*:\s*["']?assent\.dev`)
)

// IsPolicyFolder reports whether the directory has a Policy's PolicyFile and no manifest, and Rego or a GeneratedFolder.
func IsPolicyFolder(dir string) bool {
	text, err := bundle.ReadRegular("", PolicyFile, filepath.Join(dir, PolicyFile))
	if err != nil || !signOfPolicy.Match(bundle.ToUTF8(text)) || bundle.HasManifest(dir) {
		return false
	}
	if _, err := os.Stat(filepath.Join(dir, GeneratedFolder)); err == nil {
		return true
	}
	files, _ := filesBelow(dir) //nolint:errcheck // ReadPolicyRego reports the error
	return slices.ContainsFunc(files, func(rel string) bool {
		if !isRegoName(rel) || path.Dir(rel) == "." {
			return rel == LibraryLink || isRegoName(rel)
		}
		// Further down, it may be another tool's Rego.
		f, err := readRegoFile(dir, rel, "")
		return err == nil && f.isOwn()
	})
}

func isRegoName(rel string) bool { return strings.EqualFold(path.Ext(rel), bundle.RegoSuffix) }

// filesBelow returns the paths of the files below dir, sorted. It leaves out what is hidden, and the folders of other Policies and bundles.
func filesBelow(dir string) (files []string, _ error) {
	err := fs.WalkDir(os.DirFS(dir), ".", func(rel string, d fs.DirEntry, err error) error {
		if err != nil || rel == "." {
			return err
		}
		isHidden := strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules"
		full := filepath.Join(dir, rel)
		switch {
		case d.IsDir() && (isHidden || bundle.HasManifest(full) || isRegularFile(filepath.Join(full, PolicyFile))):
			return fs.SkipDir
		case !d.IsDir() && !isHidden:
			files = append(files, rel)
		}
		return nil
	})
	return files, err
}

func isRegularFile(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular()
}

// regoFile is a file of a Policy's folder, or of a shared package.
type regoFile struct {
	compile.FieldFile
	// shown is the file's name in problems.
	shown string
	// path has the segments of its package. It is nil without a package line.
	path []string
}

func (f regoFile) isTest() bool { return strings.HasSuffix(f.Name, bundle.TestSuffix) }

// isOwn reports whether the file is in a package of one Policy, and not in a shared one.
func (f regoFile) isOwn() bool { return len(f.path) > 1 && f.path[0] == bundle.RootParent }

// readRegoFile reads the file rel below dir, with Unix line ends. shownDir is the name of dir in problems.
func readRegoFile(dir, rel, shownDir string) (regoFile, error) {
	f := regoFile{FieldFile: compile.FieldFile{Name: rel}, shown: path.Join(shownDir, rel)}
	raw, err := bundle.ReadRegular(shownDir, rel, filepath.Join(dir, rel))
	if err != nil {
		return f, err
	}
	f.Text = strings.ReplaceAll(string(bundle.ToUTF8(raw)), "\r\n", "\n")
	if found := packageName.FindStringSubmatch(f.Text); found != nil {
		f.path = strings.Split(found[1], ".")
	}
	return f, nil
}

// PolicyRego is the Rego of a Policy's folder, with the shared packages that it uses.
type PolicyRego struct {
	// Root is the name below data.apps that the folder's packages have. It is empty if the folder has no Rego.
	Root string
	// Rules and Tests are the texts of the Policy's rego and tests.
	Rules, Tests string
	// Warnings are about files that are not part of the Policy.
	Warnings bundle.Problems

	// bundle is the name of the extended bundle.
	bundle string
	// own are the folder's files in packages below apps, as they are written.
	own []regoFile
	// inField has the files of each field, in order.
	inField map[string][]regoFile
}

// ReadPolicyRego reads the Rego of a Policy that extends this bundle. Shared packages are searched in the folder, and then in each directory
// above it up to top.
func ReadPolicyRego(c *bundle.Content, f bundle.Folder, top string) (*PolicyRego, error) {
	r := &PolicyRego{bundle: c.PolicyName(), inField: map[string][]regoFile{}}
	others, err := r.readOwn(f)
	if err != nil {
		return nil, err
	}
	rules := slices.DeleteFunc(slices.Clone(r.own), regoFile.isTest)
	tests := slices.DeleteFunc(slices.Clone(r.own), func(f regoFile) bool { return !f.isTest() })
	shared := sharedPackages{nearest: others, folder: f.Path, top: top}
	rules, tests, err = shared.addTo(rules, tests)
	if err != nil {
		return nil, err
	}
	for _, other := range others {
		isShipped := slices.ContainsFunc(slices.Concat(rules, tests), func(f regoFile) bool { return f.shown == other.shown })
		if !isShipped && (path.Dir(other.Name) == "." || regoOutput.MatchString(other.Text)) {
			r.Warnings = append(r.Warnings, bundle.Problem{File: other.shown, Message: fmt.Sprintf(
				"not part of the Policy: no rule imports its package; for rules of the Policy, write: package apps.%s", cmp.Or(r.Root, "NAME"))})
		}
	}
	r.Rules = r.fieldOf("spec.rego", rules, r.bundle)
	r.Tests = r.fieldOf("spec.tests", tests, r.bundle+bundle.TestFolderSuffix)
	if r.Tests == fmt.Sprintf(firstTests, r.bundle) {
		r.Tests = ""
	}
	return r, nil
}

// HasFileOfRules reports whether the folder has Rego of its own that is no test. That of a Policy without rules has only a package.
func (r *PolicyRego) HasFileOfRules() bool {
	return slices.ContainsFunc(r.own, func(f regoFile) bool { return !f.isTest() })
}

// readOwn sets own and Root, and returns the folder's other Rego files.
func (r *PolicyRego) readOwn(folder bundle.Folder) (others []regoFile, _ error) {
	files, err := filesBelow(folder.Path)
	if err != nil {
		return nil, err
	}
	for _, rel := range files {
		if bundle.IsData(rel) {
			r.Warnings = append(r.Warnings, bundle.ProblemsIn(path.Join(folder.Name, rel), "not part of the Policy; write thresholds under spec.checks in %s", PolicyFile)...)
		}
		if !isRegoName(rel) {
			continue
		}
		f, err := readRegoFile(folder.Path, rel, folder.Name)
		switch {
		case err != nil:
			return nil, err
		case path.Ext(rel) != bundle.RegoSuffix:
			return nil, bundle.ProblemsIn(f.shown, "OPA would not read it; end its name with %s", bundle.RegoSuffix)
		case f.path == nil:
			return nil, bundle.ProblemsIn(f.shown, "it has no package; begin it with: package apps.%s", cmp.Or(r.Root, "NAME"))
		case !f.isOwn():
			others = append(others, f)
			continue
		}
		root := strings.TrimSuffix(f.path[1], bundle.TestFolderSuffix)
		// A file may have been pasted from a Policy, where it has the package of the bundle.
		if r.Root == "" || r.Root == r.bundle {
			r.Root = root
		}
		if root != r.Root && root != r.bundle {
			return nil, bundle.ProblemsIn(f.shown, "its package is below apps.%s, and that of %s below apps.%s; use one name in a folder", root, r.own[len(r.own)-1].Name, r.Root)
		}
		r.own = append(r.own, f)
	}
	return others, nil
}

// fieldOf returns the text of a field, with the packages that the ACM uses. An only file in the field's usual package loses its header.
func (r *PolicyRego) fieldOf(field string, files []regoFile, usualPackage string) string {
	moved := make([]compile.FieldFile, len(files))
	for i, f := range files {
		moved[i] = f.FieldFile
		if f.isOwn() {
			text := string(moveRego([]byte(f.Text), r.Root, r.bundle))
			text = strings.ReplaceAll(text, fmt.Sprintf("import data.apps.%s as %[1]s\n", r.bundle), "import data.apps."+r.bundle+"\n")
			moved[i].Text = strings.ReplaceAll(text, helpersOf(r.bundle), "data.acm.testing")
		}
	}
	var text string
	if len(moved) == 1 && files[0].isOwn() {
		text = moved[0].Text
		if packageName.FindStringSubmatch(text)[1] == bundle.RootParent+"."+usualPackage {
			text = writtenHeader.ReplaceAllString(text, "")
		}
		moved[0].LinesAbove = strings.Count(text, "\n") - strings.Count(moved[0].Text, "\n")
	} else {
		text = compile.JoinField(moved)
	}
	for i := range files {
		files[i].LinesAbove = moved[i].LinesAbove
	}
	r.inField[field] = files
	return text
}

// Locate returns the problems of the Policy's rego and tests with their files and lines in the folder.
func (r *PolicyRego) Locate(found bundle.Problems) bundle.Problems {
	located := slices.Clone(found)
	for i, p := range found {
		for n, f := range r.inField[p.File] {
			if n == 0 || p.Line > f.LinesAbove {
				located[i].File = f.shown
				located[i].Line = min(p.Line, 1) * max(p.Line-f.LinesAbove, 1)
			}
		}
	}
	return located
}

// MovedTo returns the folder's files that must change, so that opa test finds the Policy below data.apps.<root>.
func (r *PolicyRego) MovedTo(root string) map[string][]byte {
	changed := map[string][]byte{}
	for _, f := range r.own {
		text := moveRego(moveRego([]byte(f.Text), r.Root, root), r.bundle, root)
		if f.isTest() && root != r.bundle {
			text = withHelpersOf(root, text)
		}
		if string(text) != f.Text {
			changed[f.Name] = text
		}
	}
	return changed
}

// FolderRego returns the Rego files for the folder of a Policy that extends this bundle. It compiles nothing, so that a Policy with a
// mistake can be debugged.
func FolderRego(c *bundle.Content, e bundle.Extension) (map[string][]byte, error) {
	e.Tests = cmp.Or(e.Tests, fmt.Sprintf(firstTests, c.PolicyName()))
	_, b, err := uncompiledWith(c, e)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, field := range []struct{ name, text, onlyFile string }{{bundle.InlineRules, e.Rego, ownRules}, {bundle.InlineTests, e.Tests, ownTests}} {
		several := compile.SplitField(field.text)
		if several == nil {
			several = []compile.FieldFile{{Name: field.onlyFile, Text: string(withHeader(b, field.name, field.text))}}
		}
		for _, f := range several {
			isHidden := strings.Contains("/"+f.Name, "/.")
			if files[f.Name] != nil || isHidden || !fs.ValidPath(f.Name) || strings.HasSuffix(f.Name, bundle.TestSuffix) != (field.name == bundle.InlineTests) {
				return nil, bundle.InSpec(bundle.ProblemsIn(field.name, "the line \"# file: %.80s\" needs a relative name of its own, which ends in %s only for tests", f.Name, bundle.TestSuffix))
			}
			if len(several) > 1 {
				f.Text = strings.TrimRight(f.Text, "\n") + "\n"
			}
			files[f.Name] = []byte(f.Text)
		}
	}
	return files, nil
}
