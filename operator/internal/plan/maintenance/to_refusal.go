package maintenance

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

const (
	// recordEvery is how often the same eviction is recorded: kubectl asks every 5 s, and it is forgotten after evictionLasts.
	recordEvery = 30 * time.Second
	// rememberedFor is how long somebody who evicted a pod is taken to mean that one, and not its successor of the same name.
	rememberedFor = 10 * time.Minute
	// stillAsking is how long after a recorded eviction the same drain may still be retrying.
	stillAsking = recordEvery + 15*time.Second
	// onePass is how long a client may take to get from one pod of a set to the next.
	onePass = 15 * time.Second
)

// EvictionRequest is a call of the Eviction API, with the objects that the answer depends on.
type EvictionRequest struct {
	// Pod of that name; nil when there is none.
	Pod *corev1.Pod
	// StatefulPod of that name; nil when there is none.
	StatefulPod *v1alpha1.StatefulPod
	// Guarded names the Pod's controller if that is guarded, as kubectl takes it. Such a Pod is ours before the operator has labeled it.
	Guarded string
	// Changes: the Pod is on no node, and its controller might not bring it back at the approved revision.
	Changes bool
	// Node that the pod is on; nil when it is on none or may not be read.
	Node *corev1.Node
	// Operations of the StatefulPod's set.
	Operations []v1alpha1.Operation
	User       string
	// UID names the Pod that the caller means; empty when any of that name will do.
	UID types.UID
	// GracePeriodSeconds that the caller asks for; nil for the Pod's own.
	GracePeriodSeconds *int64
	// DryRun: nothing will be recorded, so asking again changes nothing.
	DryRun bool
	Now    time.Time
}

// Refusal is the answer to an eviction that Kubernetes must not carry out.
type Refusal struct {
	// Gone: the pod that the caller means no longer exists (404). Otherwise the caller should retry (429).
	Gone bool
	// Conflict: the caller has named it by its UID, and gets 409 instead, as from the Eviction API.
	Conflict bool
	Text     string
	// Record is to be stored on the StatefulPod; nil when it is there already.
	Record *Eviction
	// Once: nothing says yet that the caller will ask again. The record then holds only while the caller waits for the answer.
	Once bool
	// Tainted: the same doubt, on a node that only has somebody's taint. The record holds unless the caller is Served.
	Tainted bool
	// Foresee: this is a dry run, and only a preview of the step can answer it.
	Foresee bool
}

// ToRefusal answers an eviction. Nil lets it pass: the pod is not ours, or it runs nothing that could be missed.
func ToRefusal(r EvictionRequest) *Refusal {
	p := r.Pod
	owned := r.StatefulPod != nil && statefulpod.Owned(r.StatefulPod, p)
	switch {
	case p == nil:
		// Were it passed on, the API server might find a successor by then.
		return &Refusal{Gone: true, Text: "there is no such pod"}
	case !owned && r.Guarded == "":
		return nil
	case r.UID != "" && r.UID != p.UID:
		// The Eviction API compares the UIDs last. By then it has counted this Pod against its PDB, for two minutes.
		return &Refusal{Gone: true, Conflict: true, Text: fmt.Sprintf("the pod %s with the UID %.80q is gone; this one is another, and stays", p.Name, r.UID)}
	case p.DeletionTimestamp != nil, statefulpod.Terminal(p):
		return nil
	case !owned:
		return &Refusal{Text: fmt.Sprintf("pod %s is guarded, and the operator has not taken it up yet; keep asking. If this lasts: kubectl describe %s -n %s",
			p.Name, r.Guarded, p.Namespace)}
	}
	last, err := EvictionOf(r.StatefulPod)
	if err != nil {
		last = nil // it cannot be read, and is written anew
	}
	if last != nil && r.chases(last) {
		return &Refusal{Gone: true, Text: fmt.Sprintf(
			"the pod %s that you evicted from node %s is gone; this one is its successor, and stays", p.Name, last.Node)}
	}
	if r.Changes {
		// Its volumes would meet another version unasked. No drain waits for such a pod, so the refusal orders nothing.
		return &Refusal{Text: fmt.Sprintf("pod %[1]s is on no node, and might come back at a revision that is not approved; see: kubectl get op -n %[2]s. "+
			"If its data can take that: kubectl delete pod %[1]s -n %[2]s", p.Name, p.Namespace)}
	}
	if p.Spec.NodeName == "" {
		return nil // it runs nowhere, and the Eviction API asks no budget for it either (canIgnorePDB)
	}
	op, instance := r.operation()
	if r.DryRun && op == nil {
		return &Refusal{Foresee: true}
	}
	answer := &Refusal{Text: waitreason.ForEviction(r.StatefulPod, op, instance)}
	emptied := r.emptied()
	first := last == nil || last.PodUID != string(p.UID) || last.Lapsed && (last.User != r.User || r.Now.Sub(last.LastSeen) >= evictionLasts)
	// A closed node speaks for itself. Elsewhere a client may take a refusal for final and try the next pod, as the descheduler does.
	answer.Once = first && !emptied
	answer.Tainted = first && emptied && !closed(r.Node) && MarkOf(r.Node) == nil
	if first || last.Lapsed || last.Told && last.User == r.User || last.Emptied != emptied || r.Now.Sub(last.LastSeen) >= recordEvery ||
		last.User == r.User && !ptr.Equal(last.GracePeriodSeconds, r.GracePeriodSeconds) {
		answer.Record = &Eviction{PodUID: string(p.UID), Node: p.Spec.NodeName, Emptied: emptied, Told: answer.Once, User: r.User, LastSeen: r.Now}
		answer.Record.GracePeriodSeconds = r.GracePeriodSeconds
	}
	return answer
}

// Awaited is the recorded eviction whose end the caller has not been told; nil when there is none.
func (r *EvictionRequest) Awaited() *Eviction {
	if r.StatefulPod == nil {
		return nil
	}
	if last, err := EvictionOf(r.StatefulPod); err == nil && last != nil && last.User == r.User && !last.Told && !last.Lapsed {
		return last
	}
	return nil
}

// Served says whether the caller has just had the eviction of another pod of the set ordered, on an open node. It may take that one
// for failed, and be looking for a substitute: the Eviction API reads the pod after the webhook has answered, and says 404 if it is gone.
// Among tainted nodes the order came with a refusal, so it counts too.
func (r *EvictionRequest) Served(set []v1alpha1.StatefulPod) bool {
	return slices.ContainsFunc(set, func(s v1alpha1.StatefulPod) bool {
		e, err := EvictionOf(&s)
		return err == nil && e != nil && s.Name != r.StatefulPod.Name && e.User == r.User && !e.Lapsed &&
			(!e.Emptied || r.emptied()) && r.Now.Sub(e.LastSeen) < onePass
	})
}

// chases says whether the user still means the evicted Pod and not its successor: kubectl drain retries by name. If the
// successor's node is being emptied too, the user means the successor. The same is assumed if that node cannot be read:
// one more move is safer than a false "gone".
//
// Without a UID, a retry and a new eviction look the same. So a client that gave up, and soon evicts the successor on an open node,
// gets one false 404. A 429 instead would restart the pod for as long as a client retries.
func (r *EvictionRequest) chases(last *Eviction) bool {
	ago := r.Now.Sub(last.LastSeen)
	switch {
	case r.UID != "", last.Lapsed, last.Told, last.User != r.User, last.PodUID == string(r.Pod.UID), ago >= rememberedFor:
		return false
	case last.Node == r.Pod.Spec.NodeName:
		// To an open node, or one whose cordon it tolerates, a pod may come straight back each time. Plain Kubernetes restarts it once.
		return ago < stillAsking && r.Node != nil && last.Emptied == r.emptied() && !keepsAway(r.Node, r.Pod.Spec.Tolerations)
	}
	return r.Pod.Spec.NodeName == "" || r.Node != nil && !r.emptied()
}

// emptied says whether somebody keeps such pods away from the node now.
func (r *EvictionRequest) emptied() bool {
	return r.Node != nil && Emptied(r.Node, r.Pod.Spec.Tolerations)
}

// operation finds the open Operation that takes the pod off its node, or else another open Operation on the pod.
func (r *EvictionRequest) operation() (*v1alpha1.Operation, *v1alpha1.InstanceStatus) {
	var other *v1alpha1.Operation
	var its *v1alpha1.InstanceStatus
	for n := range r.Operations {
		op := &r.Operations[n]
		for k := range op.Status.Instances {
			i := &op.Status.Instances[k]
			if i.Pod != r.StatefulPod.Name || i.State.Ended() {
				continue
			}
			if op.Spec.Type == v1alpha1.Disrupt || op.Spec.Type == v1alpha1.SwapPods {
				return op, i
			}
			other, its = op, i
		}
	}
	return other, its
}
