//go:build integration

package listatefulset

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/override"
)

// This API server has no webhooks, so it stores what they would refuse.
func TestWithoutWebhooks(t *testing.T) {
	const (
		plain  = `{spec: {containers: [{name: main, image: v1}]}}`
		claims = `volumeClaimTemplates: [{name: data, spec: {resources: {requests: {storage: 1Gi}}}}]`
	)
	now := time.Now().Truncate(time.Second)
	glass := func(what string, ahead time.Duration) string {
		return fmt.Sprintf(`{%s, "reason": "r", "until": %q}`, what, now.Add(ahead).UTC().Format(time.RFC3339))
	}
	for name, c := range map[string]struct{ beside, template, spec, override, want string }{
		"nothing wrong": {},
		"no containers": {template: `{spec: {}}`, want: "TemplateInvalid spec.template.spec.containers"},
		"the label of another set": {template: `{metadata: {labels: {assent.dev/set: other}}, spec: {containers: [{name: main}]}}`,
			want: "TemplateInvalid spec.template.metadata.labels[assent.dev/set]"},
		"a huge quantity": {template: `{spec: {containers: [{name: main, resources: {limits: {cpu: "1e-999999999"}}}]}}`,
			want: "TemplateInvalid spec.template: spec.containers[0].resources.limits.cpu: write a quantity"},
		"a mount without a volume": {template: `{spec: {containers: [{name: main, volumeMounts: [{name: none, mountPath: /a}]}]}}`,
			want: `SpecInvalid spec.template.spec.containers[0].volumeMounts[0].name: there is no volume "none"`},
		"a canary without containers": {spec: `canaries: [{name: a, count: 1, template: {spec: {}}}]`, want: "TemplateInvalid spec.canaries[a].template"},
		"canaries that overlap": {spec: `canaries: [{name: a, indices: [1], template: ` + plain + `}, {name: b, indices: [1], template: ` + plain + `}]`,
			want: "SpecInvalid spec.canaries[b].indices: 1 already belongs to canary a"},
		"a canary that never runs": {spec: `reservedIndices: [1], canaries: [{name: a, indices: [1], template: ` + plain + `}]`,
			want: "SpecInvalid spec.canaries[a].indices: 1 is in spec.reservedIndices"},
		"only canaries":           {spec: `canaries: [{name: a, count: 2147483647, template: ` + plain + `}]`, want: "SpecInvalid spec.canaries: the canaries would take 2147483647 of 3 pods"},
		"a Service without ports": {spec: `clientService: {}`, want: "SpecInvalid spec.clientService.ports"},
		"a port that is none":     {spec: `clientService: {ports: [{port: 80, targetPort: web}]}`, want: "SpecInvalid spec.clientService.ports[80].targetPort"},
		"the name of a StatefulSet that deletes its PVCs": {spec: claims, want: "SpecInvalid metadata.name: StatefulSet db has this name",
			beside: `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}}, spec: {containers: [{name: main, image: v1}]}}, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete},
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}`},
		"the name of another's Service": {want: "ServiceTaken Service db exists", beside: `{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {ports: [{port: 80}]}}`},
		"an override of the cap":        {override: glass(`"checks": ["cap"]`, time.Hour), want: "OverrideUnreadable"},
		"an override of no Operation":   {override: glass(`"force": "none"`, time.Hour), want: "OverrideUnreadable"},
		"the longest override":          {override: glass(`"checks": ["quorum"]`, override.Longest), want: "OverrideBegun"},
		"a longer override":             {override: glass(`"checks": ["quorum"]`, override.Longest+time.Second), want: "is more than 24 hours ahead"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.clock.SetTime(now)
			store := func(text string, annotations map[string]string) {
				o := &unstructured.Unstructured{}
				require.NoError(t, yaml.Unmarshal([]byte(text), o))
				o.SetNamespace(w.ns)
				o.SetAnnotations(annotations)
				w.create(o)
			}
			if c.beside != "" {
				store(c.beside, nil)
			}
			annotations := map[string]string{}
			if c.override != "" {
				annotations[v1alpha1.AnnotationBreakGlass], annotations[v1alpha1.AnnotationBreakGlassBy] = c.override, "ann"
			}
			if c.template == "" {
				c.template = plain
			}
			store(fmt.Sprintf(`{apiVersion: assent.dev/v1alpha1, kind: LiStatefulSet, metadata: {name: db}, spec: {policy: default, replicas: 3, template: %s, %s}}`,
				c.template, c.spec), annotations)
			_, err := w.reconcile("db")
			require.NoError(t, err)
			told := strings.Join(w.told(), "\n")
			require.Contains(t, told, c.want)
			require.Equal(t, c.want != "", strings.Contains(told, "Warning"), told)
			require.Equal(t, c.want == "OverrideBegun", w.set("db").Status.Override != nil)
		})
	}
}
