package cause

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// The shell computes the end of a consent, so that a command in status.cause does not expire. It stands in a single-quoted word.
const (
	untilPlaceholder = "UNTIL"
	inOneHour        = `'$(($(date +%s)+3600))'`
)

// consentToStep offers to write into the team's Policy that this step may go on against its present reasons. Any other reason still holds
// it, and so does the platform's floor. There is no such command beside a reason of the system, such as cap.full.
func consentToStep(s situation) Way {
	var codes []string
	for _, r := range slices.DeleteFunc(slices.Clone(s.step.Reasons), s.isPassing) {
		if !acmrequest.ByPolicy(r) {
			return Way{}
		}
		if !slices.Contains(codes, r.Code) {
			codes = append(codes, r.Code)
		}
	}
	if len(codes) == 0 || s.step.Stage == "" {
		return Way{}
	}
	consent := map[string]any{"operation": s.op.Name, "pod": s.pod, "stage": s.step.Stage, "reasons": codes, "until": untilPlaceholder}
	checks := map[string]any{"operations": map[string]any{"consents": []any{consent}}}
	w := s.setChecks("consent to this one step of "+s.pod+", for an hour", checks, "")
	w.Command = strings.Replace(w.Command, `"`+untilPlaceholder+`"`, inOneHour, 1)
	w = w.withRisk(s.worstCost())
	retention := s.Set.Spec.Retention
	if s.op.Spec.Type == v1alpha1.ScaleIn && retention != nil && retention.WhenScaled == v1alpha1.RetentionDelete {
		return w.withFurtherRisk("whenScaled: Delete then deletes the PVCs of " + s.pod)
	}
	return w
}

// chooseData returns the way ahead of a step for which a person has to choose which data stays. otherwise lets the step itself go on.
func (s situation) chooseData(otherwise Way) Way {
	if bySetting := liftOneCheck(s); bySetting.Command != "" {
		return bySetting
	}
	pods := s.membersThatGiveWay()
	if len(pods) == 0 {
		return otherwise.onlyIf("you have saved the data that the message is about").
			withRisk(s.worstCost() + ". Nothing chooses which member's data stays")
	}
	// They stop together. A new member that finds two clusters connects them, and Galera then aborts either one (gcomm, "conflicting prims").
	w := s.deletePods(pods...)
	names := strings.Join(pods, ", ")
	w.Does = "if a new pod joins the others, and you have compared their data, restart " + names
	return w.withRisk("all data that is only on " + names + " is lost")
}

// membersThatGiveWay returns the set's pods that a reason about a choice of data names, and whose conditions say that they stand apart.
func (s situation) membersThatGiveWay() (pods []string) {
	for _, c := range s.memberConditions() {
		namesIt := func(r v1alpha1.Reason) bool {
			return isChoiceOfData(r) && slices.Contains(acmrequest.MembersOf(r), c.Pod)
		}
		if c.Name == ownCluster && slices.ContainsFunc(s.step.Reasons, namesIt) {
			pods = append(pods, c.Pod)
		}
	}
	return pods
}
