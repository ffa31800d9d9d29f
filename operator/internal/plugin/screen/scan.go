package screen

import (
	"cmp"
	"fmt"
	"strings"

	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
)

// Scan is one paragraph for each application. Unless the style is wide, single pods share one line.
func Scan(r *scan.Report, style Style) string {
	p := &page{Style: style}
	var singles []*scan.Application
	for i := range r.Applications {
		a := &r.Applications[i]
		if a.Replicas() == 1 && a.Sight != scan.Unseen && !p.Wide {
			singles = append(singles, a)
			continue
		}
		p.paragraph()
		p.scanned(a)
	}
	p.singlePods(singles)
	switch {
	case len(r.Applications) == 0:
		p.line(text("No StatefulSet and no pod with a PVC is here. -n chooses another namespace, and -A all."))
	case r.NotInstalled:
		p.paragraph()
		p.line(text("Assent is not installed in this cluster. Until it is, guard works with --print only."))
	}
	p.lacks(r.Lacks)
	if r.Sum != nil {
		p.paragraph()
		p.sum(r.Sum)
	}
	return p.String()
}

func (p *page) singlePods(all []*scan.Application) {
	if len(all) == 0 {
		return
	}
	var names, blocking []string
	for _, a := range all {
		names = append(names, a.Namespace+"/"+a.Name)
		if a.BlocksDrains() {
			blocking = append(blocking, a.Namespace+"/"+a.Name)
		}
	}
	line := fmt.Sprintf("%s, each down while its pod moves: %s. ", count(len(all), "application"), firstNames(names))
	if len(blocking) > 0 {
		line += "A drain waits for " + firstNames(blocking) + ". "
	}
	p.paragraph()
	p.labeled("Single pod", line+"-o wide shows each")
}

func firstNames(names []string) string {
	if len(names) <= maxSingles {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxSingles], ", "), len(names)-maxSingles)
}

func (p *page) sum(s *scan.Sum) {
	by := s.ProtectedBy
	byAssent := fmt.Sprintf("%d by Assent", by[scan.ByAssent])
	if s.PodsOnly > 0 {
		byAssent += fmt.Sprintf(" (%d by readiness alone)", s.PodsOnly)
	}
	line := fmt.Sprintf("%s in %s. Protected in a drain: %s, %d only by a PDB, %d by nothing",
		count(s.Pods, "pod"), count(s.Applications, "application"), byAssent, by[scan.ByPDB], by[scan.ByNothing])
	if by[scan.Unknown] > 0 {
		line += fmt.Sprintf(", %d unknown", by[scan.Unknown])
	}
	if by[scan.HeldUnseen] > 0 {
		line += fmt.Sprintf(". Held by Assent, but unseen by the ACM: %d", by[scan.HeldUnseen])
	}
	p.labeled("In all", line)
}

// maxNames of pods and maxSingles of applications with one pod are listed, unless the style is wide.
const maxNames, maxSingles = 10, 3

// workloads names the pods too, unless their names follow from a set's.
func (p *page) workloads(a *scan.Application) {
	var sets, pods []string
	for _, s := range a.Sets {
		sets = append(sets, fmt.Sprintf("%s (%s)", s.Name, count(s.Replicas, "pod")))
	}
	for _, pod := range a.Pods {
		pods = append(pods, pod.Name)
	}
	if more := len(pods) - maxNames; more > 0 && !p.Wide {
		pods = append(pods[:maxNames], fmt.Sprintf("%d more", more))
	}
	p.labeled("Owner", a.Owner)
	if kind := a.Sets[0].Kind; kind == "" || kind == "LiStatefulSet" || len(pods) == 0 {
		p.labeled("Sets", strings.Join(sets, ", "))
	} else {
		p.labeled("Pods", strings.Join(pods, ", "))
	}
}

func (p *page) scanned(a *scan.Application) {
	p.line(span{a.Namespace + "/" + a.Name, bold}, text("  %s", cmp.Or(a.System, "no system recognized")))
	p.workloads(a)
	p.labeled("Guarded", a.Guard)
	p.labeled("Members", map[scan.Sight]string{scan.Seen: "the ACM sees them", scan.Unseen: "the ACM cannot see them"}[a.Sight])
	p.labeled("Protected", prefixed("by PDB ", a.PDBs))
	if a.Guard == "" && a.PDBs != nil && len(a.PDBs) == 0 {
		p.labeled("Protected", "by nothing")
	}
	if a.Note != "" {
		p.labeled("Note", a.Note)
		return
	}
	for i, risk := range a.Risks {
		p.labeled(first(i, "In a drain"), risk)
	}
	p.login(a)
	p.labeled("Problem", a.Plan.Problem)
	if a.Command != "" {
		p.line(label("To guard"), span{a.Command, cyan})
	}
	p.toDo(a)
	switch {
	case a.Sight != scan.PodsOnly:
	case a.Guard == "":
		p.labeled("Note", "its policy will be default, which looks at pods only")
	default:
		p.labeled("Note", "its policy looks at pods only, so the ACM asks no member")
	}
}

// Access says which Secret will be used, and what a person has to do for the ACM.
func Access(a *scan.Application, style Style) string {
	p := &page{Style: style}
	p.login(a)
	p.toDo(a)
	return p.String()
}

func (p *page) login(a *scan.Application) {
	if a.System == "" {
		return
	}
	var secrets []string
	for _, s := range a.Secrets {
		secrets = append(secrets, strings.TrimSuffix(s.Name+" ("+strings.Join(s.Keys, ", ")+")", " ()"))
	}
	none := "none: no password is found in the pods' spec"
	if a.PasswordInSpec {
		none = "none: the password is in the pods' spec"
	}
	p.labeled("Secret", cmp.Or(strings.Join(secrets, ", "), none))
	if p.Wide {
		p.labeled("User", a.User)
		p.labeled("Ports", strings.Trim(fmt.Sprint(a.Ports), "[]"))
	}
}

// toDo prints an entry without a command as a note.
func (p *page) toDo(a *scan.Application) {
	for _, todo := range a.ToDo {
		if todo.Command == "" {
			p.labeled("Note", todo.Text)
			continue
		}
		p.labeled("To do", todo.Text)
		p.line(label(""), span{"  " + todo.Command, cyan})
	}
}

// FirstFacts end the answer of guard.
func FirstFacts(f *report.FirstFacts, style Style) string {
	p := &page{Style: style}
	p.labeled("In use", prefixed("Secret ", f.Secrets))
	for i, why := range f.Unseen {
		p.labeled(first(i, "Cannot see"), why)
	}
	p.labeled("Leads", strings.Join(f.Leaders, ", "))
	var free []string
	for _, s := range f.Steps {
		if s.Turn > 0 {
			free = append(free, s.Pod)
		}
	}
	if len(free) > 1 {
		p.labeled("Could go", "any one of "+strings.Join(free, ", "))
	} else if len(f.Steps) > 0 {
		p.labeled("Could go", cmp.Or(strings.Join(free, ""), "no pod now"))
	}
	held := 0
	for _, s := range f.Steps {
		if len(s.Reasons) > 0 && s.Turn == 0 {
			p.labeled(first(held, "Would wait"), fmt.Sprintf("%s: %s (%s)", s.Pod, s.Reasons[0].Message, s.Reasons[0].Code))
			held++
		}
	}
	p.lacks(f.Lacks)
	return p.String()
}

func prefixed(prefix string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return prefix + strings.Join(names, ", ")
}
