package console

import (
	"context"
	"maps"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/serving/server"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxFileBytes is the largest file that the page shows or takes.
const maxFileBytes = 256 << 10

type policyView struct {
	Name     string    `json:"name"`
	Folder   string    `json:"folder"`
	Revision string    `json:"revision"`
	Since    time.Time `json:"since,omitzero"`
	// Problems are those of the newest content. All else is of the last good content.
	Problems  []string   `json:"problems"`
	Warnings  []string   `json:"warnings"`
	Tests     []test     `json:"tests"`
	Coverage  float64    `json:"coverage"`
	Files     []file     `json:"files"`
	Candidate *candidate `json:"candidate"`
}

type test struct {
	Name    string `json:"name"`
	File    string `json:"file"`
	Line    int    `json:"line"`
	Skipped bool   `json:"skipped"`
}

type file struct {
	Name string `json:"name"`
	Text string `json:"text"`
	// TooLarge is true if Text is left out because of maxFileBytes.
	TooLarge bool `json:"too_large,omitempty"`
}

type candidate struct {
	Revision      string         `json:"revision"`
	Problem       string         `json:"problem"`
	Same          uint64         `json:"same"`
	Different     uint64         `json:"different"`
	NotCompared   uint64         `json:"not_compared"`
	Disagreements []disagreement `json:"disagreements"`
}

type disagreement struct {
	Time  time.Time `json:"time"`
	Pod   string    `json:"pod"`
	Did   string    `json:"did"`
	Would string    `json:"would"`
}

// bundleView returns the application's bundle with its tests, and its candidate.
func (c *Console) bundleView(_ context.Context, seen server.Seen, _ query) any {
	loaded, status := c.o.Bundles.LastGood(c.o.Server.Resolve(seen.Application.Namespace, seen.Application.Policy))
	out := policyView{
		Name: seen.Application.Policy, Revision: status.Revision, Since: status.Since, Problems: textsOf(status.Problems), Warnings: textsOf(status.Warnings),
	}
	if c.o.Candidate != nil {
		out.Candidate = candidateOf(c.o.Candidate(seen.Application))
	}
	if loaded == nil {
		return out
	}
	out.Folder = loaded.Content.Name
	out.Coverage = loaded.Tests.Coverage
	out.Files = filesOf(loaded.Content)
	for _, t := range loaded.Results() {
		out.Tests = append(out.Tests, test{Name: t.Name, File: t.File, Line: t.Line, Skipped: t.Skip})
	}
	return out
}

func textsOf(problems []bundle.Problem) []string {
	var texts []string
	for _, p := range problems {
		texts = append(texts, p.String())
	}
	return texts
}

func filesOf(c *bundle.Content) []file {
	var files []file
	for _, name := range slices.Sorted(maps.Keys(c.Files)) {
		if text := c.Files[name]; len(text) > maxFileBytes {
			files = append(files, file{Name: name, TooLarge: true})
		} else {
			files = append(files, file{Name: name, Text: string(text)})
		}
	}
	return files
}

func candidateOf(c *acmv1.Candidate) *candidate {
	if c == nil {
		return nil
	}
	out := &candidate{
		Revision: c.GetBundleRevision(), Problem: c.GetBundleError(), Same: c.GetSame(), Different: c.GetDifferent(),
		NotCompared: c.GetUnknown() + c.GetDropped(),
	}
	for _, d := range slices.Backward(c.GetDisagreements()) {
		out.Disagreements = append(out.Disagreements, disagreement{Time: d.GetTime().AsTime(), Pod: d.GetPod(), Did: d.GetDid(), Would: d.GetWould()})
	}
	return out
}
