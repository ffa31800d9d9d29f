package takeover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

// edit sets the fields that the YAML names.
func edit[T any](o *T, text string) *T {
	if err := yaml.UnmarshalStrict([]byte(text), o); err != nil {
		panic(err)
	}
	return o
}

func add[T any](list *[]T, text string) { *list = append(*list, *edit(new(T), text)) }

// withPods has db-1 and db-2. Every owner has the UID u.
func withPods() *view {
	v := &view{name: "db"}
	for _, name := range podNames("db", 1, 2) {
		add(&v.pods.Items, fmt.Sprintf(`{metadata: {name: %s, ownerReferences: [{uid: u, controller: true}],
  labels: {app: db, controller-revision-hash: r1, assent.dev/revision: r1, assent.dev/set: db}},
  spec: {subdomain: peers, volumes: [{persistentVolumeClaim: {claimName: data-%[1]s}}]}}`, name))
		add(&v.pvcs.Items, "metadata: {name: data-"+name+"}")
	}
	return v
}

func withStatefulSet() *view {
	v := withPods()
	v.statefulSet = edit(&appsv1.StatefulSet{}, `
metadata: {name: db, uid: u, labels: {assent.dev/policy: etcd, team: a}, annotations: {assent.dev/maxUnavailable: "2"}}
spec:
  replicas: 2
  ordinals: {start: 1}
  serviceName: peers
  minReadySeconds: 7
  revisionHistoryLimit: 3
  podManagementPolicy: OrderedReady
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Retain}
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main}]}}
  volumeClaimTemplates: [{metadata: {name: data, labels: {backup: daily}}}]
status: {updateRevision: r1}`)
	return v
}

func withSet() *view {
	v := withPods()
	v.set = edit(&v1alpha1.LiStatefulSet{}, `
metadata: {name: db, uid: u}
spec: {policy: etcd, replicas: 2, serviceName: peers, volumeClaimTemplates: [{name: data}], template: {spec: {containers: [{name: main}]}}}
status: {updateRevision: r1-without-restart-mark}`)
	add(&v.indexes.Items, "spec: {indices: [{index: 1, presence: Present, revision: r1}, {index: 2, presence: Present, revision: r1}]}")
	add(&v.statefulPods.Items, "{metadata: {name: db-1, uid: u}, spec: {index: 1}}")
	add(&v.statefulPods.Items, "{metadata: {name: db-2, uid: u}, spec: {index: 2}}")
	return v
}

func converted(t *testing.T, d direction, v *view) (j *journal, notes string) {
	t.Helper()
	r := &report{}
	j, err := d.toJournal(v, r)
	require.NoError(t, err)
	require.Empty(t, r.refusals)
	return j, strings.Join(r.notes, "\n")
}

func requireRefusals(t *testing.T, d direction, start func() *view, cases map[string]func(*view)) {
	for want, change := range cases {
		t.Run(want, func(t *testing.T) {
			v, r := start(), &report{}
			change(v)
			_, err := d.toJournal(v, r)
			require.NoError(t, err)
			require.Len(t, r.refusals, 1)
			require.Contains(t, r.refusals[0], want)
		})
	}
}

func TestThereAndBackGivesTheSameStatefulSet(t *testing.T) {
	for _, change := range []string{
		"{}", "spec: {serviceName: ''}", "spec: {updateStrategy: {type: OnDelete, rollingUpdate: null}}",
		"metadata: {annotations: {assent.dev/paused: Rollout}}", "spec: {volumeClaimTemplates: [{metadata: {labels: {app: db}}}]}",
		"spec: {selector: {matchLabels: null, matchExpressions: [{key: app, operator: Exists}]}}",
		"spec: {volumeClaimTemplates: [{metadata: {labels: {app: storage}}}]}",
		"spec: {volumeClaimTemplates: [{metadata: {namespace: shop, finalizers: [example.com/keep]}}]}",
		"spec: {updateStrategy: {rollingUpdate: null}}", "spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 2}}}",
		"spec: {template: {spec: {hostname: ignored, subdomain: ignored}}}", "spec: {template: {metadata: {labels: {assent.dev/policy: etcd}}}}",
	} {
		first, second := withStatefulSet(), withSet()
		edit(first.statefulSet, change)
		there, _ := converted(t, takeOver{}, first)
		require.NotEmpty(t, there.Set.Spec.ServiceName, "the operator is to make no Service")
		second.set.ObjectMeta, second.set.Spec = there.Set.ObjectMeta, there.Set.Spec
		back, notes := converted(t, giveBack{}, second)
		require.Equal(t, first.statefulSet.Spec, back.StatefulSet.Spec, change)
		require.Equal(t, first.statefulSet.Labels, back.StatefulSet.Labels, change)
		require.Equal(t, first.statefulSet.Annotations, back.StatefulSet.Annotations, change)
		require.NotContains(t, notes, "dropped", change)
	}
}

func TestTheSetMakesThePodsAndClaimsThatTheStatefulSetMade(t *testing.T) {
	v := withStatefulSet()
	edit(v.statefulSet, `
metadata: {labels: {app.kubernetes.io/instance: shop}, annotations: {meta.helm.sh/release-name: shop}}
spec:
  updateStrategy: {type: OnDelete}
  template: {metadata: {labels: {assent.dev/policy: etcd}, annotations: {assent.dev/kafka-port: "9093"}}, spec: {hostname: ignored, subdomain: ignored}}`)
	add(&v.pdbs.Items, "spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}")
	for _, claim := range []string{"data-db-5, labels: {app: db}", "data-db-6", "data-db-1-copy, labels: {app: db}", "data-db-01, labels: {app: db}"} {
		add(&v.pvcs.Items, "metadata: {name: "+claim+"}")
	}
	j, notes := converted(t, takeOver{policy: "kafka"}, v)
	require.Equal(t, edit(&v1alpha1.LiStatefulSetSpec{}, `
policy: kafka
maxUnavailable: 2
replicas: 2
ordinals: {start: 1}
serviceName: peers
minReadySeconds: 7
revisionHistoryLimit: 3
podManagementPolicy: OrderedReady
identity: Index
paused: Rollout
eviction: {pdb: None}
retention: {whenScaled: Delete, whenDeleted: Retain}
template: {metadata: {annotations: {assent.dev/kafka-port: "9093"}, labels: {app: db}}, spec: {containers: [{name: main, resources: {}}]}}
volumeClaimTemplates: [{name: data, labels: {backup: daily, app: db}}]`), &j.Set.Spec)
	require.Equal(t, map[string]string{"team": "a"}, j.Set.Labels)
	require.Equal(t, map[string]int32{"data-db-1": 1, "data-db-2": 2, "data-db-5": 5}, j.PVCs)
	for _, want := range []string{"roll back release shop", "The template loses assent.dev/policy", "PodDisruptionBudget  stays"} {
		require.Contains(t, notes, want)
	}
	require.NotContains(t, notes, "will allow no eviction")
}

func TestASetThatNeverWasAStatefulSetKeepsItsVariablesAndHearsWhatItLoses(t *testing.T) {
	v := withSet()
	edit(v.set, "spec: {update: InPlaceIfPossible, template: {spec: {containers: [{name: main, env: [{name: ID, value: $(ASSENT_INDEX)}]}]}}}")
	j, notes := converted(t, giveBack{}, v)
	s := j.StatefulSet.Spec
	require.True(t, selectorMatches(s.Selector, s.Template.Labels))
	require.Equal(t, appsv1.ParallelPodManagement, s.PodManagementPolicy)
	env := s.Template.Spec.Containers[0].Env
	require.Equal(t, "metadata.labels['apps.kubernetes.io/pod-index']", env[0].ValueFrom.FieldRef.FieldPath)
	require.Equal(t, "ID", env[7].Name, "a variable can refer to earlier ones only")
	require.Contains(t, notes, "spec.update is dropped")
}

func TestTakeOverRefuses(t *testing.T) {
	with := func(text string) func(*view) { return func(v *view) { edit(v.statefulSet, text) } }
	requireRefusals(t, takeOver{}, withStatefulSet, map[string]func(*view){
		"--policy":                  with("metadata: {labels: null}"),
		"assent.dev/maxUnavailable": with("metadata: {annotations: {assent.dev/maxUnavailable: many}}"),
		"Prometheus main owns it":   with("metadata: {ownerReferences: [{kind: Prometheus, name: main}]}"),
		"example.com/cleanup":       with("metadata: {finalizers: [example.com/cleanup]}"),
		"Argo CD would recreate it": with("metadata: {annotations: {argocd.argoproj.io/tracking-id: a}}"),
		"Flux would recreate it":    with("metadata: {labels: {helm.toolkit.fluxcd.io/name: a}}"),
		"its last edit":             with("metadata: {generation: 2}"),
		"partition: 2":              with("spec: {updateStrategy: {rollingUpdate: {partition: 2}}}"),
		"db-3 is missing":           with("spec: {replicas: 3}"),
		"db-2 is being scaled in":   with("spec: {replicas: 1}"),
		"db is being deleted":       func(v *view) { v.statefulSet.DeletionTimestamp = &metav1.Time{} },
		"spec.future: this field would be lost": func(v *view) {
			v.unknown.Paths, v.specJSON = []string{"spec.future"}, []byte(`{"spec":{"template":{}}}`)
		},
		"db-1 runs an older template": func(v *view) { v.pods.Items[0].Labels[appsv1.StatefulSetRevisionLabel] = "r0" },
		"left from an earlier set":    func(v *view) { add(&v.revisions.Items, "{}") },
		"both a StatefulSet and":      func(v *view) { v.set = withSet().set },
	})
}

func TestGiveBackRefuses(t *testing.T) {
	with := func(text string) func(*view) { return func(v *view) { edit(v.set, text) } }
	requireRefusals(t, giveBack{}, withSet, map[string]func(*view){
		"spec.deletionProtection": with("spec: {deletionProtection: true}"),
		"spec.revision":           with("spec: {revision: r1}"),
		"spec.restore":            with("spec: {restore: RequireApproval}"),
		"spec.retention.reuse":    with("spec: {retention: {reuse: false}}"),
		"spec.hostname":           with("spec: {template: {spec: {hostname: a, containers: [{}]}}}"),
		"has 2 pods and wants 3":  with("spec: {replicas: 3}"),
		"last edit":               with("metadata: {generation: 2}"),
		"uses the label assent.dev/incarnation": with(
			`spec: {template: {spec: {containers: [{env: [{valueFrom: {fieldRef: {fieldPath: "metadata.labels['assent.dev/incarnation']"}}}]}]}}}`),
		"db-2 is being scaled in":    func(v *view) { v.indexes.Items[0].Spec.Indices[1].Presence = v1alpha1.Absent },
		"db-1 runs another template": func(v *view) { v.pods.Items[0].Labels[v1alpha1.LabelRevision] = "r0" },
		"would not match":            func(v *view) { v.pods.Items[0].Labels[labelName] = "other" },
		"known under Service db":     func(v *view) { v.pods.Items[0].Spec.Subdomain = "db" },
		"would adopt it":             func(v *view) { add(&v.pods.Items, "metadata: {name: db-7, labels: {"+labelName+": db}}") },
	})
}

func TestBothDirectionsRefuseWithAllReasonsAtOnce(t *testing.T) {
	for d, v := range map[direction]*view{takeOver{}: withStatefulSet(), giveBack{}: withSet()} {
		add(&v.operations.Items, "{metadata: {name: drain, ownerReferences: [{}]}, spec: {instances: [{}]}}")
		add(&v.pvcs.Items[0].OwnerReferences, "kind: Pod")
		v.pvcs.Items[1].DeletionTimestamp = &metav1.Time{}
		add(&v.services.Items, "{metadata: {name: mine}, spec: {selector: {assent.dev/set: db}}}")
		add(&v.networkPolicies.Items,
			"{metadata: {name: peers}, spec: {ingress: [{from: [{podSelector: {matchLabels: {assent.dev/set: db}}}]}]}}")
		add(&v.autoscalers.Items, `{metadata: {ownerReferences: [{kind: ScaledObject, controller: true}]},
  spec: {scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}}}`)
		r := &report{}
		_, err := d.toJournal(v, r)
		require.NoError(t, err)
		want := []string{"Service mine", "NetworkPolicy peers", "Operation drain", "ScaledObject", "data-db-1 would be deleted", "data-db-2 is missing"}
		require.Len(t, r.refusals, len(want))
		for i := range want {
			require.Contains(t, r.refusals[i], want[i])
		}
	}
}

// With RollingUpdate, a controller that has not seen the new labels yet would replace the pods.
func TestTheStatefulSetRollsOnlyAfterItsControllerHasCountedThePods(t *testing.T) {
	v := withStatefulSet()
	v.journal = &journal{StatefulSet: v.statefulSet.DeepCopy()}
	edit(v.statefulSet, "{spec: {updateStrategy: {type: OnDelete}}, status: {currentRevision: r1}}")
	for counted, writes := range map[int32]int{1: 0, 2: 1} {
		v.statefulSet.Status.CurrentReplicas = counted
		s, err := giveBack{}.handOver(v)
		require.NoError(t, err)
		require.Len(t, s.writes, writes)
	}
}

func TestUnknownFieldsOfTemplatesGoThereAndBack(t *testing.T) {
	first, second := withStatefulSet(), withSet()
	require.NoError(t, first.readUnknown([]byte(
		`{"spec":{"template":{"spec":{"containers":[{"name":"main","future":1}]}},"volumeClaimTemplates":[{"spec":{"later":{}}}]}}`)))
	there, _ := converted(t, takeOver{}, first)
	require.Contains(t, string(there.Set.Spec.Template.Raw), `{"future":1,"name":"main"`)
	require.Equal(t, `{"later":{}}`, there.Set.Spec.VolumeClaimTemplates[0].UnknownSpec)

	second.set.ObjectMeta, second.set.Spec = there.Set.ObjectMeta, there.Set.Spec
	back, _ := converted(t, giveBack{}, second)
	// The StatefulSet is made after a later look, when the set is gone and only the journal is left.
	scheme := runtime.NewScheme()
	require.NoError(t, errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	c := fake.NewClientBuilder().WithScheme(scheme).Build()
	writes, err := back.storeWrites(second)
	require.NoError(t, err)
	require.NoError(t, writes[0].do(t.Context(), c))
	later, err := readView(t.Context(), c, "", "db")
	require.NoError(t, err)
	next, err := giveBack{}.handOver(later)
	require.NoError(t, err)
	var sent, printed strings.Builder
	require.NoError(t, next.writes[0].do(t.Context(), interceptor.NewClient(c, interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			text, err := yaml.Marshal(o.(*unstructured.Unstructured).Object["spec"])
			sent.Write(text)
			return err
		},
	})))
	require.NoError(t, printManifests(&printed, later, later.journal.newOwner()))
	for _, text := range []string{sent.String(), printed.String()} {
		require.Contains(t, text, "future: 1")
		require.Contains(t, text, "later: {}")
	}
}

func TestTakeOverOfTarget(t *testing.T) {
	const standIn = "spec: {policy: kafka, acm: team, application: events, guards: {kind: StatefulSet, targetedBy: kafka}}"
	requireRefusals(t, takeOver{policy: "default"}, withStatefulSet, map[string]func(*view){
		"would stop every set of application events": func(v *view) {
			v.statefulSet.Labels = nil
			v.standIn = edit(&v1alpha1.LiStatefulSet{}, standIn)
		},
	})
	for name, c := range map[string]struct{ flag, label, policy, acm, application string }{
		"the Policy's application": {policy: "kafka", acm: "team", application: "events"},
		"--policy names the same":  {flag: "kafka", policy: "kafka", acm: "team", application: "events"},
		"another policy and label": {flag: "default", label: "orders", policy: "default", application: "orders"},
		"the label wins":           {label: "orders", policy: "kafka", acm: "team", application: "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			v := withStatefulSet()
			v.statefulSet.Labels = map[string]string{}
			if c.label != "" {
				v.statefulSet.Labels[v1alpha1.LabelApplication] = c.label
			}
			v.standIn = edit(&v1alpha1.LiStatefulSet{}, standIn)
			there, _ := converted(t, takeOver{policy: c.flag}, v)
			require.Equal(t, c.policy, there.Set.Spec.Policy)
			require.Equal(t, c.acm, there.Set.Spec.ACM)
			require.Equal(t, c.application, there.Set.Spec.Application)

			v = withSet()
			v.set.ObjectMeta = there.Set.ObjectMeta
			v.set.Spec = there.Set.Spec
			back, notes := converted(t, giveBack{}, v)
			require.Equal(t, c.application, back.StatefulSet.Labels[v1alpha1.LabelApplication])
			require.NotContains(t, notes, "dropped")
		})
	}
}
