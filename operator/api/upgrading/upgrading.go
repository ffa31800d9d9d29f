// Package upgrading reads from a Node whether `kubectl assent maintain` is still to drain it.
//
// It serves this project and is no public API: its names may change in any release.
package upgrading

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// StagePending is the stage of a node that an upgrade has not taken yet.
const StagePending = "pending"

// TaintDrainPending is the key of a PreferNoSchedule taint. A pending node has it while the upgraded nodes of its zone can take
// the pods that move.
const TaintDrainPending = "assent.dev/drain-pending"

// Notice is the annotation assent.dev/maintain of a node that an upgrade has not taken yet.
type Notice struct {
	Stage string `json:"stage"`
	// Lease is the upgrade's Lease, as NAMESPACE/NAME. The operator removes the notice once nobody renews that Lease.
	Lease string `json:"lease"`
}

// NoticeOf returns the node's notice, and whether it has one. Earlier versions wrote the stage without a Lease, and nothing removed
// that after a crash, so it is no notice.
func NoticeOf(n *corev1.Node) (Notice, bool) {
	text, has := n.Annotations[v1alpha1.AnnotationMaintain]
	if !has {
		return Notice{}, false
	}
	var notice Notice
	if err := json.Unmarshal([]byte(text), &notice); err != nil || notice.Stage != StagePending || notice.Lease == "" {
		return Notice{}, false
	}
	return notice, true
}

// DrainPending reports whether a running upgrade has yet to take the node. It is false for a node that is cordoned by the upgrade,
// for one that is done, and for one outside the pool.
func DrainPending(n *corev1.Node) bool {
	_, has := NoticeOf(n)
	return has
}
