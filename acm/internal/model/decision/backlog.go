package decision

import (
	"fmt"
	"slices"
	"strconv"

	"assent.dev/assent/acm/internal/model/facts"
)

// Backlog lists the pods of one set that wait for a deployment, and that the request leaves out. They count as peers.
type Backlog struct {
	Set string
	// Indices stand for the pods named <set>-<index>. Pods lists those with other names.
	Indices []facts.Range
	Pods    []string
}

// checkBacklog returns what is wrong with a request's backlog, or "".
func checkBacklog(backlog []Backlog, sets map[string]bool) string {
	left := maxIndices
	for _, b := range backlog {
		switch {
		case !sets[b.Set] || len(b.Set) > maxSetNameLength:
			return fmt.Sprintf("the backlog names set %.80q, which is not among the sets or has more than %d characters", b.Set, maxSetNameLength)
		case !rangesFit(b.Indices, &left):
			return fmt.Sprintf("the backlog of set %s runs backward or below 0, or all together have more than %d indices", b.Set, maxIndices)
		}
	}
	return ""
}

// maxSetNameLength is the limit of a label's value in Kubernetes. It bounds memory, since each pod of a backlog repeats the set's name.
const maxSetNameLength = 63

// BacklogCache caches the pod names of a backlog, which changes far less often than requests come. The zero value is empty.
type BacklogCache struct {
	backlog []Backlog
	pods    []string
}

// Pods returns the names of the backlog's pods, sorted and without duplicates. The caller must not change them.
func (u *BacklogCache) Pods(backlog []Backlog) []string {
	same := func(a, b Backlog) bool {
		return a.Set == b.Set && slices.Equal(a.Indices, b.Indices) && slices.Equal(a.Pods, b.Pods)
	}
	if slices.EqualFunc(u.backlog, backlog, same) {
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
	u.backlog = backlog
	u.pods = slices.Compact(pods)
	return u.pods
}
