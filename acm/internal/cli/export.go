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

// originFile has the origin of an exported folder. To opa test it is data that no rule reads.
var originFile = path.Join(bundle.ExportFolder, "policy.json")

// origin is what the way back needs.
type origin struct {
	// Policy is the YAML document as it was written.
	Policy string `json:"policy"`
	// Base are the files of the bundle that it extends or holds.
	Base map[string]string `json:"base"`
}

func exportCommand() *cobra.Command {
	var name, from string
	cmd := &cobra.Command{
		Use:   "export FILE DIR",
		Short: "Write a Policy as a bundle folder, for opa test",
		Long: `Write a Policy as a bundle folder, with the bundle that it extends and the library. "opa test DIR" then needs nothing else.
Edit policy.rego, policy_test.rego, data.json and .manifest there. "acm policy DIR" prints the Policy with those edits.
FILE may be - for the standard input. DIR must not exist, or be empty.`,
		Example: "  acm export policy.yaml orders && opa test orders\n  kubectl get apol orders -o yaml | acm export - orders",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := choosePolicy(args[0], cmd.InOrStdin(), name)
			if err != nil {
				return err
			}
			files, err := exported(cmd.Context(), p, filepath.Dir(args[0]), from)
			if err == nil {
				err = writeFolder(args[1], files)
			}
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%[1]s: written\ntest it: opa test %[1]s\nthe way back: acm policy %[1]s\n", args[1])
			}
			return err
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "name of the Policy, if the file has several")
	cmd.Flags().StringVar(&from, "bundle", "", "folder or tarball of the bundle that the Policy extends or downloads, if that is no shipped one")
	return cmd
}

func exported(ctx context.Context, p policyDocument, beside, from string) (files map[string][]byte, _ error) {
	base, err := baseOf(p.Policy, beside, from)
	if err != nil {
		return nil, err
	}
	extension, size, err := teampolicy.ExtensionOf(p.Name, p.Spec.PolicyRules)
	if err != nil {
		return nil, err
	}
	if p.Spec.Bundle == nil || size > 0 {
		files, err = base.Exported(ctx, extension)
	} else {
		files, err = withCollected(ctx, base)
	}
	if err != nil {
		return nil, err
	}
	library, err := bundle.TestLibrary(policies.Files())
	if err != nil {
		return nil, err
	}
	maps.Copy(files, library)
	files[originFile], err = json.Marshal(origin{Policy: p.text, Base: textsOf(base.All())})
	return files, err
}

func textsOf(files map[string][]byte) map[string]string {
	texts := map[string]string{}
	for rel, raw := range files {
		texts[rel] = string(raw)
	}
	return texts
}

func withCollected(ctx context.Context, c *bundle.Content) (map[string][]byte, error) {
	files := c.All()
	rel, text, err := c.CollectedFile(ctx)
	if rel != "" {
		files[rel] = text
	}
	return files, err
}

// baseOf is the bundle that a Policy extends or has. From may name it.
func baseOf(p *v1alpha1.Policy, beside, from string) (*bundle.Content, error) {
	switch {
	case (p.Spec.Extends == "") == (p.Spec.Bundle == nil):
		return nil, errors.New("spec: write either extends or bundle")
	case from != "":
		folder, err := onlyFolder(from)
		if err != nil {
			return nil, err
		}
		return bundle.Read(folder)
	case p.Spec.Extends != "":
		return extendedBundle(beside, p.Spec.Extends)
	case p.Spec.Bundle.Files == nil:
		return nil, errors.New("spec.bundle: its files are elsewhere; give the bundle's folder or tarball, to acm export as --bundle, or run kubectl apply --dry-run=server")
	}
	return teampolicy.Inline(p.Spec.Bundle)
}

// writeFolder overwrites nothing.
func writeFolder(dir string, files map[string][]byte) error {
	if there, err := os.ReadDir(dir); len(there) > 0 {
		return fmt.Errorf("%s is not empty and is left as it is; name a new folder", dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, rel := range slices.Sorted(maps.Keys(files)) {
		if err := writeFile(dir, rel, files[rel]); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(dir, rel string, text []byte) error {
	if !filepath.IsLocal(rel) {
		return fmt.Errorf("%.80q is no path within a folder", rel)
	}
	file := filepath.Join(dir, filepath.FromSlash(rel))
	return cmp.Or(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644))
}

// imported is the Policy that a folder was exported from, with the folder's edits and the bundle below them. The text is empty once
// something is edited. The Policy is nil for any other folder.
func imported(ctx context.Context, dir string) (p policyDocument, base *bundle.Content, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, originFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return p, nil, nil // a plain bundle or a tarball, whose reader tells any problem
	} else if err != nil {
		return p, nil, err
	}
	var o origin
	var all []policyDocument
	if err = json.Unmarshal(raw, &o); err == nil {
		all, err = appendPolicies(nil, []byte(o.Policy))
	}
	if err != nil || len(all) != 1 {
		return p, nil, fmt.Errorf("%s is not as acm export wrote it; export the Policy again", filepath.Join(dir, originFile))
	}
	p = all[0]
	files := map[string][]byte{}
	for rel, text := range o.Base {
		files[rel] = []byte(text)
	}
	base, err1 := bundle.ContentOf(bundle.ExportFolder, files)
	folder, err2 := bundle.Read(bundle.Folder{Name: filepath.Base(dir), Path: dir})
	was, size, err3 := teampolicy.ExtensionOf(p.Name, p.Spec.PolicyRules)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return p, nil, err
	}
	if p.Spec.Bundle != nil && size == 0 {
		return importedWhole(ctx, p, base, folder)
	}
	now, err := base.Imported(ctx, was, folder)
	if err != nil {
		return p, nil, err
	}
	before, rules := p.Spec.PolicyRules.DeepCopy(), &p.Spec.PolicyRules
	rules.Rego, rules.Tests = now.Rego, now.Tests
	for field, text := range map[**runtime.RawExtension][]byte{
		&rules.Checks: now.Checks, &rules.Collectors: now.Collectors, &rules.Groups: now.Groups, &rules.Overrides: now.Overrides, &rules.Recordings: now.Recordings,
	} {
		if *field = nil; len(text) > 0 {
			*field = &runtime.RawExtension{Raw: text}
		}
	}
	if !reflect.DeepEqual(before, rules) {
		p.text = ""
	}
	return p, base, nil
}

// importedWhole is imported for a Policy that adds nothing to its own bundle.
func importedWhole(ctx context.Context, p policyDocument, base, folder *bundle.Content) (policyDocument, *bundle.Content, error) {
	written, err := withCollected(ctx, base)
	switch {
	case err != nil || maps.EqualFunc(written, folder.All(), bundle.SameText):
		return p, base, err
	case p.Spec.Bundle.Files == nil:
		return p, nil, errors.New("the Policy's bundle is elsewhere, so the edits cannot go into it; publish the folder there, as acm bundle build packs it")
	}
	p.text, p.Spec.Bundle.Files = "", textsOf(folder.All())
	return p, folder, nil
}

// yaml keeps the comments and the order of a Policy that is unchanged.
func (p policyDocument) yaml() ([]byte, error) {
	if p.text != "" {
		return []byte(p.text), nil
	}
	// What the API server has added would make a later apply conflict.
	delete(p.Annotations, corev1.LastAppliedConfigAnnotation)
	p.ObjectMeta = metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, Labels: p.Labels, Annotations: p.Annotations}
	p.Status = v1alpha1.PolicyStatus{}
	return yaml.Marshal(p.Policy)
}
