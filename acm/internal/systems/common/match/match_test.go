package match

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

var pods = facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{
	"db-0": {IP: "10.0.0.1"}, "db-1": {IP: "fd00::1"}, "db-2": {IP: "10.0.0.3"}, "db-3": {IP: "10.0.0.3"}, "10": {}, "a.b-0": {},
}}).Pods()

func TestAPodIsFoundByNameHostNameOrIPAddress(t *testing.T) {
	for want, addresses := range map[string][]string{
		"db-0": {
			"db-0", "db-0:6379", "db-0.db.default.svc.", "https://db-0.db:2380/", "http://db-0/", "rabbit@db-0.db",
			"db-0.db:2888:3888:participant;0.0.0.0:2181", "10.0.0.1", "10.0.0.1:6379", "rabbit@10.0.0.1", "::ffff:10.0.0.1",
		},
		"db-1":  {"fd00::1", "FD00:0:0:0:0:0:0:1", "[fd00::1]", "[fd00::1]:2888:3888", "http://[fd00::1]:2380", "rabbit@fd00::1"},
		"a.b-0": {"a.b-0"},
		"":      {"", ":6379", "[", "http://", "db", "db-00", "x.db-0", "db-0@x", "10.0.0.10", "fd00::1:6379"},
	} {
		for _, address := range addresses {
			require.Equal(t, want, Pod(pods, address), address)
		}
	}
	require.Empty(t, Pod(pods, "10.0.0.3"), "two pods have that address")
}

func TestAPodKeepsItsMemberUntilAnotherPodReportsIt(t *testing.T) {
	known := map[string]int{}
	for _, step := range []struct {
		why     string
		answers map[string]int
		want    map[int]string
	}{
		{"c has never answered", map[string]int{"a": 1, "b": 2, "c": 0}, map[int]string{1: "a", 2: "b"}},
		{"b is silent", map[string]int{"a": 1, "b": 0}, map[int]string{1: "a", 2: "b"}},
		{"a has the member of b", map[string]int{"a": 2, "b": 0}, map[int]string{2: "a"}},
		{"a and its replacement answer", map[string]int{"a": 2, "a-i1": 2}, map[int]string{2: "a-i1"}},
		{"b was gone, so it is a new pod", map[string]int{"b": 0}, map[int]string{}},
	} {
		require.Equal(t, step.want, ByAnswer(known, step.answers, func(id int) int { return id }), step.why)
	}
}

func TestAnAmbiguousAddressMatchesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		members map[int][]string
		want    map[int]string
	}{
		"addresses of one pod":   {map[int][]string{1: {"lb.example.com", "db-0.db", "10.0.0.1"}}, map[int]string{1: "db-0", 9: "db-3"}},
		"addresses of two pods":  {map[int][]string{1: {"db-0", "db-1"}}, map[int]string{9: "db-3"}},
		"two members at one pod": {map[int][]string{1: {"db-0"}, 2: {"10.0.0.1"}}, map[int]string{9: "db-3"}},
		"the pod has a member":   {map[int][]string{1: {"db-3"}}, map[int]string{9: "db-3"}},
		"the member has a pod":   {map[int][]string{9: {"db-0"}, 1: {"db-0"}}, map[int]string{1: "db-0", 9: "db-3"}},
	} {
		podOf := map[int]string{9: "db-3"}
		ByAddress(podOf, pods, c.members, func(id int) []string { return c.members[id] })
		require.Equal(t, c.want, podOf, name)
	}
}

func FuzzPod(f *testing.F) {
	for _, seed := range []string{"db-0.db", "http://[::1]:2380/x", "rabbit@10.0.0.1", "[", "://@"} {
		f.Add(seed)
	}
	pods := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{"db-0": {Set: "db", IP: "10.0.0.1"}}}).Pods()
	f.Fuzz(func(t *testing.T, address string) {
		require.Contains(t, []string{"", "db-0"}, Pod(pods, address))
		require.Contains(t, []string{address, "db-0"}, Replacement(pods, address))
	})
}

func TestMixed(t *testing.T) {
	m := Mixed{}
	m.Observe(map[string]bool{"answers": true, "falls-silent": true, "is-deleted": true, "never-answers": false}, true)
	require.Len(t, m, 3)
	m.Observe(map[string]bool{"answers": true, "falls-silent": false, "never-answers": false}, false)
	require.Equal(t, Mixed{"falls-silent": true}, m)
}
