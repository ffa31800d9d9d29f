package copies

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
)

// Verdict says whether volumes may be lost. A higher one is better.
type Verdict int

const (
	// Unproven means that there is no proof, or that it has fallen. Only a person can give the volumes up.
	Unproven Verdict = iota
	// CopiesDown means that the volumes with the copies exist, but their members are not up to show that they still have the data.
	CopiesDown
	// Proven means that the volumes may be lost.
	Proven
)

// Undeclared is why a member has no proof under a policy that does not see members.
const Undeclared = "the policy cannot see whether another pod has its data; if the pods are replicas of each other, set checks.guard.data: on_disk in a Policy"

// PolicySeesMembers reports whether the set's policy reads its members, so that it can tell a replacement that has the data from one that
// is only Ready.
func PolicySeesMembers(set *v1alpha1.LiStatefulSet) bool {
	return meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionMembersVisible)
}

// Member is the present state of a pod that a proof may name. The zero value is a pod that does not exist.
type Member struct {
	record string
	// run and runsOn are empty unless the pod is Ready.
	run, runsOn string
	losesPVC    bool
	isLeaving   bool
	// Node is its Node, or nil if the caller has not read that.
	Node *corev1.Node
	// NodeIsGone is true if the Node of its last Pod runs nothing anymore. If Node is nil, it is deleted.
	NodeIsGone bool
}

// MemberOf returns the state of a StatefulPod and its Pod, which may be nil.
func MemberOf(s *v1alpha1.StatefulPod, pod *corev1.Pod) Member {
	// A terminating PVC lasts only until its Pod stops.
	m := Member{record: s.Annotations[v1alpha1.AnnotationCopies], run: RunOf(pod), losesPVC: len(s.Status.DeletedClaims) > 0}
	if m.run != "" {
		m.runsOn = pod.Spec.NodeName
	}
	return m
}

// Leaving returns the member as one that is about to stop, or that must not count as up for another reason.
func (m Member) Leaving() Member {
	m.isLeaving = true
	return m
}

// LosingPVC returns the member as one whose PVC is being deleted.
func (m Member) LosingPVC() Member {
	m.losesPVC = true
	return m
}

// RunsOnNewVolumes reports whether the member runs, and its record does not show on which volumes and data yet.
func (m Member) RunsOnNewVolumes() bool {
	r := decode(m.record)
	if m.run == "" || r.Present() == nil {
		return m.run != ""
	}
	return r.Run != m.run || (r.Volumes.Node != "" && r.Volumes.Node != m.runsOn)
}

// hasLost reports whether the volumes are gone, or are about to go.
func (m Member) hasLost(v Volumes) bool {
	nodeIsDeleted := m.NodeIsGone && m.Node == nil
	nodeIsReplaced := m.Node != nil && m.Node.UID != v.NodeUID
	return m.losesPVC || (v.Node != "" && (nodeIsDeleted || nodeIsReplaced))
}

// isOutOfService reports whether the volumes are on a node with that taint. They may be lost, or may return with it.
func (m Member) isOutOfService(v Volumes) bool {
	return v.Node != "" && m.Node != nil && (m.NodeIsGone || nodestate.Lost(m.Node))
}

// Members returns the state of a pod of the application, by its name.
type Members func(pod string) Member

// Resolve turns the pods that a statement names into their volumes. If a record turns out to be outdated, the proof falls.
func (members Members) Resolve(s Statement) Proof {
	if !s.Proven {
		return Proof{Problem: cmp.Or(s.Problem, "the ACM knows of no other member with its data")}
	}
	var p Proof
	for _, pods := range s.Groups {
		var group []Holder
		for _, pod := range pods {
			m := members(pod)
			r := decode(m.record)
			if m.run != "" && r != nil && (len(r.Volumes.PVCs) > 0 || r.Volumes.Node != "") {
				group = append(group, Holder{Pod: pod, Volumes: r.Volumes})
			}
		}
		if len(group) == 0 {
			return Proof{Problem: "no lasting volume of " + strings.Join(pods, " or ") + " is known to have its data"}
		}
		p.Groups = append(p.Groups, group)
	}
	return p
}

// Judge says whether the volumes of the proof may be lost now, and otherwise why not. The proof may be nil.
func (members Members) Judge(p *Proof) (Verdict, string) {
	if p == nil {
		return Unproven, "no copy of that data is on record"
	}
	if p.Problem != "" {
		return Unproven, p.Problem
	}
	if members.hasCrashedAsLeader(p) {
		return Unproven, p.Leader + " may have led when it stopped, so the others may lack its last writes until it rejoins or its Node is deleted"
	}
	visited := []Volumes{p.Of}
	for _, verdict := range []Verdict{Unproven, CopiesDown} {
		for _, group := range p.Groups {
			if members.judgeGroup(group, visited) == verdict {
				return verdict, describeGroup(group, verdict)
			}
		}
	}
	if p.Doubt != "" {
		return CopiesDown, p.Doubt
	}
	return Proven, ""
}

// hasCrashedAsLeader reports whether the volumes may have writes that no holder got. If they are lost already, a hold would save nothing.
func (members Members) hasCrashedAsLeader(p *Proof) bool {
	if p.Leader == "" {
		return false
	}
	m := members(p.Leader)
	// On another node with the same PVCs, it has left a folder behind, which may still be there.
	r := decode(m.record)
	hasMoved := p.Of.Node != "" && m.Node != nil && m.Node.Name != p.Of.Node && r != nil && maps.Equal(r.Volumes.PVCs, p.Of.PVCs)
	return (p.Stopped || m.run == "") && (hasMoved || !m.hasLost(p.Of))
}

func describeGroup(group []Holder, verdict Verdict) string {
	var pods []string
	for _, h := range group {
		pods = append(pods, h.Pod)
	}
	names := strings.Join(slices.Compact(slices.Sorted(slices.Values(pods))), " or ")
	if verdict == CopiesDown {
		return "no pod with its data is available on another node; that is " + names
	}
	return "its copy on " + names + " is gone or was replaced"
}

func (members Members) judgeGroup(group []Holder, visited []Volumes) Verdict {
	best := Unproven
	for _, h := range group {
		if best != Proven && !slices.ContainsFunc(visited, h.IsSamePlace) {
			best = max(best, members.judgeHolder(h, visited))
		}
	}
	return best
}

// maxChain limits how many stopped members a proof may lead through.
const maxChain = 3

func (members Members) judgeHolder(h Holder, visited []Volumes) Verdict {
	m := members(h.Pod)
	r := decode(m.record)
	if r == nil || !r.Volumes.Equal(h.Volumes) {
		return Unproven
	}
	own := CopiesDown
	switch {
	case m.hasLost(h.Volumes), m.isOutOfService(h.Volumes):
		own = Unproven
	case m.run != "" && m.run == r.Run && !m.isLeaving:
		return Proven
	case m.run != "" && m.run != r.Run:
		return CopiesDown // it may have returned empty
	}
	// Whoever has all the data of a stopped holder has the copy too.
	next := r.Present()
	if !next.IsFinal() || len(visited) > maxChain {
		return own
	}
	passedOn := Proven
	for _, group := range next.Groups {
		passedOn = min(passedOn, members.judgeGroup(group, slices.Concat(visited, []Volumes{h.Volumes})))
	}
	return max(own, passedOn)
}
