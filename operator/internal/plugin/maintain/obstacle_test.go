package maintain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/nodestate"
)

func TestDrainRefusals(t *testing.T) {
	bare := func(pod *corev1.Pod) { pod.OwnerReferences = nil }
	ofDaemonSetNamed := func(name string) func(*corev1.Pod) {
		return func(pod *corev1.Pod) {
			withEmptyDir(pod)
			pod.OwnerReferences[0].Kind, pod.OwnerReferences[0].Name = "DaemonSet", name
		}
	}
	const emptyDir = "refuses node a1, because of an emptyDir in pod shop/web-0. If that data may be lost, add --drain-flag=--delete-emptydir-data."
	for name, c := range map[string]struct {
		change      func(*corev1.Pod)
		flags, want string
	}{
		"a plain pod":                 {func(*corev1.Pod) {}, "", ""},
		"an emptyDir":                 {withEmptyDir, "--force", emptyDir},
		"an emptyDir with its flag":   {withEmptyDir, "--timeout 5m -v=2 --delete-emptydir-data", ""},
		"the last flag counts":        {withEmptyDir, "--delete-emptydir-data --delete-emptydir-data=false", emptyDir},
		"a pod that is not selected":  {withEmptyDir, "--pod-selector app!=web", ""},
		"no controller":               {bare, "", "no controller would recreate pod shop/web-0"},
		"no controller, with --force": {bare, "--force", ""},
		"a DaemonSet":                 {ofDaemonSetNamed("agent"), "", ""},
		"a DaemonSet, not ignored":    {ofDaemonSetNamed("agent"), "--ignore-daemonsets=false", "a DaemonSet manages pod shop/web-0"},
		"a deleted DaemonSet":         {ofDaemonSetNamed("old"), "", "the DaemonSet of pod shop/web-0 no longer exists"},
		"a deleted DaemonSet, forced": {ofDaemonSetNamed("old"), "--force", emptyDir},
		"another group's DaemonSet": {func(pod *corev1.Pod) {
			ofDaemonSetNamed("agent")(pod)
			pod.OwnerReferences[0].APIVersion = "apps.kruise.io/v1alpha1"
		}, "", emptyDir},
		"a mirror pod": {func(pod *corev1.Pod) {
			bare(pod)
			pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: ""}
		}, "", ""},
		"a pod that has ended": {func(pod *corev1.Pod) {
			bare(pod)
			pod.Status.Phase = corev1.PodSucceeded
		}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 a2")
			cluster.flags = strings.Fields(c.flags)
			cluster.daemonSets = []appsv1.DaemonSet{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "agent"}}}
			c.change(&cluster.addPods("web", 1, "a1")[0])
			requireFinding(t, c.want, cluster.survey(t).obstaclesOn("a1"))
			require.Empty(t, cluster.survey(t).obstaclesOn("a2"))
		})
	}
	t.Run("Assent's pods are gone before the drain", func(t *testing.T) {
		cluster := surveyedNodes("a1 a2")
		withEmptyDir(&cluster.addSet("db", 1, "a1")[0])
		require.Empty(t, cluster.survey(t).obstaclesOn("a1"))
	})
	t.Run("bad flags", func(t *testing.T) {
		_, err := parseDrainFlags([]string{"--force=maybe"})
		require.ErrorContains(t, err, "--drain-flag")
		_, err = parseDrainFlags([]string{"--dry-run"})
		require.ErrorContains(t, err, "with its pods")
		_, err = parseDrainFlags([]string{"--pod-selector=a b"})
		require.ErrorContains(t, err, "--drain-flag=--pod-selector")
	})
}

func TestClosedPDBs(t *testing.T) {
	unready := func(c *surveyed, pod int, since time.Duration) {
		c.Pods[pod].Status.Conditions[0] = corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(c.Now.Add(-since))}
		c.pdbs[0].Status.CurrentHealthy--
		c.pdbs[0].Status.DisruptionsAllowed = 0
	}
	strict := func(c *surveyed) {
		c.pdbs = nil
		c.addPDB("web", 2, 0)
	}
	for name, c := range map[string]struct {
		change func(*surveyed)
		want   string
	}{
		"one may go":          {func(*surveyed) {}, ""},
		"none may ever go":    {strict, "PDB shop/web never allows an eviction: it needs 2 of 2 pods"},
		"two PDBs":            {func(c *surveyed) { c.addPDB("web", 2, 1).Name = "all" }, "PDBs all and web both select pod shop/web-0"},
		"another namespace's": {func(c *surveyed) { c.addPDB("web", 2, 0).Namespace = "other" }, ""},
		"a pod is starting":   {func(c *surveyed) { unready(c, 1, time.Minute) }, ""},
		"a pod is sick":       {func(c *surveyed) { unready(c, 1, time.Hour) }, "PDB shop/web allows no eviction now: it needs 1 healthy pods and has 1"},
		"the sick pod itself": {func(c *surveyed) { unready(c, 0, time.Hour) }, ""},
		"not counted yet": {func(c *surveyed) {
			strict(c)
			c.pdbs[0].Spec.MinAvailable = new(intstr.FromInt(1))
			c.pdbs[0].Generation = 1
		}, ""},
		"without evictions": {func(c *surveyed) {
			strict(c)
			c.flags = []string{"--disable-eviction"}
		}, ""},
		"AlwaysAllow": {func(c *surveyed) {
			strict(c)
			unready(c, 0, time.Hour)
			c.pdbs[0].Spec.UnhealthyPodEvictionPolicy = new(policyv1.AlwaysAllow)
		}, ""},
		"pods without a scale": {func(c *surveyed) {
			c.pdbs[0].Generation = 1
			c.pdbs[0].Status = policyv1.PodDisruptionBudgetStatus{Conditions: []metav1.Condition{
				{Type: policyv1.DisruptionAllowedCondition, Reason: policyv1.SyncFailedReason, Message: "no scale"},
			}}
		}, "Kubernetes cannot count its pods (no scale)"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 a2")
			cluster.addPods("web", 1, "a1 a2")
			cluster.addPDB("web", 2, 1)
			c.change(cluster)
			requireFinding(t, c.want, cluster.survey(t).obstaclesOn("a1"))
		})
	}
}

// Two pods of web are on a1, and their PDB lets one be down. So at least one needs a place on b1.
func TestRoomForUnguardedPods(t *testing.T) {
	const (
		noCPU  = "Node a1 never becomes empty, because no other node can take pods shop/web-0, shop/web-1 (insufficient cpu), and PDB shop/web lets only 1 be down."
		noFit  = "fit no open node"
		noRule = "rules out the open nodes"
	)
	fill := func(c *surveyed) *corev1.Pod { return &c.addPods("filler", 9, "b1")[0] }
	both := func(change func(*corev1.PodSpec)) func(*surveyed) {
		return func(c *surveyed) {
			change(&c.Pods[0].Spec)
			change(&c.Pods[1].Spec)
		}
	}
	then := func(changes ...func(*surveyed)) func(*surveyed) {
		return func(c *surveyed) {
			for _, change := range changes {
				change(c)
			}
		}
	}
	full := func(c *surveyed) { fill(c) }
	taint := func(c *surveyed) {
		c.Nodes[1].Spec.Taints = []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}
	}
	cordon := func(c *surveyed) { c.Nodes[1].Spec.Unschedulable = true }
	avoiding := func(app string) *corev1.Affinity {
		return &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
			{TopologyKey: corev1.LabelHostname, LabelSelector: selectingApp(app)},
		}}}
	}
	spread := func(policy corev1.NodeInclusionPolicy, others string) func(*surveyed) {
		addOthers := func(c *surveyed) { eachOf(c.addPods("web", 1, others), func(pod *corev1.Pod) { pod.Name += "-b" }) }
		return then(addOthers, both(func(s *corev1.PodSpec) {
			s.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
				MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selectingApp("web"), NodeTaintsPolicy: &policy,
			}}
		}))
	}
	hostPort := func(s *corev1.PodSpec) { s.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}} }
	for name, c := range map[string]struct {
		change func(*surveyed)
		want   string
	}{
		"room for both":              {then(), ""},
		"room for one":               {func(c *surveyed) { c.addPods("filler", 8, "b1") }, ""},
		"the node is 90% full":       {full, noCPU},
		"without a PDB they wait":    {then(full, func(c *surveyed) { c.pdbs = nil }), ""},
		"a pod that has ended":       {func(c *surveyed) { fill(c).Status.Phase = corev1.PodFailed }, ""},
		"a placeholder gives way":    {func(c *surveyed) { fill(c).Spec.Priority = new(int32(-10)) }, ""},
		"cluster-autoscaler":         {then(full, func(c *surveyed) { c.hasClusterAutoscaler = true }), "note: until the autoscaler adds a node"},
		"Karpenter":                  {then(full, func(c *surveyed) { c.Nodes[0].Labels["karpenter.sh/nodepool"] = "db" }), "note: until the autoscaler adds a node"},
		"a successor is too late":    {then(full, func(c *surveyed) { c.replaces = true }), noCPU},
		"too many pods":              {func(c *surveyed) { c.Nodes[1].Status.Allocatable[corev1.ResourcePods] = resource.MustParse("0") }, "insufficient pods"},
		"a node selector":            {both(func(s *corev1.PodSpec) { s.NodeSelector = map[string]string{corev1.LabelTopologyZone: "a"} }), noFit},
		"a taint":                    {taint, noFit},
		"a tolerated taint":          {then(taint, both(func(s *corev1.PodSpec) { s.Tolerations = []corev1.Toleration{{Key: "gpu"}} })), ""},
		"somebody else's cordon":     {cordon, noFit},
		"zonal volumes":              {func(c *surveyed) { c.addVolumes(c.Pods, corev1.LabelTopologyZone) }, noFit},
		"local volumes":              {func(c *surveyed) { c.addVolumes(c.Pods, corev1.LabelHostname) }, "volumes keep pods shop/web-0, shop/web-1 there"},
		"one local volume":           {func(c *surveyed) { c.addVolumes(c.Pods[:1], corev1.LabelHostname) }, "note: it is possible that volumes keep pod shop/web-0 there"},
		"their anti-affinity":        {then(func(c *surveyed) { c.addPods("x", 1, "b1") }, both(func(s *corev1.PodSpec) { s.Affinity = avoiding("x") })), noRule},
		"another's anti-affinity":    {func(c *surveyed) { c.addPods("x", 1, "b1")[0].Spec.Affinity = avoiding("web") }, noRule},
		"a host port":                {then(both(hostPort), func(c *surveyed) { hostPort(&c.addPods("x", 1, "b1")[0].Spec) }), noRule},
		"a spread":                   {spread(corev1.NodeInclusionPolicyIgnore, "b1 b1"), noRule},
		"a spread with room for one": {spread(corev1.NodeInclusionPolicyIgnore, "b1"), ""},
		"a spread over open nodes":   {spread(corev1.NodeInclusionPolicyHonor, "b1 b1"), ""},
		"a node of this upgrade returns": {then(cordon, func(c *surveyed) {
			c.Nodes[1].Annotations = map[string]string{v1alpha1.AnnotationMaintain: "{}", v1alpha1.AnnotationMaintenance: nodestate.Temporary}
		}), ""},
		"volumes that cannot be read": {func(c *surveyed) {
			c.addVolumes(c.Pods, corev1.LabelHostname)
			c.volumes, c.volumesUnknown = nil, true
		}, "note: ask for the ClusterRole assent-forecast, which may list PersistentVolumes"},
		"one pod a node waits for its node": {func(c *surveyed) {
			c.Pods[1].Spec.NodeName = "b1"
			both(func(s *corev1.PodSpec) { s.Affinity = avoiding("web") })(c)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 b1")
			cluster.addPods("web", 2, "a1 a1")
			cluster.addPDB("web", 2, 1)
			c.change(cluster)
			requireFinding(t, c.want, cluster.survey(t).obstaclesOn("a1"))
		})
	}
}

func TestRoomForGuardedPods(t *testing.T) {
	full := func(nodes string) *surveyed {
		c := surveyedNodes("a1 b1")
		c.addSet("db", 2, nodes)
		c.addPods("filler", 9, "b1")
		return c
	}
	t.Run("more than the cap", func(t *testing.T) {
		requireFinding(t, "(insufficient cpu), and maxUnavailable of set shop/db is 1", full("a1 a1").survey(t).obstaclesOn("a1"))
	})
	t.Run("one waits for its node", func(t *testing.T) {
		require.Empty(t, full("a1").survey(t).obstaclesOn("a1"))
	})
	t.Run("a swap needs room first", func(t *testing.T) {
		c := full("a1")
		c.replaces = true
		requireFinding(t, "set shop/db starts a replacement before a pod leaves", c.survey(t).obstaclesOn("a1"))
	})
	t.Run("the operator answers for local disks", func(t *testing.T) {
		c := full("a1 a1")
		c.StatefulPods[0].Status.NodeBound, c.StatefulPods[1].Status.NodeBound = true, true
		require.Empty(t, c.survey(t).obstaclesOn("a1"))
	})
	t.Run("a node that an earlier move avoided", func(t *testing.T) {
		c := surveyedNodes("a1 b1")
		notB1 := corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{{Key: "metadata.name", Operator: corev1.NodeSelectorOpNotIn, Values: []string{"b1"}}}}
		required := &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{notB1}}
		pods := c.addSet("db", 2, "a1 a1")
		for i := range pods {
			pods[i].Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
		}
		require.Empty(t, c.survey(t).obstaclesOn("a1"))
	})
}

func TestRoomFindings(t *testing.T) {
	t.Run("a node that has returned has room", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3")
		c.addPods("web", 4, "a1 a1")
		c.addPDB("web", 2, 1)
		c.addPods("small", 1, "a2 a2 a2 a2 a2 a2 a2")
		c.addPods("filler", 7, "a3")
		require.NotEmpty(t, c.survey(t).obstaclesOn("a1"))
		for _, f := range c.survey(t).roomFindings([]string{"a1", "a2"}, false) {
			require.False(t, f.Blocks, f.Message)
		}
	})
	t.Run("all nodes are 90% full", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3")
		c.addSet("db", 3, "a1 a1 a2")
		c.addPods("filler", 3, "a1 a2 a2 a3 a3 a3")
		findings := c.survey(t).roomFindings([]string{"a1", "a2", "a3"}, false)
		require.Len(t, findings, 2)
		requireFinding(t, "Node a1 never becomes empty", findings[:1])
		requireFinding(t, "note: Such a pod is down until its node returns", findings[1:])
	})
}

func TestLostDisks(t *testing.T) {
	guarded := func(key string) func(*surveyed) {
		return func(c *surveyed) {
			pods := c.addSet("db", 1, "a1 a3")
			c.addVolumes(pods, key)
			pods[0].Labels = map[string]string{v1alpha1.LabelGuard: "true", v1alpha1.LabelSet: "db"}
			c.Sets[0].Spec.Guards = &v1alpha1.Guards{Kind: "StatefulSet"}
			c.StatefulPods[0].Spec.Guarded = true
			c.StatefulPods[0].Status.NodeBound = true
		}
	}
	for name, c := range map[string]struct {
		replaces bool
		build    func(*surveyed)
		want     string
	}{
		"a reboot":     {false, func(c *surveyed) { c.addVolumes(c.addPods("web", 1, "a1"), corev1.LabelHostname) }, ""},
		"a zonal disk": {true, func(c *surveyed) { c.addVolumes(c.addPods("web", 1, "a1"), corev1.LabelTopologyZone) }, ""},
		"another node": {true, func(c *surveyed) { c.addVolumes(c.addPods("web", 1, "a2"), corev1.LabelHostname) }, ""},
		"an unguarded pod": {true, func(c *surveyed) { c.addVolumes(c.addPods("web", 1, "a1"), corev1.LabelHostname) },
			"Replacing node a1 loses the data of PVC shop/data-web-0. Pod shop/web-0 then stays Pending"},
		"a LiStatefulSet": {true, func(c *surveyed) {
			c.addVolumes(c.addSet("db", 1, "a1 a3"), corev1.LabelHostname)
			c.StatefulPods[0].Spec.Claims = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
		}, "note: A swap replaces pod shop/db-0"},
		"a LiStatefulSet's only pod": {true, func(c *surveyed) {
			c.addVolumes(c.addSet("db", 1, "a1"), corev1.LabelHostname)
			c.StatefulPods[0].Spec.Claims = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
		}, "Pod shop/db-0 has the only copy"},
		"a guarded pod":                         {true, guarded(corev1.LabelHostname), "Pod shop/db-0 would stay Pending."},
		"a guarded pod on its zone's only node": {true, guarded(corev1.LabelTopologyZone), ""},
		"a guarded pod with consent": {true, func(c *surveyed) {
			guarded(corev1.LabelHostname)(c)
			c.consentToRebuild()
		}, "note: Pod shop/db-0 is rebuilt on another node"},
		"no pod": {true, func(c *surveyed) {
			c.addVolumes(c.addPods("web", 1, "a1"), corev1.LabelHostname)
			c.Pods = nil
		}, "PVC shop/data-web-0. No pod uses it now"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 a2 a3")
			cluster.replaces = c.replaces
			c.build(cluster)
			requireFinding(t, c.want, cluster.survey(t).lostDisksOn("a1"))
		})
	}
	t.Run("a rebuild needs another node", func(t *testing.T) {
		for nodes, want := range map[string]string{"a1": "replaced only after pod shop/db-0 is rebuilt", "a1 a2": ""} {
			cluster := surveyedNodes(nodes)
			cluster.replaces = true
			guarded(corev1.LabelHostname)(cluster)
			cluster.consentToRebuild()
			requireFinding(t, want, cluster.survey(t).roomFindings([]string{"a1"}, false))
		}
	})
	t.Run("a deleted Node", func(t *testing.T) {
		cluster := surveyedNodes("a2")
		cluster.replaces = true
		cluster.addVolumes(cluster.addPods("web", 1, "a1"), corev1.LabelHostname)
		require.Empty(t, cluster.survey(t).obstaclesOn("a1"))
	})
	t.Run("the run leaves the node out", func(t *testing.T) {
		cluster := surveyedNodes("a1 a2")
		cluster.replaces = true
		cluster.addVolumes(cluster.addPods("web", 1, "a1"), corev1.LabelHostname)
		requireFinding(t, "loses the data of PVC shop/data-web-0", cluster.survey(t).obstaclesOn("a1"))
		cluster.volumes, cluster.volumesUnknown = nil, true
		requireFinding(t, "may lose local disks", cluster.survey(t).obstaclesOn("a1"))
	})
}

func TestPicker(t *testing.T) {
	all := strings.Fields("a1 a2 a3 a4")
	t.Run("unguarded local disks keep nodes apart", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3 a4")
		c.addVolumes(c.addPods("web", 1, "a1 a2"), corev1.LabelHostname)
		c.addPDB("web", 2, 1)
		require.Equal(t, "[[a1 a3] [a2 a4]]", fmt.Sprint(c.survey(t).newPicker().Waves(all, 3)))
	})
	t.Run("a workload without a PDB keeps a pod", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3 a4")
		c.addPods("web", 1, "a1 a2")
		c.addPods("single", 1, "a3")
		require.Equal(t, "[[a1 a3] [a2 a4]]", fmt.Sprint(c.survey(t).newPicker().Waves(all, 3)))
		c.addPDB("web", 2, 1)
		require.Equal(t, "[[a1 a2] [a3 a4]]", fmt.Sprint(c.survey(t).newPicker().Waves(all, 3)))
	})
	t.Run("half of the selected nodes", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3 b1 b2 b3 b4 b5")
		c.selector = labels.SelectorFromSet(labels.Set{corev1.LabelTopologyZone: "a"})
		require.Equal(t, "[[a1] [a2] [a3]]", fmt.Sprint(c.survey(t).newPicker().Waves(all, 10)))
	})
	t.Run("the Job's own node", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3 a4")
		job := &c.addPods("job", 1, "a1")[0]
		job.Labels["app.kubernetes.io/name"] = jobName
		require.Equal(t, "[[a2 a3] [a4] [a1]]", fmt.Sprint(c.survey(t).newPicker().Waves(all, 3)))
		require.Empty(t, c.survey(t).obstaclesOn("a1"))
		job.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "a1"}
		requireFinding(t, "maintain itself runs there", c.survey(t).obstaclesOn("a1"))
	})
}

func TestRequestsOf(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{
		InitContainers: []corev1.Container{{Resources: requestingCPUs(1), RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}, {Resources: requestingCPUs(2)}},
		Containers:     []corev1.Container{{Resources: requestingCPUs(3)}},
	}}
	require.Equal(t, nodefit.Resources{corev1.ResourceCPU: 4000, corev1.ResourcePods: 1}, nodefit.RequestsOf(pod), "the sidecar runs beside the container")
	pod.Spec.InitContainers[1].Resources = requestingCPUs(5)
	require.Equal(t, int64(6000), nodefit.RequestsOf(pod)[corev1.ResourceCPU], "and beside the init container")
	pod.Spec.Resources, pod.Spec.Overhead = new(requestingCPUs(8)), requestingCPUs(1).Requests
	require.Equal(t, int64(9000), nodefit.RequestsOf(pod)[corev1.ResourceCPU], "the pod's own requests, and its overhead")
}

// upgrade reads the cluster from a client that may not list PersistentVolumes, unless the cluster has some.
func (c *surveyed) upgrade(t *testing.T) *Upgrade {
	scheme := runtime.NewScheme()
	require.NoError(t, errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	list := func(ctx context.Context, from client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
		_, ofVolumes := list.(*corev1.PersistentVolumeList)
		if ofVolumes && len(c.volumes) == 0 {
			return apierrors.NewForbidden(corev1.Resource("persistentvolumes"), "", errors.New("no rights"))
		}
		return from.List(ctx, list, options...)
	}
	cluster := withEventIndexes(fake.NewClientBuilder().WithScheme(scheme)).WithInterceptorFuncs(interceptor.Funcs{List: list}).WithLists(
		&corev1.NodeList{Items: c.Nodes}, &corev1.PodList{Items: c.Pods}, &policyv1.PodDisruptionBudgetList{Items: c.pdbs}, &corev1.PersistentVolumeList{Items: c.volumes},
	).Build()
	return &Upgrade{
		Client: cluster, Clock: clocktesting.NewFakeClock(c.Now), Selector: c.selector, MaxNodes: intstr.FromInt(2), Deadline: time.Hour, DrainFlags: c.flags, Replaces: c.replaces,
		ReadRoles: func(context.Context, []*v1alpha1.LiStatefulSet) []Roles { return nil },
	}
}

func TestObstacles(t *testing.T) {
	c := surveyedNodes("a1 a2")
	withEmptyDir(&c.addPods("web", 1, "a1")[0])
	sentences, err := c.upgrade(t).Obstacles(t.Context(), "a1")
	require.NoError(t, err)
	require.Len(t, sentences, 1)
	require.Contains(t, sentences[0], "emptyDir in pod shop/web-0")

	c.flags = []string{"--delete-emptydir-data"}
	for _, node := range []string{"a1", "gone"} {
		sentences, err = c.upgrade(t).Obstacles(t.Context(), node)
		require.NoError(t, err)
		require.Empty(t, sentences)
	}
}

func TestObstaclesReuseOnlyARecentAllClear(t *testing.T) {
	c := surveyedNodes("a1 a2")
	u := c.upgrade(t)
	obstacles := func() []string {
		sentences, err := u.Obstacles(t.Context(), "a1")
		require.NoError(t, err)
		return sentences
	}
	require.Empty(t, obstacles())
	pod := &c.addPods("web", 1, "a1")[0]
	withEmptyDir(pod)
	require.NoError(t, u.Client.Create(t.Context(), pod))
	require.Empty(t, obstacles())
	u.Clock = clocktesting.NewFakeClock(c.Now.Add(surveyMaxAge))
	require.NotEmpty(t, obstacles())
	require.NoError(t, u.Client.Delete(t.Context(), pod))
	require.Empty(t, obstacles())
}

// consentToRebuild is for the first set, whose first pod has a local disk.
func (c *surveyed) consentToRebuild() {
	c.Sets[0].Spec.Disruption = &v1alpha1.Disruption{LostDisk: v1alpha1.LostDiskRebuild}
	c.Sets[0].Spec.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
	c.StatefulPods[0].Spec.Claims, c.StatefulPods[0].Status.NodeLocal = c.Sets[0].Spec.VolumeClaimTemplates, true
}
