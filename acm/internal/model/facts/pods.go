package facts

import (
	"maps"
	"slices"
	"strconv"
)

// podWriter applies changed pods and expectations to a snapshot.
// It updates the identities, the Missing entries and the index, and visits only what has changed. An identity is one index of one set.
type podWriter struct {
	*Snapshot
	at    float64
	rows  *editor[Pod]
	ids   *editor[identity]
	index *indexEditor
	down  *editor[Pod]
	// existedBefore has each name whose row was replaced, and whether it had a row before.
	existedBefore map[string]bool
	// touched are the identities whose Missing entry may have to change, by key.
	touched map[string]setIndex
	// gone has the last row of each identity that lost a Pod in these changes.
	gone map[string]namedRow
}

// setIndex is one index of one set.
type setIndex struct {
	set   string
	index int
}

type namedRow struct {
	name string
	row  *Pod
}

// applyPods applies the pods and expectations of the changes, and reports whether anything changed.
func (s *Snapshot) applyPods(c Changes) bool {
	expectChanged := c.Expect != nil && !maps.EqualFunc(c.Expect, s.expect, Expectation.equal)
	minReadyChanged := c.Expect != nil && !maps.Equal(c.Settling, s.withinMinReady)
	if len(c.Pods) == 0 && !expectChanged && !minReadyChanged {
		return false
	}
	w := &podWriter{
		Snapshot: s, at: c.At, rows: editTable(s.pods), ids: editTable(s.identities), index: editIndex(s.index),
		down: editTable(s.down), existedBefore: map[string]bool{}, touched: map[string]setIndex{}, gone: map[string]namedRow{},
	}
	if expectChanged {
		w.setExpectations(c.Expect)
	}
	if minReadyChanged {
		w.setWithinMinReady(c.Settling)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Pods)) {
		w.putPod(name, c.Pods[name])
	}
	w.updateMissingEntries()
	pods := w.rows.buildTable()
	changed := expectChanged || pods != s.pods
	s.pods = pods
	s.identities = w.ids.buildTable()
	s.index = w.index.buildIndex()
	s.down = w.down.buildTable()
	for name, was := range w.existedBefore {
		if was != (pods.Get(name) != nil) {
			s.names++
			break
		}
	}
	return changed
}

// setExpectations replaces the expectations. It adds the pods that have become wanted to the index, and removes those that no longer are.
func (w *podWriter) setExpectations(expect map[string]Expectation) {
	before := *w.Snapshot
	w.expect = expect
	w.touchChangedExpectations(before.expect)
	for key, at := range w.touched {
		id := before.identities.Get(key)
		was, is := before.Wanted(at.set, at.index), w.Wanted(at.set, at.index)
		if id == nil || was == is {
			continue
		}
		for _, name := range id.pods {
			if is {
				w.index.addPod(name, w.rows.getRow(name))
			} else {
				w.index.removePod(name, w.rows.getRow(name))
			}
		}
	}
}

// touchChangedExpectations marks the identities whose expectation differs from before.
func (w *podWriter) touchChangedExpectations(before map[string]Expectation) {
	// A set without an expectation wants every index.
	sameSets := maps.EqualFunc(before, w.expect, func(_, _ Expectation) bool { return true })
	if !sameSets {
		for key, id := range w.identities.All() {
			w.touched[key] = setIndex{id.set, id.index}
		}
	}
	for set, is := range w.expect {
		was := before[set]
		indices := slices.Concat(symmetricDifference(was.Wanted, is.Wanted), symmetricDifference(was.EverAvailable, is.EverAvailable))
		for _, i := range slices.AppendSeq(indices, maps.Keys(is.Names)) {
			w.touched[identityKey(set, i)] = setIndex{set, i}
		}
	}
}

// setWithinMinReady replaces the set of Ready pods that do not count as available yet, and updates the rows that this affects.
func (w *podWriter) setWithinMinReady(withinMinReady map[string]bool) {
	before := w.withinMinReady
	w.withinMinReady = withinMinReady
	for _, names := range []map[string]bool{before, withinMinReady} {
		for _, name := range slices.Sorted(maps.Keys(names)) {
			row := w.rows.getRow(name)
			if row == nil || row.Missing() || before[name] == withinMinReady[name] {
				continue
			}
			again := *row
			again.Available = again.Serves()
			w.putPod(name, &again)
		}
	}
}

// putPod stores the new row of one Pod. A nil row means that the Pod is gone.
func (w *podWriter) putPod(name string, row *Pod) {
	old := w.rows.getRow(name)
	if row != nil && w.withinMinReady[name] {
		row.Available = false
	}
	alreadyGone := old == nil || old.Missing()
	if row == nil && alreadyGone {
		return
	}
	w.fillDefaults(old, row)
	row = reuseIfEqual(old, row)
	if row == old {
		return
	}
	w.replaceRow(name, old, row)
	if row != nil {
		w.touchIdentity(row)
		return
	}
	w.touchIdentity(old)
	w.gone[identityKey(old.Set, old.Index)] = namedRow{name, old}
}

// touchIdentity marks the pod's identity for updateMissingEntries.
func (w *podWriter) touchIdentity(p *Pod) {
	w.touched[identityKey(p.Set, p.Index)] = setIndex{p.Set, p.Index}
}

// fillDefaults sets Groups and Since of a new row. A row without Since starts with the time of the changes.
// If Available has changed, Since is the row's time if that is later than the old one, and otherwise the time of the changes.
// If Available has not changed, the old Since stays, unless the pod is available and the row's time is later.
func (w *podWriter) fillDefaults(old, row *Pod) {
	if row == nil {
		return
	}
	if row.Groups == nil {
		row.Groups = map[string]string{}
	}
	if row.Since == 0 {
		row.Since = w.at
	}
	switch {
	case old == nil:
	case old.Available != row.Available && row.Since <= old.Since:
		row.Since = w.at
	case old.Available == row.Available && (!row.Available || row.Since < old.Since):
		row.Since = old.Since
	}
}

// replaceRow replaces a pod's row in the tables of pods and of down pods, in its identity, and in the index. Either row may be nil.
func (w *podWriter) replaceRow(name string, old, row *Pod) {
	recount := !sameInIndex(old, row)
	if old != nil && recount {
		if w.Wanted(old.Set, old.Index) {
			w.index.removePod(name, old)
		}
		w.removeFromIdentity(name, old)
		if row == nil {
			w.advanceLastChange(w.at)
		}
	}
	if _, again := w.existedBefore[name]; !again {
		w.existedBefore[name] = old != nil
	}
	w.rows.setRow(name, row)
	if row == nil || row.Available {
		w.down.setRow(name, nil)
	} else {
		w.down.setRow(name, row)
	}
	if row == nil || !recount {
		return
	}
	if w.Wanted(row.Set, row.Index) {
		w.index.addPod(name, row)
	}
	w.addToIdentity(name, row)
	if old == nil || old.Available != row.Available {
		w.advanceLastChange(row.Since)
	}
}

// advanceLastChange sets lastChange to the time, unless it is later already.
func (w *podWriter) advanceLastChange(at float64) {
	w.lastNoticed = w.at
	if at > w.lastChange {
		w.lastChange = at
	}
}

func (w *podWriter) addToIdentity(name string, p *Pod) {
	key := identityKey(p.Set, p.Index)
	next := &identity{set: p.Set, index: p.Index}
	if id := w.ids.getRow(key); id != nil {
		next.pods = slices.Clone(id.pods)
	}
	next.pods = insertSorted(next.pods, name)
	w.ids.setRow(key, next)
}

func (w *podWriter) removeFromIdentity(name string, p *Pod) {
	key := identityKey(p.Set, p.Index)
	id := w.ids.getRow(key)
	if id == nil {
		return
	}
	pods := removeSorted(slices.Clone(id.pods), name)
	if len(pods) == 0 {
		w.ids.setRow(key, nil)
		return
	}
	w.ids.setRow(key, &identity{set: id.set, index: id.index, pods: pods})
}

// updateMissingEntries adds, removes or renames the Missing entry of each touched identity.
// An identity needs one if it is wanted, has been available, and has no Pod.
func (w *podWriter) updateMissingEntries() {
	for key, at := range w.touched {
		missing := "" // the name of the present Missing entry
		existingPods := 0
		if id := w.ids.getRow(key); id != nil {
			for _, name := range id.pods {
				if w.rows.getRow(name).Missing() {
					missing = name
				} else {
					existingPods++
				}
			}
		}
		_, expected := w.expect[at.set]
		needsEntry := expected && existingPods == 0 && w.Wanted(at.set, at.index) && w.EverAvailable(at.set, at.index)
		expectedName := w.expect[at.set].Names[at.index]
		switch {
		case needsEntry && missing == "":
			name, row := w.newMissingEntry(key, at)
			w.replaceRow(name, nil, row)
		case !needsEntry && missing != "":
			w.replaceRow(missing, w.rows.getRow(missing), nil)
		case needsEntry && expectedName != "" && expectedName != missing:
			// The entry was created before the operator sent the replacement's name.
			row := w.rows.getRow(missing)
			w.replaceRow(missing, row, nil)
			w.replaceRow(expectedName, nil, row)
		}
	}
}

// newMissingEntry returns the name and the row for an identity without a Pod.
// The row keeps the last known zone and node, so that both count as having a pod down until the Pod is back.
func (w *podWriter) newMissingEntry(key string, at setIndex) (string, *Pod) {
	last, known := w.gone[key]
	if !known {
		name := w.expect[at.set].Names[at.index]
		if name == "" {
			name = at.set + "-" + strconv.Itoa(at.index)
		}
		return name, &Pod{Set: at.set, Index: at.index, Groups: map[string]string{}, Phase: PhaseMissing, Since: w.at}
	}
	row := &Pod{
		Set: at.set, Index: at.index, Incarnation: last.row.Incarnation, Revision: last.row.Revision,
		Node: last.row.Node, Zone: last.row.Zone, Groups: last.row.Groups, Phase: PhaseMissing, Since: last.row.Since,
	}
	if last.row.Available {
		row.Since = w.at
	}
	return last.name, row
}

// HasSamePodsAs reports whether both snapshots have pods of the same names, sets and indices, in whatever state.
func (s *Snapshot) HasSamePodsAs(other *Snapshot) bool {
	for _, rows := range changedRows(other.pods, s.pods) {
		was, now := rows[0], rows[1]
		if was == nil || now == nil || was.Set != now.Set || was.Index != now.Index {
			return false
		}
	}
	return true
}
