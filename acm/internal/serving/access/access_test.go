package access

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
)

const text = `
clients:
  operator.prod:
    clusters: [prod]
    namespaces: ["*"]
  spiffe://corp/team-a:
    clusters: [prod, staging]
    namespaces: [shop, team-a-*]
  on-call:
    clusters: ["*"]
    namespaces: ["*"]
    read_only: true
`

func TestAClientAsksOnlyAboutWhatItsEntrySays(t *testing.T) {
	clients, err := Parse([]byte(text))
	require.NoError(t, err)
	for name, c := range map[string]struct {
		names              []string
		cluster, namespace string
		evaluate           bool
		want               string
	}{
		"its cluster":     {[]string{"operator.prod"}, "prod", "shop", true, ""},
		"another cluster": {[]string{"operator.prod"}, "staging", "shop", true, `client "operator.prod" may not ask about namespace "shop" of cluster "staging": add them to its entry`},
		"by pattern":      {[]string{"spiffe://corp/team-a"}, "staging", "team-a-db", true, ""},
		"another's":       {[]string{"spiffe://corp/team-a"}, "prod", "team-b-db", false, `client "spiffe://corp/team-a" may not ask about namespace "team-b-db"`},
		"one name of two": {[]string{"spiffe://corp/team-a", "operator.prod"}, "prod", "team-b-db", true, ""},
		"reading":         {[]string{"on-call"}, "prod", "shop", false, ""},
		"only reading":    {[]string{"on-call"}, "prod", "shop", true, `client "on-call" may only read namespace "shop" of cluster "prod": remove read_only`},
		"nobody":          {[]string{"x", "y"}, "prod", "shop", false, `client ["x" "y"] may not ask about namespace "shop" of cluster "prod": no name of its certificate is in the ACM's --clients file`},
		"without a name":  {nil, "prod", "shop", false, `client [] may not ask`},
	} {
		t.Run(name, func(t *testing.T) {
			err := clients.Check(c.names, c.cluster, c.namespace, c.evaluate)
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestAFileThatWouldSurpriseIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"":                                "no clients; want for example",
		"clients: {}":                     "no clients; want for example",
		"client: {}":                      `unknown field "client"`,
		"clients: {a: {clusters: [c]}}":   `clients: a: namespaces is empty; list names, or write ["*"] for all`,
		"clients: {a: {namespaces: [n]}}": "clients: a: clusters is empty",
		"clients: {a: {namespace: [n]}}":  `unknown field "namespace"; want for example: {clients: {operator.prod: `,
		"clients: {a: {}, a: {}}":         `key "a" already set in map`,
		"clients: {a: {clusters: [c], namespaces: ['[']}}": `clients: a: namespaces: "[" is no pattern`,
	} {
		_, err := Parse([]byte(text))
		require.ErrorContains(t, err, want, text)
	}
}

func TestParse(t *testing.T) {
	t.Run("reports clusters before namespaces", func(t *testing.T) {
		for range 100 { // a random order would pass once by chance
			_, err := Parse([]byte("clients: {a: {}}"))
			require.ErrorContains(t, err, "clients: a: clusters is empty")
		}
	})
}

func TestAnEditCountsAtOnceAndABadOneChangesNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "clients.yaml")
	write := func(text string) {
		require.NoError(t, os.WriteFile(path+".new", []byte(text), 0o600))
		require.NoError(t, os.Rename(path+".new", path))
	}
	var logged []string
	log := funcr.New(func(_, args string) { logged = append(logged, args) }, funcr.Options{})
	_, err := Open(path, log)
	require.ErrorContains(t, err, "reading the clients: stat "+path)
	write("clients: {a: {clusters: [c], namespaces: [one]}}")
	f, err := Open(path, log)
	require.NoError(t, err)
	may := func(namespace string) bool { return f.Check([]string{"a"}, "c", namespace, true) == nil }
	require.True(t, may("one"))
	require.False(t, may("two"))
	write("clients: {a: {clusters: [c], namespaces: [two]}}")
	require.False(t, may("one"))
	require.True(t, may("two"))
	require.Empty(t, f.Problem())
	write("clients: [")
	require.True(t, may("two"))
	require.Contains(t, f.Problem(), "reading the clients in "+path)
	require.NoError(t, os.Remove(path))
	require.True(t, may("two"))
	require.True(t, may("two"))
	require.Len(t, logged, 2, "each problem is told once")
	write("clients: {a: {clusters: [c], namespaces: [one]}}")
	require.True(t, may("one"))
	require.Empty(t, f.Problem())
}
