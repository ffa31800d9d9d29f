package tiers

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkout is a git repository with the scripts of CI and one commit. Its make only notes how it was called.
type checkout struct {
	*testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	c := checkout{T: t, dir: t.TempDir()}
	require.NoError(t, os.CopyFS(filepath.Join(c.dir, ".ci"), os.DirFS(filepath.Join(root, ".ci"))))
	// .ci/systems derives its systems from the samples and from the collectors' folders.
	require.NoError(t, os.CopyFS(filepath.Join(c.dir, "config/samples/labeled"), os.DirFS(filepath.Join(root, "config/samples/labeled"))))
	c.write("bin/make", "#!/bin/sh\necho \"make $*\" >>calls\ntest \"$1\" != \"$FAILING_TARGET\"\n")
	c.mustRun("git init -q -b main")
	c.commit()
	return c
}

func (c checkout) write(file, text string) {
	path := filepath.Join(c.dir, file)
	require.NoError(c, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(c, os.WriteFile(path, []byte(text), 0o755))
}

func (c checkout) commit(files ...string) {
	for _, file := range files {
		c.write(file, "changed")
	}
	c.mustRun("git add . && git -c user.name=test -c user.email=test@example.com commit -qm change")
}

func (c checkout) run(script string) (string, error) {
	cmd := exec.CommandContext(c.Context(), "bash", "-c", script)
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + filepath.Join(c.dir, "bin") + ":" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=" + os.DevNull}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c checkout) mustRun(script string) string {
	out, err := c.run(script)
	require.NoError(c, err, out)
	return out
}

func (c checkout) calls() []string {
	return strings.Split(strings.TrimSpace(c.mustRun("cat calls")), "\n")
}

func TestCI(t *testing.T) {
	fixed := []string{"make test", "make verify -o generate-proto -o lint-workflows", "make test-integration", "make test-integration SUITE=upgrade"}
	const labeled = "make test-systems SUITE=labeled APP=etcd redis postgresql"
	const servers = "make test-systems SUITE=servers APP="

	for name, test := range map[string]struct{ changed, then []string }{
		"shared code adds nothing":  {[]string{"operator/run.go", "acm/internal/systems/common/ask/ask.go"}, []string{labeled}},
		"a page adds nothing":       {[]string{"bundles/kafka/README.md"}, []string{labeled}},
		"a bundle adds its rollout": {[]string{"bundles/redis-cluster/policy.rego", "bundles/vault/data.json"}, []string{labeled + " redis-cluster vault"}},
		"a collector adds its servers": {
			[]string{"acm/internal/systems/elasticsearch/agent/agent.go"}, []string{labeled, servers + "opensearch"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCheckout(t)
			c.commit(test.changed...)
			c.mustRun(".ci/run")
			require.Equal(t, slices.Concat(fixed, test.then), c.calls())
		})
	}
	for name, script := range map[string]string{
		"all commits since origin/main count": "git update-ref refs/remotes/origin/main HEAD~2 && .ci/run",
		"all commits since ASSENT_BASE count": "ASSENT_BASE=HEAD~2 .ci/run",
	} {
		t.Run(name, func(t *testing.T) {
			c := newCheckout(t)
			c.commit("acm/internal/systems/kafka/collector.go")
			c.commit("docs/README.md")
			c.mustRun(script)
			require.Contains(t, c.calls(), servers+"kafka")
		})
	}
	for changed, verify := range map[string]string{
		"proto/acm/v1/acm.proto":       "make verify -o lint-workflows",
		"proto/acm/v1/acm.pb.go":       "make verify -o lint-workflows",
		"test/tools/buf/go.mod":        "make verify -o lint-workflows",
		".github/workflows/test.yaml":  "make verify -o generate-proto",
		"test/tools/actionlint/go.mod": "make verify -o generate-proto",
		"Makefile":                     "make verify",
	} {
		t.Run("a tool runs after a change of "+changed, func(t *testing.T) {
			c := newCheckout(t)
			c.commit(changed)
			c.mustRun(".ci/run")
			require.Contains(t, c.calls(), verify)
		})
	}
	t.Run("an unknown base is refused", func(t *testing.T) {
		out, err := newCheckout(t).run("ASSENT_BASE=unknown .ci/run")
		require.Error(t, err)
		require.Contains(t, out, "cannot compare with unknown")
	})
	t.Run("a failure ends the run", func(t *testing.T) {
		c := newCheckout(t)
		c.commit("docs/README.md")
		_, err := c.run("FAILING_TARGET=verify .ci/run")
		require.Error(t, err)
		require.Equal(t, fixed[:2], c.calls())
	})
}

func TestSystems(t *testing.T) {
	// The bundle default has no database, and CloudNativePG runs only on real nodes.
	withoutServers := []string{"acm/internal/systems/common", "bundles/default", "bundles/cloudnative-pg"}
	for suite, parent := range map[string]string{"servers": "acm/internal/systems", "labeled": "bundles"} {
		entries, err := os.ReadDir(filepath.Join(root, parent))
		require.NoError(t, err)
		for _, entry := range entries {
			folder := parent + "/" + entry.Name()
			if !entry.IsDir() || slices.Contains(withoutServers, folder) {
				continue
			}
			systems := strings.Fields(output(t, "bash", "-c", `.ci/systems touched "$0" <<<"$1"`, suite, folder+"/file"))
			require.NotEmpty(t, systems, "%s needs a sample in config/samples/labeled", folder)
			for _, system := range systems {
				require.FileExists(t, filepath.Join(root, "config/samples/labeled", system+".yaml"))
			}
		}
	}
}
