package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
)

// Scan renders a paragraph for each application. Unless the style is wide, applications with a single pod share one line.
func Scan(r *scan.Report, style Style) string {
	p := &page{Style: style}
	var singles []*scan.Application
	for i := range r.Applications {
		a := &r.Applications[i]
		if a.Replicas() == 1 && a.Visibility != scan.Unseen && !a.HasMisplacedLabel && !p.Wide {
			singles = append(singles, a)
			continue
		}
		p.startParagraph()
		p.writeScannedApplication(a)
	}
	p.writeSinglePods(singles)
	p.writeCustomResources(r.NotScanned)
	p.writeUnknownClasses(r.UnknownClasses)
	switch {
	case len(r.Applications)+len(r.NotScanned) == 0:
		p.writeLine(plainSpan("No StatefulSet and no pod with a PVC is here. -n chooses another namespace, and -A all."))
	case r.NotInstalled:
		p.startParagraph()
		p.writeLine(plainSpan("Assent is not installed in this cluster. Until it is, guard works with --print only."))
	}
	p.writeMissing(r.Lacks)
	if r.Sum != nil {
		p.startParagraph()
		p.writeTotals(r.Sum)
	}
	return p.String()
}

func (p *page) writeCustomResources(all []scan.CustomResource) {
	for _, o := range all {
		p.startParagraph()
		p.writeLine(span{o.Namespace + "/" + o.Name, bold}, plainSpan("  %s", o.Kind))
		p.writeLabeled("Note", "not scanned; if an operator creates pods for it, scan the cluster once they run")
		p.writeRecipe(o.Recipe)
	}
}

func (p *page) writeUnknownClasses(names []string) {
	for _, name := range names {
		p.startParagraph()
		p.writeLine(span{name, bold}, plainSpan("  StorageClass"))
		p.writeLabeled("Note", "its volumes count as local disks. If the storage keeps their data when any one node is deleted, run:")
		p.writeLine(plainSpan("  kubectl annotate storageclass %s %s=true", name, v1alpha1.AnnotationOutlivesNode))
	}
}

func (p *page) writeRecipe(system string) {
	if system != "" {
		p.writeLabeled("Recipe", "no policy for "+system+" ships, but docs/advanced/other-systems.md has one to copy")
	}
}

func (p *page) writeSinglePods(all []*scan.Application) {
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
	line := fmt.Sprintf("%s, each down while its pod moves: %s. ", countOf(len(all), "application"), firstNames(names))
	if len(blocking) > 0 {
		line += "A drain waits for " + firstNames(blocking) + ". "
	}
	p.startParagraph()
	p.writeLabeled("Single pod", line+"-o wide shows each")
}

func firstNames(names []string) string {
	if len(names) <= maxSingles {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxSingles], ", "), len(names)-maxSingles)
}

func (p *page) writeTotals(s *scan.Sum) {
	by := s.ProtectedBy
	byAssent := fmt.Sprintf("%d by Assent", by[scan.ByAssent])
	if s.PodsOnly > 0 {
		byAssent += fmt.Sprintf(" (%d by readiness alone)", s.PodsOnly)
	}
	line := fmt.Sprintf("%s in %s. Protected in a drain: %s, %d only by a PDB, %d by nothing",
		countOf(s.Pods, "pod"), countOf(s.Applications, "application"), byAssent, by[scan.ByPDB], by[scan.ByNothing])
	if by[scan.Unknown] > 0 {
		line += fmt.Sprintf(", %d unknown", by[scan.Unknown])
	}
	if by[scan.HeldUnseen] > 0 {
		line += fmt.Sprintf(". Held by Assent, but unseen by the ACM: %d", by[scan.HeldUnseen])
	}
	p.writeLabeled("In all", line)
}

// maxNames of pods and maxSingles of applications with one pod are listed, unless the style is wide.
const maxNames, maxSingles = 10, 3

// writeWorkloads writes the owner, and the sets or the pods. It lists pods only if their names do not follow from a set's.
func (p *page) writeWorkloads(a *scan.Application) {
	var sets, pods []string
	for _, s := range a.Sets {
		sets = append(sets, fmt.Sprintf("%s (%s)", s.Name, countOf(s.Replicas, "pod")))
	}
	for _, pod := range a.Pods {
		pods = append(pods, pod.Name)
	}
	if more := len(pods) - maxNames; more > 0 && !p.Wide {
		pods = append(pods[:maxNames], fmt.Sprintf("%d more", more))
	}
	p.writeLabeled("Owner", a.Owner)
	if kind := a.Sets[0].Kind; kind == "" || kind == "LiStatefulSet" || len(pods) == 0 {
		p.writeLabeled("Sets", strings.Join(sets, ", "))
	} else {
		p.writeLabeled("Pods", strings.Join(pods, ", "))
	}
}

func (p *page) writeScannedApplication(a *scan.Application) {
	p.writeLine(span{a.Namespace + "/" + a.Name, bold}, plainSpan("  %s", cmp.Or(a.System, a.Recipe, "no system recognized")))
	p.writeWorkloads(a)
	p.writeLabeled("Guarded", a.Guard)
	switch a.Visibility {
	case scan.Seen:
		p.writeLabeled("Members", "the ACM sees them")
	case scan.Unseen:
		p.writeLabeled("Members", "the ACM cannot see them")
	}
	p.writeLabeled("Protected", joinWithPrefix("by PDB ", a.PDBs))
	if a.Guard == "" && a.PDBs != nil && len(a.PDBs) == 0 {
		p.writeLabeled("Protected", "by nothing")
	}
	if a.Note != "" {
		p.writeLabeled("Note", a.Note)
		return
	}
	for i, risk := range a.Risks {
		p.writeLabeled(labelIfFirst(i, "In a drain"), risk)
	}
	p.writeCredentials(a)
	p.writeLabeled("Problem", a.Plan.Problem)
	if a.Command != "" {
		p.writeLine(labelSpan("To guard"), span{a.Command, cyan})
	}
	p.writeToDos(a)
	p.writeRecipe(a.Recipe)
	switch {
	case a.Visibility != scan.PodsOnly:
	case a.Guard == "":
		p.writeLabeled("Note", "its policy will be default, which looks at pods only")
	default:
		p.writeLabeled("Note", "its policy looks at pods only, so the ACM asks no member")
	}
}

// Access renders which Secret the ACM will use, what a person has to set up for it, and how the policy can replace an operator's PDB.
func Access(a *scan.Application, style Style) string {
	p := &page{Style: style}
	p.writeCredentials(a)
	p.writeToDos(a)
	p.writePDBReplacement(a.PDBReplacement)
	return p.String()
}

func (p *page) writePDBReplacement(r *scan.PDBReplacement) {
	if r == nil {
		return
	}
	p.writeLabeled("Its PDB", r.Problem)
	if r.SurgeCommand != "" {
		p.writeLabeled("Option", "To drain it without an outage, let Assent add a second instance for that time. That needs room, a volume, and the component surge")
		p.writeLine(labelSpan(""), span{"  " + r.SurgeCommand, cyan})
	}
	p.writeLabeled("Option", r.Steps)
	p.writeLine(labelSpan(""), span{"  " + r.Command, cyan})
	for i, sentence := range r.Price {
		p.writeLabeled(labelIfFirst(i, "Price"), sentence)
	}
}

func (p *page) writeCredentials(a *scan.Application) {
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
	p.writeLabeled("Secret", cmp.Or(strings.Join(secrets, ", "), none))
	if p.Wide {
		p.writeLabeled("User", a.User)
		p.writeLabeled("Ports", strings.Trim(fmt.Sprint(a.Ports), "[]"))
	}
}

// writeToDos writes what a person has to do. An entry without a command becomes a note.
func (p *page) writeToDos(a *scan.Application) {
	for _, todo := range a.ToDo {
		if todo.Command == "" {
			p.writeLabeled("Note", todo.Text)
			continue
		}
		p.writeLabeled("To do", todo.Text)
		p.writeLine(labelSpan(""), span{"  " + todo.Command, cyan})
	}
}

// FirstFacts renders the last part of the guard command's output.
func FirstFacts(f *report.FirstFacts, style Style) string {
	p := &page{Style: style}
	p.writeLabeled("In use", joinWithPrefix("Secret ", f.Secrets))
	for i, why := range f.Unseen {
		p.writeLabeled(labelIfFirst(i, "Cannot see"), why)
	}
	p.writeLabeled("Leads", strings.Join(f.Leaders, ", "))
	p.writeLabeled("Zones", f.Zones)
	var free []string
	for _, s := range f.Steps {
		if s.Turn > 0 {
			free = append(free, s.Pod)
		}
	}
	if len(free) > 1 {
		p.writeLabeled("Could go", "any one of "+strings.Join(free, ", "))
	} else if len(f.Steps) > 0 {
		p.writeLabeled("Could go", cmp.Or(strings.Join(free, ""), "no pod now"))
	}
	var warned []string
	for _, s := range f.Steps {
		for _, w := range s.Warnings {
			if !slices.Contains(warned, w.Code) { // each pod may have the same warning
				p.writeLabeled(labelIfFirst(len(warned), "Warning"), fmt.Sprintf("%s (%s)", w.Message, w.Code))
				warned = append(warned, w.Code)
			}
		}
	}
	held := 0
	for _, s := range f.Steps {
		if len(s.Reasons) > 0 && s.Turn == 0 {
			p.writeLabeled(labelIfFirst(held, "Would wait"), fmt.Sprintf("%s: %s (%s)", s.Pod, s.Reasons[0].Message, s.Reasons[0].Code))
			held++
		}
	}
	if f.Consent != "" {
		p.writeLabeled("To do", "give that data a lasting place, or accept its loss")
		p.writeLine(labelSpan(""), span{"  " + f.Consent, cyan})
	}
	if f.Rollout != nil {
		p.writeRounds(append(describeRounds(f.Rollout), describeStepsWithoutRound(f.Rollout)...))
		p.writeSplits(f.Rollout.Splits)
	}
	p.writeMissing(f.Lacks)
	return p.String()
}

// joinWithPrefix returns the prefix and the joined names, or "" if there are no names.
func joinWithPrefix(prefix string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return prefix + strings.Join(names, ", ")
}
