package collect

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/operator/api/connection"
)

// locateEvery is how often a member is asked for its directories, which change only with a restart or a new tablespace.
const locateEvery = time.Minute

// dataDirs remembers, by pod name, where the members have said that their files are. That stays true while a member does not answer.
type dataDirs map[string]reportedDirs

type reportedDirs struct {
	podUID string
	dirs   []string
	// askedAt is zero until the member has been asked.
	askedAt time.Time
}

// markEphemeral sets Persists to false for each member whose files are on no lasting volume, although its pod has one.
// It returns what to remember for the next collection. The rows must not be published yet.
func (d dataDirs) markEphemeral(ctx context.Context, c collectorapi.Collector, pods *facts.Snapshot, found *facts.Facts, now time.Time) dataDirs {
	if found == nil {
		return d
	}
	next := dataDirs{}
	for name, m := range found.Members {
		p := pods.Pods().Get(name)
		if m == nil || p == nil || !p.Storage.Has(connection.Lasting) {
			continue
		}
		known := d[name]
		if known.podUID != p.UID {
			known = reportedDirs{podUID: p.UID}
		}
		if m.DataDir != "" {
			known.dirs = []string{m.DataDir}
		}
		next[name] = known
	}
	if locator, ok := c.(collectorapi.Locator); ok {
		next.askMembers(ctx, locator, pods, found.Members, now)
	}
	for name, known := range next {
		compareWithMounts(found.Members[name], pods.Pods().Get(name), known.dirs)
	}
	return next
}

// askMembers asks each healthy member that is due. After an error, such as a missing right, the last answer or the pod's spec counts.
func (d dataDirs) askMembers(ctx context.Context, locator collectorapi.Locator, pods *facts.Snapshot, members map[string]*facts.Member, now time.Time) {
	due := map[*facts.Pod]bool{}
	for name, known := range d {
		if healthy := members[name].Healthy; healthy != nil && *healthy && now.Sub(known.askedAt) >= locateEvery {
			due[pods.Pods().Get(name)] = true
		}
	}
	if len(due) == 0 {
		return
	}
	answers := ask.Pods(ctx, pods, func(ctx context.Context, p *facts.Pod) (*[]string, error) {
		if !due[p] {
			return new([]string), nil
		}
		dirs, err := locator.DataDirs(ctx, p)
		if err != nil {
			return nil, err
		}
		return &dirs, bound.Members(len(dirs))
	})
	for name, a := range answers {
		// A time-out is tried again at once, since the pod's spec may be a wrong guess.
		if !due[pods.Pods().Get(name)] || connection.TimedOut(a.Failure) {
			continue
		}
		known := d[name]
		known.askedAt = now
		if a.Value != nil {
			known.dirs = *a.Value
		}
		d[name] = known
	}
}

// compareWithMounts leaves a member alone that reports whether it persists, and no directory. Its collector has compared already.
func compareWithMounts(m *facts.Member, p *facts.Pod, reported []string) {
	dir, certain := p.Storage.LostDir(reported)
	switch {
	case p.Storage.InMemory:
		m.Persists = new(false)
		delete(m.Unknown, "persists")
	case m.Persists != nil && m.DataDir == "":
	case len(p.Storage.Dirs) == 0 && !slices.ContainsFunc(reported, path.IsAbs):
		// A PVC may be for backups or logs, wherever it is mounted.
		doubtPersistence(m, "its image is unknown")
	case dir == "":
	case certain:
		m.Persists = new(false)
		m.DataDir = fmt.Sprintf("%.200s", dir)
		delete(m.Unknown, "persists")
	case p.Storage.KindAt(dir) == connection.ImageVolume:
		doubtPersistence(m, fmt.Sprintf("%.200s is a VOLUME of its image, which hides the PVC under containerd, so save the data and mount the PVC there; "+
			"CRI-O hides nothing", dir))
	default:
		doubtPersistence(m, fmt.Sprintf("its image keeps the data in %.200s, which is on no volume", dir))
	}
}

// doubtPersistence keeps the collector's own reason, such as a time-out, which no annotation would end.
func doubtPersistence(m *facts.Member, why string) {
	if m.Unknown["persists"] != "" {
		return
	}
	if m.Unknown == nil {
		m.Unknown = map[string]string{}
	}
	m.Unknown["persists"] = why + "; name the directory of its data in the pod's annotation " + connection.DataDirAnnotation
}
