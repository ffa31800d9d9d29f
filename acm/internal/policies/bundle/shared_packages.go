package bundle

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	dataReference = regexp.MustCompile(`(?:^|[^\w.])data\.(\w+(?:\.\w+)*)`)
	// regoCommentOrString matches what may contain a word without using it as a name.
	regoCommentOrString = regexp.MustCompile("#.*|\"(?:\\\\.|[^\"\\\\])*\"|`[^`]*`")
)

// sharedPackages finds the files of the packages that a Policy's Rego refers to, such as data.lib.hours.
type sharedPackages struct {
	// nearest are the files of the Policy's own folder that are in such packages.
	nearest     []regoFile
	folder, top string
	// above has the files below each directory from the folder's parent to top. They are read when a reference needs them.
	above map[string][]regoFile
}

// addTo appends the shared files that the rules and tests need, directly or through each other. A package brings its own tests.
func (s *sharedPackages) addTo(rules, tests []regoFile) (_, _ []regoFile, _ error) {
	added := map[string]bool{}
	// Both lists grow while they are read. What only tests need goes into tests.
	for _, list := range []*[]regoFile{&rules, &tests} {
		for i := 0; i < len(*list); i++ {
			needed, err := s.neededBy((*list)[i])
			if err != nil {
				return nil, nil, err
			}
			for _, f := range needed {
				switch {
				case added[f.shown]:
				case f.isTest():
					tests = append(tests, f)
				default:
					*list = append(*list, f)
				}
				added[f.shown] = true
			}
		}
	}
	return rules, tests, nil
}

// neededBy returns the files of the shared packages that a file refers to. The compiler reports a package that is not found.
func (s *sharedPackages) neededBy(f regoFile) (needed []regoFile, _ error) {
	for _, reference := range f.sharedReferences() {
		files, err := s.filesOf(reference)
		if err != nil {
			return nil, err
		}
		needed = append(needed, files...)
	}
	return needed, nil
}

// sharedReferences returns the paths below data by which the file refers to shared packages.
func (f regoFile) sharedReferences() (references [][]string) {
	code := regoCommentOrString.ReplaceAllString(f.text, "")
	for _, found := range dataReference.FindAllStringSubmatch(code, -1) {
		if reference := strings.Split(found[1], "."); isSharedPath(reference) {
			references = append(references, reference)
		}
	}
	return references
}

// filesOf returns the files that a reference may lead into, and their tests. It takes those of the nearest directory that has any rules.
func (s *sharedPackages) filesOf(reference []string) ([]regoFile, error) {
	isOther := func(f regoFile) bool {
		tested := strings.Split(strings.TrimSuffix(strings.Join(f.path, "."), testFolderSuffix), ".")
		return !isAtOrUnder(reference, tested) && !isAtOrUnder(tested, reference)
	}
	hasRules := func(f regoFile) bool { return !f.isTest() }
	candidates := s.nearest
	for dir := s.folder; ; {
		found := slices.DeleteFunc(slices.Clone(candidates), isOther)
		if slices.ContainsFunc(found, hasRules) || dir == s.top || dir == filepath.Dir(dir) {
			return found, nil
		}
		dir = filepath.Dir(dir)
		var err error
		candidates, err = s.sharedBelow(dir)
		if err != nil {
			return nil, err
		}
	}
}

// sharedBelow returns the Rego files below a directory that belong to no Policy or bundle.
func (s *sharedPackages) sharedBelow(dir string) ([]regoFile, error) {
	if known, isRead := s.above[dir]; isRead {
		return known, nil
	}
	files, err := filesBelow(dir)
	if err != nil {
		return nil, err
	}
	inTop, err := filepath.Rel(s.top, dir)
	if err != nil {
		return nil, err
	}
	var shared []regoFile
	for _, rel := range files {
		if !strings.HasSuffix(rel, regoSuffix) {
			continue
		}
		f, err := readRegoFile(dir, rel, filepath.ToSlash(inTop))
		if err != nil {
			return nil, err
		}
		if f.path != nil && isSharedPath(f.path) {
			shared = append(shared, f)
		}
	}
	if s.above == nil {
		s.above = map[string][]regoFile{}
	}
	s.above[dir] = shared
	return shared, nil
}
