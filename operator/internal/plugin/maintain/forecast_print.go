package maintain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
)

// severity is one section of the output.
type severity struct {
	verdict Verdict
	prefix  string
	// maxOwners is how many owners of one cause get a finding of their own, without -o wide.
	maxOwners int
}

var severities = []severity{{Blocks, "", 5}, {Unknown, "Unknown: ", 2}, {Ends, "Note: ", 2}}

// summaryLines is what a screen of 24 lines leaves beside the verdict, the time, two remarks and the prompt.
const summaryLines = 19

// ownedFindings are the findings of one cause for the same owners. The first one speaks for all.
type ownedFindings struct {
	finding
	nodes []string
}

func (u *Upgrade) printForecast(f forecast, t Times) error {
	if u.JSON {
		return json.NewEncoder(u.Out).Encode(f)
	}
	fmt.Fprintln(u.Out, f.headline())
	if f.Verdict == Ends {
		fmt.Fprintln(u.Out, "No forecast can show that a registry still has each image, that a restarted pod becomes Ready, or that a node comes back.")
	}
	if f.Resumed {
		fmt.Fprintln(u.Out, "An upgrade has begun. Only the nodes that are left count.")
	}
	if u.Wide {
		f.printAllFindings(u.Out)
		f.printNodes(u.Out)
	} else {
		fmt.Fprint(u.Out, f.summary())
	}
	least := duration.HumanDuration(time.Duration(f.LeastSeconds) * time.Second)
	fmt.Fprintf(u.Out, "At least %s, for %s, if a pod takes %s and the command %s.\n", least, f.LimitedBy, t.Pod, t.Node)
	if !f.Installed {
		fmt.Fprintln(u.Out, "Assent is not installed, so this is the forecast for kubectl drain --ignore-daemonsets. The real run of maintain needs Assent.")
	}
	return nil
}

func (f forecast) findingsWith(v Verdict) []finding {
	return slices.DeleteFunc(slices.Clone(f.Findings), func(one finding) bool { return verdictOf([]finding{one}) != v })
}

func (f forecast) printAllFindings(out io.Writer) {
	for _, s := range severities {
		for _, one := range f.findingsWith(s.verdict) {
			ownedFindings{finding: one, nodes: strings.Fields(one.Node)}.printTo(out, s.prefix)
		}
	}
}

// summary returns each cause, with as many of its owners as fit the screen. If not even one does, each cause gets one line.
func (f forecast) summary() string {
	var out strings.Builder
	for maxOwners := severities[0].maxOwners; maxOwners > 0; maxOwners-- {
		out.Reset()
		for _, s := range severities {
			s.maxOwners = min(s.maxOwners, maxOwners)
			for _, ofCause := range byCauseAndOwner(f.findingsWith(s.verdict)) {
				s.printCause(&out, ofCause)
			}
		}
		if strings.Count(out.String(), "\n") <= summaryLines {
			return out.String()
		}
	}
	return f.shortSummary()
}

// shortSummary returns a line for each of the worst causes, and for the local disks in any case. It counts the other causes.
func (f forecast) shortSummary() string {
	var lines []string
	omitted := map[Verdict]int{}
	for _, s := range severities {
		for _, ofCause := range byCauseAndOwner(f.findingsWith(s.verdict)) {
			if len(lines) >= summaryLines-2 && ofCause[0].cause != onlyCopyText {
				omitted[s.verdict]++
				continue
			}
			var owners []string
			for _, group := range ofCause {
				owners = append(owners, group.Owners...)
			}
			line := s.prefix + ofCause[0].oneLine()
			if len(owners) > 0 {
				line += " Owner: " + listNames(slices.Compact(slices.Sorted(slices.Values(owners))))
			}
			lines = append(lines, line)
		}
	}
	last := "-o wide shows all."
	if len(omitted) > 0 {
		last = fmt.Sprintf("Further causes: %d that block, %d unknown, %d notes. %s", omitted[Blocks], omitted[Unknown], omitted[Ends], last)
	}
	return strings.Join(append(lines, last), "\n") + "\n"
}

// oneLine returns the message without the line breaks that a webhook's part may have.
func (f finding) oneLine() string { return strings.Join(strings.Fields(f.Message), " ") }

// headline returns the verdict and the counts.
func (f forecast) headline() string {
	blocked := len(f.nodesWith(Blocks))
	unknown := len(f.nodesWith(Unknown))
	switch {
	case f.Verdict == Ends:
		return fmt.Sprintf("The upgrade ends: %d of %[1]d nodes can be drained. Nothing stands in the way.", len(f.Nodes))
	case f.Verdict == Unknown:
		return fmt.Sprintf("It is unknown whether the upgrade ends: %d of %d nodes may block.", unknown, len(f.Nodes))
	case blocked == 0:
		return "The upgrade is blocked as a whole, and not by the drain of one node."
	}
	return fmt.Sprintf("The upgrade is blocked: %d of %d nodes would block, and %d more may.", blocked, len(f.Nodes), unknown)
}

func (f forecast) nodesWith(v Verdict) (names []string) {
	for _, n := range f.Nodes {
		if n.Drain == v {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (f forecast) printNodes(out io.Writer) {
	if names := f.nodesWith(Blocks); len(names) > 0 {
		fmt.Fprintln(out, "Would block:", strings.Join(names, " "))
	}
	if names := f.nodesWith(Unknown); len(names) > 0 {
		fmt.Fprintln(out, "May block:", strings.Join(names, " "))
	}
	for i, wave := range f.Waves {
		fmt.Fprintf(out, "Wave %d: %s\n", i+1, strings.Join(wave, " "))
	}
}

// byCauseAndOwner groups the findings by their cause, and within that by their owners. What affects the most nodes comes first.
func byCauseAndOwner(findings []finding) (causes [][]*ownedFindings) {
	positions := map[string]int{}
	groups := map[[2]string]*ownedFindings{}
	for _, f := range findings {
		if _, isKnown := positions[f.cause]; !isKnown {
			positions[f.cause] = len(causes)
			causes = append(causes, nil)
		}
		key := [2]string{f.cause, strings.Join(f.Owners, " ")}
		if len(f.Owners) == 0 {
			key[1] = f.Message
		}
		if groups[key] == nil {
			groups[key] = &ownedFindings{finding: f}
			causes[positions[f.cause]] = append(causes[positions[f.cause]], groups[key])
		}
		if f.Node != "" && !slices.Contains(groups[key].nodes, f.Node) {
			groups[key].nodes = append(groups[key].nodes, f.Node)
		}
	}
	for _, ofCause := range causes {
		slices.SortStableFunc(ofCause, func(a, b *ownedFindings) int { return len(b.nodes) - len(a.nodes) })
	}
	return causes
}

// printCause prints the findings of the first few owners, and names the other owners in one line.
func (s severity) printCause(out io.Writer, ofCause []*ownedFindings) {
	isNamed := map[string]bool{}
	var others []string
	printed := 0
	for _, group := range ofCause {
		unnamed := slices.DeleteFunc(slices.Clone(group.Owners), func(owner string) bool { return isNamed[owner] })
		for _, owner := range unnamed {
			isNamed[owner] = true
		}
		switch {
		case len(group.Owners) > 0 && len(unnamed) == 0:
		case printed < s.maxOwners:
			group.printTo(out, s.prefix)
			printed++
		case len(unnamed) == 0:
			others = append(others, cmp.Or(group.Node, "a further flag"))
		default:
			others = append(others, unnamed...)
		}
	}
	if len(others) > 0 {
		fmt.Fprintf(out, "  The same holds for %s. -o wide shows all.\n", listNames(others))
	}
}

func (g ownedFindings) printTo(out io.Writer, prefix string) {
	fmt.Fprintln(out, prefix+g.oneLine())
	switch {
	case len(g.Owners) > 0 && len(g.nodes) > 0:
		fmt.Fprintf(out, "  Owner: %s, on %s\n", listNames(g.Owners), listNames(g.nodes))
	case len(g.Owners) > 0:
		fmt.Fprintln(out, "  Owner:", listNames(g.Owners))
	}
}
