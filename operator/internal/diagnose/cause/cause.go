// Package cause finds what blocks a set, and the commands that end the wait. The operator writes the result into status.cause,
// where the console and the alerts read it. The kubectl plugin calls the same code for a single pod, Operation or node.
//
// A policy gives every reason that applies. One dead member therefore shows as a missing majority, a failed check `budget` and a full
// cap, on all other pods. Such reasons are traced to the member, and its repair comes first.
package cause

import (
	"cmp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// Input is what is known of one set. The package does not modify it.
type Input struct {
	Set *v1alpha1.LiStatefulSet
	// Operations are the open ones, by name.
	Operations []*v1alpha1.Operation
	// StatefulPods and Pods may lack those that are available.
	StatefulPods []v1alpha1.StatefulPod
	Pods         []corev1.Pod
	// Nodes are those that NodesOf names, as far as they can be read.
	Nodes map[string]Node
	// Siblings are the application's other sets. For a sibling without StatefulPods, its status.cause is used.
	Siblings []Input
	// Unhealthy has, by pod, each member that is down by the ACM's newest facts. If it is nil, the set's status.sickMembers are used.
	Unhealthy map[string]Sickness
	// Conditions has, by pod, each member's condition by the ACM's newest facts. If it is nil, the set's status.memberConditions are used.
	Conditions map[string]v1alpha1.MemberCondition
	// Policies are those of the namespace.
	Policies []v1alpha1.Policy
	// TopDown is true if the StatefulSet's update strategy keeps lower pods waiting behind the highest old one.
	TopDown bool
	// RebuildsRefused is true if the installation lacks the component rebuild.
	RebuildsRefused bool
	Now             time.Time
	Shell           Shell
	// Network is nil unless the ACM cannot see the members. Only the plugin knows it.
	Network *Network
	// RejoinUndeclared is true if the set's policy is known not to say that an empty member rejoins. Only the plugin knows it.
	RejoinUndeclared bool
}

// Cause is one reason for a wait. The zero value is none.
type Cause struct {
	// Subject is the object that has the problem: pod/db-1, node/n1 or set/db.
	Subject       string
	Code, Message string
	Since         *metav1.Time

	advice advice
	at     situation
	// blockedStep is the step that was traced to this cause; nil if the cause is the step's own reason.
	blockedStep *situation
}

// rank orders causes: the lowest explains most.
type rank int

const (
	rankNoVerdict rank = iota // the ACM sees no member, or the operator is down, so no verdict means anything
	rankNeedsPerson
	rankStuck
	rankDown
	rankUncertain
	rankWaits
	rankBlocksNoStep
	rankUnderWay
	rankQueued
	rankNone
)

func (c Cause) severityRank() rank {
	a := &c.advice
	switch {
	case c.Subject == "":
		return rankNone
	case c.Code == reasonNotVisible, a.verdictsMeaningless:
		return rankNoVerdict
	case a.blocksNoStep:
		return rankBlocksNoStep
	case a.needsPerson:
		return rankNeedsPerson
	case a.oftenStuck:
		return rankStuck
	case a.underWay:
		return rankUnderWay
	case a.progresses:
		return rankWaits
	case a.podDown:
		return rankDown
	case a.queued:
		return rankQueued
	case a.uncertain:
		return rankUncertain
	}
	return rankWaits
}

// Compare orders causes, with the one that explains most first.
func Compare(a, b Cause) int { return cmp.Compare(a.severityRank(), b.severityRank()) }

// moreSevere returns the cause that explains more, and a on a tie.
func moreSevere(a, b Cause) Cause {
	if Compare(b, a) < 0 {
		return b
	}
	return a
}

// NeedsPerson reports whether only a person can end the wait.
func (c Cause) NeedsPerson() bool { return c.advice.needsPerson }

// Outlook says whether waiting helps.
func (c Cause) Outlook() v1alpha1.Outlook {
	a := &c.advice
	switch {
	case a.needsPerson:
		return v1alpha1.WaitingDoesNotHelp
	case a.progresses:
		return v1alpha1.WaitingHelps
	case a.oftenStuck && !a.ofPolicy:
		return v1alpha1.WaitingSeldomHelps
	case a.oftenStuck, a.podDown, a.uncertain, a.blocksNoStep && c.Code == CodeMemberCondition:
		return v1alpha1.WaitingMayHelp
	}
	return v1alpha1.WaitingHelps
}

// EndsWhen completes the sentence "The wait ends when".
func (c Cause) EndsWhen() string { return c.advice.endsWhen }

// Pod returns the first pod that the cause affects, and the Operation of its step. Either may be empty.
func (c Cause) Pod() (pod, operation string) {
	if c.at.op != nil {
		operation = c.at.op.Name
	}
	return c.at.pod, operation
}

// OfPod reports whether the cause is a pod that is down or in flight.
func (c Cause) OfPod() bool { return c.advice.podDown || c.advice.underWay }

// FollowsFromDownPod reports whether a member that is down would explain the cause.
func (c Cause) FollowsFromDownPod() bool { return c.advice.followsFromDownPod }

// OfPolicy reports whether a rule of the policy gave the cause.
func (c Cause) OfPolicy() bool { return c.advice.ofPolicy }

// maxMessage has room for the ACM's error about a member, and for what to write then.
const maxMessage = 2048

// Status returns the cause in the form of status.cause, without the ways out.
func (c Cause) Status() *v1alpha1.RootCause {
	// A user has chosen the pause, so it raises no alert.
	isPause := c.Code == acmrequest.CodePaused && !c.advice.ofPolicy
	s := &v1alpha1.RootCause{
		Code: c.Code, ByPolicy: c.advice.ofPolicy, Subject: c.Subject, Message: c.Message, Since: c.Since, EndsWhen: c.EndsWhen(),
		Waiting: c.Outlook(),
		Stuck:   c.advice.oftenStuck || (c.advice.needsPerson && !isPause),
	}
	if len(s.Message) > maxMessage {
		s.Message = strings.ToValidUTF8(s.Message[:maxMessage-3], "") + "..."
	}
	if c.at.Set != nil {
		s.Set = c.at.Set.Name
		s.Stuck = s.Stuck || isStalled(c.at.Set)
	}
	return s
}
