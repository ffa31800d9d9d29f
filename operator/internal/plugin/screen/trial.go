package screen

import (
	"fmt"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/plugin/report"
)

// maxExample is how many characters of an example's message a table shows, unless the style is wide.
const maxExample = 60

var membersCells = map[report.Members]span{
	report.MembersSeen:     {"seen", green},
	report.MembersNotAsked: {"not asked", plain},
	report.MembersUnknown:  {"unknown", yellow},
	report.MembersNotSeen:  {"not seen", red},
}

// Trial is a table with one row for each application, then why members are not seen, and the sums.
func Trial(t *report.Trial, style Style) string {
	p := &page{Style: style}
	if len(t.Applications) == 0 {
		p.line(text("No Policy here has mode Observe. Try -n or -A, or start a trial: kubectl assent guard -A --observe"))
		p.lacks(t.Lacks)
		return p.String()
	}
	rows := [][]span{heading("APPLICATION", "MEMBERS", "STEPS", "WOULD HOLD", "NO FACTS", "PDB TOO", "NOT JUDGED", "SINCE", "EXAMPLE")}
	for i := range t.Applications {
		a := &t.Applications[i]
		rows = append(rows, []span{
			text("%s/%s", a.Namespace, a.Name), membersCells[a.Members],
			text("%d", a.Steps.Seen), text("%d", a.Steps.Held), text("%d", a.Steps.NoFacts), text("%d", a.Steps.HeldByPDB), text("%d", a.Steps.NotJudged),
			{text: p.age(a.Since)}, {text: p.heldExample(a.Example)},
		})
	}
	for _, line := range aligned(rows) {
		p.line(line...)
	}
	p.unseenMembers(t)
	p.paragraph()
	p.prose(span{}, "", text("%s Assent would have held %d of %s for a real reason.", TrialSight(t), t.Steps.Held, count(int(t.Steps.Seen), "step")))
	p.lacks(t.Lacks)
	return p.String()
}

// TrialSight is a sentence that says of how many applications the ACM sees the members.
func TrialSight(t *report.Trial) string {
	return fmt.Sprintf("The ACM sees the members of %d of %s.", t.Count(report.MembersSeen), count(len(t.Applications), "application"))
}

func (p *page) heldExample(s *v1alpha1.ObservedStep) string {
	if s == nil {
		return ""
	}
	message := s.Reason.Message
	if !p.Wide {
		message = shortened(message, maxExample)
	}
	return fmt.Sprintf("%s of %s: %s: %s", waitreason.Type(s.Type, ""), s.Pod, s.Reason.Code, message)
}

func (p *page) unseenMembers(t *report.Trial) {
	if t.Count(report.MembersNotSeen)+t.Count(report.MembersUnknown) > 0 {
		p.paragraph()
	}
	for i := range t.Applications {
		a := &t.Applications[i]
		if a.Members == report.MembersNotSeen || a.Members == report.MembersUnknown {
			p.prose(span{a.Namespace + "/" + a.Name + ": ", bold}, "  ", span{text: a.WhyNotSeen})
		}
	}
}
