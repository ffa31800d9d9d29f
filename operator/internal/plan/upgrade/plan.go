package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
)

// Input is what a run has observed. Make changes nothing in it.
type Input struct {
	State  State
	Memory Memory
	// Lease is the upgrade's Lease, as NAMESPACE/NAME.
	Lease string
	// Selector recognizes successors.
	Selector labels.Selector
	MaxNodes int
	Deadline time.Duration
	// HasCheck is true if the user gave a check.
	HasCheck bool
	// Jobs must be read before Nodes and Pods, so that those show what a job that is over has done.
	Jobs map[types.UID]Job
	// Nodes has at least the selected nodes, and all members that exist.
	Nodes []corev1.Node
	// Pods has an entry for each node for which NeedsPods is true.
	Pods map[types.UID][]Pod
	// Obstacles say why a node must not be closed or replaced. There is an entry, possibly empty, for each node that the last Plan asked to Inspect.
	Obstacles map[types.UID][]string
	// Holds has an entry for each of those nodes that must not be cordoned now.
	Holds map[types.UID]Hold
	// Survey is nil unless the last Plan asked for it.
	Survey *Survey
	// PendingPods are the cluster's pods in the phase Pending, if NeedsPendingPods is true.
	PendingPods []Pod
	Now         time.Time
}

// Survey is a view of the whole cluster, which is too costly to read each time.
type Survey struct {
	Pods []Pod
	// Owners has an entry for each of the ShortWorkloads.
	Owners map[Workload]Owner
	// UnreadyDaemons is the result of the function of that name.
	UnreadyDaemons map[string][]string
	// DaemonSets is the result of NodesOfDaemonSets.
	DaemonSets map[DaemonSet]map[string]bool
	// Pick chooses up to so many of the pending nodes that the applications can spare beside the taken ones.
	Pick func(taken, pending []string, count int) []string
	// Prefer returns the Preference for the pods that leave the taken nodes.
	Prefer func(taken []string) Preference
}

// JobKind is one of the commands that run for a node.
type JobKind string

// Kinds of job.
const (
	Drain   JobKind = "drain"
	Command JobKind = "command"
	Check   JobKind = "check"
)

// Job is a program that this run has started for a node. A node has at most one.
type Job struct {
	Kind JobKind
	Over bool
	// Failure is empty unless the program has failed.
	Failure  string
	LastLine string
	// Denial is the last error with which admission or a second PDB has ended an eviction of a drain.
	Denial string
}

// Memory is what one run carries from Plan to Plan. The next run starts with the zero value.
type Memory struct {
	notes map[types.UID]notes
	// failures are why no further node is taken.
	failures []string
	// idleSince is when the run began to wait with no node in progress.
	idleSince time.Time
	surveyAt  time.Time
	// census is that of the last Survey.
	census census
	// takenAt is when this run last took a node.
	takenAt time.Time
	// askAt is when the nodes with a Hold are inspected again.
	askAt time.Time
	// awaitsPendingPods means that the last Survey showed a moved pod that was Pending.
	awaitsPendingPods bool
	preference        Preference
	preferredAt       time.Time
}

// notes are a run's memory of one member.
type notes struct {
	// since is when this run found the member in its stage.
	since time.Time
	// before is the census from when this run took the node, until the moved workloads are whole again.
	before census
	// setAside means that the node was given back once, so that the other nodes go first.
	setAside bool
	// postponed means that the node had an obstacle while others were out.
	postponed bool
	// held means that the node had a Hold, and is not tried again before the other nodes.
	held bool
	// heldSince is when a Hold began to use up the node's deadline; zero if none has.
	heldSince time.Time
	// leftOut is why this run does not try the node again.
	leftOut string
	// refusesNotice means that the API server has refused a change of the node's notice.
	refusesNotice bool
	// stuck means that the node has failed, and stays as it is.
	stuck bool
	// drains counts the drains in this stage. drained are the pods that were on the node before the last one.
	drains  int
	drained []Pod
	// successorsAreAway means that no successor of those can still come to the node. Later Inputs may have no Survey to show that.
	successorsAreAway bool
	// denial is why an earlier drain in this stage has failed, and drainAt is when to repeat it.
	denial  string
	drainAt time.Time
	checkAt time.Time
	// inspectAt is zero until an obstacle is found on the empty node. Then it is when to inspect the node for the last time.
	inspectAt time.Time
}

// Action is what to do for one node, in the order of the fields. If the write fails, the job must not start.
type Action struct {
	Node string
	UID  types.UID
	// Stop ends the node's job, and forgets it.
	Stop bool
	// Inspect asks for the node's Obstacles and its Hold in the next Input.
	Inspect bool
	// Write replaces the Node, unless that has changed since it was read.
	Write *corev1.Node
	// Optional means that the upgrade can do without the write. If the API server refuses it, go on WithRefusedNotice.
	Optional bool
	// Start is the job to start; empty for none. It replaces the node's job that is over, if there is one.
	Start JobKind
	// Event is reported once the write has succeeded. Its Kind is empty if there is nothing to report.
	Event Event
}

// EventKind is the field "event" in the output as JSON.
type EventKind string

// Kinds of event.
const (
	EventTaken     EventKind = "taken"
	EventWaiting   EventKind = "waiting"
	EventDraining  EventKind = "draining"
	EventRunning   EventKind = "running"
	EventGivenBack EventKind = "givenBack"
	EventLeftOut   EventKind = "leftOut"
	EventDone      EventKind = "done"
	EventFailed    EventKind = "failed"
)

// Event is a line of progress.
type Event struct {
	Kind EventKind
	// Node is empty for an event of the whole pool.
	Node, Text string
	// Left is the time until the deadline; 0 for none.
	Left time.Duration
	// Routine events change every moment in an upgrade that goes well. They are shown only after a long time without output.
	Routine bool
}

// Plan is what to store, and then to do.
type Plan struct {
	State   State
	Memory  Memory
	Actions []Action
	Events  []Event
	// NeedsSurvey asks for a Survey in the next Input.
	NeedsSurvey bool
	// Result is nil until the run is over.
	Result *Result
}

// Result is how a run has ended.
type Result struct {
	Failures []string
	// LeftOut has the reason for each node that is not upgraded.
	LeftOut map[string]string
	// Short describes the moved workloads that may lack pods although nothing has failed, as after --skip.
	Short []string
	// Finished means that nothing is left to resume.
	Finished bool
}

// member joins a Member with what was observed of it.
type member struct {
	*Member
	notes
	// node is nil if the Node is deleted.
	node   *corev1.Node
	record Record
	// job has no Kind if there is none.
	job Job
}

type planner struct {
	Plan
	in      Input
	members []*member
}

// Make plans the next step of a run. It fails if a member's record cannot be read.
func Make(in Input) (Plan, error) {
	p := &planner{in: in, Plan: Plan{State: in.State.Clone(), Memory: in.Memory}}
	p.Memory.failures = slices.Clone(in.Memory.failures)
	if err := p.joinMembers(); err != nil {
		return Plan{}, err
	}
	p.failOnLateEffects()
	p.adoptSuccessors()
	p.giveBackExcess()
	for _, m := range p.members {
		if !m.Skipped && !m.stuck {
			p.advanceMember(m)
		}
		p.cleanNode(m)
	}
	p.advancePool()
	p.postNotices()
	p.Memory.notes = make(map[types.UID]notes, len(p.members))
	for _, m := range p.members {
		p.Memory.notes[m.UID] = m.notes
	}
	return p.Plan, nil
}

// WithFailure returns the Memory of a run that takes no further node, for a reason that the planner cannot see.
func (m Memory) WithFailure(reason string) Memory {
	if !slices.Contains(m.failures, reason) {
		m.failures = append(slices.Clone(m.failures), reason)
	}
	return m
}

// joinMembers builds p.members from the State, the Nodes, the jobs and the Memory. It fails if a record cannot be read.
func (p *planner) joinMembers() (err error) {
	nodes := make(map[types.UID]*corev1.Node, len(p.in.Nodes))
	for i := range p.in.Nodes {
		nodes[p.in.Nodes[i].UID] = &p.in.Nodes[i]
	}
	for i := range p.State.Members {
		uid := p.State.Members[i].UID
		m := &member{Member: &p.State.Members[i], notes: p.in.Memory.notes[uid], node: nodes[uid], job: p.in.Jobs[uid]}
		if m.since.IsZero() {
			m.since = p.in.Now
		}
		if m.node != nil {
			m.record, err = RecordOf(m.node)
		}
		if err != nil {
			return err
		}
		p.members = append(p.members, m)
	}
	return nil
}

// enterStage moves the member to the stage, and restarts its deadline. A node that is no longer taken makes a Survey due at once.
func (p *planner) enterStage(m *member, stage Stage) {
	m.Stage = stage
	m.since = p.in.Now
	m.drains = 0
	m.denial = ""
	m.inspectAt = time.Time{}
	p.State.Changed = p.in.Now
	p.Memory.idleSince = time.Time{}
	if !stage.Taken() {
		p.Memory.surveyAt = time.Time{}
	}
}

// timeLeft returns the time until the deadline of the member's stage. It is negative afterwards.
func (p *planner) timeLeft(m *member) time.Duration { return p.in.Deadline - p.in.Now.Sub(m.since) }

func (p *planner) addAction(m *member, a Action) {
	a.Node = m.Name
	a.UID = m.UID
	a.Event.Node = m.Name
	p.Actions = append(p.Actions, a)
}

func (p *planner) stopJob(m *member) {
	if m.job.Kind != "" {
		p.addAction(m, Action{Stop: true})
		m.job = Job{}
	}
}

func (p *planner) addEvent(m *member, kind EventKind, text string) {
	p.Events = append(p.Events, Event{Kind: kind, Node: m.Name, Text: text})
}

func (p *planner) reportWait(m *member, text string) {
	p.Events = append(p.Events, Event{Kind: EventWaiting, Node: m.Name, Text: text, Left: p.timeLeft(m)})
}

// reportRoutineWait is reportWait for a wait that is normal in an upgrade that goes well.
func (p *planner) reportRoutineWait(m *member, text string) {
	p.Events = append(p.Events, Event{Kind: EventWaiting, Node: m.Name, Text: text, Left: p.timeLeft(m), Routine: true})
}

func (p *planner) hasFailed() bool { return len(p.Memory.failures) > 0 }

// failRun lets the nodes that are in progress end, and takes no further one.
func (p *planner) failRun(m *member, reason string) {
	p.Memory.failures = append(p.Memory.failures, reason)
	p.addEvent(m, EventFailed, "no further node is taken: "+reason)
}

// failNode fails the run, and leaves the node as it is.
func (p *planner) failNode(m *member, reason string) {
	m.stuck = true
	p.stopJob(m)
	p.failRun(m, reason)
}

// joinFirstFew joins the first few items.
func joinFirstFew(items []string) string {
	const maxItems = 5
	if len(items) > maxItems {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:maxItems], ", "), len(items)-maxItems)
	}
	return strings.Join(items, ", ")
}
