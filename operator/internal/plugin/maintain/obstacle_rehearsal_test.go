package maintain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

type drainCase struct {
	build func(*surveyed)
	want  Verdict
	// says is a part of a finding.
	says string
}

// requireDrains checks the forecast for a1, among the nodes a1, b1 and c1.
func requireDrains(t *testing.T, cases map[string]drainCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 b1 c1")
			cluster.notInstalled = true
			c.build(cluster)
			findings := cluster.survey(t).findingsOn([]string{"a1"}, false)
			require.Equal(t, c.want, outcomesOf([]string{"a1"}, findings)[0].Drain, findings)
			require.Contains(t, fmt.Sprint(findings), c.says)
		})
	}
}

func eachOf(pods []corev1.Pod, change func(*corev1.Pod)) {
	for i := range pods {
		change(&pods[i])
	}
}

// addPair adds two pods on a1, of which their PDB lets one be down.
func (c *surveyed) addPair(app string, cpus int64) []corev1.Pod {
	c.addPDB(app, 2, 1)
	return c.addPods(app, cpus, "a1 a1")
}

func makeUnready(pod *corev1.Pod) { pod.Status.Conditions[0].Status = corev1.ConditionFalse }

func TestRehearsal(t *testing.T) {
	full := func(c *surveyed) { c.addPods("filler", 10, "b1 c1") }
	roomForOne := func(c *surveyed) {
		c.addPods("filler", 10, "b1")
		c.addPods("other", 8, "c1")
	}
	strandedBeside := func(pendingCPUs int64) func(*surveyed) {
		return func(c *surveyed) {
			c.notInstalled = false
			full(c)
			c.addPods("web", 6, "a1")
			c.addPods("pending", pendingCPUs, "a1")[0].Spec.NodeName = ""
		}
	}
	sickFirstOfFour := func(c *surveyed) {
		pods := c.addPods("db", 1, "b1 c1 a1 a1")
		eachOf(pods, func(pod *corev1.Pod) { pod.OwnerReferences[0].Kind = "StatefulSet" })
		makeUnready(&pods[0])
		status := &c.addPDB("db", 4, 2).Status
		status.CurrentHealthy = 3
		status.DisruptionsAllowed = 1
	}
	requireDrains(t, map[string]drainCase{
		"another pod may take the room": {func(c *surveyed) {
			roomForOne(c)
			c.addPair("web", 2)
			c.addPods("batch", 2, "a1")
		}, Unknown, "depends on where the scheduler puts other pods"},
		"two PDBs need the same room": {func(c *surveyed) {
			roomForOne(c)
			c.addPair("web", 2)
			c.addPair("api", 2)
		}, Blocks, "another of these PDBs blocks it"},
		"a PDB that is half used up": {func(c *surveyed) {
			full(c)
			c.addPods("web", 2, "a1 a1")
			status := &c.addPDB("web", 3, 2).Status
			status.CurrentHealthy = 2
			status.DisruptionsAllowed = 1
		}, Blocks, "lets only 1 be down"},
		"a successor preempts a pod of the same PDB": {func(c *surveyed) {
			c.addPods("filler", 10, "c1")
			pods := c.addPods("web", 10, "a1 a1 b1")
			pods[2].Spec.Priority = new(int32(-1))
			c.addPDB("web", 3, 1)
		}, Blocks, "insufficient cpu"},
		"a successor preempts its rival": {func(c *surveyed) {
			hostPort := func(pod *corev1.Pod) { pod.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}} }
			eachOf(c.addPair("web", 1), hostPort)
			eachOf(c.addPods("low", 1, "b1 c1"), func(pod *corev1.Pod) {
				hostPort(pod)
				pod.Spec.Priority = new(int32(-1))
			})
		}, Unknown, "may preempt"},
		"a successor without a PDB preempts": {func(c *surveyed) {
			full(c)
			c.addPods("web", 1, "a1")[0].Spec.Priority = new(int32(1))
		}, Unknown, "may preempt pod shop/filler-"},
		"a high priority, and room": {func(c *surveyed) {
			roomForOne(c)
			c.addPods("web", 2, "a1")[0].Spec.Priority = new(int32(1))
		}, Ends, ""},
		"a high priority that never preempts": {func(c *surveyed) {
			full(c)
			spec := &c.addPods("web", 1, "a1")[0].Spec
			spec.Priority = new(int32(1))
			spec.PreemptionPolicy = new(corev1.PreemptNever)
		}, Ends, "down until its node returns"},
		"a Pending pod takes a stranded one's room": {strandedBeside(6), Unknown, "may not either once it is back"},
		"a Pending pod leaves it room":              {strandedBeside(4), Ends, ""},
		"a successor that tolerates the cordon": {func(c *surveyed) {
			full(c)
			eachOf(c.addPair("web", 2), func(pod *corev1.Pod) {
				pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
			})
		}, Ends, "The cordon does not keep pods shop/web-0, shop/web-1 off node a1"},
		"nodes under disk pressure": {func(c *surveyed) {
			c.addPair("web", 2)
			for i := range c.Nodes {
				c.Nodes[i].Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeDiskPressure, Effect: corev1.TaintEffectNoSchedule}}
			}
		}, Blocks, "fit no open node"},
		"an affinity to a pod that cannot move": {func(c *surveyed) {
			c.addVolumes(c.addPods("cache", 1, "a1"), corev1.LabelHostname)
			near := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: selectingApp("cache")}}
			eachOf(c.addPair("web", 1), func(pod *corev1.Pod) {
				pod.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: near}}
			})
		}, Blocks, "pod affinity"},
		"bare pods get no successor": {func(c *surveyed) {
			c.flags = []string{"--force"}
			eachOf(c.addPair("web", 1), func(pod *corev1.Pod) { pod.OwnerReferences = nil })
		}, Blocks, "no controller recreates"},
		"an unready pod may heal elsewhere": {func(c *surveyed) {
			makeUnready(&c.addPair("web", 1)[0])
			c.pdbs[0].Status.CurrentHealthy = 1
			c.pdbs[0].Status.DisruptionsAllowed = 0
		}, Unknown, "Repair the pods that are not Ready"},
		"a shared ReadWriteOnce volume": {func(c *surveyed) {
			pods := c.addPair("web", 1)
			c.addVolumes(pods[:1], corev1.LabelTopologyZone)
			c.volumes[0].Spec.NodeAffinity = nil
			c.volumes[0].Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
			pods[1].Spec.Volumes = pods[0].Spec.Volumes
		}, Unknown, "ReadWriteOnce"},
		"pinned pods under a team's PDB": {func(c *surveyed) { c.addVolumes(c.addPair("osd", 1), corev1.LabelHostname) }, Blocks, "never becomes empty"},
		"an operator may replace its PDB": {func(c *surveyed) {
			c.addVolumes(c.addPair("osd", 1), corev1.LabelHostname)
			c.pdbs[0].OwnerReferences = []metav1.OwnerReference{{APIVersion: "ceph.rook.io/v1", Kind: "CephCluster", Name: "ceph"}}
		}, Unknown, "unless the operator of CephCluster ceph changes it"},
		"an operator has two PDBs for a moment": {func(c *surveyed) {
			c.addPair("osd", 1)
			c.addPDB("osd", 2, 0).OwnerReferences = []metav1.OwnerReference{{APIVersion: "ceph.rook.io/v1", Kind: "CephCluster", Name: "ceph"}}
		}, Unknown, "CephCluster"},
		"a Job with a closed PDB": {func(c *surveyed) {
			pod := &c.addPods("backup", 1, "a1")[0]
			pod.OwnerReferences[0].Kind = "Job"
			pod.Spec.RestartPolicy = corev1.RestartPolicyNever
			c.addPDB("backup", 1, 0)
		}, Unknown, "ends when pod shop/backup-0 has finished"},
		"a StatefulSet behind an unready pod": {sickFirstOfFour, Blocks, "while an earlier pod is not Ready"},
		"the same with Parallel": {func(c *surveyed) {
			sickFirstOfFour(c)
			c.statefulSets = []appsv1.StatefulSet{{ObjectMeta: metav1.ObjectMeta{UID: "db"}, Spec: appsv1.StatefulSetSpec{PodManagementPolicy: appsv1.ParallelPodManagement}}}
		}, Ends, ""},
	})
}

// A Pending pod must run near the cache, and has its disk on b1. The cache can only move there, and so can the pair.
func TestRehearsalOfAPendingPodThatFollowsAMovedOne(t *testing.T) {
	follower := func(cpus int64) func(*surveyed) {
		return func(c *surveyed) {
			c.Nodes[2].Spec.Unschedulable = true
			c.addPods("cache", 1, "a1")
			c.addPair("web", 3)
			pending := c.addPods("follower", cpus, "b1")
			c.addVolumes(pending, corev1.LabelHostname)
			near := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelTopologyZone, LabelSelector: selectingApp("cache")}}
			pending[0].Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: near}}
			pending[0].Spec.NodeName = ""
			pending[0].Status = corev1.PodStatus{Phase: corev1.PodPending}
		}
	}
	requireDrains(t, map[string]drainCase{
		"it may take the room": {follower(8), Unknown, "depends on where the scheduler puts other pods"},
		"it leaves room":       {follower(1), Ends, ""},
	})
}

// addDatabase adds a primary on the first of the nodes, a replica on each other one, and the primary's PDB.
func (c *surveyed) addDatabase(ofCluster map[string]string, roleLabel, primary, nodes string) []corev1.Pod {
	pods := c.addPods("db", 2, nodes)
	for i := range pods {
		pods[i].Labels = withLabel(ofCluster, roleLabel, "replica")
	}
	pods[0].Labels[roleLabel] = primary
	c.addRolePDB("db-primary", pods[0].Labels, 1)
	return pods
}

func withLabel(labels map[string]string, key, value string) map[string]string {
	with := map[string]string{key: value}
	for k, v := range labels {
		with[k] = v
	}
	return with
}

func (c *surveyed) addRolePDB(name string, selector map[string]string, pods int32) *policyv1.PodDisruptionBudget {
	b := c.addPDB(name, pods, pods-1)
	b.Spec = policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: selector}, MinAvailable: new(intstr.FromInt(1))}
	return b
}

func TestRehearsalOfPrimaries(t *testing.T) {
	cnpg := func(nodes string, onLocalDisks bool, cordoned ...int) func(*surveyed) {
		return func(c *surveyed) {
			pods := c.addDatabase(map[string]string{"cnpg.io/cluster": "db"}, "cnpg.io/instanceRole", "primary", nodes)
			if len(pods) == 3 {
				c.addRolePDB("db", pods[1].Labels, 2)
			}
			c.pinAndCordon(pods, onLocalDisks, cordoned)
		}
	}
	zalando := func(nodes string, onLocalDisks bool, cordoned ...int) func(*surveyed) {
		return func(c *surveyed) {
			pods := c.addDatabase(map[string]string{"application": "spilo", "cluster-name": "db"}, "spilo-role", "master", nodes)
			c.pinAndCordon(pods, onLocalDisks, cordoned)
		}
	}
	withTeamPDB := func(database func(*surveyed), key string) func(*surveyed) {
		return func(c *surveyed) {
			database(c)
			c.addRolePDB("team", map[string]string{key: "db"}, 2)
		}
	}
	requireDrains(t, map[string]drainCase{
		"CloudNativePG/a team's PDB too":                 {withTeamPDB(cnpg("a1 b1", false), "cnpg.io/cluster"), Blocks, "Delete PDB team"},
		"Zalando/a team's PDB too":                       {withTeamPDB(zalando("a1 b1", false), "cluster-name"), Blocks, "both select pod shop/db-0"},
		"CloudNativePG/a pair":                           {cnpg("a1 b1", true), Ends, "has switched over"},
		"CloudNativePG/one instance":                     {cnpg("a1", false), Blocks, "Cluster shop/db"},
		"CloudNativePG/the replica's node is cordoned":   {cnpg("a1 b1", false, 1), Blocks, "Uncordon the node of a replica"},
		"CloudNativePG/a pair on one node":               {cnpg("a1 a1", false), Ends, ""},
		"CloudNativePG/a pair on one node's disks":       {cnpg("a1 a1", true), Blocks, "volumes keep pod shop/db-1 there"},
		"CloudNativePG/the former primary is needed":     {cnpg("a1 a1 b1", true), Blocks, "volumes keep pod shop/db-1 there"},
		"Zalando/one instance":                           {zalando("a1", true), Ends, "deletes the only instance"},
		"Zalando/the replica leaves a cordoned node":     {zalando("a1 b1", false, 1), Ends, ""},
		"Zalando/the replica cannot leave":               {zalando("a1 b1", true, 1), Blocks, "shop/db-1"},
		"Zalando/it may pick a replica that cannot move": {zalando("a1 b1 c1", true, 1), Unknown, "shop/db-1"},
		"Zalando/the node was cordoned before":           {zalando("a1 b1", false, 0), Unknown, "uncordon it before the drain"},
	})
}

func (c *surveyed) pinAndCordon(pods []corev1.Pod, onLocalDisks bool, cordoned []int) {
	if onLocalDisks {
		c.addVolumes(pods, corev1.LabelHostname)
	}
	for _, i := range cordoned {
		c.Nodes[i].Spec.Unschedulable = true
	}
}

func TestPodsThatDoNotStop(t *testing.T) {
	pod := func(finalizers string, terminatingFor time.Duration, flags ...string) func(*surveyed) {
		return func(c *surveyed) {
			c.flags = flags
			pod := &c.addPods("web", 1, "a1")[0]
			pod.Finalizers = strings.Fields(finalizers)
			if terminatingFor > 0 {
				pod.DeletionTimestamp = new(metav1.NewTime(c.Now.Add(-terminatingFor)))
			}
		}
	}
	nodeIs := func(status corev1.ConditionStatus, nodes string) func(*surveyed) {
		return func(c *surveyed) {
			c.addPods("web", 1, nodes)
			c.Nodes[0].Status.Conditions[0].Status = status
		}
	}
	requireDrains(t, map[string]drainCase{
		"a finalizer":              {pod("example.com/f", 0), Unknown, "example.com/f"},
		"the finalizer of a Job":   {pod(batchv1.JobTrackingFinalizer, 0), Ends, ""},
		"a pod that is stopping":   {pod("", time.Second), Ends, ""},
		"a pod that is stuck":      {pod("example.com/f", time.Hour), Blocks, "stays Terminating"},
		"a drain that skips it":    {pod("", time.Hour, "--skip-wait-for-delete-timeout=60"), Ends, ""},
		"an unreachable node":      {nodeIs(corev1.ConditionUnknown, "a1"), Blocks, "kubelet does not answer"},
		"an unreachable empty one": {nodeIs(corev1.ConditionUnknown, ""), Ends, "no pods to drain"},
		"a node that is not Ready": {nodeIs(corev1.ConditionFalse, "a1"), Unknown, "not Ready"},
	})
}

func TestOwnerOf(t *testing.T) {
	for want, change := range map[string]func(*corev1.Pod){
		"Deployment shop/web": func(pod *corev1.Pod) {
			pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5d8f"
			pod.OwnerReferences[0].Name = "web-5d8f"
		},
		"ReplicaSet shop/web": func(*corev1.Pod) {},
		"Pod shop/web-0":      func(pod *corev1.Pod) { pod.OwnerReferences = nil },
		"Kafka shop/messaging": func(pod *corev1.Pod) {
			pod.Labels["strimzi.io/cluster"] = "messaging"
			pod.OwnerReferences[0].Kind = "StrimziPodSet"
		},
	} {
		c := surveyedNodes("a1")
		change(&c.addPods("web", 1, "a1")[0])
		require.Equal(t, want, ownerOf(c.survey(t).on["a1"][0]))
	}
}

func TestRoomFindingsInOrder(t *testing.T) {
	t.Run("a node that needs another to go first is unknown", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3")
		c.addPair("web", 4)
		c.addPods("small", 1, "a2 a2 a2 a2 a2 a2 a2")
		c.addPods("filler", 7, "a3")
		findings := c.survey(t).roomFindings([]string{"a1", "a2"}, false)
		require.Equal(t, []nodeForecast{{"a1", Unknown}, {"a2", Ends}}, outcomesOf([]string{"a1", "a2"}, findings))
	})
	t.Run("a node that is left out makes no room", func(t *testing.T) {
		c := surveyedNodes("a1 a2 a3")
		c.addPair("web", 4)
		withEmptyDir(&c.addPods("small", 1, "a2 a2 a2 a2 a2 a2 a2")[0])
		c.addPods("filler", 7, "a3")
		findings := c.survey(t).roomFindings([]string{"a1", "a2"}, false)
		require.True(t, slices.ContainsFunc(findings, func(f finding) bool { return f.Node == "a1" && f.Blocks }), findings)
	})
}

func TestASickPodMayRecoverByItsDrain(t *testing.T) {
	verdictFor := func(nodes ...string) Verdict {
		c := surveyedNodes("a1 a2 a3")
		makeUnready(&c.addPods("web", 6, "a1 a2 a3")[2]) // each pod can only return to its node
		status := &c.addPDB("web", 3, 1).Status
		status.CurrentHealthy = 2
		status.DisruptionsAllowed = 0
		return verdictOf(c.survey(t).roomFindings(nodes, false))
	}
	require.Equal(t, Unknown, verdictFor("a1", "a2", "a3"))
	require.Equal(t, Unknown, verdictFor("a3", "a2", "a1"))
	require.Equal(t, Blocks, verdictFor("a1", "a2"), "nothing restarts the sick pod")
}

func TestMergeOutlooks(t *testing.T) {
	doubt := []finding{unknownFinding("It may never become empty.")}
	require.Equal(t, Unknown, verdictOf(mergeOutlooks(nil, doubt)), "a doubt that only the earlier drains cause")
	require.Len(t, mergeOutlooks(doubt, doubt), 1)
	require.Empty(t, mergeOutlooks(nil, []finding{noteFinding("It is held at first.")}))
}
