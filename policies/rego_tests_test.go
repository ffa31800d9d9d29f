//go:build integration

package policies_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/storage"
	"github.com/open-policy-agent/opa/v1/storage/inmem"
	"github.com/open-policy-agent/opa/v1/tester"
	"github.com/stretchr/testify/require"
)

// runTests runs the Rego tests whose names match and says how many there were. Failed built-ins are errors: stock `opa test` takes one for
// undefined, and a rule that vanishes so may have been a deny.
func runTests(t *testing.T, modules map[string]*ast.Module, data map[string]any, which string) int {
	t.Helper()
	store := inmem.NewFromObject(data)
	ctx := context.Background()
	txn, err := store.NewTransaction(ctx, storage.TransactionParams{})
	require.NoError(t, err)
	defer store.Abort(ctx, txn)
	results, err := tester.NewRunner().SetCompiler(compile(t, modules, allowed(t))).SetStore(store).Filter(which).
		SetTimeout(time.Minute).RaiseBuiltinErrors(true).CapturePrintOutput(true).RunTests(ctx, txn)
	require.NoError(t, err)
	ran := 0
	for r := range results {
		ran++
		require.True(t, r.Pass(), "%s.%s: %v\n%s", r.Package, r.Name, r.Error, r.Output)
	}
	return ran
}

// `make generate` does the same for each bundle's tests.
func TestTheLibrarysTestsPassWithFailedBuiltinsRaised(t *testing.T) {
	modules := library(t)
	require.Greater(t, runTests(t, modules, withBundles(t, modules), `^data\.acm`), 200)
}

// The ACM runs a bundle's tests with the data that its user wrote, and refuses it when one fails.
func TestEtcdsBundleStandsWhateverAddressesItsMembersHave(t *testing.T) {
	modules := library(t)
	data := withBundles(t, modules)
	merge(data, map[string]any{"apps": map[string]any{"etcd": map[string]any{"config": map[string]any{"checks": map[string]any{
		"own": map[string]any{"peer_url": "https://10.1.{incarnation}.{number}:2380"},
	}}}}})
	require.Greater(t, runTests(t, modules, data, `apps\.etcd`), 50)
}

func TestHealthy(t *testing.T) {
	const cases = `
test_healthy_%[1]s if {
	step := {"operation": {"type": "disruption", "pod": "db-1"}}
	testing.expect(testing.ask(testing.healthy("%[1]s", step)), "approve", set())
	testing.expect(testing.ask(testing.healthy("%[1]s", {"operation": {"type": "disruption", "pod": "my-db-4"}})), "approve", set())
	another_is_down := {"pods": {"db-2": {"ready": false}}, "members": {"db-2": {"healthy": false}}}
	testing.ask(testing.healthy("%[1]s", object.union(step, another_is_down))).verdict == "defer"
}
`
	modules := library(t)
	data := withBundles(t, modules)
	maps.DeleteFunc(modules, func(_ string, m *ast.Module) bool { return strings.Contains(m.Package.Path.String(), "_test") })
	source := "package healthy_test\n\nimport data.acm.testing\n"
	bundles := 0
	for name := range data["apps"].(map[string]any) {
		if !strings.HasSuffix(name, "_test") {
			source += fmt.Sprintf(cases, name)
			bundles++
		}
	}
	modules["healthy_test.rego"] = ast.MustParseModule(source)
	require.Equal(t, bundles, runTests(t, modules, data, "test_healthy_"))
}
