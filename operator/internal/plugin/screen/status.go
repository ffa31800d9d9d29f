package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// How much is listed before the rest is summed up.
const (
	maxAlike = 5
	maxRows  = 8
	barWidth = 24
)

// Status is a tree for each set that is shown in full, and a table of the others.
func Status(s *report.Status, style Style) string {
	p := &page{Style: style}
	p.suspension(s.Suspended)
	rows := [][]span{heading("SET", "KIND", "POLICY", "AVAILABLE", "STATE", "SINCE", "DRAINABLE", "WAITING FOR")}
	for i := range s.Sets {
		set := &s.Sets[i]
		if s.InFull(i) {
			p.paragraph()
			p.set(set)
			continue
		}
		rows = append(rows, []span{
			text("%s/%s", set.Namespace, set.Name), {text: kindOf(set)}, {text: policyOf(set)}, text("%d/%d", set.Available, set.Wanted),
			state(set.State), {text: p.age(set.Since)}, drainableCell(set),
			{text: cmp.Or(set.WaitingFor, vetoLine(set), drainableLine(set), wouldHoldLine(set.WouldHold))},
		})
	}
	if len(rows) > 1 {
		p.paragraph()
		for _, line := range aligned(rows) {
			p.line(line...)
		}
	}
	for _, u := range s.Unguarded {
		p.paragraph()
		p.line(span{u.Namespace + "/" + u.Name, bold}, text("  StatefulSet  "), state("NotGuarded"))
		p.line(span{"why: ", faint}, span{text: u.Why})
	}
	if p.Len() == 0 {
		p.line(text("No sets here. Try -n or -A, or guard a StatefulSet: kubectl assent guard NAME --policy default"))
	}
	p.lacks(s.Lacks)
	return p.String()
}

func kindOf(s *report.Set) string {
	if s.Kind == guard.PolicyKind.Kind {
		return "Pods"
	}
	return s.Kind
}

func policyOf(s *report.Set) string {
	if len(s.Holds) == 0 {
		return s.Policy
	}
	return s.Policy + " (holds only " + snapshot.InWords(s.Holds) + ")"
}

func vetoLine(s *report.Set) string {
	if s.Veto == nil {
		return ""
	}
	return "drains wait: " + s.Veto.Code + ": " + s.Veto.Message
}

func drainableCell(s *report.Set) span {
	switch {
	case s.Drainable == nil:
		return span{}
	case s.Drainable.Status == metav1.ConditionTrue:
		return span{"yes", green}
	case s.Drainable.Status == metav1.ConditionUnknown:
		return span{"unknown", yellow}
	case s.Drainable.Planned():
		return span{"not now", yellow}
	}
	return span{"no", red}
}

// drainableLine returns why the next drain would wait, or why that is unknown. It is empty if vetoLine says the same.
func drainableLine(s *report.Set) string {
	switch {
	case s.Drainable == nil, s.Drainable.Status == metav1.ConditionTrue:
		return ""
	case s.Drainable.Status == metav1.ConditionUnknown:
		return "unknown whether a drain would wait: " + s.Drainable.Text()
	case s.Veto != nil && s.Veto.Code == s.Drainable.Code:
		return ""
	}
	return "a drain would wait: " + s.Drainable.Text()
}

func (p *page) paragraph() {
	if p.Len() > 0 {
		p.line()
	}
}

func (p *page) set(s *report.Set) {
	about := kindOf(s) + ", policy " + policyOf(s)
	if s.Application != s.Name {
		about += ", application " + s.Application
	}
	p.line(span{s.Namespace + "/" + s.Name, bold}, text("  %s  ", about), state(s.State), text("%s, %s", p.since(s.Since), counts(s)))
	stem := span{"│  ", faint}
	told := slices.ContainsFunc(s.Pods, func(pod report.Pod) bool { return pod.Message != "" && strings.HasSuffix(s.WaitingFor, pod.Message) })
	if c := s.Cause; c != nil {
		p.prose(stem, stem.text, span{"cause: " + causeLine(c, "set/"+s.Name), bold})
		brief, _, _ := strings.Cut(s.WaitingFor, "; see kubectl")
		told = told || strings.HasPrefix(c.Message, brief)
	}
	if s.WaitingFor != "" && !told {
		p.prose(stem, stem.text, span{text: s.WaitingFor})
	}
	if s.Veto != nil {
		p.prose(stem, stem.text, span{vetoLine(s), yellow})
	}
	if drainableLine(s) != "" {
		p.prose(stem, stem.text, span{drainableLine(s), yellow})
	}
	if s.Paused != "" && s.State != "Paused" {
		p.line(stem, span{"paused: " + string(s.Paused), yellow})
	}
	if o := s.Override; o != nil {
		what := strings.Join(o.Checks, ", ") + o.Force
		p.prose(stem, stem.text, span{fmt.Sprintf("override of %s by %s until %s: %s", what, o.By, o.Until.UTC().Format("15:04 MST"), o.Reason), red})
	}
	if s.Progress != nil {
		p.line(append([]span{stem}, bar(s.Progress)...)...)
	}
	p.wouldHold(s.WouldHold)
	p.branches(s)
	if s.Unheld {
		p.line(span{"└─ ", faint}, text("Kubernetes alone updates, scales in and evicts its pods"))
	} else {
		p.pods(s.Policy, s.Pods)
	}
	if s.Why != "" {
		p.line(span{"why: ", faint}, span{text: s.Why})
	}
}

func counts(s *report.Set) string {
	if s.Leaving > 0 {
		return fmt.Sprintf("%d of %d wanted pods available, %d more to be removed", s.Available, s.Wanted, s.Leaving)
	}
	return fmt.Sprintf("%d of %d available", s.Available, s.Wanted)
}

func bar(progress *report.Progress) []span {
	full, left := barWidth*progress.Done/max(progress.Total, 1), "no estimate"
	if progress.SecondsLeft != nil {
		left = "about " + duration.HumanDuration(time.Duration(*progress.SecondsLeft)*time.Second) + " left"
	}
	return []span{
		{strings.Repeat("█", full), green}, {strings.Repeat("░", barWidth-full), faint},
		text("  %d of %s, %s", progress.Done, count(progress.Total, "step"), left),
	}
}

func (p *page) branches(s *report.Set) {
	var revisions, canaries, operations [][]span
	for _, r := range s.Revisions {
		revisions = append(revisions, []span{{text: r.Name}, {text: map[bool]string{true: "wanted", false: "old"}[r.Wanted]}, {text: count(r.Pods, "pod")}})
	}
	for _, c := range s.Canaries {
		canaries = append(canaries, []span{{text: c.Name}, {text: c.Revision}, text("on %s", c.Indices), text("%d of %d available", c.Available, c.Wanted)})
	}
	for _, o := range s.Operations {
		operations = append(operations, []span{
			{text: o.Name}, {text: typeAndCause(o.Type, o.Cause, o.Node)}, {text: o.Progress}, state(o.State), {text: o.Reason}, {text: p.age(o.Since)},
		})
	}
	p.branch("revisions", revisions)
	p.branch("canaries", canaries)
	p.branch("operations", operations)
}

func (p *page) branch(name string, rows [][]span) {
	if len(rows) == 0 {
		return
	}
	p.line(span{"├─ ", faint}, span{text: name})
	shown := rows
	if p.Limit > 0 {
		shown = rows[:min(len(rows), maxRows)]
	}
	lines := aligned(append([][]span{make([]span, len(rows[0]))}, shown...))[1:]
	if more := len(rows) - len(shown); more > 0 {
		lines = append(lines, []span{text("%d more", more)})
	}
	for i, line := range lines {
		p.line(append([]span{{"│  " + twig(i == len(lines)-1), faint}}, line...)...)
	}
}

func twig(last bool) string { return map[bool]string{false: "├─ ", true: "└─ "}[last] }

func (p *page) pods(policy string, all []report.Pod) {
	if len(all) == 0 {
		p.line(span{"└─ ", faint}, text("no pods"))
		return
	}
	shown, rest := some(all, p.Limit, func(pod report.Pod) string { return strings.TrimSpace(pod.State + " " + pod.Reason) })
	rows := [][]span{append([]span{{text: "pods"}}, heading("STATE", "ROLE", "ZONE", "VERDICT", "REASON", "SINCE", "NODE", "REVISION", "OPERATION")...)}
	for i, pod := range shown {
		row := []span{
			{text: twig(i == len(shown)-1 && rest == "") + pod.Name}, state(pod.State), {text: roleName(policy, pod.Role)}, {text: pod.Zone}, state(pod.Verdict),
			{text: pod.Reason}, {text: p.age(pod.Since)}, {}, {}, {},
		}
		if p.Wide {
			copy(row[len(row)-3:], []span{{text: pod.Node}, {text: pod.Revision}, {text: pod.Operation}})
		}
		rows = append(rows, row)
	}
	lines := aligned(rows)
	p.line(append([]span{{"└─ ", faint}}, lines[0]...)...)
	var before report.Pod
	for i, pod := range shown {
		p.line(append([]span{text("   ")}, lines[i+1]...)...)
		under := map[bool]string{false: "   │    ", true: "        "}[i == len(shown)-1 && rest == ""]
		if pod.Message != "" && pod.Message != before.Message {
			p.prose(span{text: under}, under, span{text: pod.Message})
		}
		if pod.EndsWhen != "" && pod.EndsWhen != before.EndsWhen {
			p.prose(span{text: under}, under, span{"ends when " + pod.EndsWhen, faint})
		}
		before = pod
	}
	if rest != "" {
		p.prose(text("   └─ "), "      ", span{text: rest})
	}
}

// some keeps a list within the limit. Of a longer one it keeps the first few of each kind, and sums the rest up.
func some[T any](all []T, limit int, sortOf func(T) string) (shown []T, rest string) {
	if limit == 0 || len(all) <= limit {
		return all, ""
	}
	var kinds []string
	taken, left := map[string]int{}, map[string]int{}
	for _, item := range all {
		kind := sortOf(item)
		if taken[kind] < maxAlike && len(shown) < limit {
			shown, taken[kind] = append(shown, item), taken[kind]+1
		} else if left[kind]++; left[kind] == 1 {
			kinds = append(kinds, kind)
		}
	}
	for i, kind := range kinds {
		kinds[i] = fmt.Sprintf("%d %s", left[kind], kind)
	}
	if len(kinds) > maxRows {
		kinds = append(kinds[:maxRows], "...")
	}
	return shown, fmt.Sprintf("%d more (--limit 0 lists them): %s", len(all)-len(shown), strings.Join(kinds, "; "))
}
