package collect

import (
	"context"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// withCredentials returns a copy of the settings with the team's current credentials, and those credentials. The team may be nil.
func withCredentials(
	ctx context.Context, team credentials.Team, a decision.ApplicationRef, name string, s *facts.Snapshot, settings map[string]any,
) (map[string]any, credentials.Folder, error) {
	if team == nil {
		return settings, credentials.Folder{}, nil
	}
	folder, err := team.Folder(ctx, a, name, s.Pods())
	return collectorapi.WithCredentials(settings, folder.Given), folder, err
}

// admitPods lets the team set each pod's ports, or mark it as not to be queried. The rows must not be published yet. The team may be nil.
func admitPods(team credentials.Team, a decision.ApplicationRef, pods map[string]*facts.Pod) {
	learner, learns := team.(credentials.Learner)
	for _, p := range pods {
		switch {
		case p == nil:
		case learns:
			learner.AdmitTo(a, p)
		case team != nil:
			team.Admit(p)
		}
	}
}

// learnLogins lets the team record which pods accepted their login.
// It returns true if a pod has refused its login, and another one is ready. The team may be nil.
func learnLogins(team credentials.Team, a decision.ApplicationRef, collector string, folder credentials.Folder, s *facts.Snapshot, found *facts.Facts) bool {
	learner, learns := team.(credentials.Learner)
	return learns && found != nil && learner.Learn(a, collector, folder, s.Pods(), found)
}
