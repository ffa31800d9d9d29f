// Package cause finds what blocks a set, and the commands that end the wait. The operator writes the result into status.cause,
// where the console and the alerts read it. The kubectl plugin calls the same code for a single pod, Operation or node.
//
// A policy gives every reason that applies. One dead member therefore shows as a missing majority, a failed check `budget` and a full
// cap, on all other pods. Such reasons are traced to the member, and its repair comes first.
package cause

import (
	"cmp"
	"slices"
	"strings"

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
	// Unhealthy has, by pod, each member that is down by the ACM's newest facts. Policies are those of the namespace.
	// TopDown: the StatefulSet's update strategy keeps lower pods waiting behind the highest old one. Only the plugin knows these.
	Unhealthy map[string]Sickness
	Policies  []v1alpha1.Policy
	TopDown   bool
	Shell     Shell
	// Network is nil unless the ACM cannot see the members. Only the plugin knows it.
	Network *Network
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
	case a.podDown:
		return rankDown
	case a.queued:
		return rankQueued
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

// Ways returns the commands that end the wait. Repairs come first, then the ways that take a risk, and calling the change off comes last.
func (c Cause) Ways() []Way {
	all := c.buildWays(c.advice.ways)
	if c.closesOwnNode() {
		all = nil
	}
	if c.waitsBehindHighestPod() {
		all = slices.Insert(all, 0, allowAnyUpdateOrder(c.at))
	}
	if !c.advice.underWay { // a step that waits only for an approved step needs no way out
		all = append(all, c.waysOfHeldStep(all)...)
	}
	slices.SortStableFunc(all, func(a, b Way) int { return cmp.Compare(a.sortOrder(), b.sortOrder()) })
	return all
}

// waitsBehindHighestPod reports whether a pod is down, and the StatefulSet's update strategy keeps the fix from it.
func (c Cause) waitsBehindHighestPod() bool {
	mayNeedUpdate := slices.Contains([]string{CodeNotReady, CodeMemberDown, CodeCrashes, CodeImage, CodeUnschedulable}, c.Code)
	return mayNeedUpdate && c.advice.podDown && c.at.Input != nil && c.at.TopDown && c.at.op == nil
}

// heldStep returns the situation of the step that waits for the cause. Its step is nil if none waits.
func (c Cause) heldStep() situation {
	if c.blockedStep != nil {
		return *c.blockedStep
	}
	if c.at.step != nil && c.at.step.State.InFlight() {
		return situation{}
	}
	return c.at
}

// waysOfHeldStep returns how the step that waits can go ahead or be called off, unless one of the offered ways does that.
func (c Cause) waysOfHeldStep(offered []Way) (ways []Way) {
	held := c.heldStep()
	if held.step == nil {
		return nil
	}
	ahead := c.wayAhead(held)
	ahead.LastResort = true
	if !c.advice.needsPerson {
		ahead.Does = "if you cannot wait, " + ahead.Does
	}
	ways = append(ways, ahead)
	if c.blockedStep != nil {
		off := callOff(held)
		if c.advice.podDown && c.at.pod != "" {
			off.Does += "; " + c.at.pod + " is still down then"
		}
		ways = append(ways, off)
	}
	return slices.DeleteFunc(ways, func(w Way) bool {
		return w.Command == "" || slices.ContainsFunc(offered, func(other Way) bool { return other.Command == w.Command })
	})
}

// wayAhead returns the command that lets the held step go on, or the step that has to come before it.
func (c Cause) wayAhead(held situation) Way {
	if c.advice.repairOnly && !c.closesOwnNode() {
		return Way{}
	}
	if c.blockedStep == nil || !c.waitsForRepair() {
		return goAhead(held)
	}
	return goAhead(c.at.waitingStep()) // the update of the pod that is down may be its repair
}

// closesOwnNode reports whether a pod is down for the very maintenance that the held step belongs to. Opening the node calls that off.
func (c Cause) closesOwnNode() bool {
	return c.Code == CodeNodeClosed && c.blockedStep != nil && c.blockedStep.node == c.at.node
}

// WhomToAsk names who can end a wait that the team may be unable to end. It returns "" for other waits.
func (c Cause) WhomToAsk() string {
	if held := c.heldStep(); held.step != nil && heldByFloor(held.step) {
		return platformSetsFloor
	}
	return c.advice.whomToAsk
}

// Details returns commands that only show more information.
func (c Cause) Details() []Way { return c.buildWays(c.advice.details) }

// buildWays returns the commands of the ways that apply to this cause, without duplicates.
func (c Cause) buildWays(ways []way) (all []Way) {
	c.at.message = c.Message
	for _, w := range ways {
		made := w(c.at)
		isRepeated := slices.ContainsFunc(all, func(other Way) bool { return other.Command == made.Command })
		if made.Command != "" && !isRepeated {
			all = append(all, made)
		}
	}
	return all
}

// maxMessage has room for the ACM's error about a member, and for what to write then.
const maxMessage = 2048

// Status returns the cause in the form of status.cause, without the ways out.
func (c Cause) Status() *v1alpha1.RootCause {
	// A user has chosen the pause, so it raises no alert.
	isPause := c.Code == acmrequest.CodePaused && !c.advice.ofPolicy
	s := &v1alpha1.RootCause{
		Code: c.Code, ByPolicy: c.advice.ofPolicy, Subject: c.Subject, Message: c.Message, Since: c.Since, EndsWhen: c.EndsWhen(),
		Stuck: c.advice.oftenStuck || (c.advice.needsPerson && !isPause),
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
