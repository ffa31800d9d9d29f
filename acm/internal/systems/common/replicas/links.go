package replicas

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// podless follows the replicas that no pod of the application runs. A source lists a dead replica until a time-out.
type podless struct{ match.Podless }

// stranger is a link that no pod has claimed.
type stranger struct {
	Link
	source *Server
}

// findLinks gives each link to a pod or to a row of its own.
func (l *look) findLinks(p *podless, now float64) {
	l.links, l.strangers = map[string]Link{}, map[string]stranger{}
	var open []stranger
	for _, pod := range sorted(l.servers) {
		for _, link := range l.servers[pod].Links {
			open = append(open, stranger{link, l.servers[pod]})
		}
	}
	open = open[:min(len(open), bound.MaxMembers)]
	ours := map[string]bool{}
	open = slices.DeleteFunc(open, func(s stranger) bool {
		pod := l.podOf(s.Link)
		if pod != "" {
			l.links[pod], ours[s.Key] = s.Link, true
		}
		return pod != ""
	})
	open = l.guess(open, p, ours)
	// A pod that does not answer may be any replica that is new here. It holds the others up by itself.
	nameless := len(l.silent)
	for _, s := range open {
		switch {
		case p.Ours[s.Key]:
			ours[s.Key] = true
		case nameless > 0 && p.rowOf(s.Key) == "":
			nameless--
		default:
			l.strangers[l.strangerRow(s.Link, p)] = s
		}
	}
	p.note(l.strangers, ours, now)
}

// podOf finds a link's pod by what cannot be another's.
func (l *look) podOf(link Link) string {
	for pod, s := range l.servers {
		if link.ID != "" && s.ID == link.ID && s.Source != nil {
			return pod
		}
	}
	pod := cmp.Or(match.Pod(l.pods, link.Host), match.Pod(l.pods, link.Name))
	if s := l.servers[pod]; s != nil && (s.Source == nil || s.ID != link.ID) {
		return ""
	}
	return pod
}

// guess gives a link to each pod that is connected and has none yet. Behind a proxy all have the same address, and
// charts give all the same name. It returns the links that are left.
func (l *look) guess(open []stranger, p *podless, ours map[string]bool) []stranger {
	for _, pod := range sorted(l.servers) {
		s := l.servers[pod]
		if _, found := l.links[pod]; found || s.ID != "" || s.Source == nil || s.Source.State == Cut || len(open) == 0 {
			continue
		}
		likely := func(o stranger) (n int) {
			for _, sign := range []bool{o.Name == s.Name, o.Copying == (s.Source.State == Copying), p.Ours[o.Key], p.rowOf(o.Key) == ""} {
				if n *= 2; sign {
					n++
				}
			}
			return n
		}
		best := slices.MaxFunc(open, func(a, b stranger) int { return likely(a) - likely(b) })
		l.links[pod], ours[best.Key] = best.Link, true
		at := slices.Index(open, best)
		open = slices.Delete(open, at, at+1)
	}
	return open
}

// podName fits the name of a StatefulSet's pod.
var podName = regexp.MustCompile(`^[a-z][a-z0-9-]*-\d+$`)

func (l *look) strangerRow(link Link, p *podless) string {
	host := cmp.Or(link.Host, link.Name)
	if podName.MatchString(link.Name) {
		host = link.Name
	}
	row := cmp.Or(p.rowOf(link.Key), l.rowOf(host, "replica"))
	_, taken := l.strangers[row]
	if _, primary := l.outside[row]; taken || primary || l.pods.Get(row) != nil {
		return fmt.Sprintf("%s-%d", row, len(l.strangers)+1)
	}
	return row
}

func (p *podless) rowOf(key string) string {
	for row, s := range p.Seen {
		if s.Key == key {
			return row
		}
	}
	return ""
}

// note remembers who is connected. A copy that ends may have been a backup, so nobody misses it.
func (p *podless) note(strangers map[string]stranger, ours map[string]bool, now float64) {
	p.Begin(ours, now)
	missed := slices.DeleteFunc(sorted(p.Seen), func(row string) bool { _, there := strangers[row]; return there })
	for _, row := range sorted(strangers) {
		if strangers[row].Copying {
			continue
		}
		// A pod that is known only by its address returns with another one.
		if !p.Has(row) {
			if at := slices.IndexFunc(missed, func(old string) bool { return match.Label(old) == "" }); at >= 0 {
				delete(p.Seen, missed[at])
				missed = slices.Delete(missed, at, at+1)
			}
		}
		p.Note(row, match.Sighting{Key: strangers[row].Key, At: now}, bound.MaxMembers)
	}
}
