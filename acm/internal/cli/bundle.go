package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"assent.dev/assent/acm/internal/policies/bundle"
)

// addKeyFlags adds the flags of every command that verifies signatures.
func addKeyFlags(f *pflag.FlagSet, key *bundle.KeyFile) {
	f.StringVar(&key.Path, "verification-key", "", "file with the public key (PEM) or secret that every bundle must be signed with; empty: signatures are ignored")
	f.StringVar(&key.Algorithm, "verification-algorithm", "", "algorithm of the signatures, such as ES256 or HS256 (default "+bundle.DefaultAlgorithm+")")
	f.StringVar(&key.Scope, "verification-scope", "", "scope that the signatures must claim")
}

func bundleCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bundle",
		Short: "Build, sign and verify bundles as tarballs",
		Args:  cobra.NoArgs,
		// Without RunE, a misspelled subcommand would print the help and exit with 0.
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(buildCommand(), verifyCommand())
	return cmd
}

func buildCommand() *cobra.Command {
	var file string
	var key bundle.SigningKey
	cmd := &cobra.Command{
		Use:   "build DIR -o FILE",
		Short: "Build a tarball of a bundle, without its tests",
		Long: `Build a tarball of the bundle in DIR without its tests, as opa build -b does. With --signing-key, also sign it.
Test the bundle first with acm test DIR. FILE is replaced atomically, so it may be in the bundle directory of a running ACM.`,
		Args: wantArguments("the folder of one bundle", cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if key.Path == "" && cmd.Flags().Changed("signing-algorithm") {
				return errors.New("--signing-algorithm is given without a key, so nothing would be signed; add --signing-key FILE")
			}
			if !strings.HasSuffix(file, ".tar.gz") {
				return fmt.Errorf("--output is %q, want a name that ends in .tar.gz: an ACM ignores other files", file)
			}
			if isSource(dirs[0]) {
				return fmt.Errorf("%s is the folder of a Policy, and not of a bundle; ship it with acm policy", dirs[0])
			}
			return replaceFile(file, func(out io.Writer) error { return bundle.Build(out, dirs[0], key) })
		},
	}
	f := cmd.Flags()
	f.StringVarP(&file, "output", "o", "", "tarball to write, NAME.tar.gz")
	f.StringVar(&key.Path, "signing-key", "", "file with the private key (PEM) or secret to sign with; empty: not signed")
	f.StringVar(&key.Algorithm, "signing-algorithm", bundle.DefaultAlgorithm, "algorithm of the signature, such as ES256 or HS256")
	requireFlags(cmd, "output")
	return cmd
}

// replaceFile replaces a file atomically. On an error the file stays as it was.
func replaceFile(name string, write func(io.Writer) error) (err error) {
	// The name starts with a dot, so that an ACM that watches the folder does not load it as a bundle.
	temp, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*")
	if err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(temp.Name()))
		}
	}()
	if err := errors.Join(write(temp), temp.Chmod(0o644), temp.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp.Name(), name); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	return nil
}

func verifyCommand() *cobra.Command {
	var file bundle.KeyFile
	cmd := &cobra.Command{
		Use:   "verify FILE --verification-key FILE",
		Short: "Verify a bundle's signature",
		Long: `Verify the signature of a bundle, which is a tarball or a folder. Every file that an ACM reads must match the signature, and no
signed file may be missing. Otherwise the exit code is 1.`,
		Args: wantArguments("one bundle", cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if file.Path == "" {
				return errors.New("--verification-key is empty, want a file")
			}
			key, err := file.Read()
			if err != nil {
				return err
			}
			return verifySignature(cmd.OutOrStdout(), args[0], key)
		},
	}
	addKeyFlags(cmd.Flags(), &file)
	requireFlags(cmd, "verification-key")
	return cmd
}

// verifySignature prints whether the bundle at the path matches its signature. It returns errFailed if it does not.
func verifySignature(out io.Writer, path string, key *bundle.Key) error {
	folder, err := onlyFolder(path)
	if err != nil {
		return err
	}
	content, err := bundle.Read(folder)
	if err == nil {
		err = key.Verify(content)
	}
	if err != nil {
		printRefusal(out, folder.Name, err)
		return errFailed
	}
	fmt.Fprintf(out, "%s: ok, %d files are as they were signed\n", folder.Name, len(content.Files))
	return nil
}
