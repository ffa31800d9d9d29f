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

// Trial renders a table with one row for each application, then why members are not seen, and the totals.
func Trial(t *report.Trial, style Style) string {
	p := &page{Style: style}
	if len(t.Applications) == 0 {
		p.writeLine(plainSpan("No Policy here has mode Observe. Try -n or -A, or start a trial: kubectl assent guard -A --observe"))
		p.writeMissing(t.Lacks)
		return p.String()
	}
	rows := [][]span{headingRow("APPLICATION", "MEMBERS", "STEPS", "WOULD HOLD", "NO FACTS", "PDB TOO", "NOT JUDGED", "SINCE", "EXAMPLE")}
	for i := range t.Applications {
		a := &t.Applications[i]
		rows = append(rows, []span{
			plainSpan("%s/%s", a.Namespace, a.Name), membersCells[a.Members],
			plainSpan("%d", a.Steps.Seen), plainSpan("%d", a.Steps.Held), plainSpan("%d", a.Steps.NoFacts), plainSpan("%d", a.Steps.HeldByPDB), plainSpan("%d", a.Steps.NotJudged),
			{text: p.formatAge(a.Since)}, {text: p.describeExample(a.Example)},
		})
	}
	for _, line := range alignColumns(rows) {
		p.writeLine(line...)
	}
	p.writeUnseenMembers(t)
	p.startParagraph()
	p.writeWrapped(span{}, "", plainSpan("%s Assent would have held %d of %s for a real reason.", TrialVisibility(t), t.Steps.Held, countOf(int(t.Steps.Seen), "step")))
	p.writeMissing(t.Lacks)
	return p.String()
}

// TrialVisibility returns a sentence that counts the applications whose members the ACM sees.
func TrialVisibility(t *report.Trial) string {
	return fmt.Sprintf("The ACM sees the members of %d of %s.", t.Count(report.MembersSeen), countOf(len(t.Applications), "application"))
}

func (p *page) describeExample(s *v1alpha1.ObservedStep) string {
	if s == nil {
		return ""
	}
	message := s.Reason.Message
	if !p.Wide {
		message = truncate(message, maxExample)
	}
	return fmt.Sprintf("%s of %s: %s: %s", waitreason.Type(s.Type, ""), s.Pod, s.Reason.Code, message)
}

func (p *page) writeUnseenMembers(t *report.Trial) {
	if t.Count(report.MembersNotSeen)+t.Count(report.MembersUnknown) > 0 {
		p.startParagraph()
	}
	for i := range t.Applications {
		a := &t.Applications[i]
		if a.Members == report.MembersNotSeen || a.Members == report.MembersUnknown {
			p.writeWrapped(span{a.Namespace + "/" + a.Name + ": ", bold}, "  ", span{text: a.WhyNotSeen})
		}
	}
}
