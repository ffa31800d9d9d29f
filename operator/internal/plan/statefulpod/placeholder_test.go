package statefulpod

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/api/v1alpha1"
)

const demanding = `{"metadata": {"labels": {"app": "db"}}, "spec": {
	"priorityClassName": "high", "schedulerName": "mine", "nodeSelector": {"disk": "fast"},
	"tolerations": [{"key": "db", "operator": "Exists"}],
	"containers": [{"name": "main", "image": "registry.example.com:5000/db:1", "command": ["db"], "env": [{"name": "A", "value": "b"}],
		"resources": {"requests": {"cpu": "2"}}, "ports": [{"containerPort": 7000, "hostPort": 7000}], "volumeMounts": [{"name": "data", "mountPath": "/data"}]}],
	"initContainers": [{"name": "side", "image": "registry.example.com/side@sha256:aa", "restartPolicy": "Always", "resources": {"requests": {"cpu": "1"}}}],
	"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
		{"topologyKey": "topology.kubernetes.io/zone", "labelSelector": {"matchLabels": {"app": "db"}}}]}},
	"topologySpreadConstraints": [
		{"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "db"}}, "matchLabelKeys": ["assent.dev/revision"]},
		{"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {"matchLabels": {"app": "db"}}}]
}}`

func placeholder(t *testing.T, volumes ...corev1.PersistentVolume) (next, asks *corev1.Pod) {
	t.Helper()
	l := statefulPod().claims("data")
	l.StatefulPod.Spec.AvoidNodes = []string{"n1"}
	l.Revision.Spec.Template.Raw = []byte(demanding)
	next, _, err := ToPod(l.StatefulPod, l.Revision)
	require.NoError(t, err)
	asks, err = ToPlaceholder(l.StatefulPod, l.Revision, volumes)
	require.NoError(t, err)
	return next, asks
}

func TestAPlaceholderNeedsTheSameOfANodeAndNeverRuns(t *testing.T) {
	next, asks := placeholder(t)
	require.Equal(t, "db-0-place", asks.Name)
	require.Equal(t, next.OwnerReferences, asks.OwnerReferences)
	require.Equal(t, next.Spec.NodeSelector, asks.Spec.NodeSelector)
	require.Equal(t, next.Spec.Tolerations, asks.Spec.Tolerations)
	require.Equal(t, []string{"high", "mine"}, []string{asks.Spec.PriorityClassName, asks.Spec.SchedulerName})
	require.Equal(t, next.Spec.Affinity.NodeAffinity, asks.Spec.Affinity.NodeAffinity)
	require.Empty(t, asks.Spec.Volumes)
	for i, c := range append(asks.Spec.Containers, asks.Spec.InitContainers...) {
		same := append(next.Spec.Containers, next.Spec.InitContainers...)[i]
		require.Equal(t, same.Resources, c.Resources)
		require.Equal(t, same.Ports, c.Ports)
		require.Equal(t, same.RestartPolicy, c.RestartPolicy)
		require.Equal(t, corev1.PullNever, c.ImagePullPolicy)
		require.Contains(t, []string{"registry.example.com:5000/db" + noImage, "registry.example.com/side" + noImage}, c.Image)
		require.Empty(t, c.Command)
		require.Empty(t, c.VolumeMounts)
	}
	require.Equal(t, resource.MustParse("2"), asks.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU])
}

// matches says whether a selector takes a pod of a set.
func matches(t *testing.T, s *metav1.LabelSelector, set map[string]string) bool {
	t.Helper()
	selector, err := metav1.LabelSelectorAsSelector(s)
	require.NoError(t, err)
	return selector.Matches(labels.Set(set))
}

func TestAPlaceholderIsAmongTheOthersAsTheNextPodWillBe(t *testing.T) {
	next, asks := placeholder(t)
	pod := func(set, index string) map[string]string {
		return map[string]string{"app": "db", v1alpha1.LabelSet: set, v1alpha1.LabelIndex: index, v1alpha1.LabelRevision: "r1"}
	}
	apart := func(set map[string]string) bool {
		found := false
		for _, term := range asks.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			found = found || matches(t, term.LabelSelector, set)
		}
		return found
	}
	require.False(t, apart(next.Labels), "the present Pod leaves, and its zone is free then")
	require.True(t, apart(pod("db", "1")))
	require.True(t, apart(pod("other", "0")), "it is another pod of that index")
	require.False(t, apart(map[string]string{"app": "web"}))

	require.Len(t, asks.Spec.TopologySpreadConstraints, 1, "what is only preferred decides nothing")
	c := asks.Spec.TopologySpreadConstraints[0]
	require.True(t, matches(t, c.LabelSelector, pod("db", "1")))
	require.True(t, matches(t, c.LabelSelector, asks.Labels), "it counts itself")
	require.False(t, matches(t, c.LabelSelector, next.Labels))
	require.False(t, matches(t, &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}, asks.Labels), "no Service or budget selects it")
	require.NotContains(t, asks.Labels, v1alpha1.LabelSet)
}

func TestAPlaceholderGoesWhereTheVolumesCanBeUsed(t *testing.T) {
	in := func(key string, values ...string) corev1.NodeSelectorRequirement {
		return corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}
	}
	volume := func(zones ...string) corev1.PersistentVolume {
		v := corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{}}}}
		for _, z := range zones {
			v.Spec.NodeAffinity.Required.NodeSelectorTerms = append(v.Spec.NodeAffinity.Required.NodeSelectorTerms,
				corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{in("zone", z)}})
		}
		return v
	}
	_, asks := placeholder(t, volume("a", "b"), corev1.PersistentVolume{}, volume("b"))
	terms := asks.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	require.Len(t, terms, 2)
	for i, zone := range []string{"a", "b"} {
		require.Equal(t, []corev1.NodeSelectorRequirement{in("zone", zone), in("zone", "b")}, terms[i].MatchExpressions)
		require.Equal(t, "n1", terms[i].MatchFields[0].Values[0], "and not back to the node that it leaves")
	}
}

// The scheduler also heeds the anti-affinity of pods that are there, and may not try again for minutes.
func TestAPlaceholderDoesNotRepelAGuardedPodsSuccessor(t *testing.T) {
	l := statefulPod()
	l.StatefulPod.Spec.Guarded, l.Revision.Spec.Template.Raw = true, []byte(demanding)
	asks, err := ToPlaceholder(l.StatefulPod, l.Revision, nil)
	require.NoError(t, err)
	terms := asks.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	require.Len(t, terms, 1)
	repels, err := metav1.LabelSelectorAsSelector(terms[0].LabelSelector)
	require.NoError(t, err)
	require.False(t, repels.Matches(labels.Set{"app": "db", "statefulset.kubernetes.io/pod-name": "db-0"}))
	require.True(t, repels.Matches(labels.Set{"app": "db", "statefulset.kubernetes.io/pod-name": "db-1"}))
}
