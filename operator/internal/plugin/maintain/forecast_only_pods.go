package maintain

import "assent.dev/assent/operator/internal/model/draining"

// onlyPodsOn returns a note for each database on the node whose outage a second pod would avoid.
func (s *survey) onlyPodsOn(node string) (findings []finding) {
	for _, r := range s.on[node] {
		if r.member != nil && draining.CouldSurge(r.member.Set, nil) {
			f := noteFinding("%s is the only pod of its database. With disruption.onlyPod: Surge, a second one takes over before it stops. See: kubectl assent why %s -n %s",
				nameOf(r), r.member.Set.Name, r.Namespace)
			findings = append(findings, f.about(node, r))
		}
	}
	return findings
}
