package console

import (
	"context"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/deciding/decisioncache"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/server"
)

// maxDecisions are in a timeline.
const maxDecisions = 200

// entry is one line of the timeline. It stands for Count decisions in a row that said the same.
type entry struct {
	// ID is that of the first decision, so it stays while the decision is repeated.
	ID        string           `json:"id"`
	Since     time.Time        `json:"since"`
	Time      time.Time        `json:"time"`
	Count     int              `json:"count"`
	Pod       string           `json:"pod"`
	Operation string           `json:"operation"`
	Type      decision.Type    `json:"type"`
	Stage     decision.Stage   `json:"stage"`
	Verdict   decision.Verdict `json:"verdict"`
	Forced    bool             `json:"forced"`
	Reasons   []reason         `json:"reasons"`
	// Triable: the question is kept.
	Triable bool `json:"triable"`
}

func entryOf(d *decisioncache.Decision) entry {
	return entry{
		ID: d.FirstID, Since: d.Since, Time: d.Time, Count: d.Count, Pod: d.Pod, Operation: d.Operation, Type: d.Type, Stage: d.Stage,
		Verdict: d.Verdict, Forced: d.Forced, Reasons: reasonsOf(d.Reasons), Triable: d.Question != nil,
	}
}

// timeline lists the newest decisions. Without a pod it leaves out the steps that only wait for their turn, which would
// bury all others in a large rollout.
func (c *Console) timeline(_ context.Context, seen server.Seen, q query) any {
	all := c.o.Server.Recent().Timeline(seen.Application, q.Pod)
	out := struct {
		Decisions []entry `json:"decisions"`
		Kept      int     `json:"kept"`
	}{Decisions: []entry{}, Kept: len(all)}
	for _, d := range all {
		queued := len(d.Reasons) == 1 && d.Reasons[0].Code == decision.CodeCapFull
		if len(out.Decisions) < maxDecisions && (q.Pod != "" || !queued) {
			out.Decisions = append(out.Decisions, entryOf(d))
		}
	}
	return out
}

// find gives the query's decision, or without one the newest that has its question; nil when there is none.
func (c *Console) find(seen server.Seen, q query) *decisioncache.Decision {
	all := c.o.Server.Recent().Timeline(seen.Application, q.Pod)
	i := slices.IndexFunc(all, func(d *decisioncache.Decision) bool {
		return d.FirstID == q.Decision || q.Decision == "" && d.Question != nil
	})
	if i < 0 {
		return nil
	}
	return all[i]
}

type need struct {
	Action  string `json:"action"`
	Subject string `json:"subject"`
}

// decision is one decision with its rules and facts.
func (c *Console) decision(ctx context.Context, seen server.Seen, q query) any {
	d := c.find(seen, q)
	if d == nil {
		return nil
	}
	var needs []need
	for _, n := range d.Needs {
		needs = append(needs, need{n.Action, n.Subject})
	}
	return map[string]any{
		"id": d.ID, "time": d.Time, "revision": d.BundleRevision, "needs": needs,
		"explanation": d.Explain(ctx, c.o.Server.PoliciesIn(d.Application.Namespace)),
	}
}
