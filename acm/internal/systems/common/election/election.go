// Package election follows who leads an application from one collection to the next: no system tells since when
// somebody leads.
package election

import "assent.dev/assent/acm/internal/model/facts"

// Tracker remembers what was seen last. The zero value has seen nothing.
type Tracker struct {
	seen   bool
	leader string
	term   int64
	since  float64
}

// Observe returns the election as a fact. Since is when this leader, or the lack of a leader, was first seen. A leader
// in a new term counts as a new leader; systems without terms pass 0. InProgress says whether a leader can be elected,
// and counts only while there is none. Now is in Unix seconds.
func (t *Tracker) Observe(leader string, term int64, inProgress bool, now float64) *facts.Election {
	if !t.seen || leader != t.leader || leader != "" && term != t.term {
		t.seen, t.leader, t.since = true, leader, now
	}
	t.term = term
	return &facts.Election{Leader: leader, InProgress: leader == "" && inProgress, Since: t.since}
}

// ByMajority is Observe for systems whose voters elect by majority. Without a leader, an election is in progress if
// most voters answer. The election is unknown if no voter answers.
func (t *Tracker) ByMajority(leader string, term int64, answering, voters int, now float64) *facts.Election {
	if answering == 0 {
		return t.Lose()
	}
	return t.Observe(leader, term, answering > voters/2, now)
}

// Lose returns an unknown election and resets the tracker: the next leader counts as new.
func (t *Tracker) Lose() *facts.Election {
	*t = Tracker{}
	return nil
}

// Wins says whether more members name this one as their leader than any other.
func Wins(id string, named map[string]int) bool {
	for other, n := range named {
		if other != id && n >= named[id] {
			return false
		}
	}
	return named[id] > 0
}
