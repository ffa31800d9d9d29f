//go:build integration

package install_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/wait"
)

// wayToGuard has the manifests that put the pod NAME-0 under the Policy NAME in mode MODE, which never approves.
type wayToGuard struct {
	name, manifests string
	// isOwn is true for a LiStatefulSet. holdsDrains is false if the Policy leaves evictions out, and leavesToPDB true for eviction.unanswered: PDB.
	isOwn, holdsDrains, leavesToPDB bool
}

const (
	viewedPod         = "{metadata: {labels: {app: NAME}}, spec: {nodeName: TENANT-0, containers: [{name: main, image: v1}]}}"
	viewedStatefulSet = "---\n{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: NAME, labels: {%s}}, spec: {selector: {matchLabels: {app: NAME}}, template: " + viewedPod + "}}\n"
	viewedPolicy      = "---\n{apiVersion: assent.dev/v1alpha1, kind: Policy, metadata: {name: NAME}, spec: {extends: gate, mode: MODE, %s}}\n"
	viewedBarePod     = "---\n{apiVersion: v1, kind: Pod, metadata: {name: NAME-0, labels: {app: NAME}}, spec: {nodeName: TENANT-0, containers: [{name: main, image: v1}]}}\n"
	viewedOwnSet      = "---\n{apiVersion: assent.dev/v1alpha1, kind: LiStatefulSet, metadata: {name: NAME}, spec: {policy: NAME, replicas: 1, template: " +
		"{spec: {nodeSelector: {kubernetes.io/hostname: TENANT-0}, containers: [{name: main, image: v1}]}}}}\n"
)

func waysToGuard() []wayToGuard {
	const targets = "targets: {matchLabels: {app: NAME}}"
	labeled := fmt.Sprintf(viewedStatefulSet, "assent.dev/policy: NAME")
	selected := fmt.Sprintf(viewedStatefulSet, "app: NAME")
	policy := func(spec string) string { return fmt.Sprintf(viewedPolicy, spec) }
	return []wayToGuard{
		{name: "label", manifests: policy("") + labeled, holdsDrains: true},
		{name: "label-pdb", manifests: policy("eviction: {unanswered: PDB}") + labeled, holdsDrains: true, leavesToPDB: true},
		{name: "target", manifests: policy(targets) + selected, holdsDrains: true},
		{name: "rollouts", manifests: policy(targets+", holds: [Rollouts]") + selected},
		{name: "pods", manifests: policy(targets+", holds: [Drains], size: 1") + viewedBarePod, holdsDrains: true},
		{name: "own", manifests: policy("") + viewedOwnSet, isOwn: true, holdsDrains: true},
	}
}

// viewedSet is a way to guard, in one mode.
type viewedSet struct {
	wayToGuard
	observed bool
}

// clusterState is what concerns all sets.
type clusterState struct {
	suspended, operatorDown bool
}

// expected returns the set's mode, and what becomes of its eviction, from the manual's rules.
func (s viewedSet) expected(state clusterState) (mode, eviction string) {
	mode = "Enforced"
	if s.observed {
		mode = "Observed"
	}
	if state.suspended && !s.isOwn {
		mode = "Suspended"
	}
	isHeld := s.holdsDrains && (mode == "Enforced" || s.isOwn)
	switch {
	case !isHeld, state.operatorDown && s.leavesToPDB:
		return mode, "Passes"
	case state.operatorDown:
		return mode, "Refused"
	}
	return mode, "NeedsApproval"
}

// viewer compares the views of one namespace with the API server.
type viewer struct {
	*onCall
	sets []viewedSet
	// metrics and console are addresses.
	metrics, console string
}

// TestViewsAgreeWithTheAPIServer crosses each way to guard with each mode, a suspension, and an operator that is down.
func TestViewsAgreeWithTheAPIServer(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	address := freeAddress(t)
	kubectl, err := cp.Binary("kubectl")
	require.NoError(t, err)
	path := strings.Join([]string{filepath.Dir(binary(t, "operator/cmd/kubectl-assent")), filepath.Dir(kubectl), os.Getenv("PATH")}, ":")
	v := viewer{onCall: (&office{cp: cp, c: c, path: path}).onCall(t), console: freeAddress(t)}

	require.True(t, t.Run("with the operator", func(t *testing.T) {
		v.metrics = startOperator(t, cp, "default", address).metrics
		serveGate(t, cp, address, "--console="+v.console)
		v.startSets()
		v.in(t).compare(clusterState{})
		v.does("kubectl assent suspend", done)
		v.in(t).compare(clusterState{suspended: true})
		v.does("kubectl assent resume", done)
		v.in(t).compare(clusterState{})
	}))
	t.Run("without the operator", func(t *testing.T) {
		v.in(t).compare(clusterState{operatorDown: true})
		v.does("kubectl assent suspend", done)
		v.in(t).compare(clusterState{suspended: true, operatorDown: true})
	})
}

func (v viewer) in(t *testing.T) viewer {
	v.onCall = &onCall{tenant: v.tenant.in(t), office: v.office, dir: v.dir}
	return v
}

func (v *viewer) startSets() {
	for _, way := range waysToGuard() {
		for _, mode := range []string{"Enforce", "Observe"} {
			s := viewedSet{wayToGuard: way, observed: mode == "Observe"}
			s.name += "-" + strings.ToLower(mode)
			v.sets = append(v.sets, s)
			apply := func(mode string) {
				v.prints("apply -f -", s.name, strings.NewReplacer("NAME", s.name, "MODE", mode, "TENANT", v.ns).Replace(way.manifests))
			}
			if s.isOwn { // the Policy would not approve the first pod either
				apply("Observe")
				v.awaits("pod " + s.name + "-0 v1 ready")
			}
			apply(mode)
		}
	}
	for _, s := range v.sets {
		v.awaits("set " + s.name + " 1 (Stable|Observing)")
	}
}

// compare waits until the API server and all views give the expected answer about every set. A change takes a moment to reach each.
func (v viewer) compare(state clusterState) {
	v.Helper()
	wait.Value(v.T, fmt.Sprintf("the views to agree: %+v", state), func() []string { return v.differences(state) }, func(all []string) bool { return len(all) == 0 })
}

func (v viewer) differences(state clusterState) (all []string) {
	var status struct {
		Sets []struct{ Name, Mode, Eviction string }
	}
	var scan struct {
		Applications []struct {
			Name    string
			Guarded bool
			Pods    []struct{ Protection string }
		}
	}
	var preview struct{ Applications, Others []struct{ Name string } }
	v.readJSON("kubectl assent status", &status)
	v.readJSON("kubectl assent scan", &scan)
	v.readJSON("kubectl assent preview drain "+v.ns+"-0", &preview)

	for _, s := range v.sets {
		mode, eviction := s.expected(state)
		isHeld := eviction != "Passes"
		check := func(view string, got, want any) {
			if got != want {
				all = append(all, fmt.Sprintf("%s: %s says %v, want %v", s.name, view, got, want))
			}
		}
		wantAnswer := eviction
		if eviction == "NeedsApproval" && s.observed {
			wantAnswer = "Passes" // the ACM approves
		}
		check("the API server", v.answerToEviction(s.name+"-0"), wantAnswer)

		inStatus := "nothing"
		for _, set := range status.Sets {
			if set.Name == s.name {
				inStatus = set.Mode + " " + set.Eviction
			}
		}
		check("status", inStatus, mode+" "+eviction)

		inScan := "nothing"
		for _, a := range scan.Applications {
			if a.Name == s.name && len(a.Pods) == 1 {
				inScan = fmt.Sprint(a.Guarded, a.Pods[0].Protection == "Assent")
			}
		}
		check("scan", inScan, fmt.Sprint(mode == "Enforced", isHeld))

		isNamed := func(a struct{ Name string }) bool { return a.Name == s.name }
		check("preview, about a policy that is asked,", slices.ContainsFunc(preview.Applications, isNamed), isHeld)
		check("preview, about no policy that is asked,", slices.ContainsFunc(preview.Others, isNamed), !isHeld)
		check("why", v.evictionByWhy(s.name), eviction)
		if !state.operatorDown {
			v.checkMetricsAndConsole(s, mode, check)
		}
	}
	return all
}

func (v viewer) checkMetricsAndConsole(s viewedSet, mode string, check func(view string, got, want any)) {
	if s.isOwn {
		return // both tell only of guarded workloads
	}
	metrics := get(v.Context(), v.metrics+"/metrics")
	check("the metric workload_guarded", strings.Contains(metrics, fmt.Sprintf(`workload_guarded{namespace=%q,set=%q} 1`, v.ns, s.name)), mode == "Enforced")

	var console struct {
		Applications []struct{ Name, Unheld string }
	}
	require.NoError(v, json.Unmarshal([]byte(get(v.Context(), "http://"+v.console+"/api/views/applications")), &console))
	inConsole := "nothing"
	for _, a := range console.Applications {
		if a.Name == s.name {
			inConsole = a.Unheld
		}
	}
	if inConsole != "nothing" || mode != "Enforced" { // it lists no idle application that it has not been asked about
		check("the console", inConsole, strings.TrimPrefix(mode, "Enforced"))
	}
}

func (v viewer) readJSON(command string, into any) {
	v.Helper()
	out, _ := v.shell(command + " -o json").Output() //nolint:errcheck // the exit code is the report's outcome
	require.NoError(v, json.Unmarshal(out, into), "%s: %s", command, out)
}

// answerToEviction returns what the API server does with a dry run of the pod's eviction.
func (v viewer) answerToEviction(pod string) string {
	err := v.evict(pod, "All")
	switch {
	case err == nil:
		return "Passes"
	case strings.Contains(err.Error(), unansweredText):
		return "Refused"
	case strings.Contains(err.Error(), "gate.closed"):
		return "NeedsApproval"
	}
	return err.Error()
}

func (v viewer) evictionByWhy(set string) string {
	var why struct{ Note string }
	v.readJSON("kubectl assent why set/"+set, &why)
	says := func(words string) bool { return strings.Contains(why.Note, words) }
	switch {
	case says("is not held"), says("waits for no policy"), says("would not ask the policy"):
		return "Passes"
	case says("operator does not answer"):
		return "Refused"
	}
	return "NeedsApproval"
}
