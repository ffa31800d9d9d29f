package cause

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
)

// reasonNotVisible is that of the condition MembersVisible.
const reasonNotVisible = "NotVisible"

// OfSet are the causes that no pod's step explains.
func (f *Finder) OfSet() []Cause {
	all, set := f.conditions(), f.in.Set
	// A StatefulSet creates its pods in order, so a pod that is down explains those that are missing.
	if wanted := ptr.Deref(set.Spec.Replicas, 1); f.in.guarded() && set.Status.Replicas < wanted && len(f.faults) == 0 {
		message := fmt.Sprintf("%s has created %d of %d pods", workload.FactsOf(set).Maker, set.Status.Replicas, wanted)
		c := situation{Input: f.in}.cause(CodeMissing, message, set.Status.Summary.Since)
		if refused := workload.FactsOf(set).Refused; refused != "" { // the guard has tried the Pod in a dry run
			c = c.at.cause(acmrequest.CodePodRefused, refused, c.Since)
			all = slices.DeleteFunc(all, func(told Cause) bool { return told.Message == refused })
		}
		scaleBack := func(s situation) Way { return s.scaleTo(int(set.Status.Replicas)) }
		c.advice.ways = []way{enlargeQuota, editSet, scaleBack}
		all = append(all, c)
	}
	return all
}

func (f *Finder) conditions() (all []Cause) {
	for _, c := range f.in.Set.Status.Conditions {
		a, known := byCondition[c.Reason]
		bad := c.Status == metav1.ConditionFalse && c.Type != v1alpha1.ConditionReady
		if c.Type == v1alpha1.ConditionStalled {
			bad = c.Status == metav1.ConditionTrue
		}
		told := slices.ContainsFunc(all, func(other Cause) bool { return other.Code == c.Reason })
		if known && bad && !told && (c.Reason != reasonNotVisible || !f.in.someSilent()) {
			found := situation{Input: f.in}.cause(c.Reason, c.Message, &c.LastTransitionTime)
			found.advice = a
			if c.Reason == reasonNotVisible && f.in.Set.Status.UnseenSince != nil {
				found.advice.endsWhen += ". A drain may go on after the platform's --drain-unseen-after"
			}
			all = append(all, found)
		}
	}
	return all
}

// someSilent says whether single members do not answer. The login and the port are right then, since the others do.
func (in *Input) someSilent() bool {
	return len(in.Set.Status.SilentMembers) > 0 || slices.ContainsFunc(in.Siblings, func(s Input) bool { return s.someSilent() })
}

// Behind is for a set whose status is about an earlier edit.
func (f *Finder) Behind() Cause {
	c := situation{Input: f.in}.cause("", "the operator has not seen the newest edit yet", nil)
	c.advice = advice{endsWhen: "the operator has seen it", details: []way{operatorPods}}
	return c
}

// TopDown is for a StatefulSet whose update strategy keeps lower pods waiting behind the highest old one. Else it is none.
func (f *Finder) TopDown() Cause {
	if !f.in.TopDown {
		return Cause{}
	}
	c := situation{Input: f.in}.cause("", guard.TopDown, nil)
	c.advice = advice{endsWhen: "the highest old pod is updated", inLine: true, ways: []way{anyOrder}}
	return c
}

// NotGuarded is for a StatefulSet whose label has no effect.
func NotGuarded(shell Shell, w *appsv1.StatefulSet, why string) Cause {
	set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: w.Name}}
	set.Spec.Guards = &v1alpha1.Guards{Kind: guard.StatefulSetKind.Kind} //nolint:forbidigo // in place of the stand-in that it lacks
	set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(w, guard.StatefulSetKind)}
	c := situation{Input: &Input{Set: set, Shell: shell}}.cause("NotGuarded", why, nil)
	c.advice = advice{
		endsWhen: "the operator can guard it; until then Kubernetes deletes its pods without asking",
		person:   true, ways: []way{namePolicy, editSet}, details: []way{operatorPods},
	}
	return c
}

// OfNode is for a reason in the operator's answer to a node's mark.
func OfNode(shell Shell, n *corev1.Node, r v1alpha1.Reason, since *metav1.Time) Cause {
	in := &Input{Shell: shell, Nodes: map[string]Node{n.Name: NodeOf(n)}}
	return situation{Input: in, node: n.Name}.cause(r.Code, r.Message, since)
}

// OfOwnPod is for a replica of the operator or the ACM that its PDB keeps on a node.
func OfOwnPod(shell Shell, pod *corev1.Pod, pdb string) Cause {
	message := fmt.Sprintf("%s/%s is Assent's own pod, and PodDisruptionBudget %s keeps it while another replica is down. "+
		"If the last node is drained often, install with config/components/last-node, or the Helm value lastNode", pod.Namespace, pod.Name, pdb)
	c := situation{Input: &Input{Shell: shell}, node: pod.Spec.NodeName}.cause(acmrequest.CodeCapFull, message, nil)
	last := offer("once the guarded pods have left, delete it", shell.Kubectl(pod.Namespace, "delete", "pod", pod.Name),
		Right{Namespace: pod.Namespace, Verb: "delete", Resource: "pods", Name: pod.Name}).risks("no guarded pod can be evicted until a replica runs again")
	c.advice = advice{endsWhen: "the other replica is Ready on another node", stuck: true, ways: []way{func(situation) Way { return last }}, details: []way{listNodes}}
	return c
}
