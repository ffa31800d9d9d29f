//go:build integration

package realnode

import (
	"archive/tar"
	"bytes"
	"context"
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

var withCNPG = flag.Bool("cloudnative-pg", false, "upgrade the nodes under Clusters of CloudNativePG, and compare a guarded Cluster with its twin")

const (
	// cnpgImage is what the release's manifest asks for.
	cnpgImage = "ghcr.io/cloudnative-pg/cloudnative-pg:" + controlplane.CloudNativePGVersion
	// CloudNativePG takes the major version from the image's tag.
	postgresMajor = "15"
	postgresImage = "local.test/postgresql:" + postgresMajor + ".0"
	postgresDir   = "/usr/lib/postgresql/" + postgresMajor
)

// prepareCNPG builds the operator, and returns the variables by which the site finds it.
func prepareCNPG(ctx context.Context) ([]string, error) {
	manager, err := controlplane.Neighbor(ctx, os.Stdout, "cloudnative-pg")
	if err != nil {
		return nil, err
	}
	manifest, err := controlplane.CloudNativePGManifest(ctx, os.Stdout)
	return []string{"CNPG_MANAGER=" + manager, "CNPG_MANIFEST=" + manifest}, err
}

func writeCNPGImages(t *testing.T, dir string) {
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cloudnative-pg.tar"), managerImage(t), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "postgresql.tar"), serverImage(t), 0o600))
}

// managerImage has the binary twice by name: pods run /manager, and the operator learns its architectures from operator/manager_*.
func managerImage(t *testing.T) []byte {
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	name := "operator/manager_" + runtime.GOARCH
	addFile(t, w, name, os.Getenv("CNPG_MANAGER"))
	require.NoError(t, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "manager", Linkname: name, Mode: 0o777}))
	require.NoError(t, w.Close())
	return archiveOf(t, layer.Bytes(), []string{cnpgImage}, map[string]any{"WorkingDir": "/"})
}

func serverImage(t *testing.T) []byte {
	return archiveOf(t, serverLayer(t), []string{postgresImage}, map[string]any{"Env": []string{"PATH=" + postgresDir + "/bin:/usr/bin:/bin"}})
}

// serverLayer has this machine's PostgreSQL, and the shell through which initdb, pg_ctl and archive_command start programs.
func serverLayer(t *testing.T) []byte {
	binaries := append(filesBelow(t, postgresDir+"/bin"), "/bin/sh", "/usr/bin/locale")
	// The JIT compiler is optional, and would bring LLVM along.
	modules := slices.DeleteFunc(filesBelow(t, postgresDir+"/lib"), func(path string) bool {
		return strings.Contains(path, "llvmjit") || !strings.HasSuffix(path, ".so")
	})
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, path := range slices.Concat(binaries, modules, filesBelow(t, "/usr/share/postgresql/"+postgresMajor), filesBelow(t, "/usr/share/zoneinfo/Etc")) {
		addFile(t, w, path[1:], path)
	}
	addLibraries(t, w, slices.Concat(binaries, modules))
	// CloudNativePG runs as user 26, and its local connections are authenticated by that user's name.
	const passwd = "postgres:x:26:26::/var/lib/postgresql:/bin/sh\n"
	require.NoError(t, w.WriteHeader(&tar.Header{Name: "etc/passwd", Mode: 0o644, Size: int64(len(passwd))}))
	_, err := w.Write([]byte(passwd))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return layer.Bytes()
}

// linkedFile matches a line of ldd. Its groups are a library's name, which the loader itself lacks, and the path.
var linkedFile = regexp.MustCompile(`(?m)^\s*(?:(\S+) => )?(/\S+) \(0x`)

// addLibraries adds the loader, and each library that the files are linked with. The libraries go to /usr/lib: an image has no
// ld.so.cache, so its loader searches only the default folders, whichever folder this machine has a library in.
func addLibraries(t *testing.T, w *tar.Writer, files []string) {
	linked := run(t, exec.Command("ldd", files...))
	require.NotContains(t, linked, "=> not found")
	paths := map[string]string{}
	for _, match := range linkedFile.FindAllStringSubmatch(linked, -1) {
		name, path := match[1], match[2]
		if name == "" {
			paths[path[1:]] = path
		} else {
			paths["usr/lib/"+name] = path
		}
	}
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		addFile(t, w, name, paths[name])
	}
}

// TestServerLayer starts the image's programs in its files alone. It needs no node.
func TestServerLayer(t *testing.T) {
	if !*withCNPG {
		return // only that suite installs PostgreSQL
	}
	dir := t.TempDir()
	unpack := exec.Command("tar", "-x", "-C", dir)
	unpack.Stdin = bytes.NewReader(serverLayer(t))
	run(t, unpack)
	for _, program := range []string{"postgres", "initdb", "pg_ctl", "psql", "pg_basebackup"} {
		inImage := exec.Command("unshare", "--map-root-user", "--root", dir, "/bin/sh", "-c", postgresDir+"/bin/"+program+" --version")
		require.Contains(t, run(t, inImage), "(PostgreSQL) "+postgresMajor)
	}
}

func filesBelow(t *testing.T, dir string) (paths []string) {
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

// addFile follows links, so the image needs none of their targets.
func addFile(t *testing.T, w *tar.Writer, name, path string) {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))}))
	_, err = w.Write(content)
	require.NoError(t, err)
}

// installCNPG applies the release's manifest. Nothing can be pulled. On a busy machine, the CPU limit would make the operator slow,
// and the Lease and the probes would restart it.
func (f *fixture) installCNPG(t *testing.T) {
	if f.hasCNPG {
		return
	}
	f.hasCNPG = true
	manifest, err := os.ReadFile(os.Getenv("CNPG_MANIFEST"))
	require.NoError(t, err)
	create(t, strings.NewReplacer("imagePullPolicy: Always", "imagePullPolicy: Never",
		"limits:\n            cpu: 100m\n", "limits:\n", "- --leader-elect\n", "- --leader-elect=false\n",
		"livenessProbe:\n          httpGet:", "livenessProbe:\n          timeoutSeconds: 30\n          httpGet:",
		"readinessProbe:\n          httpGet:", "readinessProbe:\n          timeoutSeconds: 30\n          httpGet:",
	).Replace(string(manifest)))
	kubectl(t, "rollout", "status", "deployment", "cnpg-controller-manager", "-n", "cnpg-system", "--timeout="+wait.Limit.String())
}
