package zones

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func setWith(atOnce v1alpha1.AtOnce) *v1alpha1.LiStatefulSet {
	return &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Spec: v1alpha1.LiStatefulSetSpec{AtOnce: atOnce}}
}

func TestZoneOfPod(t *testing.T) {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{corev1.LabelTopologyZone: "a", "example.com/rack": "r1"}}}
	for atOnce, want := range map[v1alpha1.AtOnce]string{
		"": "", "Pod": "", "Zone": "a", "zone": "a", "Set": "db", "example.com/rack": "r1", "example.com/room": "",
	} {
		require.Equal(t, want, Of(setWith(atOnce), node), atOnce)
	}
	require.Empty(t, Of(setWith("Zone"), nil), "a pod without a node")
}

func TestOrderedStatefulSetGoesPodByPod(t *testing.T) {
	set := setWith("Set")
	set.Spec.PodManagementPolicy = appsv1.OrderedReadyPodManagement
	require.Equal(t, "db", Of(set, nil), "the operator itself brings back the pods of a LiStatefulSet")
	set.Spec.Guards = &v1alpha1.Guards{Kind: "StatefulSet"}
	require.Empty(t, Of(set, nil))
}

func TestApplicationNeedsTwoZonesOfOneKind(t *testing.T) {
	for name, c := range map[string]struct {
		settings []v1alpha1.AtOnce
		zones    []string
		want     bool
	}{
		"two zones":                  {[]v1alpha1.AtOnce{"Zone"}, []string{"a", "b"}, true},
		"one zone":                   {[]v1alpha1.AtOnce{"Zone"}, []string{"a", "a"}, false},
		"one zone and a pod in none": {[]v1alpha1.AtOnce{"Zone"}, []string{"", "a", ""}, false},
		"a set that goes pod by pod": {[]v1alpha1.AtOnce{"Zone", "Pod"}, []string{"a", "", "b"}, true},
		"two meanings of a zone":     {[]v1alpha1.AtOnce{"Zone", "Set"}, []string{"a", "db"}, false},
		"two spellings of one":       {[]v1alpha1.AtOnce{"Zone", corev1.LabelTopologyZone}, []string{"a", "b"}, true},
	} {
		var application Application
		for _, setting := range c.settings {
			application.AddSet(setWith(setting))
		}
		for _, zone := range c.zones {
			application.AddZone(zone)
		}
		require.True(t, application.IsOn(), name)
		require.Equal(t, c.want, application.HasZones(), name)
	}
}

func TestCRDsHaveTheSamePattern(t *testing.T) {
	for _, kind := range []string{"listatefulsets", "policies"} {
		crd, err := os.ReadFile("../../../../config/crd/bases/assent.dev_" + kind + ".yaml")
		require.NoError(t, err)
		require.Contains(t, string(crd), "pattern: "+Valid.String()+"\n", kind)
	}
}
