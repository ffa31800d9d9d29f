package packaging

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/yaml"

	"assent.dev/assent/test/controlplane"
	"assent.dev/assent/test/servers"
)

const root = "../.."

// release has the options that config/PACKAGES.md shows.
var release = Options{Version: "1.2.3", Repository: "registry.example.com/assent", Tag: "1.2.3"}

// written is the folder with the packages of release. Each test works on a copy.
var written string

func TestMain(m *testing.M) {
	var err error
	if written, err = os.MkdirTemp("", "assent-packages-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(written)
	if err := Write(root, written, release); err != nil {
		panic(err)
	}
	m.Run()
}

// shell is a user's terminal, with the real kubectl.
type shell struct {
	t   *testing.T
	dir string
	env []string
	// packages stands for bin/packages.
	packages string
}

func newShell(t *testing.T) *shell {
	programs, err := controlplane.Ensure(t.Context(), nil, "kubectl")
	require.NoError(t, err)
	home := t.TempDir()
	return &shell{t: t, dir: root, packages: t.TempDir(), env: []string{
		"PATH=" + programs + ":" + os.Getenv("PATH"), "KUBECONFIG=" + os.DevNull, "KUBECACHEDIR=" + home,
		"HELM_CACHE_HOME=" + home, "HELM_CONFIG_HOME=" + home, "HELM_DATA_HOME=" + home,
	}}
}

func (s *shell) withPackages() *shell {
	require.NoError(s.t, os.CopyFS(s.packages, os.DirFS(written)))
	return s
}

func (s *shell) withHelm() *shell {
	dir, err := servers.Dir("helm")
	require.NoError(s.t, err)
	s.env[0] = strings.Replace(s.env[0], ":", ":"+filepath.Join(dir, "bin")+":", 1)
	return s
}

// withRepository commits config/ and bundles/ to a new git repository, and leaves the tree: only $REPO leads to them.
func (s *shell) withRepository() *shell {
	repository := filepath.Join(s.t.TempDir(), "assent.git")
	s.env = append(s.env, "REPO=file://"+repository, "REF=v1.2.3", "GIT_CONFIG_GLOBAL="+os.DevNull)
	s.must(`export GIT_DIR="${REPO#file://}" GIT_INDEX_FILE="${REPO#file://}/index"; git init -q --bare
		git --work-tree=. add config bundles
		git --work-tree=. -c user.name=test -c user.email=test@example.com commit -qm release
		git tag "$REF"`)
	s.dir = s.t.TempDir()
	return s
}

// run returns what the script printed. Its complaints are in the error.
func (s *shell) run(script string, input ...*object) (string, error) {
	text, err := documents(input...)
	if err != nil {
		return "", err
	}
	var complaints bytes.Buffer
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euo", "pipefail", "-c", strings.ReplaceAll(script, "bin/packages", s.packages))
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stderr = s.dir, append(os.Environ(), s.env...), strings.NewReader(text), &complaints
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", script, err, &complaints)
	}
	return string(out), err
}

func (s *shell) must(script string, input ...*object) string {
	s.t.Helper()
	out, err := s.run(script, input...)
	require.NoError(s.t, err)
	return out
}

// objects are those that the script prints.
func (s *shell) objects(script string) []*object {
	s.t.Helper()
	var all []*object
	for decoder := yaml.NewYAMLToJSONDecoder(strings.NewReader(s.must(script))); ; {
		o := &object{}
		err := decoder.Decode(o)
		if errors.Is(err, io.EOF) {
			require.NotEmpty(s.t, all, script)
			return all
		}
		require.NoError(s.t, err, script)
		if o.Object != nil {
			all = append(all, o)
		}
	}
}

// page gives the commands below a heading of config/PACKAGES.md. The caller says how many blocks it runs.
func page(t *testing.T, heading string, blocks int) []string {
	text, err := os.ReadFile(filepath.Join(root, "config", "PACKAGES.md"))
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var commands []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		commands = append(commands, block[1])
	}
	require.Len(t, commands, blocks, "blocks of commands below %q", heading)
	return commands
}
