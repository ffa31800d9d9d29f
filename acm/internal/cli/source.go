package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/teamfolder"
	"assent.dev/assent/acm/internal/policies/teampolicy"
	"assent.dev/assent/operator/api/v1alpha1"
)

// source is a Policy's folder, from which the Policy is built.
type source struct {
	folder     bundle.Folder
	repository repository
	// policy has the folder's Rego in its fields.
	policy    policyDocument
	extension bundle.Extension
	// base is the bundle that the Policy extends or contains.
	base *bundle.Content
	rego *teamfolder.PolicyRego
	// correctedFile is what policy.yaml should be, if the API server would take the present one without the folder's rules.
	correctedFile []byte
}

// isSource reports whether a directory that a person has named is a Policy's folder. Unlike one that a search finds, it needs no Rego.
func isSource(dir string) bool {
	return fileExists(filepath.Join(dir, teamfolder.PolicyFile)) && !fileExists(filepath.Join(dir, ".manifest")) && !fileExists(filepath.Join(dir, "manifest.json"))
}

// folderOfPolicyFile returns the Policy's folder for the path of its policy.yaml, which alone would lack the rules. It returns any other
// path as it is.
func folderOfPolicyFile(file string) string {
	dir := filepath.Dir(file)
	if filepath.Base(file) == teamfolder.PolicyFile && (teamfolder.IsPolicyFolder(dir) || policyOfBundle(dir) != nil) {
		return dir
	}
	return file
}

// readSource builds the Policy of a folder.
func readSource(f bundle.Folder) (*source, error) { return readSourceIn(repositoryOf(f.Path), f) }

func readSourceIn(r repository, f bundle.Folder) (*source, error) {
	s := &source{folder: f, repository: r}
	written, err := choosePolicy(s.policyFile(), nil, "")
	if err != nil {
		return nil, err
	}
	isMarked := written.Spec.Rego == regoInFolder
	if isMarked {
		written.Spec.Rego = ""
	}
	s.base, err = s.repository.baseOf(written.Policy)
	if err != nil {
		return nil, err
	}
	s.rego, err = teamfolder.ReadPolicyRego(s.base, bundle.Folder{Name: f.Name, Path: s.repository.folder}, s.repository.top)
	if err != nil {
		return nil, err
	}
	if isMarked && !s.rego.HasFileOfRules() {
		return nil, fmt.Errorf("%s says that its rules are %s, which has none; restore the Rego files, or remove the line `rego:` if no rule is to stay", s.policyFile(), regoInFolder)
	}
	if (s.rego.Rules != "" && written.Spec.Rego != "") || (s.rego.Tests != "" && written.Spec.Tests != "") {
		return nil, fmt.Errorf("%s has spec.rego or spec.tests, and its folder has such files too; move that Rego into a file", s.policyFile())
	}
	if s.rego.Rules != "" && !isMarked {
		marked, err := written.withRego(regoInFolder, written.Spec.Tests)
		if err != nil {
			return nil, err
		}
		s.correctedFile = []byte(folderNote + marked.text)
	}
	s.policy, err = written.withRego(cmp.Or(s.rego.Rules, written.Spec.Rego), cmp.Or(s.rego.Tests, written.Spec.Tests))
	if err != nil {
		return nil, err
	}
	s.extension, _, err = teampolicy.ExtensionOf(s.policy.Name, s.policy.Spec.PolicyRules)
	return s, err
}

// warnings returns what is wrong with the folder, apart from its Policy.
func (s *source) warnings() bundle.Problems {
	if s.correctedFile == nil {
		return s.rego.Warnings
	}
	return append(slices.Clone(s.rego.Warnings), bundle.Problem{
		File:    path.Join(s.folder.Name, teamfolder.PolicyFile),
		Message: "kubectl apply would take this file, and remove the Policy's rules; run: acm test --update " + shellPath(s.folder.Path),
	})
}

func (s *source) policyFile() string { return filepath.Join(s.folder.Path, teamfolder.PolicyFile) }

// locate returns the Policy's problems with their files and lines in the folder.
func (s *source) locate(problems bundle.Problems) bundle.Problems {
	located := s.rego.Locate(withThresholdLines(s.policyFile(), s.policy.Policy, problems))
	for i := range located {
		if located[i].File == s.policyFile() {
			located[i].File = path.Join(s.folder.Name, teamfolder.PolicyFile)
		}
	}
	return located
}

// policyOfBundle returns the policy.yaml of a bundle's folder, or nil. Its spec.bundle has no files, since the folder has them.
func policyOfBundle(dir string) *policyDocument {
	p, err := choosePolicy(filepath.Join(dir, teamfolder.PolicyFile), nil, "")
	if err != nil || isSource(dir) || p.Spec.Bundle == nil || p.Spec.Bundle.Files != nil {
		return nil
	}
	return &p
}

// baseOf returns the bundle that the Policy of r.folder extends or contains: one in or beside the folder, the repository's copy, or the
// shipped one.
func (r repository) baseOf(p *v1alpha1.Policy) (*bundle.Content, error) {
	for _, dir := range []string{r.folder, filepath.Dir(r.folder)} {
		if f, found := bundleFolderIn(dir, p.Spec.Extends); found {
			return bundle.Read(f)
		}
	}
	raw, err := bundle.ReadFile(filepath.Join(r.top, copyOfBase(p)), maxSearchedBytes)
	if err != nil || (p.Spec.Bundle != nil && p.Spec.Bundle.Files != nil) {
		return baseBundleOf(p, r.folder, "")
	}
	var texts map[string]string
	if err := json.Unmarshal(raw, &texts); err != nil {
		return nil, fmt.Errorf("%s: %w; export the Policy again with --bundle", copyOfBase(p), err)
	}
	return bundle.ContentOf("extends", bytesOf(texts))
}

// copyOfBase returns where a repository keeps a bundle that is not shipped, and that a Policy extends or downloads.
func copyOfBase(p *v1alpha1.Policy) string {
	name := cmp.Or(p.Spec.Extends, "of-"+p.Name)
	return path.Join(bundle.ExportFolder, "bundles", path.Base(name)+".txt")
}

// keepBase writes the repository's copy of a Policy's bundle, unless baseOf finds that bundle anyway.
func (r repository) keepBase(p *v1alpha1.Policy, base *bundle.Content) error {
	found, err := r.baseOf(p)
	if err == nil && (found.Digest == base.Digest || base.IsShipped()) {
		return nil
	}
	text, err := json.Marshal(textsOf(base.All()))
	if err != nil {
		return err
	}
	return writeFile(r.top, copyOfBase(p), text)
}

// checkOwnName returns an error if the folder seems to be a copy that still has the name of another folder's Policy. Shipping it would
// replace that Policy's rules.
func checkOwnName(dir string, p *v1alpha1.Policy) error {
	r := repositoryOf(dir)
	if filepath.Base(r.folder) == p.Name {
		return nil
	}
	others := r.knownFolders()
	siblings, _ := os.ReadDir(filepath.Dir(r.folder)) //nolint:errcheck // then only the repository's list counts
	for _, sibling := range siblings {
		others = append(others, realPath(filepath.Join(filepath.Dir(r.folder), sibling.Name())))
	}
	slices.Sort(others)
	for _, other := range others {
		if namesake := writtenPolicy(other); other != r.folder && namesake != nil && namesake.Name == p.Name && namesake.Namespace == p.Namespace {
			return fmt.Errorf("%s has the Policy %s, as %s does, and would replace its rules; give it a name of its own in %s",
				shellPath(r.folder), p.Name, shellPath(other), teamfolder.PolicyFile)
		}
	}
	return nil
}

// writtenPolicy returns the Policy of a folder without its Rego, or nil if it has none.
func writtenPolicy(dir string) *v1alpha1.Policy {
	if isExport(dir) {
		p, _, _ := readOrigin(dir) //nolint:errcheck // that folder's own test reports it
		return p.Policy
	}
	p, _ := onlyPolicy(filepath.Join(dir, teamfolder.PolicyFile)) //nolint:errcheck // as above
	return p
}

func folderAt(dir string) bundle.Folder {
	return bundle.Folder{Name: filepath.Base(realPath(dir)), Path: dir}
}
