package operation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// defaultDrainTimeout is how long a pod may be out of service and wait, unless its set says otherwise.
const defaultDrainTimeout = 5 * time.Minute

// change is what one StatefulPod becomes, and why; nil for nothing.
type change struct {
	why   string
	apply func(*v1alpha1.StatefulPodSpec)
}

// adjust plans what StatefulPods may become without asking: nothing is taken away by it.
func (snap *snapshot) adjust(p *Plan) {
	resumed, leaving, rebuilds := snap.resumed(), snap.leaving(), snap.rebuildChanges()
	changeOf := func(s *v1alpha1.StatefulPod) *change {
		return cmp.Or(resumed[s.Name], leaving[s.Name], rebuilds[s.Name], snap.follow(s), snap.backInService(s), snap.free(s))
	}
	for _, s := range snap.inOrder(func(s *v1alpha1.StatefulPod) bool { return len(s.Spec.Claims) > 0 || changeOf(s) != nil }) {
		c := changeOf(s)
		if c == nil {
			c = snap.resize(s)
		}
		if c == nil {
			c = snap.followUnknown(s)
		}
		if c != nil {
			next := s.DeepCopy()
			c.apply(&next.Spec)
			p.Adjustments = append(p.Adjustments, Adjustment{StatefulPod: next, Why: c.why})
		}
	}
}

// resumed are pods that were stopped while their node was out, and may run again.
func (snap *snapshot) resumed() map[string]*change {
	changes := map[string]*change{}
	for _, i := range snap.instances {
		s := i.old.statefulPod
		if i.status.todo != todoResume || s == nil || s.Spec.State == v1alpha1.Running {
			continue
		}
		free := snap.lost(i) || i.set != nil && maintenance.ReturnMode(i.set) != v1alpha1.ReturnSameNode
		node, why := i.op.Spec.Target.Node, "maintenance of node %s is over or called off"
		if i.desiredChange == changeDesired {
			why = "another node than %s can use its volumes by now"
		}
		changes[s.Name] = &change{
			why: fmt.Sprintf(why, node),
			apply: func(s *v1alpha1.StatefulPodSpec) {
				s.State = v1alpha1.Running
				if i.desiredChange == changeDesired {
					s.AvoidNodes = avoiding(s.AvoidNodes, node)
				}
				if free {
					s.Node = "" // the scheduler knows where its volumes can be used, if that is all that it waited for
				}
			},
		}
	}
	return changes
}

// leaving are pods that are to go for good and need something first. That is recorded before anybody is asked for it, since nobody
// can tell later whether it was done.
func (snap *snapshot) leaving() map[string]*change {
	changes := map[string]*change{}
	for _, i := range snap.instances {
		if !asksToDeregister(i.op, i.old.statefulPod, i.lastDecision.Needs) || i.status.state.Ended() {
			continue
		}
		changes[i.old.statefulPod.Name] = &change{
			why:   fmt.Sprintf("its application is asked to let go of it, for Operation %s", i.op.Name),
			apply: func(s *v1alpha1.StatefulPodSpec) { s.AskedToLeave = i.op.Name },
		}
	}
	return changes
}

// asksToDeregister says whether the preconditions ask to deregister the pod, and its StatefulPod does not record that
// yet.
func asksToDeregister(op *v1alpha1.Operation, s *v1alpha1.StatefulPod, needs []v1alpha1.Need) bool {
	switch {
	case s == nil || s.Spec.AskedToLeave != "":
		return false
	case op.Spec.Type == v1alpha1.SwapPods:
		return slices.ContainsFunc(needs, func(n v1alpha1.Need) bool { return n.Subject == s.Name })
	}
	return op.Spec.Type == v1alpha1.ScaleIn && len(needs) > 0
}

// lost says whether the instance's node is proven to be gone for good.
func (snap *snapshot) lost(i *instance) bool {
	x := snap.indexes[i.op.Spec.PodIndex]
	for m := range x.Spec.Maintenance {
		if request := &x.Spec.Maintenance[m]; request.Index == i.spec.Index && request.Node == i.op.Spec.Target.Node && request.NodeGone {
			return true
		}
	}
	return false
}

// backInService puts a pod back that nobody wants to stop anymore, or that has waited too long to be stopped.
func (snap *snapshot) backInService(s *v1alpha1.StatefulPod) *change {
	if !s.Spec.OutOfService {
		return nil
	}
	why := "nothing is to be done to it anymore"
	for _, i := range snap.instances {
		if i.status.state.Ended() || i.statefulPod() != s || i.old.own(i.op.Name) == nil {
			continue
		}
		if i.status.state.InFlight() || snap.in.Now.Before(i.since(snap.in.Now).Add(drainFor(i.set))) {
			return nil
		}
		why = fmt.Sprintf("nobody allowed Operation %s to stop it within %s; it is asked about again", i.op.Name, drainFor(i.set))
	}
	return &change{why, func(s *v1alpha1.StatefulPodSpec) { s.OutOfService = false }}
}

func drainFor(s *v1alpha1.LiStatefulSet) time.Duration {
	if s == nil || s.Spec.TrafficDrain == nil || s.Spec.TrafficDrain.TimeoutSeconds == nil {
		return defaultDrainTimeout
	}
	return time.Duration(*s.Spec.TrafficDrain.TimeoutSeconds) * time.Second
}

// own is the StatefulPod's grant if it is of that Operation.
func (h side) own(operation string) *v1alpha1.Grant {
	if g := grantOf(h.statefulPod); g != nil && g.Operation == operation {
		return g
	}
	return nil
}

// free drops a pod's placement constraints once it is available and has no open step. When it is next recreated, it may run on any
// node. That ends every move, so it gets no Event.
func (snap *snapshot) free(s *v1alpha1.StatefulPod) *change {
	if s.Spec.Node == "" && len(s.Spec.AvoidNodes) == 0 || statefulpod.Open(s) || !snap.up(s) || snap.holder(indexKey{s.Spec.Set, s.Spec.Index}) != nil {
		return nil
	}
	return &change{apply: func(s *v1alpha1.StatefulPodSpec) {
		s.Node, s.AvoidNodes = "", nil
	}}
}

// resize takes over the sizes of PVCs from the set: larger ones of as many pods at a time as may be down, since some volumes only
// grow with a restart; smaller ones at once, since they only call off what has not grown.
func (snap *snapshot) resize(s *v1alpha1.StatefulPod) *change {
	set := snap.sets[s.Spec.Set]
	if set == nil {
		return nil
	}
	other, grows := otherSizes(set, s)
	if len(other) == 0 || grows && snap.growing(set.Name) >= snap.maxUnavailable(set.Name) {
		return nil
	}
	why := "the set wants no larger PVCs anymore"
	if grows {
		snap.grows[set.Name]++
		why = "the set wants larger PVCs"
	}
	return &change{why, func(s *v1alpha1.StatefulPodSpec) {
		for c, wanted := range other {
			s.Claims[c].Spec.Resources = *wanted.Spec.Resources.DeepCopy()
		}
	}}
}

// otherSizes are the templates that want another size than the StatefulPod's PVCs, by PVC, and whether one wants more.
func otherSizes(set *v1alpha1.LiStatefulSet, s *v1alpha1.StatefulPod) (other map[int]*v1alpha1.VolumeClaimTemplate, grows bool) {
	other = map[int]*v1alpha1.VolumeClaimTemplate{}
	for c := range s.Spec.Claims {
		for t := range set.Spec.VolumeClaimTemplates {
			mine, wanted := &s.Spec.Claims[c], &set.Spec.VolumeClaimTemplates[t]
			if wanted.Name != mine.Name {
				continue
			}
			if by := wanted.Spec.Resources.Requests.Storage().Cmp(*mine.Spec.Resources.Requests.Storage()); by != 0 {
				other[c], grows = wanted, grows || by > 0
			}
		}
	}
	return other, grows
}

// followUnknown copies the unknown fields of PVCs from the set, for PVCs that are still to be created. No rule keeps a typo out while
// the webhook is down, so its correction has to arrive.
func (snap *snapshot) followUnknown(s *v1alpha1.StatefulPod) *change {
	set := snap.sets[s.Spec.Set]
	if set == nil {
		return nil
	}
	for c := range s.Spec.Claims {
		for t := range set.Spec.VolumeClaimTemplates {
			if mine, wanted := &s.Spec.Claims[c], &set.Spec.VolumeClaimTemplates[t]; mine.Name == wanted.Name && mine.UnknownSpec != wanted.UnknownSpec {
				return &change{"the set's PVC template has other fields", func(s *v1alpha1.StatefulPodSpec) { s.Claims[c].UnknownSpec = wanted.UnknownSpec }}
			}
		}
	}
	return nil
}

// growing counts the StatefulPods of a set whose PVCs are on their way to a larger size.
func (snap *snapshot) growing(set string) int32 {
	if _, counted := snap.grows[set]; !counted {
		snap.grows[set] = 0
		for _, s := range snap.statefulPods {
			if s.Spec.Set == set && s.Spec.State == v1alpha1.Running && meta.IsStatusConditionFalse(s.Status.Conditions, v1alpha1.ConditionClaimsReady) {
				snap.grows[set]++
			}
		}
	}
	return snap.grows[set]
}
