//go:build integration

package install_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/tools/clientcmd"

	"assent.dev/assent/test/harness/wait"
)

var commandOrOutput = regexp.MustCompile("(?s)```(?:sh|text)\n(.*?)\n```")

// guardPage returns the commands and outputs below a heading of docs/guard/label-or-policy.md. The caller says how many blocks it uses.
func (u *tenant) guardPage(heading string, count int) []string {
	return u.blocksOfPage("guard/label-or-policy.md", heading, count)
}

func (u *tenant) blocksOfPage(page, heading string, count int) (blocks []string) {
	text, err := os.ReadFile(filepath.Join(repository, "docs", page))
	require.NoError(u, err)
	_, section, _ := strings.Cut(string(text), "## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, block := range commandOrOutput.FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, block[1])
	}
	require.Len(u, blocks, count, "blocks below %q", heading)
	return blocks
}

// editorsShell has kubectl and the plugin, and acts as the user editor.
func (u *tenant) editorsShell() *onCall { return u.shellOf("editor") }

func (u *tenant) shellOf(user string) *onCall {
	kubectl, err := u.cp.Binary("kubectl")
	require.NoError(u, err)
	path := strings.Join([]string{filepath.Dir(binary(u.T, "operator/cmd/kubectl-assent")), filepath.Dir(kubectl), os.Getenv("PATH")}, ":")
	editor := &onCall{tenant: u, office: &office{path: path}, dir: u.TempDir()}
	config, err := clientcmd.LoadFromFile(u.cp.Kubeconfig())
	require.NoError(u, err)
	current := config.Contexts[config.CurrentContext]
	current.Namespace, config.AuthInfos[current.AuthInfo].Impersonate = u.ns, user
	require.NoError(u, clientcmd.WriteToFile(*config, filepath.Join(editor.dir, "kubeconfig")))
	return editor
}

// waitForFirstFacts is for a guard command whose first facts a test requires. On a busy machine they take longer than the default of --wait.
var waitForFirstFacts = " --wait=" + wait.Limit.String()

// A user with only the role edit scans, guards and rolls a Redis that has a password.
func followsGuardPage(u *tenant) {
	u.redisWithPassword(6397, "tcp-redis")
	u.kubectl("set image statefulset db main=redis") // scan recognizes a system by its image
	u.awaits(`(?m)(^pod db-\d redis ready\n){3}`)
	editor := u.editorsShell()
	lines := func(output string) []string {
		return strings.Split(regexp.QuoteMeta(strings.ReplaceAll(output, "shop", u.ns)), "\n")
	}
	blocks := u.guardPage("Guard a chart that has a password", 5)
	editor.says(blocks[0], done, lines(blocks[1])...)
	editor.triesLabelsOfBundles()

	before := u.pods()
	editor.does(blocks[2], done, "policy redis_replication decides")
	editor.says(blocks[2], done, lines(blocks[3])...) // on a busy machine the first facts may come after the first run
	u.requireReplaced(before)
	u.awaitsHold(statefulSetController, "db-2")
	editor.does(strings.Replace(blocks[4], "rollout status", "rollout status --timeout="+wait.Limit.String(), 1), done, "deployment")
	u.awaits("deployment db-0 Succeeded", "set db 3 Stable")
	u.requireReplaced(before, "db-0", "db-1", "db-2")

	u.kubectl("create secret generic db-login", "--from-literal=redis-password="+podPassword)
	editor.does(u.blocksOfPage("guard/connect.md", "Name a Secret or a port", 1)[0], done)
	u.prints("auth can-i get secret/db"+asACM, "no\n")
	u.prints("get apol orders -o jsonpath={.status.sets[*].members[*].visible}", "true true true")

	editor.does(u.guardPage("End the guard", 1)[0], done)
	u.prints("get lss", "No resources")
}

// triesLabelsOfBundles runs the command of each bundle's page as a dry run. bundles/pages_test.go checks the policy's name.
func (u *onCall) triesLabelsOfBundles() {
	pages, err := filepath.Glob(filepath.Join(repository, "bundles", "*", "README.md"))
	require.NoError(u, err)
	require.NotEmpty(u, pages)
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(u, err)
		blocks := commandOrOutput.FindAllStringSubmatch(string(text), -1)
		if filepath.Base(filepath.Dir(page)) == "cloudnative-pg" { // it has no StatefulSet to label, and test/suites/realnode applies its Policy
			require.Empty(u, blocks, page)
			continue
		}
		require.Len(u, blocks, 1, page)
		u.does(blocks[0][1]+" --dry-run=server", done, "db labeled")
	}
}
