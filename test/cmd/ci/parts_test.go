package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/inputs"
)

const root = "../../.."

func TestParts(t *testing.T) {
	require.NoError(t, inputs.Files("."))
	r, err := readRepository(t.Context(), root)
	require.NoError(t, err)
	parts, err := partsOf(r)
	require.NoError(t, err)
	of := func(target string, fits func(part) bool) (names []string) {
		for _, p := range parts {
			if p.target == target && fits(p) {
				names = append(names, p.pkg+p.system)
			}
		}
		return names
	}
	all := func(part) bool { return true }

	const install, nodes, etcd = "test-tagged test/install", "test-nodes test/realnode", "test-servers etcd"
	for file, want := range map[string]struct{ runs, stays []string }{
		"acm/internal/systems/kafka/collector.go": {
			[]string{"test-servers kafka", "test-scenario kafka", "test-race acm/internal/systems/kafka", install},
			[]string{etcd, "test-scenario etcd", "test-servers redis", "test-race operator/internal/kube"},
		},
		"acm/internal/systems/common/ask/ask.go": {[]string{"test-servers kafka", "test-servers redis", etcd, install}, []string{"test-scenario kafka"}},
		"operator/internal/plan/operation/eviction.go": {
			[]string{install, nodes, "test-tagged test/e2e", "test-tagged operator/chain", "test-race operator/internal/controller/operation"},
			[]string{"test-servers kafka", "test-scenario kafka", "test-race acm/internal/policies/engine"},
		},
		"bundles/redis-cluster/policy.rego":        {[]string{"test-scenario redis-cluster", "test-servers redis", install}, []string{"test-scenario redis", etcd}},
		"docs/comparison.md":                       {nil, []string{install, nodes}},
		"test/e2e/scenario/alone_kafka.go":         {[]string{"test-scenario kafka"}, []string{"test-scenario etcd"}},
		"test/e2e/scenario/life.go":                {[]string{"test-scenario etcd"}, nil},
		"config/guards/kustomization.yaml":         {[]string{install, nodes, "test-tagged test/e2e", "test-tagged config/release/packaging"}, []string{"test-scenario kafka"}},
		"policies/checks/window.rego":              {[]string{install, nodes, "test-race acm/internal/policies/engine"}, nil},
		"docs/quick-start.md":                      {[]string{nodes}, []string{"test-servers kafka", "test-race operator/internal/kube"}},
		"docs/install.md":                          {[]string{"test-tagged config/release/packaging"}, nil},
		"docs/recipes.md":                          {[]string{install}, nil},
		"test/e2e/images/opensearch":               {[]string{"test-scenario opensearch"}, nil},
		"test/tools/kafka/pom.xml":                 {[]string{"test-servers kafka"}, []string{"test-servers redis"}},
		"test/released/testdata/bd2afca/names.txt": {[]string{"test-tagged test/released"}, nil},
		"test/install/twin_test.go":                {[]string{install}, []string{nodes, "test-tagged test/e2e"}},
		"Makefile":                                 {[]string{install, nodes, etcd}, nil},
		"go.mod":                                   {[]string{install, "test-servers kafka", "test-race acm/internal/policies/engine"}, nil},
	} {
		t.Run(file, func(t *testing.T) {
			require.Contains(t, r.files, file)
			var reading []string
			for _, p := range parts {
				if p.reads(file) {
					reading = append(reading, p.String())
				}
			}
			require.Subset(t, reading, want.runs)
			for _, name := range want.stays {
				require.NotContains(t, reading, name)
			}
		})
	}

	t.Run("each system has a scenario, which reads its bundle and its sample", func(t *testing.T) {
		lives, err := os.ReadFile(filepath.Join(root, "test/e2e/scenario/alone_systems.go"))
		require.NoError(t, err)
		var known []string
		for _, match := range regexp.MustCompile(`Name: "([a-z-]+)", app: `).FindAllStringSubmatch(string(lives), -1) {
			known = append(known, match[1])
			bundle := "bundles/" + strings.Replace(match[1], "opensearch", "elasticsearch", 1) + "/policy.rego"
			for _, file := range []string{bundle, "config/samples/labeled/" + match[1] + ".yaml"} {
				require.Contains(t, r.files, file)
				require.Contains(t, of("test-scenario", func(p part) bool { return p.reads(file) }), match[1], file)
			}
		}
		require.ElementsMatch(t, known, of("test-scenario", all))
	})
	t.Run("each file of a system is an input of a part with a real server", func(t *testing.T) {
		for file := range r.files {
			if ofOneSystem(file) && strings.Count(file, "/") > 3 {
				require.NotEmpty(t, of("test-servers", func(p part) bool { return p.reads(file) && p.owns(file) }), file)
			}
		}
	})
	t.Run("a system's scenario reads all that its collector imports of other systems", func(t *testing.T) {
		for _, s := range slices.DeleteFunc(slices.Clone(systems), func(s system) bool { return s.folder == "" }) {
			imported := map[string]bool{}
			r.follow(imported, []string{module + "/acm/internal/systems/" + s.folder})
			for name := range imported {
				require.True(t, !ofOneSystem(name) || s.owns(name+"/any.go"), "%s imports %s", s.name, name)
			}
		}
	})
	t.Run("without a record, shared code meets the servers that use it", func(t *testing.T) {
		owning := of("test-servers", func(p part) bool { return p.owns("acm/internal/systems/common/replicas/collector.go") })
		require.ElementsMatch(t, []string{"mysql", "postgresql", "redis"}, owning)
	})
	t.Run("the race detector gets the packages of make test-race", func(t *testing.T) {
		listed, err := output(t.Context(), root, ".ci/packages", "race")
		require.NoError(t, err)
		require.ElementsMatch(t, strings.Fields(strings.ReplaceAll(listed, module+"/", "")), of("test-race", all))
		require.ElementsMatch(t, fixedRace, of("test-race", func(p part) bool { return p.fixed }))
	})
	t.Run("each page is an input of the tagged test that runs its commands", func(t *testing.T) {
		for file := range r.files {
			if !strings.HasSuffix(file, ".md") {
				continue
			}
			text, err := os.ReadFile(filepath.Join(root, file))
			require.NoError(t, err)
			_, runBy, _ := strings.Cut(string(text), "\n<!-- run by: ")
			for _, p := range parts {
				runs := slices.ContainsFunc(word.FindAllString(runBy, -1), func(test string) bool { return filepath.Dir(test) == p.pkg })
				require.True(t, !runs || p.reads(file), "%s does not read %s", p, file)
			}
		}
	})
}

func TestChangedSince(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	sh := func(script string) {
		_, err := output(t.Context(), dir, "sh", "-ec", `commit() { touch "$1"; git add -A; git -c user.name=a -c user.email=a@example.com commit -qm "$1"; }; `+script)
		require.NoError(t, err)
	}
	requireChanged := func(base string, want ...string) {
		t.Helper()
		changed, err := changedSince(t.Context(), dir, base)
		require.NoError(t, err)
		require.ElementsMatch(t, want, changed)
	}
	sh("git init -q; commit first; commit second; commit third; touch 'not added'")
	requireChanged("", "third", "not added")
	requireChanged("0000000000000000000000000000000000000000", "third", "not added")
	requireChanged("HEAD~2", "second", "third", "not added")
	sh("git update-ref refs/remotes/origin/main HEAD~2")
	requireChanged("", "second", "third", "not added")
	_, err := changedSince(t.Context(), dir, "nowhere")
	require.ErrorContains(t, err, "name the commit before your change in ASSENT_BASE")
}

func ofOneSystem(path string) bool {
	return strings.HasPrefix(path, "acm/internal/systems/") && !strings.HasPrefix(path, "acm/internal/systems/common/")
}
