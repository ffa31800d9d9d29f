package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/require"
)

// tiny is a release that waits to be packed: hello gets an image, and the plugin gets an archive.
func tiny(t *testing.T) options {
	t.Helper()
	dir := t.TempDir()
	shell(t, ".", `for a in amd64 arm64; do
			CGO_ENABLED=0 GOOS=linux GOARCH=$a go build -buildvcs=false -ldflags=-w -o "$DIR/linux-$a/" ./testdata/hello
			cp "$DIR/linux-$a/hello" "$DIR/linux-$a/kubectl-assent"
		done
		cd "$DIR"
		mkdir -p chart/templates olm
		echo '{apiVersion: v2, name: assent, version: 1.2.3}' > chart/Chart.yaml
		echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: from-the-chart}}' > chart/templates/one.yaml
		echo 'FROM scratch' > olm/bundle.Dockerfile
		echo 'the license' > LICENSE`, "DIR="+dir)
	return options{dir: dir, repository: "assent", tag: "1.2.3", version: "1.2.3", release: true, names: []string{"hello"}}
}

// copied is the same release in another folder.
func copied(t *testing.T, o options) options {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(o.dir)))
	o.dir = dir
	return o
}

func TestAReleaseOfATinyProgram(t *testing.T) {
	source := tiny(t)
	o := copied(t, source)
	require.NoError(t, run(o, io.Discard))
	entry, index := unpack(t, o.dir, "hello")

	t.Run("the archive has both architectures, under the name that a node asks for", func(t *testing.T) {
		requireImage(t, index, o.dir, "hello")
		require.Equal(t, map[string]string{
			"io.containerd.image.name": "docker.io/assent/hello:1.2.3", "org.opencontainers.image.ref.name": "1.2.3",
		}, entry.Annotations)
	})

	t.Run("a reader of Docker's format finds a program that anyone may run", func(t *testing.T) {
		tag, err := name.NewTag("assent/hello:1.2.3")
		require.NoError(t, err)
		one, err := tarball.ImageFromPath(filepath.Join(o.dir, "hello.tar"), &tag)
		require.NoError(t, err)
		require.NoError(t, validate.Image(one))
		files := filesOf(t, one)
		require.Equal(t, read(t, o.dir, "linux-amd64/hello"), read(t, files, "hello"))
		info, err := os.Stat(filepath.Join(files, "hello"))
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o755), info.Mode())
	})

	t.Run("the bill of materials names what is linked, and nothing else", func(t *testing.T) {
		components, holds := readBill(t, o.dir)
		module := strings.TrimSpace(shell(t, ".", "go list -m -f '{{.Path}}@{{.Version}}' github.com/google/go-containerregistry"))
		linked := []string{"pkg:golang/stdlib@v" + strings.TrimPrefix(runtime.Version(), "go"), "pkg:golang/" + module}
		require.Equal(t, map[string][]string{
			"release":            {"linux-amd64/hello", "linux-amd64/kubectl-assent", "linux-arm64/hello", "linux-arm64/kubectl-assent", "assent/hello:1.2.3"},
			"assent/hello:1.2.3": {"linux-amd64/hello", "linux-arm64/hello"},
			"linux-amd64/hello":  linked, "linux-amd64/kubectl-assent": linked, "linux-arm64/hello": linked, "linux-arm64/kubectl-assent": linked,
		}, holds)
		require.Equal(t, "1.2.3", components["release"].Version)
		require.Equal(t, entry.Digest.Hex, (*components["assent/hello:1.2.3"].Hashes)[0].Value)
		require.Equal(t, fmt.Sprintf("%x", sha256.Sum256(read(t, o.dir, "linux-arm64/hello"))), (*components["linux-arm64/hello"].Hashes)[0].Value)
	})

	t.Run("the krew manifest has the checksum and the binary of each archive", func(t *testing.T) {
		requireKrewManifest(t, o.dir, "", "linux-amd64", "linux-arm64")
	})

	t.Run("the archives of the chart and the OLM bundle hold their folders", func(t *testing.T) {
		shell(t, t.TempDir(), `tar -xzf "$DIR/assent-1.2.3.tgz"; diff -r assent "$DIR/chart"
			tar -xzf "$DIR/olm.tar.gz"; diff -r olm "$DIR/olm"`, "DIR="+o.dir)
	})

	t.Run("sha256sum accepts the checksums", func(t *testing.T) { requireChecksumsOfAllFiles(t, o.dir) })

	t.Run("another folder, umask and year give the same bytes, and so does a second run", func(t *testing.T) {
		defer syscall.Umask(syscall.Umask(0o077))
		again := copied(t, source)
		for range 2 {
			// In the bubble it is the year 2000.
			synctest.Test(t, func(t *testing.T) { require.NoError(t, run(again, io.Discard)) })
			require.Equal(t, sums(t, o.dir), sums(t, again.dir))
		}
	})

	t.Run("the registry gets the archive's image, but only when asked", func(t *testing.T) {
		server, address := startRegistry(t)
		o := copied(t, source)
		o.repository = address + "/team"
		require.NoError(t, run(o, io.Discard))
		answer, err := server.Client().Get(server.URL + "/v2/team/hello/manifests/1.2.3")
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, 404, answer.StatusCode)

		o.push = true
		require.NoError(t, run(o, io.Discard))
		requirePushed(t, address+"/team/hello:1.2.3", o.dir, "hello")
		requireDigestsPushed(t, o.dir, address+"/team/hello:1.2.3", address+"/team/charts/assent:1.2.3")
	})

	t.Run("bad input says what to do", func(t *testing.T) {
		for want, spoil := range map[string]func(*options){
			"name the binaries to pack":                    func(o *options) { o.names = nil },
			"--release needs a version":                    func(o *options) { o.version = "" },
			"linux-*/acm: build it first":                  func(o *options) { o.names = []string{"acm"} },
			`repository "Team" and tag "1.2.3"`:            func(o *options) { o.repository = "Team" },
			`repository "assent" and tag "1+2"`:            func(o *options) { o.tag = "1+2" },
			"repository is empty; write them as":           func(o *options) { o.repository = "" },
			"chart: it has the version 1.2.3, not 1.2.4":   func(o *options) { o.version = "1.2.4" },
			`download URL "example.com/a": want`:           func(o *options) { o.downloadURL = "example.com/a" },
			"*/kubectl-assent: build it first":             func(o *options) { shell(t, o.dir, "rm */kubectl-assent") },
			"keep only Go binaries in":                     func(o *options) { shell(t, o.dir, "cp chart/Chart.yaml linux-amd64/") },
			"linux-arm64/hello is built for linux-amd64: ": func(o *options) { shell(t, o.dir, "cp linux-amd64/hello linux-arm64/") },
			"build it with CGO_ENABLED=0": func(o *options) {
				shell(t, ".", "CGO_ENABLED=1 GOOS=linux GOARCH=amd64 go build -buildvcs=false -o "+o.dir+"/linux-amd64/ ./testdata/hello")
			},
		} {
			o := copied(t, source)
			spoil(&o)
			require.ErrorContains(t, run(o, io.Discard), want)
			require.NoFileExists(t, filepath.Join(o.dir, "SHA256SUMS"), want)
		}
	})
}

func TestAPackageURLEncodesAPlus(t *testing.T) {
	require.Equal(t, "pkg:golang/example.com/old@v2.0.0%2Bincompatible", libraryComponent("example.com/old", "v2.0.0+incompatible").PackageURL)
}
