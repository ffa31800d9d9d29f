package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"syscall"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/teampolicy"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/policies"
)

// originFile is the file with the exportOrigin of an exported folder. opa test loads it as data that no rule reads.
var originFile = path.Join(bundle.ExportFolder, "policy.json")

// exportOrigin is what acm policy needs to turn an exported folder back into its Policy.
type exportOrigin struct {
	// Policy is the YAML document as it was written.
	Policy string `json:"policy"`
	// Base are the files of the bundle that it extends or holds.
	Base map[string]string `json:"base"`
}

func exportCommand() *cobra.Command {
	var name, bundlePath string
	cmd := &cobra.Command{
		Use:   "export FILE DIR",
		Short: "Write a Policy as a bundle folder, for opa test",
		Long: `Write a Policy as a bundle folder, with the bundle that it extends and the library. "opa test DIR" then needs nothing else.
Edit policy.rego, policy_test.rego, data.json and .manifest there. "acm policy DIR" prints the Policy with those edits.
FILE may be - for the standard input. DIR must not exist, or be empty.`,
		Example: "  acm export policy.yaml orders && opa test orders\n  kubectl get apol orders -o yaml | acm export - orders",
		Args:    wantArguments("a Policy's file and a folder", cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := choosePolicy(args[0], cmd.InOrStdin(), name)
			if err != nil {
				return err
			}
			files, err := exportedFiles(cmd.Context(), p, filepath.Dir(args[0]), bundlePath)
			if err != nil {
				return err
			}
			if err := writeFolder(args[1], files); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%[1]s: written\ntest it: opa test %[1]s\nconvert it back to a Policy: acm policy %[1]s\n", args[1])
			return nil
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "name of the Policy, if the file has several")
	cmd.Flags().StringVar(&bundlePath, "bundle", "", "folder or tarball of the bundle that the Policy extends or downloads, unless it is a shipped bundle")
	return cmd
}

// exportedFiles returns the files of the exported folder by path: the Policy's bundle and rules, the library for tests, and
// originFile.
func exportedFiles(ctx context.Context, p policyDocument, policyDir, bundlePath string) (files map[string][]byte, _ error) {
	base, err := baseBundleOf(p.Policy, policyDir, bundlePath)
	if err != nil {
		return nil, err
	}
	extension, extensionSize, err := teampolicy.ExtensionOf(p.Name, p.Spec.PolicyRules)
	if err != nil {
		return nil, err
	}
	if p.Spec.Bundle == nil || extensionSize > 0 {
		files, err = base.Exported(ctx, extension)
	} else {
		files, err = filesWithCollectedFacts(ctx, base)
	}
	if err != nil {
		return nil, err
	}
	library, err := bundle.TestLibrary(policies.Files())
	if err != nil {
		return nil, err
	}
	maps.Copy(files, library)
	files[originFile], err = json.Marshal(exportOrigin{Policy: p.text, Base: textsOf(base.All())})
	return files, err
}

func textsOf(files map[string][]byte) map[string]string {
	texts := map[string]string{}
	for rel, raw := range files {
		texts[rel] = string(raw)
	}
	return texts
}

// filesWithCollectedFacts returns the bundle's files, and the file of facts that the collectors derive from its recordings.
func filesWithCollectedFacts(ctx context.Context, c *bundle.Content) (map[string][]byte, error) {
	files := c.All()
	rel, text, err := c.CollectedFile(ctx)
	if rel != "" {
		files[rel] = text
	}
	return files, err
}

// baseBundleOf returns the bundle that a Policy extends or contains. If bundlePath is not empty, it reads that bundle instead.
// policyDir is the folder of the Policy's file.
func baseBundleOf(p *v1alpha1.Policy, policyDir, bundlePath string) (*bundle.Content, error) {
	switch {
	case (p.Spec.Extends == "") == (p.Spec.Bundle == nil):
		return nil, errors.New("spec: write either extends or bundle")
	case bundlePath != "":
		folder, err := onlyFolder(bundlePath)
		if err != nil {
			return nil, err
		}
		return bundle.Read(folder)
	case p.Spec.Extends != "":
		return extendedBundle(policyDir, p.Spec.Extends)
	case p.Spec.Bundle.Files == nil:
		return nil, errors.New("spec.bundle: the Policy does not contain the bundle's files; use the bundle's folder or tarball (with acm export, as --bundle), or run kubectl apply --dry-run=server")
	}
	return teampolicy.InlineBundle(p.Spec.Bundle)
}

// writeFolder writes the files into dir. It refuses a folder that is not empty, so it overwrites nothing.
func writeFolder(dir string, files map[string][]byte) error {
	entries, err := os.ReadDir(dir)
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty and is left as it is; name a new folder", dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, rel := range slices.Sorted(maps.Keys(files)) {
		if err := writeFile(dir, rel, files[rel]); err != nil {
			return err
		}
	}
	return nil
}

// writeFile writes a file below dir, and creates its parent folders. It refuses a path that leads out of dir.
func writeFile(dir, rel string, text []byte) error {
	if !filepath.IsLocal(rel) {
		return fmt.Errorf("%.80q is no path within a folder", rel)
	}
	file := filepath.Join(dir, filepath.FromSlash(rel))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

// importPolicy reads a folder that acm export wrote. It returns the Policy with the folder's edits, and the bundle that the Policy is
// based on. p.text is empty if anything was edited. For any other folder, p.Policy is nil.
func importPolicy(ctx context.Context, dir string) (p policyDocument, base *bundle.Content, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, originFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return p, nil, nil // a plain bundle or a tarball, whose reader reports any problem
	}
	if err != nil {
		return p, nil, err
	}
	var o exportOrigin
	var all []policyDocument
	err = json.Unmarshal(raw, &o)
	if err == nil {
		all, err = appendPolicies(nil, []byte(o.Policy))
	}
	if err != nil || len(all) != 1 {
		return p, nil, fmt.Errorf("%s has changed since acm export wrote it; export the Policy again", filepath.Join(dir, originFile))
	}
	p = all[0]
	files := map[string][]byte{}
	for rel, text := range o.Base {
		files[rel] = []byte(text)
	}
	base, baseErr := bundle.ContentOf(bundle.ExportFolder, files)
	folder, folderErr := bundle.Read(bundle.Folder{Name: filepath.Base(dir), Path: dir})
	exported, extensionSize, extensionErr := teampolicy.ExtensionOf(p.Name, p.Spec.PolicyRules)
	if err := cmp.Or(baseErr, folderErr, extensionErr); err != nil {
		return p, nil, err
	}
	if p.Spec.Bundle != nil && extensionSize == 0 {
		return importWholeBundle(ctx, p, base, folder)
	}
	edited, err := base.Imported(ctx, exported, folder)
	if err != nil {
		return p, nil, err
	}
	before := p.Spec.PolicyRules.DeepCopy()
	rules := &p.Spec.PolicyRules
	rules.Rego = edited.Rego
	rules.Tests = edited.Tests
	rules.Checks = rawExtensionOrNil(edited.Checks)
	rules.Collectors = rawExtensionOrNil(edited.Collectors)
	rules.Groups = rawExtensionOrNil(edited.Groups)
	rules.Overrides = rawExtensionOrNil(edited.Overrides)
	rules.Recordings = rawExtensionOrNil(edited.Recordings)
	if !reflect.DeepEqual(before, rules) {
		p.text = ""
	}
	return p, base, nil
}

func rawExtensionOrNil(text []byte) *runtime.RawExtension {
	if len(text) == 0 {
		return nil
	}
	return &runtime.RawExtension{Raw: text}
}

// importWholeBundle is importPolicy for a Policy that adds no rules to its own bundle. The edited folder replaces spec.bundle.files.
func importWholeBundle(ctx context.Context, p policyDocument, base, folder *bundle.Content) (policyDocument, *bundle.Content, error) {
	written, err := filesWithCollectedFacts(ctx, base)
	switch {
	case err != nil || maps.EqualFunc(written, folder.All(), bundle.SameText):
		return p, base, err
	case p.Spec.Bundle.Files == nil:
		return p, nil, errors.New("the Policy does not contain its bundle's files, so it cannot take the edits; pack the folder with acm bundle build, and publish it where spec.bundle points")
	}
	p.text = ""
	p.Spec.Bundle.Files = textsOf(folder.All())
	return p, folder, nil
}

// toYAML returns the Policy as YAML. An unchanged Policy keeps its text, with its comments and order.
func (p policyDocument) toYAML() ([]byte, error) {
	if p.text != "" {
		return []byte(p.text), nil
	}
	// What the API server has added would make a later apply conflict.
	delete(p.Annotations, corev1.LastAppliedConfigAnnotation)
	p.ObjectMeta = metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, Labels: p.Labels, Annotations: p.Annotations}
	p.Status = v1alpha1.PolicyStatus{}
	return yaml.Marshal(p.Policy)
}
