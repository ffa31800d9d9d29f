package collect

import (
	"context"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// withCredentials adds the team's present credentials to a copy of the settings. The team may be nil.
func withCredentials(
	ctx context.Context, team credentials.Team, a decision.ApplicationRef, name string, s *facts.Snapshot, settings map[string]any,
) (map[string]any, credentials.Folder, error) {
	if team == nil {
		return settings, credentials.Folder{}, nil
	}
	folder, err := team.Folder(ctx, a, name, s.Pods())
	return collectorapi.WithCredentials(settings, folder.Given), folder, err
}

// admit prepares rows that nobody has seen yet. The team may be nil.
func admit(team credentials.Team, a decision.ApplicationRef, pods map[string]*facts.Pod) {
	for _, p := range pods {
		switch learner, learns := team.(credentials.Learner); {
		case p == nil:
		case learns:
			learner.AdmitTo(a, p)
		case team != nil:
			team.Admit(p)
		}
	}
}

// worthRepeating says whether a pod has refused its login, and another one is ready. The team may be nil.
func worthRepeating(team credentials.Team, a decision.ApplicationRef, collector string, shown credentials.Folder, s *facts.Snapshot, found *facts.Facts) bool {
	learner, learns := team.(credentials.Learner)
	return learns && found != nil && learner.Learn(a, collector, shown, s.Pods(), found)
}
