package facts

import (
	"strconv"

	"assent.dev/assent/operator/api/connection"
)

// Phases of a Pod.
const (
	// PhaseMissing marks an identity that should exist and has no Pod. Kubernetes has no such phase.
	PhaseMissing = "Missing"
	phaseRunning = "Running"
)

// Pod is one pod as Kubernetes shows it, or a Missing identity. Times are Unix seconds.
type Pod struct {
	Set         string            `json:"set"`
	Index       int               `json:"index"`
	Incarnation int               `json:"incarnation"`
	Revision    string            `json:"revision"`
	Node        string            `json:"node,omitempty"`
	Zone        string            `json:"zone,omitempty"`
	Groups      map[string]string `json:"groups"`
	Phase       string            `json:"phase"`
	Ready       bool              `json:"ready"`
	Available   bool              `json:"available"`
	Terminating bool              `json:"terminating"`
	Restarts    int               `json:"restarts"`
	// Ephemeral is true if no container can write to a lasting volume. Stopped is true if neither the default container nor the server's runs.
	Ephemeral bool `json:"ephemeral,omitempty"`
	Stopped   bool `json:"stopped,omitempty"`
	// LocalData is the kind of volume that is the pod's only place for data, and that a drain leaves behind. It is empty for other pods.
	LocalData connection.VolumeKind `json:"local_data,omitempty"`
	// Since is when Available last changed.
	Since float64 `json:"since"`

	// UID, ResourceVersion and IP identify the Pod for collectors and freshness; policies never see them.
	UID             string `json:"-"`
	ResourceVersion string `json:"-"`
	IP              string `json:"-"`
	// Labels feed the manifest's groups; policies see only Groups.
	Labels map[string]string `json:"-"`
	// Annotations whose key starts with "assent.dev/"; collectors read settings from them.
	Annotations map[string]string `json:"-"`
	// Ports are the containers' ports by name.
	Ports map[string]int `json:"-"`
	// RedisPart is connection.RedisPartOf the pod.
	RedisPart string `json:"-"`
	// Storage has the mounts, and the directories of the data according to the spec.
	Storage connection.Storage `json:"-"`
	// Owned is true if the set is the pod's controller, or a Policy selects the pod. Labels alone are easily copied.
	Owned bool `json:"-"`
	// Unasked is why collectors must not query the pod. It is empty if they may.
	Unasked string `json:"-"`
}

// Missing reports whether the identity has no Pod.
func (p *Pod) Missing() bool { return p.Phase == PhaseMissing }

// Serves reports whether the Pod is Running, Ready and not terminating, even if only since a moment.
func (p *Pod) Serves() bool { return p.Ready && !p.Terminating && p.Phase == phaseRunning }

// Runs reports whether Kubernetes shows the pod as running, and not as Stopped.
func (p *Pod) Runs() bool { return p.Phase == phaseRunning && !p.Stopped }

// Version returns a resourceVersion as a number, so that two can be compared. It returns 0 if the text is no number.
func Version(resourceVersion string) uint64 {
	v, err := strconv.ParseUint(resourceVersion, 10, 64)
	if err != nil {
		return 0
	}
	return v
}

// Node is one node that carries pods of the application.
type Node struct {
	Ready       bool   `json:"ready"`
	Schedulable bool   `json:"schedulable"`
	Zone        string `json:"zone,omitempty"`
	// Maintenance is "none", "temporary" or "permanent".
	Maintenance  string `json:"maintenance"`
	OutOfService bool   `json:"out_of_service"`
	// DrainPending is true if a running pool upgrade has yet to take the node.
	DrainPending bool `json:"drain_pending,omitempty"`
}

// Role is a member's part in its system.
type Role string

// Roles of a member.
const (
	RoleLeader   Role = "leader"
	RoleFollower Role = "follower"
	RoleLearner  Role = "learner"
	RoleObserver Role = "observer"
	RoleArbiter  Role = "arbiter"
)

// Member is the application's process in one pod, as the application reports it.
// A nil or empty field is unknown, and Unknown has the reason under the field's JSON name.
type Member struct {
	Role     Role  `json:"role,omitempty"`
	Voter    *bool `json:"voter,omitempty"`
	Healthy  *bool `json:"healthy,omitempty"`
	CaughtUp *bool `json:"caught_up,omitempty"`
	// Lag is in the collector's own unit; the collector's package documents it.
	Lag               *float64 `json:"lag,omitempty"`
	RequestsPerSecond *float64 `json:"requests_per_second,omitempty"`
	Connections       *float64 `json:"connections,omitempty"`
	// Persists is whether the member writes its data to disk. A system that can run without a disk reports it.
	// For any system it is false if DataDir is on no lasting volume.
	Persists *bool `json:"persists,omitempty"`
	// DataDir is a directory with the member's files.
	DataDir string `json:"data_dir,omitempty"`
	// Unsaved is true while the member has writes only in memory, and nothing shows that it can save them when it stops.
	Unsaved bool `json:"unsaved,omitempty"`
	// DiskError is the member's own report of a full or failing disk. It stays while the member cannot be read.
	DiskError string `json:"disk_error,omitempty"`
	// Error is what a server of plain replication has answered in place of its state. Such a server does not hang.
	Error string `json:"error,omitempty"`
	// NeedsRebuild is why a replica cannot catch up, whether or not it restarts.
	NeedsRebuild string `json:"needs_rebuild,omitempty"`
	// History has the ID that members with the same data share, and then the IDs that it continues. An empty start gets another ID.
	History []string `json:"history,omitempty"`
	// DirectoryID is an ID of this member's own files. It changes when they are deleted, and not with a restart or a failover.
	DirectoryID string `json:"directory_id,omitempty"`
	// Unshared is why the member may have data that no other member has, as a clause that follows the pod's name.
	Unshared string `json:"unshared,omitempty"`
	// Condition is what is wrong with the member, or nil. A member with a condition may still be healthy.
	Condition *Condition        `json:"condition,omitempty"`
	Unknown   map[string]string `json:"unknown"`
	// SilentSince is when the member stopped answering, in Unix seconds; 0 if it has not. Only the ACM's own limits read it.
	SilentSince float64 `json:"-"`
	// KeepsUp is true if Lag is large only because of heavy writes. Only the proof of copies reads it.
	KeepsUp bool `json:"-"`
	// Term is a leader's term, timeline or epoch, which each takeover changes; 0 if the system has none. Only the proof of copies reads it.
	Term int64 `json:"-"`
	// Position is how much of History the member has, in the system's own unit; 0 if unknown. Only the proof of copies reads it.
	Position int64 `json:"-"`
}

// SetUnknown records why these fields are unknown.
func (m *Member) SetUnknown(why string, fields ...string) {
	for _, field := range fields {
		m.Unknown[field] = why
	}
}

// Shard is one piece of the application's data and the pods that hold a copy.
type Shard struct {
	Leader    string   `json:"leader,omitempty"`
	Replicas  []string `json:"replicas"`
	InSync    []string `json:"in_sync"`
	MinInSync int      `json:"min_in_sync"`
}

// UnassignedPrefix begins the name in Shard.Replicas of a copy that no member has yet.
const UnassignedPrefix = "unassigned-"

// Election is the state of the application's leadership. Since is when this leader, or this
// absence of one, began, in Unix seconds.
type Election struct {
	InProgress bool    `json:"in_progress"`
	Leader     string  `json:"leader,omitempty"`
	Since      float64 `json:"since"`
}

// Collector is the status of one source of facts. AsOf is when its newest successful collection began, in Unix seconds.
type Collector struct {
	OK    bool    `json:"ok"`
	AsOf  float64 `json:"as_of"`
	Error string  `json:"error,omitempty"`
}

// Unavailable is an entry of index.unavailable.
type Unavailable struct {
	Set   string  `json:"set"`
	Since float64 `json:"since"`
}

// Group is one group of a grouping, for example one zone. Examples are at most MaxExamples
// unavailable pods, sorted.
type Group struct {
	Size        int      `json:"size"`
	Unavailable int      `json:"unavailable"`
	Examples    []string `json:"examples"`

	// down is every unavailable pod of the group, sorted.
	down []string
}

// Down lists every unavailable pod of the group, sorted. Callers must not change it.
func (g *Group) Down() []string {
	if g == nil {
		return nil
	}
	return g.down
}

// MaxExamples is how many names a list of examples holds at most.
const MaxExamples = 10

// Groupings that every application has; manifests may not take these names.
const (
	ByApplication = "application"
	BySet         = "set"
	ByZone        = "zone"
	ByNode        = "node"
	ByShard       = "shard"
)
