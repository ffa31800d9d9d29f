package admission

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

type set = v1alpha1.LiStatefulSet

func template(text string) runtime.RawExtension {
	raw, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		panic(err)
	}
	return runtime.RawExtension{Raw: raw}
}

const good = `{spec: {containers: [{name: main, image: "db:1", ports: [{name: client, containerPort: 1}], volumeMounts: [{name: data, mountPath: /data}]}]}}`

// three is a set of three pods with one volume each that nothing is wrong with.
func three() *set {
	s := &set{}
	s.Name, s.Namespace = "db", "shop"
	s.Spec.Policy, s.Spec.Replicas, s.Spec.Template = "default", ptr.To[int32](3), template(good)
	s.Spec.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
	return s
}

func canary(name string, c v1alpha1.Canary) v1alpha1.Canary {
	c.Name, c.Template = name, template(good)
	return c
}

func breakGlass(text string) func(*set) {
	return func(s *set) { s.Annotations = map[string]string{v1alpha1.AnnotationBreakGlass: text} }
}

func canaries(list ...v1alpha1.Canary) func(*set) {
	return func(s *set) { s.Spec.Canaries = list }
}

func clients(c v1alpha1.ClientService) func(*set) {
	return func(s *set) { s.Spec.ClientService = &c }
}

func written(text string) func(*set) {
	return func(s *set) { s.Spec.Template = template(text) }
}

var refused = map[string]struct {
	edit func(*set)
	want []string
}{
	"a template that is none": {written(`{containers: [{name: main}]}`),
		[]string{`spec.template: unknown field "containers"; correct or remove the field`}},
	"a misspelled field": {written(`{metadata: {lables: {a: b}}, spec: {containers: [{name: main, image: "db:1"}]}}`),
		[]string{`spec.template: unknown field "metadata.lables"; correct or remove the field`}},
	"a canary's template": {func(s *set) {
		s.Spec.Canaries = []v1alpha1.Canary{{Name: "new", Count: ptr.To[int32](1), Template: template(`{spec: {}}`)}}
	}, []string{"spec.canaries[new].template.spec.containers: at least one container is needed"}},
	"a patch that names no container": {
		canaries(v1alpha1.Canary{Name: "new", Indices: []int32{1}, Patch: `spec: {containers: [{image: "db:2"}]}`}),
		[]string{"spec.canaries[new].patch: map: map[image:db:2] does not contain declared merge key: name; " +
			"write a patch such as 'spec: {containers: [{name: main, image: db:2}]}'"},
	},
	"a patch of the set in place of its template": {
		canaries(v1alpha1.Canary{Name: "new", Indices: []int32{1}, Patch: `template: {spec: {}}`}),
		[]string{`spec.canaries[new].patch: unknown field "template"; correct or remove the field`},
	},
	"a mount without a volume": {written(`{spec: {volumes: [{name: tmp}], containers: [{name: main, volumeMounts: [{name: data}, {name: dta}]}]}}`),
		[]string{`spec.template.spec.containers[0].volumeMounts[1].name: there is no volume "dta"; add it to spec.volumeClaimTemplates or to spec.template.spec.volumes (there are data, tmp)`}},
	"a device without a volume": {func(s *set) {
		s.Spec.VolumeClaimTemplates = nil
		s.Spec.Template = template(`{spec: {initContainers: [{name: first, volumeDevices: [{name: disk}]}], containers: [{name: main}]}}`)
	}, []string{`spec.template.spec.initContainers[0].volumeDevices[0].name: there is no volume "disk"; add it to spec.volumeClaimTemplates or to spec.template.spec.volumes (there are none yet)`}},
	"an unknown ACM": {func(s *set) { s.Spec.ACM = "payment" },
		[]string{`spec.acm: the operator knows no "payment"; write one of default, payments, or add it to the operator's --acm flags`}},

	"as many canaries as pods": {canaries(canary("new", v1alpha1.Canary{Percent: ptr.To[int32](34)}), canary("old", v1alpha1.Canary{Count: ptr.To[int32](1)})),
		[]string{"spec.canaries: the canaries would take 3 of 3 pods; leave at least one pod to spec.template, or change that instead"}},
	"one index for two canaries": {canaries(canary("new", v1alpha1.Canary{Indices: []int32{1}}), canary("old", v1alpha1.Canary{Indices: []int32{1}})),
		[]string{"spec.canaries[old].indices: 1 already belongs to canary new; list it in only one canary"}},
	"a reserved index": {func(s *set) {
		s.Spec.ReservedIndices = []int32{1}
		canaries(canary("new", v1alpha1.Canary{Indices: []int32{1}}))(s)
	}, []string{"spec.canaries[new].indices: 1 is in spec.reservedIndices and never runs; name another"}},

	"a client Service of no ports": {func(s *set) {
		s.Spec.Template, s.Spec.VolumeClaimTemplates, s.Spec.ClientService = template(`{spec: {containers: [{name: main}]}}`), nil, &v1alpha1.ClientService{}
	}, []string{"spec.clientService.ports: no container of spec.template names a port, so write those that clients use"}},
	"a port that no container has": {clients(v1alpha1.ClientService{Ports: []v1alpha1.ClientPort{{Port: 1, TargetPort: ptr.To(intstr.FromString("http"))}}}),
		[]string{`spec.clientService.ports[1].targetPort: no container of spec.template has a port named "http"; write a port's name or its number`}},

	"an override that cannot be read": {breakGlass("quorum"),
		[]string{"metadata.annotations[assent.dev/break-glass]: invalid character 'q' looking for beginning of value; " +
			`want {"checks": ["quorum"], "reason": "...", "until": "2026-01-31T22:00:00Z"} or "force": "<Operation>" in place of checks`}},
	"an override that has run out": {breakGlass(`{"checks":["quorum"],"reason":"x","until":"2026-01-05T12:00:00Z"}`),
		[]string{"metadata.annotations[assent.dev/break-glass]: until: 2026-01-05T12:00:00Z is in the past; write a later time, or remove the annotation"}},
	"an override for ever": {breakGlass(`{"checks":["quorum"],"reason":"x","until":"2026-01-06T12:00:01Z"}`),
		[]string{"metadata.annotations[assent.dev/break-glass]: until: 2026-01-06T12:00:01Z is more than 24 hours ahead; write a nearer time, " +
			"or change the bundle if the exception is needed for longer"}},
	"an override for an Operation that does not exist": {breakGlass(`{"force":"db-0-dep-4","reason":"x","until":"2026-01-05T13:00:00Z"}`),
		[]string{`metadata.annotations[assent.dev/break-glass]: force: the set has no Operation "db-0-dep-4"; the open Operations are db-0-dep-5`}},
	"two mistakes": {func(s *set) { s.Spec.ACM, s.Spec.Template = "x", template(`{spec: {}}`) }, []string{
		`spec.acm: the operator knows no "x"; write one of default, payments, or add it to the operator's --acm flags`,
		"spec.template.spec.containers: at least one container is needed",
	}},
}

func evaluate(s, old *set) Verdict {
	waits := v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Name: "db-0-dep-5"}}
	waits.Status.Instances = []v1alpha1.InstanceStatus{{State: v1alpha1.Waiting, Reasons: []v1alpha1.Reason{{Code: "quorum.majority"}}}}
	return Review(Edit{Set: s, Old: old, ACMs: []string{"payments", "default"}, Operations: []v1alpha1.Operation{waits}, Now: noon})
}

func TestAnOverrideThatHoldsNothingUpIsWarnedOf(t *testing.T) {
	s := three()
	breakGlass(`{"checks":["quorom"],"reason":"x","until":"2026-01-05T13:00:00Z"}`)(s)
	v := evaluate(s, three())
	require.Empty(t, v.Problems, "only the ACM knows all checks")
	require.Equal(t, []string{"metadata.annotations[assent.dev/break-glass]: checks: no pod waits for quorom now; they wait for quorum.majority"}, v.Warnings)
	require.Empty(t, evaluate(s, s).Warnings, "it is said once")
}

func TestWhatIsRefusedAndWhatItSays(t *testing.T) {
	for name, c := range refused {
		t.Run(name, func(t *testing.T) {
			bad := three()
			c.edit(bad)
			require.Equal(t, c.want, evaluate(bad, nil).Problems, "created so")
			require.Equal(t, c.want, evaluate(bad, three()).Problems, "edited so")
		})
	}
}

func TestWhatWasLetInOnceStandsInNobodysWay(t *testing.T) {
	for name, c := range refused {
		old := three()
		c.edit(old)
		next := old.DeepCopy()
		next.Labels = map[string]string{"a": "b"}
		next.Spec.Replicas = ptr.To[int32](2)
		require.Empty(t, evaluate(next, old).Problems, name)
	}
}

func TestWhatIsRightIsLetIn(t *testing.T) {
	for name, edit := range map[string]func(*set){
		"as it is": func(*set) {},
		"every kind of canary": func(s *set) {
			s.Spec.Replicas = ptr.To[int32](10)
			canaries(canary("a", v1alpha1.Canary{Indices: []int32{1, 7}}), canary("b", v1alpha1.Canary{Count: ptr.To[int32](2)}),
				canary("c", v1alpha1.Canary{Percent: ptr.To[int32](50)}))(s)
		},
		"all but one":                 canaries(canary("a", v1alpha1.Canary{Percent: ptr.To[int32](100)})),
		"another ACM":                 func(s *set) { s.Spec.ACM = "payments" },
		"a client Service by default": clients(v1alpha1.ClientService{}),
		"a client Service by name":    clients(v1alpha1.ClientService{Ports: []v1alpha1.ClientPort{{Port: 80, TargetPort: ptr.To(intstr.FromString("client"))}}}),
		"an override":                 breakGlass(`{"checks":["quorum"],"reason":"x","until":"2026-01-06T12:00:00Z"}`),
	} {
		s := three()
		edit(s)
		require.Empty(t, evaluate(s, nil).Problems, name)
		require.Empty(t, evaluate(s, nil).Warnings, name)
	}
}

func TestAPercentageIsToldAsANumberWhenItChangesItsMeaning(t *testing.T) {
	percent := func(text string) func(*set) {
		return func(s *set) { s.Spec.MaxUnavailable = ptr.To(intstr.Parse(text)) }
	}
	for name, c := range map[string]struct {
		edit func(*set)
		want []string
	}{
		"20% of 3":  {percent("20%"), []string{"spec.maxUnavailable: 20% of 3 pods is 1 at a time, rounded up"}},
		"34% of 3":  {percent("34%"), []string{"spec.maxUnavailable: 34% of 3 pods is 2 at a time, rounded up"}},
		"a number":  {percent("2"), nil},
		"all":       {percent("3"), []string{"spec.maxUnavailable: 3 is all 3 pods: the operator's own cap never holds anything back"}},
		"100%":      {percent("100%"), []string{"spec.maxUnavailable: 100% is all 3 pods: the operator's own cap never holds anything back"}},
		"of no pod": {func(s *set) { percent("20%")(s); s.Spec.Replicas = ptr.To[int32](0) }, nil},
	} {
		s := three()
		c.edit(s)
		require.Equal(t, c.want, evaluate(s, nil).Warnings, name)
		next := s.DeepCopy()
		next.Spec.Paused = v1alpha1.PausedAll
		require.Empty(t, evaluate(next, s).Warnings, "it is said once")
	}
	s := three()
	percent("20%")(s)
	next := s.DeepCopy()
	next.Spec.Replicas = ptr.To[int32](11)
	require.Equal(t, []string{"spec.maxUnavailable: 20% of 11 pods is 3 at a time, rounded up"}, evaluate(next, s).Warnings)
}

func TestASetThatNamesNoACMNeedsTheDefaultOne(t *testing.T) {
	e := Edit{Set: three(), ACMs: []string{"payments"}, Now: noon}
	require.Equal(t, []string{`spec.acm: the operator knows no "default"; write one of payments, or add it to the operator's --acm flags`}, Review(e).Problems)
	e.ACMs = nil
	require.Empty(t, Review(e).Problems, "nobody said which there are")
}

func TestAClaimThatNobodyMountsIsWarnedOf(t *testing.T) {
	s := three()
	s.Spec.VolumeClaimTemplates = append(s.Spec.VolumeClaimTemplates, v1alpha1.VolumeClaimTemplate{Name: "wal"})
	require.Equal(t, []string{"spec.volumeClaimTemplates[wal]: no container of spec.template mounts it, so its PVCs stay empty"}, evaluate(s, nil).Warnings)
}

func TestAPatchThatAddsAContainerIsWarnedOf(t *testing.T) {
	for container, want := range map[string][]string{
		"main": nil,
		"mian": {"spec.canaries[new].patch: adds the container mian; to change one of spec.template, write its name: main"},
	} {
		s := three()
		canaries(v1alpha1.Canary{Name: "new", Indices: []int32{1}, Patch: "spec: {containers: [{name: " + container + ", image: db:2}]}"})(s)
		require.Equal(t, want, evaluate(s, three()).Warnings)
		require.Empty(t, evaluate(s, s).Warnings, "it is said once")
	}
}

func TestAPromotionInAnotherOrderIsWarnedOf(t *testing.T) {
	withEnv := func(env string) *set {
		s := three()
		s.Spec.Template = template(strings.Replace(good, "ports:", "env: ["+env+"], ports:", 1))
		return s
	}
	old := withEnv("{name: A}")
	canaries(v1alpha1.Canary{Name: "new", Indices: []int32{1}, Patch: "spec: {containers: [{name: main, env: [{name: Z}]}]}"})(old)
	for env, warnings := range map[string]int{"{name: Z}, {name: A}": 0, "{name: A}, {name: Z}": 1, "{name: A}, {name: B}": 0} {
		require.Len(t, evaluate(withEnv(env), old).Warnings, warnings, env)
	}
}

func TestOnlyNewTemplatesAreWorthTryingOut(t *testing.T) {
	s := three()
	s.Spec.Canaries = []v1alpha1.Canary{canary("new", v1alpha1.Canary{Count: ptr.To[int32](1)})}
	tried := evaluate(s, nil).Templates
	require.ElementsMatch(t, []string{"spec.template", "spec.canaries[new].template"}, slices.Collect(maps.Keys(tried)))
	require.Equal(t, []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-db-0"},
	}}}, tried["spec.template"].Spec.Volumes, "with the volumes that its pods get")

	next := s.DeepCopy()
	next.Spec.Replicas = ptr.To[int32](5)
	require.Empty(t, evaluate(next, s).Templates)
	next.Spec.Canaries[0].Template = template(`{spec: {containers: [{name: main, image: "db:2"}]}}`)
	require.Equal(t, []string{"spec.canaries[new].template"}, slices.Collect(maps.Keys(evaluate(next, s).Templates)))

	next = s.DeepCopy()
	next.Spec.Template = template(`{spec: {volumes: [{name: data, emptyDir: {}}], containers: [{name: main, image: "db:2"}]}}`)
	require.Len(t, evaluate(next, s).Templates["spec.template"].Spec.Volumes, 1, "a claim takes the place of a volume of its name")
}

func TestATemplateThatWaitsBehindAnUndoIsWarnedOf(t *testing.T) {
	s := three()
	s.Spec.Revision = "db-1"
	next := s.DeepCopy()
	next.Spec.Template = template(strings.Replace(good, "db:1", "db:2", 1))
	require.Equal(t, []string{"spec.template: has no effect while spec.revision is db-1; remove spec.revision to roll the template out"}, evaluate(next, s).Warnings)
	next.Spec.Revision = ""
	require.Empty(t, evaluate(next, s).Warnings)
}
