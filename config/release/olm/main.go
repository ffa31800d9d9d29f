// Command olm checks the OLM bundle in a folder with the Operator Framework's own validators. It prints each finding, and
// fails if one is an error.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/operator-framework/api/pkg/manifests"
	"github.com/operator-framework/api/pkg/validation"
)

func main() {
	if err := validateBundle(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "olm:", err)
		os.Exit(1)
	}
}

func validateBundle(args []string, out io.Writer) error {
	if len(args) != 1 {
		return errors.New("name one folder: the one with manifests/ and metadata/")
	}
	bundle, err := manifests.GetBundleFromDir(args[0])
	if err != nil {
		return fmt.Errorf("reading the bundle in %s: %w", args[0], err)
	}
	validators := validation.DefaultBundleValidators.WithValidators(
		validation.ObjectValidator, validation.OperatorHubV2Validator, validation.StandardCapabilitiesValidator,
		validation.StandardCategoriesValidator, validation.GoodPracticesValidator, validation.AlphaDeprecatedAPIsValidator,
	)
	var failures []error
	for _, result := range validators.Validate(bundle.ObjectsToValidate()...) {
		for _, warning := range result.Warnings {
			fmt.Fprintln(out, warning.Error())
		}
		for _, failure := range result.Errors {
			failures = append(failures, failure)
		}
	}
	return errors.Join(failures...)
}
