package cause

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestRaiseCap(t *testing.T) {
	patches := regexp.MustCompile(`lss/(\w+) .*?"(\w+)":(\d+)`)
	for name, c := range map[string]struct {
		own                  string
		application, sibling *int32
		down                 int32
		want                 []string
	}{
		"default cap":                   {down: 1, want: []string{"db maxUnavailable=2"}},
		"both caps are full":            {own: "1", application: new(int32(1)), down: 1, want: []string{"db maxUnavailable=2", "db applicationMaxUnavailable=2"}},
		"higher own cap stays":          {own: "5", application: new(int32(1)), down: 1, want: []string{"db applicationMaxUnavailable=2"}},
		"higher percentage stays":       {own: "50%", application: new(int32(1)), down: 1, want: []string{"db applicationMaxUnavailable=2"}},
		"higher application cap stays":  {own: "1", application: new(int32(5)), down: 1, want: []string{"db maxUnavailable=2"}},
		"pods in flight are still up":   {own: "3", down: 1, want: []string{"db maxUnavailable=4"}},
		"another set has the lower cap": {own: "5", sibling: new(int32(1)), down: 1, want: []string{"log applicationMaxUnavailable=2"}},
	} {
		t.Run(name, func(t *testing.T) {
			sibling := rollout()
			sibling.Set.Name = "log"
			sibling.Set.Spec.ApplicationMaxUnavailable = c.sibling
			sibling.Set.Status.AvailableReplicas = sibling.Set.Status.Replicas
			in := rollout()
			in.Siblings = []Input{*sibling}
			in.Set.Spec.Replicas = new(int32(10))
			in.Set.Spec.ApplicationMaxUnavailable = c.application
			in.Set.Status.Replicas = 10
			in.Set.Status.AvailableReplicas = 10 - c.down
			if c.own != "" {
				in.Set.Spec.MaxUnavailable = new(intstr.Parse(c.own))
			}
			var got []string
			for _, m := range patches.FindAllStringSubmatch(raiseCap(situation{Input: in}).Command, -1) {
				got = append(got, m[1]+" "+m[2]+"="+m[3])
			}
			require.Equal(t, c.want, got)
		})
	}
}
