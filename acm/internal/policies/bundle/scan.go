package bundle

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/process/recovery"
)

// retryFactor times as long as a refused bundle took passes before the same content is tried again.
const retryFactor = 10

// folder is what is known of one folder or tarball.
type folder struct {
	attempt
	// load is that of the newest content; nil when it has ended.
	load *load
	// unread: the last scan could not read it.
	unread bool
}

// load is one content on its way through the gate.
type load struct {
	digest string
	cancel context.CancelFunc
	// slow: the ACM gets ready without it.
	slow bool
}

// Scan reads the directory, and returns when what changed is in force or refused. Content that failed before is tried again
// only when retry is set. An error means that the directory, a folder or the key could not be read or ctx ended; what was in
// force stays. Scan must not be called while Run or another Scan runs.
func (m *Manager) Scan(ctx context.Context, retry bool) error {
	err := m.begin(ctx, retry)
	m.loads.Wait()
	return cmp.Or(err, ctx.Err())
}

// begin is Scan, but does not wait for the loads.
func (m *Manager) begin(ctx context.Context, retry bool) (err error) {
	defer func() { m.note(err) }()
	gate := m.gate
	if gate.Key, err = m.key.Read(); err != nil {
		return err
	}
	found, err := Folders(m.dir)
	if err != nil {
		return err
	}
	var readings []reading
	for _, f := range found {
		r := m.read(f, gate.Key)
		readings, err = append(readings, r), errors.Join(err, r.err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.folders, func(name string, f *folder) bool {
		gone := !slices.ContainsFunc(found, func(there Folder) bool { return there.Name == name })
		if gone {
			f.callOff()
		}
		return gone
	})
	for _, r := range readings {
		m.take(ctx, gate, r, retry)
	}
	m.activate()
	return err
}

// reading is what one scan found in one folder: content, or problems.
type reading struct {
	Folder
	content        *Content
	policy, digest string
	problems       Problems
	// err is a failure of the file system, which may pass.
	err      error
	panicked *recovery.Panic
}

func (m *Manager) read(f Folder, key *Key) (r reading) {
	r.Folder = f
	defer recovery.Catch(func(p *recovery.Panic) { r.problems, r.panicked = panicked(f.Name, p), p })
	content, err := Read(f)
	switch {
	case errors.As(err, &r.problems):
	case err != nil:
		r.err, r.problems = err, problemsIn(f.Name, "%v", err)
	default:
		r.content, r.digest, r.policy = content, key.digestOf(content), content.policy()
	}
	return r
}

// policy is empty if the manifest cannot be read.
func (c *Content) policy() string {
	if manifest, err := ParseManifest(manifestName, c.Files[manifestName]); err == nil {
		return manifest.Policy
	}
	return ""
}

func panicked(folder string, p *recovery.Panic) Problems {
	return problemsIn(folder, "loading it makes this ACM fail, whose log says where: %v", p)
}

// take begins a load if the reading needs one. The caller holds m.mu.
func (m *Manager) take(ctx context.Context, gate Gate, r reading, retry bool) {
	f, known := m.folders[r.Name]
	if !known {
		// With its policy's name, so that neither of two new folders for one policy becomes active.
		f = &folder{attempt: attempt{folder: r.Name, policy: cmp.Or(r.policy, r.likelyPolicy())}}
		m.folders[r.Name] = f
	}
	// One reading may fail because a mounted volume is being swapped.
	passing := r.err != nil && known && !f.unread
	f.unread = r.err != nil
	next := attempt{folder: r.Name, policy: cmp.Or(r.policy, f.policy), digest: r.digest, problems: r.problems}
	switch {
	case passing:
	case r.problems != nil:
		f.callOff()
		m.record(f, next, r.panicked)
	case f.load != nil && f.load.digest == r.digest:
	case f.digest != r.digest:
		m.start(ctx, gate, f, next, r.content)
	case f.problems != nil && retry && !m.clock.Now().Before(f.notBefore):
		m.start(ctx, gate, f, next, r.content)
	default:
		f.callOff() // the edit was taken back
	}
}

func (f *folder) callOff() {
	if f.load != nil {
		f.load.cancel()
		f.load = nil
	}
}

// record keeps a result. The same panic is logged once. The caller holds m.mu.
func (m *Manager) record(f *folder, a attempt, p *recovery.Panic) {
	if p != nil && f.problems.Error() != a.problems.Error() {
		m.log.Error(p, "loading a bundle panicked", "folder", a.folder, "stack", p.Stack)
	}
	f.attempt = a
}

// start loads in the background. The caller holds m.mu.
func (m *Manager) start(ctx context.Context, gate Gate, f *folder, a attempt, c *Content) {
	// Or each edit of tests that never end would take another CPU from the decisions.
	gate.lowPriority = f.load != nil && f.load.slow
	f.callOff()
	ctx, cancel := context.WithCancel(ctx)
	l := &load{digest: a.digest, cancel: cancel, slow: gate.lowPriority}
	f.load = l
	slow := func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if !l.slow && f.load == l {
			l.slow = true
			m.activate()
		}
	}
	m.loads.Go(func() {
		defer cancel()
		o := m.turns.run(ctx, a.folder, slow, func(ctx context.Context) outcome { return gate.pass(ctx, c) })
		m.mu.Lock()
		defer m.mu.Unlock()
		if f.load != l {
			return
		}
		if f.load = nil; ctx.Err() == nil {
			a.loaded, a.tests, a.problems, a.notBefore = o.loaded, o.tests, o.problems, m.clock.Now().Add(retryFactor*o.took)
			m.record(f, a, o.panicked)
			m.activate()
		}
	})
}

// outcome is that of one pass through the gate.
type outcome struct {
	loaded   *Loaded
	tests    Report
	problems Problems
	panicked *recovery.Panic
	took     time.Duration
}

// pass takes a mounted bundle through the gate. One that causes a panic is refused.
// The heap is not watched here: only the whole heap can be measured, so a load would be stopped for what others took.
func (g Gate) pass(ctx context.Context, c *Content) (o outcome) {
	defer func(began time.Time) { o.took = system.Since(began) }(system.Now())
	defer recovery.Catch(func(p *recovery.Panic) { o.problems, o.panicked = panicked(c.Name, p), p })
	var err error
	o.loaded, o.tests, err = g.inTime(ctx, c, g.loadMounted)
	o.problems = ProblemsOf(err)
	return o
}
