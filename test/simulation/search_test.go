package simulation

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	shortHistory = 4
	longHistory  = 30
	// seedsPerShort is how many seeds add one short history to each setup, and seedsPerLong how many add a long one.
	seedsPerShort = 10
	seedsPerLong  = 3
	// maxFindings is how many distinct failures a setup reports.
	maxFindings = 8
)

var dataModels = []dataModel{withFacts, distinctKeys, declaredReplicas}

// setups has each kind of set with its defaults, and with the options that let Assent delete PVCs.
func setups() (all []setup) {
	for _, model := range dataModels {
		for members := 1; members <= 3; members++ {
			all = append(all,
				setup{labeledSet, model, members, nil},
				setup{labeledSet, model, members, []string{deletesPVCs, rebuildsLost}},
				setup{ownSet, model, members, nil},
				setup{ownSet, model, members, []string{deletesPVCs}},
			)
		}
	}
	return all
}

// TestHistorySearch looks for a history in which Assent gives up the last volume with a key.
func TestHistorySearch(t *testing.T) {
	if text := os.Getenv("ASSENT_HISTORY"); text != "" {
		r := mustReplay(t, text)
		r.writeLog(t)
		r.requireNoFailure(t)
		return
	}
	all := seeds(t)
	for i, s := range setups() {
		t.Run("short/"+s.String(), func(t *testing.T) {
			t.Parallel()
			searchShortHistories(t, s, max(1, len(all)/seedsPerShort), rand.New(rand.NewPCG(all[len(all)-1], uint64(i))))
		})
	}
	for chunk := range slices.Chunk(all, seedsPerLong) {
		seed := chunk[0]
		t.Run(fmt.Sprint("long/seed-", seed), func(t *testing.T) {
			t.Parallel()
			if r := playLongHistory(t, seed); r.failure != "" {
				t.Error(shrink(t, r).report())
			}
		})
	}
}

func mustReplay(t *testing.T, text string) *historyRun {
	t.Helper()
	h, err := parseHistory(text)
	require.NoError(t, err)
	r, applies := replay(t, h)
	if !applies {
		r.writeLog(t)
		t.Fatalf("the step %q does not apply after: %s\n%s", h.events[len(r.past.events)], r.past, r.Tail(40))
	}
	return r
}

func (r *historyRun) requireNoFailure(t *testing.T) {
	t.Helper()
	if r.failure != "" {
		t.Fatalf("%s\n%s", r.report(), r.Tail(40))
	}
}

// branch is a node in the tree of all short histories.
type branch struct {
	// open are the next events below which a history is still to be played. They are known after the first visit.
	open     []incident
	children map[incident]*branch
}

// searchShortHistories plays so many different histories, or all if there are fewer.
func searchShortHistories(t *testing.T, s setup, count int, random *rand.Rand) {
	root := &branch{}
	var found findings
	var played int
	for isDone := false; played < count && !isDone; played++ {
		r := beginHistory(t, s, 1)
		isDone = root.walk(r, shortHistory, random)
		found.note(t, r)
	}
	t.Logf("%d histories are played, and %d fail", played, found.count)
}

// findings counts the failures of a search, and has the distinct ones.
type findings struct {
	count    int
	distinct []history
}

// note reports the run if it has failed in a new way.
func (f *findings) note(t *testing.T, r *historyRun) {
	if r.failure == "" {
		return
	}
	f.count++
	if len(f.distinct) < maxFindings && !slices.ContainsFunc(f.distinct, r.past.contains) {
		r = shrink(t, r)
		f.distinct = append(f.distinct, r.past)
		t.Error(r.report())
	}
}

// walk plays a history below the branch that has not been played, and reports whether that was the last one.
// Clients write after each event, which does not count as a step.
func (b *branch) walk(r *historyRun, steps int, random *rand.Rand) (isDone bool) {
	if steps == 0 || r.failure != "" {
		r.probe()
		return true
	}
	if b.children == nil {
		b.children = map[incident]*branch{}
		b.open = slices.DeleteFunc(r.possibleEvents(), func(e incident) bool { return e.verb == "write" })
	}
	at := draw(b.open, random)
	next := b.open[at]
	if b.children[next] == nil {
		b.children[next] = &branch{}
	}
	r.playAndWrite(next)
	if b.children[next].walk(r, steps-1, random) {
		b.open = slices.Delete(b.open, at, at+1)
		delete(b.children, next)
	}
	return len(b.open) == 0
}

func (r *historyRun) possibleEvents() (events []incident) {
	for _, v := range verbs {
		for _, target := range v.targets(r) {
			events = append(events, incident{verb: v.name, target: target})
		}
	}
	return events
}

func (r *historyRun) playAndWrite(e incident) {
	r.play(e)
	if !r.operatorAway {
		r.playIfItApplies(incident{verb: "write"})
	}
}

func (r *historyRun) playIfItApplies(e incident) {
	if r.failure == "" && r.applies(e) {
		r.play(e)
	}
}

// probe ends a history with what makes Assent act on its beliefs: outages and the retention of kept PVs end, and each node with a key is retired.
func (r *historyRun) probe() {
	for _, verb := range []string{"acm-up", "operator-up", "wait"} {
		r.playIfItApplies(incident{verb: verb})
	}
	var nodes []string
	for _, d := range r.oracle.disks {
		if len(d.keys) > 0 && r.oracle.lasts(d) {
			nodes = append(nodes, d.node)
		}
	}
	for _, node := range nodes {
		r.playIfItApplies(incident{verb: "retire", target: node})
	}
}

// playLongHistory draws a setup and its events. A third of them do not wait for the operator.
func playLongHistory(t *testing.T, seed uint64) *historyRun {
	random := rand.New(rand.NewPCG(seed, 3))
	s := setups()[random.IntN(len(setups()))]
	if random.IntN(3) == 0 {
		s.options = append(s.options, sharesNodes)
	}
	if s.kind == ownSet && random.IntN(3) == 0 {
		s.options = append(s.options, removesFirst)
	}
	for _, option := range []string{lacksIDs, hasTwoPVCs, isAutoscaled, hasNetworkPV, lacksOffsets} {
		if random.IntN(4) == 0 {
			s.options = append(s.options, option)
		}
	}
	if s.model == withFacts && s.members == 3 && random.IntN(2) == 0 {
		s.options = append(s.options, hasShards)
	}
	r := beginHistory(t, s, seed)
	for len(r.past.events) < longHistory && r.failure == "" {
		events := r.possibleEvents()
		e := events[draw(events, random)]
		if e.verb != "write" && e.verb != "crash" && random.IntN(3) == 0 {
			e.haste = 1 + random.IntN(150)
		}
		r.play(e)
	}
	r.probe()
	return r
}

// weights favor the events that make Assent record a copy or act on one, and those that end a fault. Any other has the weight 1.
var weights = map[string]int{
	"write": 24, "retire": 5, "mark": 4, "rebuild": 4, "scale": 4, "recreate": 4, "restore": 12, "free": 8,
	"lose": 2, "replace": 2, "cut": 2, "discard": 2, "empty": 2, "stop": 2, "stall": 3, "crowd": 2, "crash": 3,
	"reopen": 8, "return": 10, "start": 8, "uncrowd": 6, "unstall": 4, "unpause": 10, "resume": 12, "guard": 12,
	"operator-down": 2, "operator-up": 14, "acm-down": 2, "acm-up": 14, "wipe": 6, "revert": 6, "unlag": 6, "move": 4, "consolidate": 4, "force": 6,
}

// draw returns the index of one of the events, by their weights.
func draw(events []incident, random *rand.Rand) int {
	var lots []int
	for i, e := range events {
		lots = append(lots, slices.Repeat([]int{i}, max(1, weights[e.verb]))...)
	}
	return lots[random.IntN(len(lots))]
}

// shrink returns a run that fails in the same way, without the events, the haste and the options that play no part in it.
func shrink(t *testing.T, failed *historyRun) *historyRun {
	kindOf := func(r *historyRun) string {
		kind, _, _ := strings.Cut(r.failure, " ")
		return kind
	}
	try := func(edit func(*history)) bool {
		h := failed.past
		h.events = slices.Clone(h.events)
		h.options = slices.Clone(h.options)
		edit(&h)
		r, applies := replay(t, h)
		failsAlike := applies && kindOf(r) == kindOf(failed)
		if failsAlike {
			failed = r
		}
		return failsAlike
	}
	for size := max(1, len(failed.past.events)/4); size > 0; size /= 2 {
		for at := 0; at+size < len(failed.past.events); {
			if !try(func(h *history) { h.events = slices.Delete(h.events, at, at+size) }) {
				at += size
			}
		}
	}
	for at := 0; at < len(failed.past.events); at++ {
		if failed.past.events[at].haste > 0 {
			try(func(h *history) { h.events[at].haste = 0 })
		}
	}
	for _, option := range failed.past.options {
		try(func(h *history) { h.options = slices.DeleteFunc(h.options, func(o string) bool { return o == option }) })
	}
	return failed
}
