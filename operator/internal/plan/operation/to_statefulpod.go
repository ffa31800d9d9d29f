package operation

import (
	"cmp"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// maxAvoided is how many nodes a StatefulPod remembers to keep away from.
const maxAvoided = 16

// newStatefulPod is the StatefulPod to create for the instance. It is stopped until granted.
func newStatefulPod(i *instance) *v1alpha1.StatefulPod {
	name, incarnation := i.named(i.status.next), i.incarnation()
	s := &v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: i.op.Namespace,
			Labels: map[string]string{
				v1alpha1.LabelApplication: i.op.Spec.Application,
				v1alpha1.LabelSet:         i.op.Spec.Set,
				v1alpha1.LabelBlock:       strconv.Itoa(int(i.spec.Index / v1alpha1.BlockSize)),
				v1alpha1.LabelIndex:       strconv.Itoa(int(i.spec.Index)),
				v1alpha1.LabelIncarnation: strconv.Itoa(int(incarnation)),
			},
			OwnerReferences: []metav1.OwnerReference{
				*metav1.NewControllerRef(i.set, v1alpha1.GroupVersion.WithKind("LiStatefulSet")),
			},
		},
		Spec: v1alpha1.StatefulPodSpec{
			Set: i.op.Spec.Set, Application: i.op.Spec.Application, Index: i.spec.Index, Incarnation: incarnation,
			Revision: i.op.Spec.Target.Revision, State: v1alpha1.Stopped, Subdomain: i.set.GoverningService(),
		},
	}
	if i.set.Spec.Identity == v1alpha1.IdentityIndex && incarnation > 0 {
		s.Spec.Hostname = v1alpha1.PodName(i.op.Spec.Set, i.spec.Index, 0)
	}
	for _, c := range i.set.Spec.VolumeClaimTemplates {
		s.Spec.Claims = append(s.Spec.Claims, *c.DeepCopy())
	}
	if old := i.old.statefulPod; i.status.next && old != nil {
		s.Spec.AvoidNodes = avoiding(nil, i.op.Spec.Target.Node)
		s.Spec.Restart = old.Spec.Restart
		if reattaches(i.set, old) {
			s.Spec.ClaimsFrom = cmp.Or(old.Spec.ClaimsFrom, old.Name)
		}
	}
	return s
}

// previous is what the StatefulPod is approved to be, to go back to.
func previous(s *v1alpha1.StatefulPod) *v1alpha1.Approved {
	return &v1alpha1.Approved{
		Revision: s.Spec.Revision, Restart: s.Spec.Restart, State: s.Spec.State, Parameters: s.Spec.Parameters,
		AskedToLeave: s.Spec.AskedToLeave, OutOfService: s.Spec.OutOfService, Node: s.Spec.Node, AvoidNodes: slices.Clone(s.Spec.AvoidNodes),
	}
}

// goBack makes the StatefulPod what it was approved to be before its grant.
func goBack(s *v1alpha1.StatefulPod) {
	g := s.Spec.Grant
	s.Spec.Grant = nil
	if g.Replacement != "" {
		return // it was the lock only
	}
	if p := g.Previous; p != nil {
		if n := len(s.Spec.TakenDownAt); n > 0 && takesDown(g.Stage, p.OutOfService) {
			s.Spec.TakenDownAt = s.Spec.TakenDownAt[:n-1]
		}
		s.Spec.Revision, s.Spec.Restart, s.Spec.State, s.Spec.Parameters = p.Revision, p.Restart, p.State, p.Parameters
		s.Spec.AskedToLeave, s.Spec.OutOfService, s.Spec.Node, s.Spec.AvoidNodes = p.AskedToLeave, p.OutOfService, p.Node, p.AvoidNodes
	} else if g.Stage == v1alpha1.StageAdd {
		s.Spec.State = v1alpha1.Stopped
	}
}

// become makes the StatefulPod what the stage's approval allows, and takes over what the set says of its pods.
func (i *instance) become(s *v1alpha1.StatefulPod, stage v1alpha1.Stage) {
	s.Spec.MinReadySeconds = i.set.Spec.MinReadySeconds
	s.Spec.RestoreNeedsApproval = i.set.Spec.Restore == v1alpha1.RestoreRequireApproval
	switch stage {
	case v1alpha1.StageDrain:
		s.Spec.OutOfService = true
	case v1alpha1.StageRelease:
	case v1alpha1.StageUpdate:
		i.run(s)
	case v1alpha1.StageAdd:
		i.run(s)
		s.Spec.AskedToLeave = ""
	case v1alpha1.StageRemove:
		s.Spec.OutOfService = false
		switch i.op.Spec.Type {
		case v1alpha1.Deployment:
			i.run(s)
			s.Spec.AskedToLeave = ""
		case v1alpha1.Disrupt:
			i.clearNode(s)
		default:
			s.Spec.State = v1alpha1.Stopped
		}
	}
}

func (i *instance) run(s *v1alpha1.StatefulPod) {
	s.Spec.State = v1alpha1.Running
	if i.op.Spec.Cause != v1alpha1.CauseRestore { // that puts it back as it was
		s.Spec.Revision = i.op.Spec.Target.Revision
		if i.op.Spec.Type != v1alpha1.SwapPods {
			s.Spec.Restart = i.op.Spec.Target.Restart
		}
	}
	s.Spec.Gated = i.set.Spec.TrafficDrain != nil
}

// clearNode takes the pod from its node: it waits for the node where its data is, or comes back on another at once.
func (i *instance) clearNode(s *v1alpha1.StatefulPod) {
	node := i.op.Spec.Target.Node
	s.Spec.Gated = i.set.Spec.TrafficDrain != nil
	if maintenance.WaitsForNode(i.set, s) && workload.OfPod(s).Creates() { // a guarded Pod is recreated at once, and waits as Pending
		s.Spec.State, s.Spec.Node = v1alpha1.Stopped, node
		return
	}
	s.Spec.State, s.Spec.Node = v1alpha1.Running, ""
	s.Spec.AvoidNodes = avoiding(s.Spec.AvoidNodes, node)
}

func avoiding(list []string, node string) []string {
	if node == "" || slices.Contains(list, node) {
		return list
	}
	list = append(slices.Clone(list), node)
	return list[max(0, len(list)-maxAvoided):]
}
