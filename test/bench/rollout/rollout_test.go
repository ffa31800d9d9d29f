package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/bench/testbed"
)

var createPods = testbed.Request{Own: true, Verb: "create", Kind: "pods"}

func TestTheTablesHaveMediansAndRatiosOfTheSameRound(t *testing.T) {
	sample := func(job, peer string, round int, seconds time.Duration, writes int) Sample {
		s := Sample{Job: job, Peer: peer, Round: round, Pods: 10, Unavailable: round, Allowed: 5}
		s.Wall, s.Requests = seconds*time.Second, testbed.Requests{createPods: writes}
		s.CPU = map[testbed.Process]time.Duration{testbed.Peer: time.Second}
		if peer == liStatefulSet {
			s.CPU = map[testbed.Process]time.Duration{testbed.Operator: 3 * time.Second, testbed.ACM: time.Second, testbed.Etcd: time.Second}
			s.Requests[testbed.Request{Verb: "update", Kind: "pods/status", Failed: 409}] = 3
		}
		return s
	}
	r := Report{[]Sample{
		sample(roll, liStatefulSet, 0, 1, 40), sample(roll, statefulSet, 0, 2, 20),
		sample(roll, statefulSet, 1, 10, 20), sample(roll, liStatefulSet, 1, 2, 50),
		sample(roll, statefulSet, 2, 4, 20), sample(roll, liStatefulSet, 2, 4, 90),
		sample(inPlace, liStatefulSet, 1, 6, 10),
		sample(oneByOne, statefulSet, 0, 2, 20), sample(oneByOne, labeled, 0, 3, 40),
		sample(create, liStatefulSet, 0, 3, 30), sample(create, kruise, 0, 4, 10),
	}}
	text := strings.Join(strings.Fields(r.String()), " ")
	for _, row := range []string{
		"| 10 pods rolled, 5 at a time | statefulset | listatefulset |",
		"| seconds | 4.0 (2.0-10.0) | 2.0 (1.0-4.0) |",
		"| of StatefulSet's time | 1.00 (1.00-1.00) | 0.50 (0.20-1.00) |",
		"| of OpenKruise's time | 0.75 | 1.00 |",
		"| most unavailable | 2 | 2 |",
		"| CPU ms a pod: operator | - | 300.0 |",
		"| CPU ms a pod: all | 100.0 | 500.0 |",
		"| controller: create pods | 2.00 | 5.00 |",
		"| others: update pods/status, failed with 409 | - | 0.30 |",
		"| 10 pods rolled, 5 at a time | 1.2 | 0.50 (0.20-1.00) | yes |",
		"| 10 pods updated in place, 5 at a time (of StatefulSet's rollout) | 0.5 | 0.60 | no |",
		"| labeled: 10 pods rolled, 5 at a time | 1.3 | 1.50 | no |",
		"| CPU of operator and ACM (10 pods rolled, 5 at a time) | 3 | 4.00 (4.00-4.00) | no |",
	} {
		require.Contains(t, text, row)
	}
}

func TestAReportTellsWhatIsNotAsItMustBe(t *testing.T) {
	ok := Sample{Job: roll, Peer: liStatefulSet, Pods: 10, Unavailable: 5, Allowed: 5}
	ok.Requests = testbed.Requests{createPods: 58}
	require.NoError(t, Report{[]Sample{ok}}.Err())
	for want, change := range map[string]func(*Sample){
		"6 pods were unavailable at once, 5 may be":       func(s *Sample) { s.Unavailable = 6 },
		"5.9 writes a pod, want at most 5, and 8 for all": func(s *Sample) { s.Requests = testbed.Requests{createPods: 59} },
		"9 pods are the same as before, want 10":          func(s *Sample) { s.Kept, s.Job = 9, inPlace },
		"1 pods are the same as before, want 0":           func(s *Sample) { s.Kept = 1 },
	} {
		bad := ok
		change(&bad)
		require.ErrorContains(t, Report{[]Sample{bad}}.Err(), want)
		bad.Peer = statefulSet
		require.Equal(t, bad.Kept > 0, Report{[]Sample{bad}}.Err() != nil, "others only have to do the job that was asked for")
	}
}

func TestUnknownPeersAndJobsAreRefused(t *testing.T) {
	_, err := Run(t.Context(), Options{Pods: 10, Rounds: 1, Peers: "statefulset,deployment"})
	require.ErrorContains(t, err, `peers: "deployment" is unknown; want some of statefulset,labeled,listatefulset`)
	_, err = Run(t.Context(), Options{Pods: 10, Rounds: 1, Jobs: "rolled"})
	require.EqualError(t, err, `jobs: "rolled" is unknown; want some of create,roll,one-by-one,in-place`)
}
