package bundle_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	builtin "assent.dev/assent/bundles"
)

func realGate(t *testing.T) bundle.Gate {
	t.Helper()
	library, err := bundle.CachingLibrary()
	require.NoError(t, err)
	return engine.Gate(library, 0)
}

func loadUntested(t *testing.T, content *bundle.Content) *bundle.Loaded {
	t.Helper()
	g := realGate(t)
	g.Untested = true
	loaded, _, err := g.Load(t.Context(), content)
	require.NoError(t, err)
	return loaded
}

func shippedFiles(t *testing.T, policy string) *bundle.Content {
	t.Helper()
	content, err := bundle.Shipped(builtin.Files(), policy)
	require.NoError(t, err)
	return content
}

// compiledShipped lets all tests share one compilation of each shipped bundle.
var compiledShipped = map[string]*bundle.Loaded{}

func loadShippedOnce(t *testing.T, policy string) *bundle.Loaded {
	t.Helper()
	if compiledShipped[policy] == nil {
		compiledShipped[policy] = loadUntested(t, shippedFiles(t, policy))
	}
	return compiledShipped[policy]
}

// extensionFromYAML reads the fields of a Policy's spec.
func extensionFromYAML(t *testing.T, spec string) bundle.Extension {
	t.Helper()
	var fields struct{ Checks, Overrides, Collectors, Groups json.RawMessage }
	require.NoError(t, yaml.UnmarshalStrict([]byte(spec), &fields))
	return bundle.Extension{Name: "orders", Checks: fields.Checks, Overrides: fields.Overrides, Collectors: fields.Collectors, Groups: fields.Groups}
}

func contentOfPolicy(t *testing.T, base *bundle.Loaded, spec, rego string) *bundle.Content {
	t.Helper()
	e := extensionFromYAML(t, spec)
	e.Rego = rego
	content, err := base.Extended(e)
	require.NoError(t, err)
	return content
}

func loadOnShipped(t *testing.T, policy, spec, rego string) *bundle.Loaded {
	t.Helper()
	return loadUntested(t, contentOfPolicy(t, loadShippedOnce(t, policy), spec, rego))
}

// requireWarning requires exactly one warning that contains want, or none if want is empty.
func requireWarning(t *testing.T, warnings []bundle.Problem, want string) {
	t.Helper()
	if want == "" {
		require.Empty(t, warnings)
		return
	}
	require.Len(t, warnings, 1)
	require.Contains(t, bundle.InSpec(warnings)[0].String(), want)
}

// thresholdInSwap returns the JSON of what rules read as input.options.own.<name> while a swap removes a pod.
func thresholdInSwap(t *testing.T, loaded *bundle.Loaded, name string) string {
	t.Helper()
	own, _ := loaded.Policy.Options(decision.OptionsKey{Type: "swap", Stage: "remove"}).Checks["own"].(map[string]any)
	text, err := json.Marshal(own[name])
	require.NoError(t, err)
	return string(text)
}

func TestShippedThresholds(t *testing.T) {
	const shippedPrepare = `["member.add","member.remove","leader.transfer"]`
	for name, c := range map[string]struct{ policy, key, given, want, warning string }{
		"quantity":           {"patroni", "max_lag_bytes", `16Mi`, `16777216`, `"16Mi" is read as 16777216`},
		"quoted number":      {"patroni", "max_lag_bytes", `"100"`, `100`, `"100" is read as 100`},
		"duration for bytes": {"patroni", "max_lag_bytes", `10m`, `1048576`, `"10m", want a number of bytes`},
		"null":               {"patroni", "max_lag_bytes", `null`, `1048576`, `null, want a number of bytes`},
		"number":             {"patroni", "max_lag_bytes", `0`, `0`, ""},
		"duration":           {"mongodb", "max_lag_seconds", `10m`, `600`, `"10m" is read as 600`},
		"bytes for seconds":  {"mongodb", "backup_grace_seconds", `1Gi`, `21600`, `"1Gi", want a number of seconds`},
		"shipped override":   {"rabbitmq", "stream_copy_seconds", `soon`, `3600`, `"soon", want a number of seconds`},
		"misspelled entry":   {"etcd", "prepare", `[member.ad]`, shippedPrepare, `no entry is called "member.ad"; did you mean "member.add"?`},
		"empty list":         {"etcd", "prepare", `[]`, `[]`, ""},
		"quoted consent":     {"redis_replication", "cache", `"true"`, `false`, `"true" is read as false`},
		"misspelled name":    {"galera", "settle_second", `9`, `9`, "no rule reads it"},
	} {
		for at, layout := range map[string]string{
			"checks":              `checks: {own: {%s: %s}}`,
			"overrides[0].checks": `overrides: [{match: {type: swap}, checks: {own: {%s: %s}}}]`,
		} {
			t.Run(name+" in "+at, func(t *testing.T) {
				loaded := loadOnShipped(t, c.policy, fmt.Sprintf(layout, c.key, c.given), "")
				require.Equal(t, c.want, thresholdInSwap(t, loaded, c.key))
				want := ""
				if c.warning != "" {
					want = fmt.Sprintf("spec.%s.own.%s: %s", at, c.key, c.warning)
				}
				requireWarning(t, loaded.Bundle.Warnings, want)
			})
		}
	}
	for at, spec := range map[string]string{
		"checks":              `checks: {own: false}`,
		"overrides[0].checks": `overrides: [{match: {type: swap}, checks: {own: false}}]`,
	} {
		t.Run("turned off in "+at, func(t *testing.T) {
			loaded := loadOnShipped(t, "patroni", spec, "")
			require.Equal(t, "1048576", thresholdInSwap(t, loaded, "max_lag_bytes"))
			requireWarning(t, loaded.Bundle.Warnings, "spec."+at+".own: false is ignored")
		})
	}
}

func TestCorrectedThreshold(t *testing.T) {
	const quantity = `checks: {own: {max_lag_bytes: 16Mi}}`
	patroni := loadShippedOnce(t, "patroni")
	copyWith := func(limit string) *bundle.Content {
		content := shippedFiles(t, "patroni")
		content.Files["data.json"] = bytes.Replace(content.Files["data.json"], []byte("1048576"), []byte(limit), 1)
		return content
	}
	t.Run("encoded for the sandbox", func(t *testing.T) {
		sent, err := json.Marshal(contentOfPolicy(t, patroni, `overrides: [{match: {type: swap}, `+quantity+`}]`, ""))
		require.NoError(t, err)
		var received bundle.Content
		require.NoError(t, json.Unmarshal(sent, &received))
		loaded := loadUntested(t, &received)
		require.Equal(t, "16777216", thresholdInSwap(t, loaded, "max_lag_bytes"))
		requireWarning(t, loaded.Bundle.Warnings, "spec.overrides[0].checks.own.max_lag_bytes: ")
	})
	t.Run("an edited export that is shipped as a bundle", func(t *testing.T) {
		files, err := patroni.Content.Exported(t.Context(), bundle.Extension{}, "orders")
		require.NoError(t, err)
		files["data.json"] = bytes.Replace(files["data.json"], []byte("1048576"), []byte(`"32Mi"`), 1)
		require.Equal(t, "33554432", thresholdInSwap(t, loadUntested(t, &bundle.Content{Name: "orders", Files: files}), "max_lag_bytes"))
	})
	t.Run("exported and imported", func(t *testing.T) {
		files, err := patroni.Content.Exported(t.Context(), extensionFromYAML(t, quantity), "orders")
		require.NoError(t, err)
		require.Contains(t, string(files["data.json"]), `"max_lag_bytes": 16777216`)

		files["data.json"] = bytes.Replace(files["data.json"], []byte("16777216"), []byte(`"much"`), 1)
		edited, err := patroni.Content.Imported(t.Context(), extensionFromYAML(t, quantity), &bundle.Content{Name: "orders", Files: files})
		require.NoError(t, err)
		require.JSONEq(t, `{"own": {"max_lag_bytes": "much"}}`, string(edited.Checks))
	})
	t.Run("in a Rego test", func(t *testing.T) {
		e := extensionFromYAML(t, quantity)
		e.Tests = `test_limit if testing.options_for("patroni", {}).own.max_lag_bytes == 16777216`
		content, err := patroni.Extended(e)
		require.NoError(t, err)
		_, report, err := realGate(t).Load(t.Context(), content)
		require.NoError(t, err)
		require.Equal(t, 1, report.Passed)
	})
	t.Run("the team's fix changes the digest", func(t *testing.T) {
		fixed := contentOfPolicy(t, patroni, `checks: {own: {max_lag_bytes: 16777216}}`, "")
		require.NotEqual(t, fixed.Digest, contentOfPolicy(t, patroni, quantity, "").Digest)
	})
	t.Run("the platform's value stays", func(t *testing.T) {
		content := contentOfPolicy(t, loadUntested(t, copyWith("512")), `checks: {own: {max_lag_bytes: much}}`, "")
		require.Equal(t, "512", thresholdInSwap(t, loadUntested(t, content), "max_lag_bytes"))
	})
	t.Run("in a copy of the bundle", func(t *testing.T) {
		loaded := loadUntested(t, copyWith(`"much"`))
		require.Equal(t, "1048576", thresholdInSwap(t, loaded, "max_lag_bytes"))
		require.Regexp(t, `^\[patroni/data.json:\d+: checks.own.max_lag_bytes: "much"`, fmt.Sprint(loaded.Bundle.Warnings))
	})
	t.Run("not in a copy that parses it", func(t *testing.T) {
		const read = "input.options.own.max_lag_bytes"
		content := copyWith(`"16Mi"`)
		content.Files["policy.rego"] = bytes.ReplaceAll(content.Files["policy.rego"], []byte(read), []byte("units.parse_bytes("+read+")"))
		loaded := loadUntested(t, content)
		require.Equal(t, `"16Mi"`, thresholdInSwap(t, loaded, "max_lag_bytes"))
		require.Empty(t, loaded.Bundle.Warnings)
	})
}
