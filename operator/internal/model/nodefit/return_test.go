package nodefit

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestRuleAgainstReturn(t *testing.T) {
	ofApp := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	podOn := func(name, node string) corev1.Pod {
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: ofApp.MatchLabels},
			Spec:       corev1.PodSpec{NodeName: node, Containers: make([]corev1.Container, 1)},
		}
	}
	memory := func(size string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(size)}
	}
	requests := func(size string) func(*corev1.PodSpec, *corev1.Node) {
		return func(s *corev1.PodSpec, _ *corev1.Node) { s.Containers[0].Resources.Requests = memory(size) }
	}
	spread := func(s *corev1.PodSpec, _ *corev1.Node) {
		s.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
			{MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: ofApp},
		}
	}
	apart := func(s *corev1.PodSpec, _ *corev1.Node) {
		s.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: ofApp}},
		}}
	}
	taint := func(key string) func(*corev1.PodSpec, *corev1.Node) {
		return func(_ *corev1.PodSpec, n *corev1.Node) {
			n.Spec.Taints = []corev1.Taint{{Key: key, Effect: corev1.TaintEffectNoSchedule}}
		}
	}
	for name, c := range map[string]struct {
		change      func(*corev1.PodSpec, *corev1.Node)
		nodeOfOther string
		want        string
	}{
		"all of the node's memory":      {requests("2Gi"), "a", ""},
		"more memory than the node has": {requests("3Gi"), "b", "it requests 3Gi of memory, and the whole node has 2Gi"},
		"a resource that the node lacks": {func(s *corev1.PodSpec, _ *corev1.Node) {
			s.Containers[0].Resources.Requests = corev1.ResourceList{"example.com/gpu": resource.MustParse("1")}
		}, "b", "it requests 1 of example.com/gpu, and the whole node has 0"},
		"a node of unknown size": {func(s *corev1.PodSpec, n *corev1.Node) {
			requests("3Gi")(s, n)
			n.Status.Allocatable = nil
		}, "b", ""},
		"a cordon": {func(_ *corev1.PodSpec, n *corev1.Node) { n.Spec.Unschedulable = true }, "b", "cordoned"},
		"a tolerated cordon": {func(s *corev1.PodSpec, n *corev1.Node) {
			n.Spec.Unschedulable = true
			s.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists}}
		}, "b", ""},
		"a taint":                         {taint("reserved"), "b", "taint"},
		"an even spread":                  {spread, "b", ""},
		"an uneven spread":                {spread, "a", "maxSkew 1"},
		"anti-affinity on its own node":   {apart, "b", ""},
		"anti-affinity on a shared node":  {apart, "a", "apart from db-1"},
		"anti-affinity to a Pending peer": {apart, "", ""},
	} {
		var nodes []corev1.Node
		for _, host := range []string{"a", "b"} {
			labels := map[string]string{corev1.LabelHostname: host}
			nodes = append(nodes, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: host, Labels: labels}, Status: corev1.NodeStatus{Allocatable: memory("2Gi")}})
		}
		next := podOn("db-0", "")
		c.change(&next.Spec, &nodes[0])
		rule := RuleAgainstReturn(&next, "a", nodes, []corev1.Pod{podOn("db-0", "a"), podOn("db-1", c.nodeOfOther)})
		require.Contains(t, rule, c.want, name)
		require.Equal(t, c.want == "", rule == "", "%s: %s", name, rule)
	}
}

func TestRuleAgainstReturnWithAnExtendersResource(t *testing.T) {
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
	node.Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1")}
	pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: "a", Containers: make([]corev1.Container, 1)}}
	pod.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"example.com/gpu-memory": resource.MustParse("1")}
	require.Empty(t, RuleAgainstReturn(&pod, "a", []corev1.Node{node}, []corev1.Pod{pod}))
}

func TestRuleAgainstReturnBesideANeighbor(t *testing.T) {
	cpus := func(n string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(n)}
	}
	podWith := func(namespace, n string) corev1.Pod {
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "db-0"},
			Spec:       corev1.PodSpec{NodeName: "a", Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: cpus(n)}}}},
		}
	}
	classes := []schedulingv1.PriorityClass{
		{Name: "low", Value: 1}, {Name: "usual", Value: 2, GlobalDefault: true}, {Name: "high", Value: 9},
		{Name: "polite", Value: 9, PreemptionPolicy: new(corev1.PreemptNever)},
	}
	type pods struct{ next, present, neighbor corev1.Pod }
	for name, c := range map[string]struct {
		change func(*pods)
		stays  bool
	}{
		"too little is left":   {func(*pods) {}, true},
		"just enough is left":  {func(p *pods) { p.next = podWith("shop", "24") }, false},
		"it asks for no more":  {func(p *pods) { p.present = podWith("shop", "30") }, false},
		"a limit alone":        {func(p *pods) { p.next.Spec.Containers[0].Resources = corev1.ResourceRequirements{Limits: cpus("30")} }, true},
		"on another node":      {func(p *pods) { p.neighbor.Spec.NodeName = "b" }, false},
		"the neighbor is done": {func(p *pods) { p.neighbor.Status.Phase = corev1.PodSucceeded }, false},
		"the neighbor stops":   {func(p *pods) { p.neighbor.DeletionTimestamp = new(metav1.Now()) }, false},
		"it preempts":          {func(p *pods) { p.next.Spec.PriorityClassName = "high" }, false},
		"it never preempts":    {func(p *pods) { p.next.Spec.PriorityClassName = "polite" }, true},
		"a lower class":        {func(p *pods) { p.next.Spec.PriorityClassName = "low" }, true},
		"an unknown class":     {func(p *pods) { p.next.Spec.PriorityClassName = "unknown" }, true},
		"it loses its class":   {func(p *pods) { p.present.Spec.Priority = new(int32(9)) }, true},
		"the default class":    {func(p *pods) { p.neighbor.Spec.Priority = new(int32(1)) }, false},
	} {
		p := pods{podWith("shop", "30"), podWith("shop", "1"), podWith("other", "40")}
		p.neighbor.Spec.Priority = new(int32(2))
		c.change(&p)
		node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Status: corev1.NodeStatus{Allocatable: cpus("64")}}
		want := ""
		if c.stays {
			want = "it requests 30 of cpu, and other pods leave 24; move one of those, or request less"
		}
		require.Equal(t, want, RuleAgainstReturn(WithPriority(&p.next, classes), "a", []corev1.Node{node}, []corev1.Pod{p.neighbor, p.present}), name)
	}
}
