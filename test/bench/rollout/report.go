package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/test/bench/testbed"
)

// Report is what was measured.
type Report struct{ Samples []Sample }

// rounds are the samples of one job and peer.
type rounds []Sample

func (r Report) rounds(job, peer string) rounds {
	return slices.DeleteFunc(slices.Clone(r.Samples), func(s Sample) bool { return s.Job != job || s.Peer != peer })
}

func (all rounds) values(of func(Sample) float64) []float64 {
	var values []float64
	for _, s := range all {
		values = append(values, of(s))
	}
	return values
}

// ratios divides by a peer's figure of the same round.
func (r Report) ratios(all rounds, peer string, of func(Sample) float64) []float64 {
	var values []float64
	for _, s := range all {
		for _, theirs := range r.rounds(jobOf(peer, s.Job), peer) {
			if theirs.Round == s.Round && of(theirs) > 0 {
				values = append(values, of(s)/of(theirs))
			}
		}
	}
	return values
}

// String is Markdown: a table for each job, then the targets.
func (r Report) String() string {
	var text strings.Builder
	for _, job := range Jobs {
		var t jobTable
		for _, peer := range Peers {
			if all := r.rounds(job, peer); len(all) > 0 {
				t.peers = append(t.peers, all)
			}
		}
		if len(t.peers) > 0 {
			t.addTotals(r)
			t.addCPU()
			t.addRequests("controller", true)
			t.addRequests("others", false)
			text.WriteString("\n" + testbed.Table(t.rows))
		}
	}
	return text.String() + r.targets()
}

// jobTable has a column for each peer.
type jobTable struct {
	peers []rounds
	rows  [][]string
}

func (t *jobTable) add(title string, cell func(rounds) string) {
	row := []string{title}
	for _, all := range t.peers {
		row = append(row, cell(all))
	}
	t.rows = append(t.rows, row)
}

// addMedian leaves out a row in which no peer reaches a hundredth.
func (t *jobTable) addMedian(title, form string, of func(Sample) float64) {
	if !slices.ContainsFunc(t.peers, func(all rounds) bool { return testbed.Median(all.values(of)) >= 0.01 }) {
		return
	}
	t.add(title, func(all rounds) string {
		if m := testbed.Median(all.values(of)); m > 0 {
			return fmt.Sprintf(form, m)
		}
		return "-"
	})
}

func (t *jobTable) addTotals(r Report) {
	first := t.peers[0][0]
	t.add(first.title(), func(all rounds) string { return all[0].Peer })
	t.add("seconds", func(all rounds) string { return testbed.Spread("%.1f", all.values(Sample.seconds)) })
	t.add("of StatefulSet's time", func(all rounds) string { return testbed.Spread("%.2f", r.ratios(all, statefulSet, Sample.seconds)) })
	if len(r.rounds(first.Job, kruise)) > 0 {
		t.add("of OpenKruise's time", func(all rounds) string { return testbed.Spread("%.2f", r.ratios(all, kruise, Sample.seconds)) })
	}
	if first.Allowed > 0 {
		t.add("most unavailable", func(all rounds) string {
			return fmt.Sprint(slices.Max(all.values(func(s Sample) float64 { return float64(s.Unavailable) })))
		})
	}
	t.addMedian("peak MB of the controller", "%.0f", Sample.megabytes)
}

func (t *jobTable) addCPU() {
	for _, p := range []testbed.Process{
		testbed.Operator, testbed.ACM, testbed.Peer, testbed.APIServer, testbed.Etcd, testbed.Kubernetes, testbed.Benchmark,
	} {
		t.addMedian("CPU ms a pod: "+string(p), "%.1f", func(s Sample) float64 { return s.perPod(int(s.CPU[p].Milliseconds())) })
	}
	t.addMedian("CPU ms a pod: all", "%.1f", func(s Sample) (sum float64) {
		for _, cpu := range s.CPU {
			sum += s.perPod(int(cpu.Milliseconds()))
		}
		return sum
	})
}

func (t *jobTable) addRequests(who string, own bool) {
	count := testbed.Requests.Others
	if own {
		count = testbed.Requests.Own
	}
	t.addMedian(who+": all writes a pod", "%.2f", func(s Sample) float64 { return s.perPod(count(s.Requests, testbed.Write)) })
	t.addMedian(who+": all reads a pod", "%.2f", func(s Sample) float64 { return s.perPod(count(s.Requests, testbed.Read)) })
	seen := testbed.Requests{}
	for _, s := range slices.Concat(t.peers...) {
		maps.Copy(seen, s.Requests)
	}
	for _, r := range slices.SortedFunc(maps.Keys(seen), func(a, b testbed.Request) int {
		return cmp.Or(cmp.Compare(a.Class(), b.Class()), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.String(), b.String()))
	}) {
		if r.Own == own && r.Class() != testbed.Lease {
			t.addMedian(who+": "+r.String(), "%.2f", func(s Sample) float64 { return s.perPod(s.Requests[r]) })
		}
	}
}

// targets puts what is wanted of a peer beside what was measured, as far as both it and StatefulSet ran.
func (r Report) targets() string {
	rows := [][]string{{"target, as a multiple of StatefulSet's", "wanted", "measured", "reached"}}
	for _, t := range []struct {
		peer, job, title string
		of               func(Sample) float64
		wanted           float64
	}{
		{liStatefulSet, create, "%s", Sample.seconds, 1.3},
		{liStatefulSet, roll, "%s", Sample.seconds, 1.2},
		{liStatefulSet, oneByOne, "%s", Sample.seconds, 1.2},
		{liStatefulSet, inPlace, "%s (of StatefulSet's rollout)", Sample.seconds, 0.5},
		{liStatefulSet, roll, "CPU of operator and ACM (%s)", Sample.cpu, 3},
		{labeled, roll, "labeled: %s", Sample.seconds, 1.3},
		{labeled, oneByOne, "labeled: %s", Sample.seconds, 1.3},
	} {
		ours := r.rounds(t.job, t.peer)
		ratios := r.ratios(ours, statefulSet, t.of)
		if len(ratios) == 0 {
			continue
		}
		reached := "no"
		if testbed.Median(ratios) <= t.wanted {
			reached = "yes"
		}
		rows = append(rows, []string{fmt.Sprintf(t.title, ours[0].title()), fmt.Sprint(t.wanted), testbed.Spread("%.2f", ratios), reached})
	}
	if len(rows) == 1 {
		return ""
	}
	return "\n" + testbed.Table(rows)
}
