package screen

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Preview is a table of steps for each application.
func Preview(v *report.Preview, style Style) string {
	p := &page{Style: style}
	for i := range v.Applications {
		p.paragraph()
		p.application(&v.Applications[i])
	}
	if len(v.Applications) == 0 {
		p.line(text("None of Assent's pods would be touched."))
	}
	for i := range v.Others {
		p.paragraph()
		p.other(&v.Others[i])
	}
	p.lacks(v.Lacks)
	return p.String()
}

func (p *page) other(o *report.Other) {
	p.line(span{o.Namespace + "/" + o.Name, bold}, text("  no policy is asked"))
	p.labeled("Owner", o.Owner)
	shown, rest := some(o.Pods, p.Limit, protection)
	for i, pod := range shown {
		p.labeled(first(i, "Pods"), pod.Name+": "+protection(pod))
	}
	p.labeled("", rest)
	p.labeled("Guarded", o.Guard)
	p.labeled("Note", o.Note)
	if o.Command != "" {
		p.line(label("To guard"), span{o.Command, cyan})
	}
}

func protection(pod scan.Pod) string {
	var pdbs []string
	for _, b := range pod.PDBs {
		pdbs = append(pdbs, fmt.Sprintf("PDB %s, which allows %s now", b.Name, count(int(b.Allows), "disruption")))
	}
	if pod.Protection == scan.Unknown {
		return "its protection is not known"
	}
	return "protected by " + cmp.Or(strings.Join(pdbs, ", and by "), "nothing")
}

func (p *page) application(a *report.Application) {
	p.line(span{a.Namespace + "/" + a.Name, bold}, text("  policy %s", a.Policy))
	shown, rest := some(a.Steps, p.Limit, func(s report.Step) string {
		if len(s.Reasons) > 0 {
			return s.Verdict + " " + s.Reasons[0].Code
		}
		return cmp.Or(s.Verdict, s.Note)
	})
	rows := [][]span{heading("TURN", "POD", "ROLE", "NODE", "STEP", "VERDICT", "REASON")}
	for _, s := range shown {
		rows = append(rows, p.step(a.Policy, s))
	}
	if len(shown) > 0 {
		for _, line := range aligned(rows) {
			p.line(append([]span{text("  ")}, line...)...)
		}
	}
	if len(a.NotHeld) > 0 {
		p.labeled("Not held", snapshot.InWords(a.NotHeld)+": Kubernetes or the set's owner goes on without asking the policy")
	} else if len(shown) == 0 {
		p.line(text("  no pod would be touched"))
	}
	if rest != "" {
		p.prose(text("  "), "  ", span{text: rest})
	}
	for i, o := range a.InTheWay {
		p.labeled(first(i, "In the way"), o.Pod+": "+o.Message)
	}
	for _, note := range a.Notes {
		p.labeled("Note", note)
	}
}

func (p *page) step(policy string, s report.Step) []span {
	var reasons []string
	for _, r := range s.Reasons {
		reasons = append(reasons, strings.TrimSuffix(r.Code+": "+r.Message, ": "))
	}
	turn, node := "", ""
	if s.Turn > 0 {
		turn = strconv.Itoa(s.Turn)
	}
	if p.Wide {
		node = s.Node
	}
	step := waitreason.Type(s.Type, v1alpha1.CauseRollout) // a preview is of an edit
	return []span{{text: turn}, {text: s.Pod}, {text: roleName(policy, s.Role)}, {text: node}, {text: step}, state(s.Verdict), {text: cmp.Or(strings.Join(reasons, "; "), s.Note)}}
}
