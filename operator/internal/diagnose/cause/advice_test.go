package cause

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// A system code without advice would be taken for a policy's, and the answer would offer an override that cannot skip it.
func TestAdviceCoversAllCodes(t *testing.T) {
	for number := range acmv1.ReasonCode_name {
		if code := acmv1.ReasonCode(number).Code(); code != "" {
			require.NotEmpty(t, byCode[code].endsWhen, code)
		}
	}
}

func TestQuote(t *testing.T) {
	for _, word := range []string{"", "db-0", "--check=a.b", "it's", `$(echo x) "y" \z`, "a b;c", "*", "~", "=x", "`echo`", "{a,b}", "#"} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", "printf '[%s]' "+shellQuote(word)).Output()
		require.NoError(t, err)
		require.Equal(t, "["+word+"]", string(out))
	}
	shell := Shell{ClusterFlags: []string{"--context=my prod"}, ACMFlags: []string{"--acm=a:1"}}
	require.Equal(t, "kubectl assent why pod/db-1 --acm=a:1 -n shop '--context=my prod'", shell.Why("shop", "pod/db-1"))
}

// Else a dead member of a new system would come with an offer to override that system's rules.
func TestAboutHealth(t *testing.T) {
	files, err := filepath.Glob("../../../../bundles/*/policy.rego")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(`codes: \[([\w.]+)`).FindAllSubmatch(text, -1) {
			require.True(t, isHealthCode(string(m[1])), "%s: add the prefix of %s to shipped", file, m[1])
		}
	}
}
