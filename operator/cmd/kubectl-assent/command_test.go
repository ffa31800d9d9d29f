package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"assent.dev/assent/test/harness/child"
)

// None of these may reach the cluster: nothing listens at its address.
func TestBadInputSaysWhatToWriteInstead(t *testing.T) {
	address, err := child.FreeAddress()
	require.NoError(t, err)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, []byte("current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\n"+
		"clusters: [{name: c, cluster: {server: 'http://"+address+"'}}]\n"), 0o600))
	t.Setenv("KUBECONFIG", kubeconfig)
	t.Setenv("ASSENT_ACM", "")
	for _, c := range []struct{ args, stdin, want string }{
		{args: "status lss/db", want: "without its kind, as in: kubectl assent status db"},
		{args: "status db -A", want: "-A is for all sets"},
		{args: "status -o xml", want: "write one of table, wide, json, yaml"},
		{args: "status --limit -1", want: "or 0 for all"},
		{args: "status --acm localhost", want: "is no HOST:PORT"},
		{args: "status --acm-timeout 0", want: "0s is not positive"},
		{args: "status --tls-cert a.pem", want: "all three"},
		{args: "status --context other", want: `context "other" does not exist`},
		{args: "why", want: "as in: kubectl assent why db-1"},
		{args: "why deployment/db", want: "write pod/, operation/, set/ or node/"},
		{args: "why db\x1b[2J", want: `"db\x1b[2J" is not a valid name`},
		{args: "preview", want: "want preview drain, preview update or preview scale"},
		{args: "preview scale db", want: "--replicas: give a number from 0 to 100000"},
		{args: "preview scale db --replicas 100001", want: "--replicas: give a number"},
		{args: "preview update", want: "name a file, or - for standard input"},
		{args: "preview update -f -", stdin: "kind: Secret\n---\n", want: "has no StatefulSet and no LiStatefulSet"},
		{args: "preview update -f -", stdin: "kind: Secret\n---\n[a", want: "error parsing STDIN"},
		{args: "preview update -f -", stdin: "replicas: 3", want: "has no StatefulSet and no LiStatefulSet"},
		{args: "preview update -f first.yaml -f -", want: `the path "first.yaml" does not exist`},
		{args: "preview update -f - -n a", stdin: "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db, namespace: b}", want: "leave -n out"},
		{args: "scan db", want: "choose with -n NAMESPACE, -A or -f FILE"},
		{args: "scan -o xml", want: "write one of table, wide, json, yaml"},
		{args: "scan -f -", stdin: "kind: Secret", want: "has no StatefulSet; give what helm template"},
		{args: "scan -A -f -", want: "leave it out with -f"},
		{args: "scan -f -", stdin: "apiVersion: apps/v1\nkind: StatefulSet", want: "has no metadata.name"},
		{args: "scan -f -", stdin: "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec: {replicas: two}", want: `StatefulSet "db": `},
		{args: "guard", want: "as in: kubectl assent guard db"},
		{args: "guard db sts/log", want: "without their kind"},
		{args: "guard db --policy etcd --off", want: "give either --policy"},
		{args: "guard db --print --off", want: "--off alone"},
		{args: "guard db --policy=", want: "is no policy's name"},
		{args: "guard db --application Shop", want: "--application: write at most 63 lower case"},
		{args: "guard db --wait=-1s", want: "or 0"},
		{args: "guard db --policy Redis.Cluster", want: "such as redis_cluster"},
		{args: "rebuild db", want: "give either --pod with one member"},
		{args: "rebuild db --pod db-1 --all", want: "give either --pod with one member"},
		{args: "rebuild db --pod=", want: "--pod: name one member"},
		{args: "rebuild db --pod db-1 --pod db-2", want: "--pod: name one member"},
		{args: "rebuild db --all --timeout=-1s", want: "or 0 for no limit"},
		{args: "guard --observe", want: "or --all or -A for a trial of many"},
		{args: "guard db -A --observe", want: "-A and --all are for all applications"},
		{args: "guard --all --policy etcd", want: "leave --policy and --application out"},
		{args: "guard -A --observe --off", want: "--off alone"},
		{args: "status db --trial", want: "--trial is one report for a namespace"},
		{args: "suspend db", want: "use: kubectl assent pause db"},
		{args: "suspend -n shop", want: "is for the whole cluster"},
		{args: "resume -n shop", want: "as in: kubectl assent resume db"},
		{args: "take-over", want: "as in: kubectl assent take-over db"},
	} {
		var out, said strings.Builder
		setStdin(t, c.stdin)
		p := &plugin{in: os.Stdin, out: &out, err: &said, clock: clock.RealClock{}}
		require.Equal(t, 1, run(t.Context(), strings.Fields("kubectl-assent "+c.args), p), c.args)
		require.Contains(t, said.String(), c.want, c.args)
		require.Empty(t, out.String(), c.args)
	}
}

func TestHelp(t *testing.T) {
	t.Run("groups the commands by task", func(t *testing.T) {
		var out strings.Builder
		p := &plugin{out: &out, err: &out, clock: clock.RealClock{}}
		require.Equal(t, 0, run(t.Context(), []string{"kubectl-assent", "--help"}, p))

		// The first two sections are the description and the usage.
		var groups []string
		for _, section := range strings.Split(out.String(), "\n\n")[2:] {
			lines := strings.Split(section, "\n")
			if lines[0] == "Flags:" {
				break
			}
			group := lines[0]
			for _, line := range lines[1:] {
				group += " " + strings.Fields(line)[0]
			}
			groups = append(groups, group)
		}
		require.Equal(t, []string{
			"Guard applications: guard scan",
			"See what waits, and why (exit code 0: nothing waits, 1: error, 2: something waits, 3: a person has to act): preview status why",
			"Control rollouts: pause restart resume undo",
			"Maintain nodes and volumes: maintain rebuild",
			"Bypass policies in an emergency: override suspend",
			"Test a policy: record",
			"Convert between StatefulSet and LiStatefulSet: give-back take-over",
			"Additional Commands: completion help version",
		}, groups)
	})
}

func TestTheManualNamesEveryCommandAndFlag(t *testing.T) {
	var manual string
	for _, page := range []string{"docs/reference/kubectl.md", "docs/reference/flags.md", "docs/listatefulset/commands.md", "docs/listatefulset/take-over.md"} {
		text, err := os.ReadFile("../../../" + page)
		require.NoError(t, err)
		manual += string(text)
	}
	var missing []string
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		if !strings.Contains(manual, cmd.CommandPath()) {
			missing = append(missing, cmd.CommandPath())
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden { // kubectl's own
				return
			}
			if !strings.Contains(manual, "--"+f.Name) && (f.Shorthand == "" || !strings.Contains(manual, " -"+f.Shorthand)) {
				missing = append(missing, "--"+f.Name)
			}
		})
		for _, below := range cmd.Commands() {
			visit(below)
		}
	}
	visit((&plugin{}).rootCommand())
	require.Empty(t, missing)
}
