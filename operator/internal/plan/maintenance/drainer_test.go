package maintenance

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestDrainers(t *testing.T) {
	seen := time.Unix(1_800_000_000, 0)
	tainted := func(key string) corev1.Node {
		return corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: key, Value: "now"}}}}
	}
	terminating := corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
		{Type: "Terminating", Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(seen.Add(-time.Hour))},
	}}}
	timed := func(at string) corev1.Node {
		return corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"goes": "yes"}, Annotations: map[string]string{"at": at}}}
	}
	const never = time.Duration(0)
	for name, c := range map[string]struct {
		flag, evictor, want string
		node                corev1.Node
		left                time.Duration
	}{
		"every drain is the preset's":    {"gke", "anybody", "gke", corev1.Node{}, time.Hour},
		"but only a drain":               {"gke", "", "", corev1.Node{}, never},
		"a signal comes first":           {"gke", "anybody", "karpenter", tainted("karpenter.sh/disrupted"), never},
		"a preset is amended":            {" karpenter, wait=10m", "anybody", "karpenter", tainted("karpenter.sh/disrupted"), 10 * time.Minute},
		"another user":                   {"eks,user=eks", "ann", "", corev1.Node{}, never},
		"that user":                      {"eks,user=eks", "eks", "eks", corev1.Node{}, 15 * time.Minute},
		"a notice needs no eviction":     {"aws-spot", "", "aws-spot", tainted("aws-node-termination-handler/spot-itn"), 2 * time.Minute},
		"another value":                  {"taint=a=later,marks", "", "", tainted("a"), never},
		"a condition has its own time":   {"gardener", "anybody", "gardener", terminating, time.Hour},
		"the Node has the time":          {"label=goes=yes,at=at,wait=1h,marks", "", "goes", timed("1800000060"), time.Minute},
		"in either form":                 {"label=goes,at=at,marks", "", "goes", timed(seen.Add(time.Minute).Format(time.RFC3339)), time.Minute},
		"an unreadable time is not used": {"label=goes,at=at,wait=1h,marks", "", "goes", timed("soon"), time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			all, err := ParseDrainers([]string{c.flag})
			require.NoError(t, err)
			d := all.Of(&c.node, map[bool][]string{true: {c.evictor}}[c.evictor != ""]...)
			if c.want == "" {
				require.Nil(t, d)
				return
			}
			require.Equal(t, c.want, d.Name)
			if at := d.Deadline(&c.node, seen); c.left == never {
				require.Zero(t, at)
			} else {
				require.Equal(t, c.left, at.Sub(seen))
			}
		})
	}
}

func TestABadDrainerIsRefused(t *testing.T) {
	_, err := ParseDrainers(Presets())
	require.NoError(t, err)
	for flag, want := range map[string]string{
		"": "it says nothing", "gek": "begin with one of aks, ", "gke,wait=60": "no duration", "wait=-1s": "no duration", "wait=1m,marks": "marks needs a taint",
		"taint": "write taint=NAME", "gke,forces=never": "forces=false", "wait=1m,gke": `"gke" is unknown`,
	} {
		_, err := ParseDrainers([]string{flag})
		require.ErrorContains(t, err, want, flag)
	}
}
