package decision

import (
	"fmt"
	"slices"
	"strconv"

	"assent.dev/assent/acm/internal/model/facts"
)

// Backlog are pods of one set whose deployment waits and is not asked about. They count as peers.
type Backlog struct {
	Set string
	// Indices are of pods named <set>-<index>. Pods are the others.
	Indices []facts.Range
	Pods    []string
}

// checkBacklog says what is wrong with a request's backlog; empty when nothing is.
func checkBacklog(backlog []Backlog, sets map[string]bool) string {
	left := maxIndices
	for _, b := range backlog {
		switch {
		case !sets[b.Set] || len(b.Set) > longestSet:
			return fmt.Sprintf("the backlog names set %.80q, which is not among the sets or has more than %d characters", b.Set, longestSet)
		case !countable(b.Indices, &left):
			return fmt.Sprintf("the backlog of set %s runs backward or below 0, or all together have more than %d indices", b.Set, maxIndices)
		}
	}
	return ""
}

// longestSet is that of a label's value in Kubernetes. Each index of a backlog repeats the name.
const longestSet = 63

// Unasked keeps the pods of a backlog by name. It changes far less often than requests come. The zero value is empty.
type Unasked struct {
	of   []Backlog
	pods []string
}

// Pods are sorted, each once. The caller must not change them.
func (u *Unasked) Pods(backlog []Backlog) []string {
	same := func(a, b Backlog) bool {
		return a.Set == b.Set && slices.Equal(a.Indices, b.Indices) && slices.Equal(a.Pods, b.Pods)
	}
	if slices.EqualFunc(u.of, backlog, same) {
		return u.pods
	}
	var pods []string
	for _, b := range backlog {
		pods = append(pods, b.Pods...)
		for _, r := range b.Indices {
			for i := r.First; i <= r.Last; i++ {
				pods = append(pods, b.Set+"-"+strconv.Itoa(i))
			}
		}
	}
	slices.Sort(pods)
	u.of, u.pods = backlog, slices.Compact(pods)
	return u.pods
}
