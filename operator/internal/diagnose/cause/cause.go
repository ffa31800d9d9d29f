// Package cause finds what holds a set up, and the commands that end the wait. The operator writes the result into status.cause,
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

// Input is what is known of one set. Nothing in it is changed.
type Input struct {
	Set *v1alpha1.LiStatefulSet
	// Operations are the open ones, by name.
	Operations []*v1alpha1.Operation
	// StatefulPods and Pods may lack those that are available.
	StatefulPods []v1alpha1.StatefulPod
	Pods         []corev1.Pod
	// Nodes are those that NodesOf names, as far as they can be read.
	Nodes map[string]Node
	// Siblings are the application's other sets. Of one without StatefulPods, status.cause counts.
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
	// Subject is where it lies: pod/db-1, node/n1 or set/db.
	Subject       string
	Code, Message string
	Since         *metav1.Time

	advice advice
	at     situation
	// holds is the step that was traced to this cause; nil if the cause is a step's own.
	holds *situation
}

// rank orders causes: the lowest explains most.
type rank int

const (
	rankBlind rank = iota // the ACM sees no member, so no verdict means anything
	rankPerson
	rankStuck
	rankDown
	rankWaits
	rankAside
	rankUnderWay
	rankInLine
	rankNone
)

func (c Cause) rank() rank {
	switch a := &c.advice; {
	case c.Subject == "":
		return rankNone
	case c.Code == reasonNotVisible, a.blind:
		return rankBlind
	case a.aside:
		return rankAside
	case a.person:
		return rankPerson
	case a.stuck:
		return rankStuck
	case a.underWay:
		return rankUnderWay
	case a.down:
		return rankDown
	case a.inLine:
		return rankInLine
	}
	return rankWaits
}

// Compare puts the cause first that explains most.
func Compare(a, b Cause) int { return cmp.Compare(a.rank(), b.rank()) }

// moreSevere returns a on a tie.
func moreSevere(a, b Cause) Cause {
	if Compare(b, a) < 0 {
		return b
	}
	return a
}

// NeedsPerson says that nothing else can end the wait.
func (c Cause) NeedsPerson() bool { return c.advice.person }

// EndsWhen completes the sentence "The wait ends when".
func (c Cause) EndsWhen() string { return c.advice.endsWhen }

// Pod is the first pod that the cause affects, and Operation that of its step. Either may be empty.
func (c Cause) Pod() (pod, operation string) {
	if c.at.op != nil {
		operation = c.at.op.Name
	}
	return c.at.pod, operation
}

// OfPod says whether the cause is a pod that is down or in flight.
func (c Cause) OfPod() bool { return c.advice.down || c.advice.underWay }

// Follows says whether a member that is down would explain the cause.
func (c Cause) Follows() bool { return c.advice.follows }

// OfPolicy says whether a rule of the policy gave the cause.
func (c Cause) OfPolicy() bool { return c.advice.ofPolicy }

// Ways end the wait. Repairs come first, then the ways that take a risk, and calling the change off comes last.
func (c Cause) Ways() []Way {
	all := c.offer(c.advice.ways)
	if c.closesOwnNode() {
		all = nil
	}
	if c.waitsBehindHighestPod() {
		all = slices.Insert(all, 0, anyOrder(c.at))
	}
	if !c.advice.underWay { // a step that only awaits its turn needs no way out
		all = append(all, c.waysOfHeldStep(all)...)
	}
	slices.SortStableFunc(all, func(a, b Way) int { return cmp.Compare(a.order(), b.order()) })
	return all
}

// waitsBehindHighestPod reports whether a pod is down, and the StatefulSet's update strategy keeps the fix from it.
func (c Cause) waitsBehindHighestPod() bool {
	mayNeedUpdate := slices.Contains([]string{CodeNotReady, CodeMemberDown, CodeCrashes, CodeImage, CodeUnschedulable}, c.Code)
	return mayNeedUpdate && c.advice.down && c.at.Input != nil && c.at.TopDown && c.at.op == nil
}

// heldStep returns the step that waits for the cause. It has no step if none does.
func (c Cause) heldStep() situation {
	if c.holds != nil {
		return *c.holds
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
	if !c.advice.person {
		ahead.Does = "if you cannot wait, " + ahead.Does
	}
	ways = append(ways, ahead)
	if c.holds != nil {
		off := callOff(held)
		if c.advice.down && c.at.pod != "" {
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
	if c.holds == nil || !c.waitsForRepair() {
		return goAhead(held)
	}
	return goAhead(c.at.waitingStep()) // the update of the pod that is down may be its repair
}

// closesOwnNode reports whether a pod is down for the very maintenance that the held step belongs to. Opening the node calls that off.
func (c Cause) closesOwnNode() bool {
	return c.Code == CodeNodeClosed && c.holds != nil && c.holds.node == c.at.node
}

// WhomToAsk names who can end a wait that the team may be unable to end. It returns "" for other waits.
func (c Cause) WhomToAsk() string {
	if held := c.heldStep(); held.step != nil && heldByFloor(held.step) {
		return platformSetsFloor
	}
	return c.advice.ask
}

// Details are commands that only show more.
func (c Cause) Details() []Way { return c.offer(c.advice.details) }

func (c Cause) offer(ways []way) (all []Way) {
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

// Status is the cause in the form of status.cause, without the ways out.
func (c Cause) Status() *v1alpha1.RootCause {
	s := &v1alpha1.RootCause{
		Code: c.Code, ByPolicy: c.advice.ofPolicy, Subject: c.Subject, Message: c.Message, Since: c.Since, EndsWhen: c.EndsWhen(),
		Stuck: c.advice.stuck || c.advice.person && (c.Code != acmrequest.CodePaused || c.advice.ofPolicy), // a person wants a pause, so it raises no alert
	}
	if len(s.Message) > maxMessage {
		s.Message = strings.ToValidUTF8(s.Message[:maxMessage-3], "") + "..."
	}
	if c.at.Set != nil {
		s.Set, s.Stuck = c.at.Set.Name, s.Stuck || stalled(c.at.Set)
	}
	return s
}
