package collect

import (
	"context"
	"maps"

	"assent.dev/assent/acm/internal/credentials"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
)

// givenSetting is the key under which a collector's settings have a Policy's credentials. No JSON decodes to that type.
const givenSetting = "\x00given"

// Credentials are what a collector shows: those of the application's Policy, else those in the directory of --secrets.
func Credentials(dir string, a decision.ApplicationRef, settings map[string]any) credentials.Folder {
	folder := credentials.Of(dir, a)
	folder.Given, _ = settings[givenSetting].(*credentials.Given)
	return folder
}

// withCredentials adds the team's present credentials to a copy of the settings. The team may be nil.
func withCredentials(
	ctx context.Context, team credentials.Team, a decision.ApplicationRef, collector string, s *facts.Snapshot, settings map[string]any,
) (map[string]any, credentials.Folder, error) {
	if team == nil {
		return settings, credentials.Folder{}, nil
	}
	folder, err := team.Folder(ctx, a, collector, s.Pods())
	with := map[string]any{}
	maps.Copy(with, settings)
	with[givenSetting] = folder.Given
	return with, folder, err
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
