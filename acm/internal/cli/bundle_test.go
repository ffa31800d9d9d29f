package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

func TestABundleIsBuiltSignedVerifiedAndEvaluated(t *testing.T) {
	dir := t.TempDir()
	folder := bundletest.Write(t, dir, "redis", bundletest.Bundle("redis"))
	secret := write(t, "secret", "open sesame")
	signed, unsigned := filepath.Join(dir, "signed.tar.gz"), filepath.Join(dir, "unsigned.tar.gz")

	code, out := acm("bundle", "build", folder, "-o", signed, "--signing-key", secret, "--signing-algorithm", "HS256")
	require.Zero(t, code, out)
	code, out = acm("bundle", "build", folder, "-o", unsigned)
	require.Zero(t, code, out)

	key := []string{"--verification-key", secret, "--verification-algorithm", "HS256"}
	code, out = acm(append([]string{"bundle", "verify", signed}, key...)...)
	require.Zero(t, code, out)
	require.Equal(t, "signed.tar.gz: ok, 3 files are as they were signed\n", out)
	code, out = acm(append([]string{"bundle", "verify", unsigned}, key...)...)
	require.Equal(t, 1, code)
	require.Contains(t, out, "unsigned.tar.gz: not signed")

	code, out = acm(append([]string{"test", folder}, key...)...)
	require.Equal(t, 1, code)
	require.Contains(t, out, "redis: not signed, and this ACM takes signed bundles only")
	code, out = acm(append([]string{"test", signed}, key...)...)
	require.Zero(t, code, out)
	require.Contains(t, out, "signed.tar.gz: ok, built without its tests, revision redis-")
	code, out = acm(append([]string{"test", unsigned}, key...)...)
	require.Equal(t, 1, code)
	require.Contains(t, out, "unsigned.tar.gz: REFUSED")
}

func TestABuildThatFailsLeavesWhatWasThere(t *testing.T) {
	dir := t.TempDir()
	at := filepath.Join(dir, "redis.tar.gz")
	require.NoError(t, os.WriteFile(at, []byte("earlier"), 0o644))
	good := bundletest.Bundle("redis")
	for want, args := range map[string][]string{
		"policy.rego:3: ":                       {bundletest.Write(t, t.TempDir(), "redis", good.With(bundletest.Files{"policy.rego": "package apps.redis\n\nx := ]\n"})), "-o", at},
		`.manifest:1: unknown key "root"`:       {bundletest.Write(t, t.TempDir(), "redis", good.With(bundletest.Files{".manifest": `{"root": []}`})), "-o", at},
		"a bundle is a folder with a .manifest": {t.TempDir(), "-o", at},
		"reading the signing key":               {bundletest.Write(t, t.TempDir(), "redis", good), "-o", at, "--signing-key", "/nowhere"},
		"want a name that ends in .tar.gz":      {bundletest.Write(t, t.TempDir(), "redis", good), "-o", filepath.Join(dir, "redis.tgz")},
	} {
		code, out := acm(append([]string{"bundle", "build"}, args...)...)
		require.Equal(t, 1, code, want)
		require.Contains(t, out, want)
	}
	raw, err := os.ReadFile(at)
	require.NoError(t, err)
	require.Equal(t, "earlier", string(raw))
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1, "no draft is left")
}

func TestVerifyWantsAKey(t *testing.T) {
	code, out := acm("bundle", "verify", "x.tar.gz", "--verification-key", "")
	require.Equal(t, 1, code)
	require.Contains(t, out, "--verification-key is empty")
}

func TestABundleIsNeverBuiltUnsignedOrWronglySignedInSilence(t *testing.T) {
	folder := bundletest.Write(t, t.TempDir(), "redis", bundletest.Bundle("redis"))
	pemOf := func(kind string) string {
		return write(t, "key.pem", "-----BEGIN "+kind+"-----\nAAAA\n-----END "+kind+"-----\n")
	}
	for want, flags := range map[string][]string{
		"--signing-algorithm is given without a key":            {"--signing-algorithm", "HS256"},
		"RS256 wants a private key in PEM; for a secret use HS": {"--signing-key", write(t, "secret", "open sesame")},
		`signing algorithm "hs256" is not known`:                {"--signing-key", write(t, "secret", "open sesame"), "--signing-algorithm", "hs256"},
		"the file is empty":                                     {"--signing-key", write(t, "secret", ""), "--signing-algorithm", "HS256"},
		"it begins with public key, want the private key":       {"--signing-key", pemOf("PUBLIC KEY")},
		"it begins with ec parameters, want the private key":    {"--signing-key", pemOf("EC PARAMETERS"), "--signing-algorithm", "ES256"},
		"it holds a private key and HS256 wants a secret":       {"--signing-key", pemOf("PRIVATE KEY"), "--signing-algorithm", "HS256"},
	} {
		at := filepath.Join(t.TempDir(), "redis.tar.gz")
		code, out := acm(append([]string{"bundle", "build", folder, "-o", at}, flags...)...)
		require.Equal(t, 1, code, want)
		require.Contains(t, out, want)
		require.NoFileExists(t, at)
	}
}

func TestOnlyAFolderIsBuilt(t *testing.T) {
	code, out := acm("bundle", "build", write(t, "redis.tar.gz", ""), "-o", filepath.Join(t.TempDir(), "redis.tar.gz"))
	require.Equal(t, 1, code)
	require.Contains(t, out, "redis.tar.gz is a file; want the folder of a bundle")
}
