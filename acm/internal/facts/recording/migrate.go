package recording

import (
	"slices"
	"strings"
)

// This file is a migration. Copies of the bundle nats, and Policies that extend it, have stored recordings of requests that the bundle
// no longer makes. The shipped bundle's own recordings are such a sample.

// natsStreams is the only request for /jsz in those recordings.
const natsStreams = "/jsz?streams=true&limit=1000000"

// recordedPathFor returns the path whose answer serves a request. That is the request's own, unless it is for /jsz and the recording has
// only natsStreams. Such a recording lists no consumers. A Policy may also have added a query to that bundle's only request for /healthz.
func (p *replay) recordedPathFor(requested string) string {
	isRecorded := func(path string) bool {
		return slices.ContainsFunc(p.Answers, func(a Answer) bool { return answersPath(normalizeURL(a.Path), path) })
	}
	if strings.HasPrefix(requested, "/jsz") && !isRecorded(requested) && isRecorded(natsStreams) {
		return natsStreams
	}
	withQuery := slices.IndexFunc(p.Answers, func(a Answer) bool { return strings.HasPrefix(a.Path, "/healthz?") })
	if requested == "/healthz" && !isRecorded(requested) && withQuery >= 0 && isRecorded(natsStreams) {
		return normalizeURL(p.Answers[withQuery].Path)
	}
	return requested
}

// answersPath reports whether an answer to the recorded path fits the requested one. It also does if the request only adds the size of
// a page: recordings for the bundle nats were made without one.
func answersPath(recorded, requested string) bool {
	size, addsSize := strings.CutPrefix(requested, recorded+"&limit=")
	return recorded == requested || (addsSize && strings.Trim(size, "0123456789") == "")
}
