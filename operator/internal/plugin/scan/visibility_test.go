package scan

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

// guardedEtcd is a labeled set with one of its pods, and its stand-in with these conditions.
func guardedEtcd(name, conditions string) objects {
	return objects{
		set(name, "image: etcd", "labels: {assent.dev/policy: etcd}"),
		podOf("apps/v1 StatefulSet "+name, name+"-0", "assent.dev/set: "+name),
		parsed[v1alpha1.LiStatefulSet]("{metadata: {name: %s}, spec: {policy: etcd, guards: {kind: StatefulSet}}, status: {conditions: [%s]}}", name, conditions),
	}
}

const (
	visible   = `{type: MembersVisible, status: "True"}`
	invisible = `{type: MembersVisible, status: "False", reason: NotVisible, message: the login is refused}`
)

func TestSight(t *testing.T) {
	for conditions, want := range map[string]Visibility{
		visible: Seen, invisible: Unseen, "": Unseen,
		`{type: MembersVisible, status: Unknown, reason: Connecting}`:     Unseen,
		`{type: MembersVisible, status: "False", reason: MembersOutside}`: Seen,
	} {
		a := scannedIn(t, Input{}, Request{}, guardedEtcd("db", conditions)...)[0]
		require.Equal(t, want, a.Visibility, conditions)
		require.Equal(t, want == Seen, a.Pods[0].Protection == ByAssent, conditions)
		require.True(t, a.Pods[0].AsksPolicy())
	}
	t.Run("unseen pods are counted apart", func(t *testing.T) {
		got := scannedIn(t, Input{}, Request{}, append(guardedEtcd("a", visible), guardedEtcd("b", invisible)...)...)
		require.Equal(t, map[Protection]int{ByAssent: 1, HeldUnseen: 1, ByPDB: 0, ByNothing: 0}, sumOf(got).ProtectedBy)
		require.Equal(t, []ToDo{{Text: "the login is refused", Command: "kubectl assent why set/b -n shop"}}, got[1].ToDo)
		require.Equal(t, []string{"it waits, since the ACM cannot see the members"}, got[1].Risks)
	})
	t.Run("members that are seen need no advice on reaching them", func(t *testing.T) {
		deny := parsed[networkingv1.NetworkPolicy]("{metadata: {name: deny}}")
		require.Empty(t, scannedIn(t, Input{}, Request{}, append(guardedEtcd("db", visible), deny)...)[0].ToDo)
		require.Len(t, scannedIn(t, Input{}, Request{}, append(guardedEtcd("db", invisible), deny)...)[0].ToDo, 2)
	})
	t.Run("before a guard", func(t *testing.T) {
		require.Empty(t, scanned(t, Request{}, set("db", "image: etcd"))[0].Visibility)
		require.Equal(t, PodsOnly, scanned(t, Request{}, set("db", "image: own"))[0].Visibility)
	})
}

func TestSortByRisk(t *testing.T) {
	all := objects{
		sized(1, set("a-single", "image: etcd")),
		set("c-with-pdb", "image: etcd"), budget("c", "c-with-pdb", "maxUnavailable: 1"),
		set("e-no-pdb", "image: etcd"), sized(5, set("f-no-pdb", "image: etcd")),
	}
	all = append(all, guardedEtcd("b-seen", visible)...)
	all = append(all, guardedEtcd("d-unseen", invisible)...)
	r := Report{Applications: scannedIn(t, Input{}, Request{}, all...)}
	r.SortByRisk()
	var names []string
	for _, a := range r.Applications {
		names = append(names, a.Name)
	}
	require.Equal(t, []string{"f-no-pdb", "e-no-pdb", "d-unseen", "c-with-pdb", "a-single", "b-seen"}, names)
}

// inShell runs a to-do's command with a kubectl that prints what it would apply.
func inShell(t *testing.T, command string, variables ...string) (string, error) {
	t.Helper()
	const kubectl = `kubectl() { case $1 in create) cat ;; patch) for last; do :; done; printf %s "$last" ;; esac; }; `
	shell := exec.CommandContext(t.Context(), "sh", "-c", kubectl+command)
	shell.Env = append([]string{"PATH=/usr/bin:/bin"}, variables...)
	out, err := shell.Output()
	return string(out), err
}

func TestNetworkPolicyToDo(t *testing.T) {
	db := set("db", "image: etcd")
	db.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	todo := func(from string) []ToDo {
		return scanned(t, Request{}, db, parsed[networkingv1.NetworkPolicy]("{metadata: {name: net}, spec: {ingress: [{from: [%s]}]}}", from))[0].ToDo
	}
	const named = "{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}}}"
	require.Empty(t, todo(fmt.Sprintf(named, "assent-system")))
	require.Contains(t, todo("{namespaceSelector: {matchLabels: {team: platform}}}")[0].Text, "may close port 2379")
	require.Contains(t, todo("{namespaceSelector: {}, podSelector: {matchLabels: {app: prometheus}}}")[0].Text, "closes port 2379")

	monitoring := todo(fmt.Sprintf(named, "monitoring"))
	require.Equal(t, "NetworkPolicy net closes port 2379; open it to the ACM", monitoring[0].Text)
	manifest, err := inShell(t, monitoring[0].Command)
	require.NoError(t, err)
	created := parsed[networkingv1.NetworkPolicy]("%s", manifest)
	require.Equal(t, *db.Spec.Selector, created.Spec.PodSelector)
	require.Empty(t, scanned(t, Request{}, db, parsed[networkingv1.NetworkPolicy]("{metadata: {name: deny}}"), created)[0].ToDo)
}

func TestConnectionCommandsSettleTheirToDo(t *testing.T) {
	variables := []string{"SECRET=login", "KEY=root", "LOGIN=reader", "PORT=7000"}
	for name, container := range map[string]string{
		"password": "image: postgres",
		"port":     "image: redis, ports: [{containerPort: 7000}]",
		"CA":       "image: vault, ports: [{name: https, containerPort: 8200}]",
		"token":    "image: consul, args: [-bootstrap-expect=3, acl]",
		"user":     "image: postgres, env: [{name: POSTGRES_PASSWORD, value: x}], envFrom: [{configMapRef: {name: c}}]",
	} {
		t.Run(name, func(t *testing.T) {
			todo := scanned(t, Request{}, set("db", container))[0].ToDo
			require.Len(t, todo, 1)
			manifest, err := inShell(t, todo[0].Command, variables...)
			require.NoError(t, err)
			own := parsed[v1alpha1.Policy]("%s", manifest)
			labeled := set("db", container, "labels: {assent.dev/policy: "+own.Name+"}")
			require.Empty(t, scanned(t, Request{}, labeled, own)[0].ToDo)

			connection := own.Spec.Connection
			own.Spec.Connection = nil
			command := scanned(t, Request{}, labeled, own)[0].ToDo[0].Command
			patch, err := inShell(t, command, variables...)
			require.NoError(t, err)
			require.NoError(t, yaml.UnmarshalStrict([]byte(patch), own))
			require.Equal(t, connection, own.Spec.Connection)
			_, err = inShell(t, command)
			require.Error(t, err, "a blind paste")
		})
	}
	t.Run("a trial stays one", func(t *testing.T) {
		command := scanned(t, Request{Observe: true}, set("db", "image: postgres"))[0].ToDo[0].Command
		require.True(t, strings.HasPrefix(command, "kubectl patch policies.assent.dev db-guard "), command)
	})
}

func TestEachShippedCaveatHasACommand(t *testing.T) {
	systems, err := Shipped()
	require.NoError(t, err)
	for _, system := range systems {
		for _, caveat := range system.Caveats {
			m := &member{StatefulSet: set("db", "image: x")}
			a := &advisor{group: &group{Namespace: &Namespace{}, members: []*member{m}, system: system, name: "db"}, plan: &Plan{}}
			a.addCaveat(m, caveat.Text)
			require.NotEmpty(t, a.access.ToDo[0].Command, caveat.Text)
		}
	}
}

func TestRedisPasswordsStayOutOfTheArguments(t *testing.T) {
	m := &member{StatefulSet: sized(1, set("db", "image: redis"))}
	a := &advisor{group: &group{Namespace: &Namespace{}, members: []*member{m}, name: "db"}}
	dir := t.TempDir()
	const redisCLI = "#!/bin/sh\necho \"login $REDISCLI_AUTH, $* $(cat)\"\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "redis-cli"), []byte(redisCLI), 0o700))
	const kubectl = `kubectl() { [[ $* != *secret* ]] || exit 1; while [[ $1 != -- ]]; do shift; done; shift; "$@"; }; `

	shell := exec.CommandContext(t.Context(), "bash", "-c", kubectl+a.addRedisPassword(m))
	shell.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "OLD_PASSWORD=old secret", `NEW_PASSWORD=new "secret" $x`}
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, "login old secret, -x ACL SETUSER default >new \"secret\" $x\n", string(out))
}
