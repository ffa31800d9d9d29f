package upgrade

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/upgrading"
)

// resumableFor is how long an idle upgrade can be resumed. It covers a long weekend, and ends before a weekly job runs again.
const resumableFor = 5 * 24 * time.Hour

// Stage is how far an upgrade has come with a node.
type Stage string

// Stages of a node.
const (
	// Pending means that the node has not been taken, or was given back.
	Pending Stage = upgrading.StagePending
	// Emptying means that the node is cordoned and marked, or is about to be.
	Emptying Stage = "emptying"
	// Running means that the command may have begun.
	Running Stage = "running"
	// Returning means that the command has ended, and the node or its successor is not back yet.
	Returning Stage = "returning"
	// Checking means that the node is back, and the user's check has not succeeded yet.
	Checking Stage = "checking"
	// Done means that the node is upgraded.
	Done Stage = "done"
)

// Taken reports whether the upgrade keeps a node in this stage closed.
func (s Stage) Taken() bool { return s == Emptying || s.CommandBegan() }

// CommandBegan reports whether the command may have left the node in an unknown state.
func (s Stage) CommandBegan() bool { return s == Running || s == Returning }

// Member is one place in the pool. A successor takes the place of a deleted node.
type Member struct {
	Name  string    `json:"name"`
	UID   types.UID `json:"uid"`
	Stage Stage     `json:"stage"`
	// Skipped means that the user has taken the node out of the pool. Its Stage no longer changes.
	Skipped bool `json:"skipped,omitempty"`
	// MarkID distinguishes the operator's answer to this attempt from an older one.
	MarkID string `json:"markID,omitempty"`
	// BootID is the node's boot ID before the command.
	BootID string `json:"bootID,omitempty"`
	// Owners are the controllers of the pods that had to leave the node, until those are back.
	// The value is true if one of the controller's pods on the node was Ready.
	Owners map[types.UID]bool `json:"owners,omitempty"`
	// UnreadyBefore are the pods of those owners that were not Ready when the node was taken. The upgrade does not wait for them.
	UnreadyBefore []types.UID `json:"unreadyBefore,omitempty"`
	// Moved are the workloads of those pods, until a later node takes them over. A pod that is refused never exists, so only their size shows it.
	// Those of a skipped member are not waited for.
	Moved []MovedWorkload `json:"moved,omitempty"`
	// UnreadyDaemons are the node's DaemonSets and static pods that were not Ready when it was taken. The upgrade does not wait for them.
	UnreadyDaemons []string `json:"unreadyDaemons,omitempty"`
	// DaemonSets are those that had a Ready pod on the node when it was taken. It is nil if no run has taken the node.
	DaemonSets []DaemonSet `json:"daemonSets,omitzero"`
	// Watch is set for a while after a command that had no visible effect.
	Watch LateEffectWatch `json:"watch,omitzero"`
	// Predecessor names the deleted node that had this place, until no pod is bound to it.
	Predecessor string `json:"predecessor,omitempty"`
}

func (m *Member) isTaken() bool { return !m.Skipped && m.Stage.Taken() }

func (m *Member) isPending() bool { return !m.Skipped && m.Stage == Pending }

// State is what an upgrade keeps from one run to the next.
type State struct {
	// Command is a digest of the user's command, which may hold a secret.
	Command string `json:"command"`
	// Reboots means that a node is back only with a new boot ID.
	Reboots bool `json:"reboots,omitempty"`
	// Replaces means that a node is back only once it is deleted, and a successor is Ready.
	Replaces bool `json:"replaces,omitempty"`
	// Changed is when a member last changed its stage.
	Changed time.Time `json:"changed"`
	Members []Member  `json:"members"`
	// Exposed are the further workloads that the moved pods may preempt, as they were when the last node was taken.
	Exposed []ExposedWorkload `json:"exposed,omitempty"`
	// LacksBaselines means that the State was stored WithoutBaselines.
	LacksBaselines bool `json:"lacksBaselines,omitempty"`
}

// WithoutBaselines returns a copy without the part that grows with the cluster's workloads. A run that resumes from it cannot confirm
// that those are whole.
func (s State) WithoutBaselines() State {
	s = s.Clone()
	s.LacksBaselines = true
	s.Exposed = nil
	for i := range s.Members {
		if m := &s.Members[i]; m.Stage == Done && len(m.Owners) == 0 && !m.Skipped {
			m.Moved = nil
		}
	}
	return s
}

// Clone returns a deep copy.
func (s State) Clone() State {
	s.Members = slices.Clone(s.Members)
	s.Exposed = slices.Clone(s.Exposed)
	for i := range s.Members {
		m := &s.Members[i]
		m.Owners = maps.Clone(m.Owners)
		m.Moved = slices.Clone(m.Moved)
		m.UnreadyBefore = slices.Clone(m.UnreadyBefore)
		m.UnreadyDaemons = slices.Clone(m.UnreadyDaemons)
		m.DaemonSets = slices.Clone(m.DaemonSets)
	}
	return s
}

// TakenNodes returns the names of the nodes that the upgrade keeps closed.
func (s State) TakenNodes() (names []string) {
	for _, m := range s.Members {
		if m.isTaken() {
			names = append(names, m.Name)
		}
	}
	return names
}

// RemainingNodes returns the names of the nodes that are pending or taken.
func (s State) RemainingNodes() (names []string) {
	for _, m := range s.Members {
		if m.isPending() || m.isTaken() {
			names = append(names, m.Name)
		}
	}
	return names
}

// CountDone returns how many nodes are upgraded.
func (s State) CountDone() (count int) {
	for _, m := range s.Members {
		if m.Stage == Done {
			count++
		}
	}
	return count
}

// Request is what the user asks of a run.
type Request struct {
	// Command, Reboots and Replaces are as in State.
	Command           string
	Reboots, Replaces bool
	// Skip names the nodes to take out of the pool.
	Skip []string
	Now  time.Time
}

// Begin returns the State that a run starts with, and whether that resumes an upgrade. stored is nil if the Lease has no State.
func Begin(stored *State, selected []corev1.Node, r Request) (state State, resumed bool, err error) {
	if stored != nil {
		resumed, err = stored.isResumedBy(r)
	}
	switch {
	case err != nil:
		return State{}, false, err
	case resumed:
		state = stored.Clone()
	default:
		state = State{Command: r.Command, Changed: r.Now}
		state.Members, resumed, err = membersOf(selected)
		if err != nil {
			return State{}, false, err
		}
		if stored != nil && r.Now.Sub(stored.Changed) <= resumableFor {
			state.inheritBaselines(stored.Clone())
		}
	}
	// A resumed run that lacks one of these flags would open a node that is about to go down.
	state.Reboots = state.Reboots || r.Reboots
	state.Replaces = state.Replaces || r.Replaces
	return state, resumed, state.skipNodes(r.Skip)
}

// inheritBaselines keeps waiting for what an unfinished upgrade has moved. After a failure, the user's next step is often to correct the command.
func (s *State) inheritBaselines(unfinished State) {
	s.LacksBaselines = unfinished.LacksBaselines
	earlier := map[types.UID]Member{}
	for _, m := range unfinished.Members {
		if !m.Skipped {
			earlier[m.UID] = m
		}
	}
	for i := range s.Members {
		m := &s.Members[i]
		m.Moved = earlier[m.UID].Moved
		m.DaemonSets = earlier[m.UID].DaemonSets
	}
}

// isResumedBy reports whether the request goes on with this upgrade. A new upgrade may replace it only while no node is taken.
func (s State) isResumedBy(r Request) (bool, error) {
	var difference string
	switch {
	case s.Command != r.Command:
		difference = "has another --exec"
	case r.Now.Sub(s.Changed) > resumableFor:
		difference = "has been idle since " + s.Changed.UTC().Format(time.DateOnly)
	default:
		return true, nil
	}
	if taken := s.TakenNodes(); len(taken) > 0 {
		return false, fmt.Errorf("an earlier upgrade of these nodes %s, and has not finished %s; end it with --cancel, then start the new one", difference, joinFirstFew(taken))
	}
	return false, nil
}

// membersOf lists the nodes of an upgrade that has no State. resumed is true if an earlier version began that upgrade.
func membersOf(selected []corev1.Node) (members []Member, resumed bool, err error) {
	if len(selected) == 0 {
		return nil, false, ErrNoNodes
	}
	for i := range selected {
		n := &selected[i]
		r, err := RecordOf(n)
		if err != nil {
			return nil, false, err
		}
		members = append(members, Member{Name: n.Name, UID: n.UID, Stage: r.Stage, MarkID: r.ID, BootID: r.BootID})
	}
	resumed = migrateMembers(members, selected)
	for i := range members {
		m := &members[i]
		if m.Stage != Done && !m.Stage.Taken() {
			m.Stage = Pending
		}
	}
	return members, resumed, nil
}

// ErrNoNodes means that a new upgrade would have no node.
var ErrNoNodes = errors.New("no node has these labels")

// skipNodes marks the named members as skipped, and stops waiting for their pods. It changes s.Members in place.
func (s State) skipNodes(names []string) error {
	for _, name := range names {
		at := slices.IndexFunc(s.Members, func(m Member) bool { return m.Name == name })
		if at < 0 {
			return fmt.Errorf("--skip: %.80q is not a node of this upgrade; write the name of a node that -l selects", name)
		}
		s.Members[at].Skipped = true
		s.Members[at].Owners = nil
		s.Members[at].UnreadyBefore = nil
	}
	return nil
}
