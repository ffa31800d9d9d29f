package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/teampolicy"
	"assent.dev/assent/operator/api/v1alpha1"
)

func policyCommand() *cobra.Command {
	var meta metav1.ObjectMeta
	var into string
	var withoutTests bool
	cmd := &cobra.Command{
		Use:   "policy DIR",
		Short: "Print a bundle as a Policy, for kubectl apply",
		Long: `Test the bundle, and print a Policy that holds its files. Nothing is printed for a bundle that is refused.
With --into, the rest of the Policy comes from that file, such as its name, connection and targets.
For a folder that acm export wrote, print the Policy that it came from, with the folder's edits.`,
		Example: "  acm policy ledger | kubectl apply -f -\n  acm policy ledger --into connection.yaml > policy.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if from, base, err := imported(cmd.Context(), args[0]); err != nil {
				return err
			} else if from.Policy != nil && (into != "" || withoutTests) {
				return fmt.Errorf("%s is an exported Policy, which has all its fields; leave out --into and --without-tests", args[0])
			} else if from.Policy != nil {
				return printImported(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr(), from, base, meta)
			}
			p := &v1alpha1.Policy{TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Policy"}}
			if into != "" {
				if p, err = onlyPolicy(into); err != nil {
					return err
				}
			}
			p.Name, p.Namespace = cmp.Or(meta.Name, p.Name), cmp.Or(meta.Namespace, p.Namespace)
			return printPolicy(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr(), args[0], p, withoutTests)
		},
	}
	f := cmd.Flags()
	f.StringVar(&meta.Name, "name", "", "name of the Policy; empty: that of the bundle")
	f.StringVarP(&meta.Namespace, "namespace", "n", "", "its namespace; empty: kubectl's")
	f.StringVar(&into, "into", "", "file with a Policy whose other fields are kept")
	f.BoolVar(&withoutTests, "without-tests", false, "leave the tests out of the object, so that it is smaller and loads sooner")
	return cmd
}

func printImported(ctx context.Context, out, notes io.Writer, p policyDocument, base *bundle.Content, meta metav1.ObjectMeta) error {
	gate, err := newGate(0)
	if err != nil {
		return err
	}
	loaded, _, err := loadOver(ctx, gate, base, p.Policy)
	if err != nil {
		return invalid(err)
	}
	warnOfSilence(notes, loaded)
	if meta.Name+meta.Namespace != "" {
		p.Name, p.Namespace, p.text = cmp.Or(meta.Name, p.Name), cmp.Or(meta.Namespace, p.Namespace), ""
	}
	text, err := p.yaml()
	if err == nil {
		_, err = out.Write(text)
	}
	return err
}

// warnOfSilence tells what would fail acm test. A cluster takes such a Policy, so it is printed.
func warnOfSilence(notes io.Writer, loaded *bundle.Loaded) {
	for _, w := range loaded.Bundle.Warnings {
		if w.FailsCheck {
			fmt.Fprintf(notes, "warning: %s\n", w)
		}
	}
}

func printPolicy(ctx context.Context, out, notes io.Writer, dir string, p *v1alpha1.Policy, withoutTests bool) error {
	gate, err := newGate(0)
	if err != nil {
		return err
	}
	loaded, err := loadFolder(ctx, gate, dir)
	if err != nil {
		return err
	}
	warnOfSilence(notes, loaded)
	p.Name = cmp.Or(p.Name, strings.ReplaceAll(loaded.Bundle.Manifest.Policy, "_", "-"))
	if len(validation.IsDNS1035Label(p.Name)) > 0 {
		return fmt.Errorf("%q is no name of a Policy; give --name at most 63 lower-case letters, digits and '-', a letter first", p.Name)
	}
	p.Spec.Extends, p.Status = "", v1alpha1.PolicyStatus{}
	p.Spec.Bundle = &v1alpha1.BundleSource{Files: map[string]string{}, Verify: cmp.Or(p.Spec.Bundle, &v1alpha1.BundleSource{}).Verify}
	for rel, raw := range loaded.Content.All() {
		if !utf8.Valid(raw) {
			return fmt.Errorf("%s: save it as UTF-8", rel)
		}
		if !withoutTests || !bundle.OfTests(rel) {
			p.Spec.Bundle.Files[rel] = string(raw)
		}
	}
	if _, err := teampolicy.Inline(p.Spec.Bundle); err != nil {
		return fmt.Errorf("%w, or add --without-tests", err)
	}
	text, err := yaml.Marshal(p)
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}
