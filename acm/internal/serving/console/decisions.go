package console

import (
	"context"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/deciding/decisioncache"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/server"
)

// maxDecisions is how many decisions a timeline lists.
const maxDecisions = 200

// timelineEntry is one line of the timeline. It stands for Count decisions in a row with the same result.
type timelineEntry struct {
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
	// Triable is true if the policy's input is cached, so it can be tried.
	Triable bool `json:"triable"`
}

func timelineEntryOf(d *decisioncache.Decision) timelineEntry {
	return timelineEntry{
		ID: d.FirstID, Since: d.Since, Time: d.Time, Count: d.Count, Pod: d.Pod, Operation: d.Operation, Type: d.Type, Stage: d.Stage,
		Verdict: d.Verdict, Forced: d.Forced, Reasons: reasonsOf(d.Reasons), Triable: d.Input != nil,
	}
}

// timelineView lists the newest decisions. Without a pod it leaves out the steps that only wait for their turn, which would
// bury all others in a large rollout.
func (c *Console) timelineView(_ context.Context, seen server.Seen, q query) any {
	all := c.o.Server.Recent().Timeline(seen.Application, q.Pod)
	out := struct {
		Decisions []timelineEntry `json:"decisions"`
		Kept      int             `json:"kept"`
	}{Decisions: []timelineEntry{}, Kept: len(all)}
	for _, d := range all {
		queued := len(d.Reasons) == 1 && d.Reasons[0].Code == decision.CodeCapFull
		shown := q.Pod != "" || !queued
		if shown && len(out.Decisions) < maxDecisions {
			out.Decisions = append(out.Decisions, timelineEntryOf(d))
		}
	}
	return out
}

// findDecision returns the cached decision that the query names, or nil. If the query names none, it returns the newest one whose
// input is cached.
func (c *Console) findDecision(seen server.Seen, q query) *decisioncache.Decision {
	all := c.o.Server.Recent().Timeline(seen.Application, q.Pod)
	i := slices.IndexFunc(all, func(d *decisioncache.Decision) bool {
		return d.FirstID == q.Decision || (q.Decision == "" && d.Input != nil)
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

// decisionView returns one decision with its rules and facts, or nil if it is not cached.
func (c *Console) decisionView(ctx context.Context, seen server.Seen, q query) any {
	d := c.findDecision(seen, q)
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
