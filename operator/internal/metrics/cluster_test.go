package metrics

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	waitingMetric = "set_waiting_since_timestamp_seconds"
	stalledMetric = "set_stalled_since_timestamp_seconds"
	claimsMetric  = "set_claims_pending_since_timestamp_seconds"
	drainMetric   = "node_drain_waiting_since_timestamp_seconds"
)

func scraping(t *testing.T, objects ...client.Object) *prometheus.Registry {
	t.Helper()
	scheme := runtime.NewScheme()
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	require.NoError(t, corev1.AddToScheme(scheme))
	reg := prometheus.NewPedanticRegistry()
	require.NoError(t, reg.Register(NewCluster(fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build())))
	return reg
}

func at(second int64) *metav1.Time { return &metav1.Time{Time: time.Unix(second, 0)} }

// setIn has been in its state since second 100.
func setIn(name, state string, conditions ...metav1.Condition) *v1alpha1.LiStatefulSet {
	return &v1alpha1.LiStatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name},
		Status:     v1alpha1.LiStatefulSetStatus{Summary: v1alpha1.Summary{State: state, Since: at(100)}, Conditions: conditions},
	}
}

// condition has had its status since second 200.
func condition(kind string, status metav1.ConditionStatus, reason string) metav1.Condition {
	return metav1.Condition{Type: kind, Status: status, Reason: reason, LastTransitionTime: *at(200)}
}

func operation(name, node string, state v1alpha1.InstanceState, code string, since int64) *v1alpha1.Operation {
	return &v1alpha1.Operation{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name},
		Spec:       v1alpha1.OperationSpec{Set: "db", Target: v1alpha1.Target{Node: node}},
		Status: v1alpha1.OperationStatus{Instances: []v1alpha1.InstanceStatus{
			{State: state, Since: at(since), Reasons: []v1alpha1.Reason{{Code: code}}},
		}},
	}
}

func node(name, mark, state, code string) *corev1.Node {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{
		v1alpha1.AnnotationMaintenanceStatus: fmt.Sprintf(`{"state":%q,"reason":"%s: a text","since":"1970-01-01T00:05:00Z"}`, state, code),
	}}}
	if mark != "" {
		n.Annotations[v1alpha1.AnnotationMaintenance] = mark
	}
	return n
}

func TestASetSaysSinceWhenAndForWhatItWaits(t *testing.T) {
	stalled := func(reason string) metav1.Condition { return condition("Stalled", "True", reason) }
	deferred := operation("a", "", v1alpha1.Waiting, "quorum.majority", 50)
	shown := operation("a", "", v1alpha1.Waiting, "cap.full", 50)
	shown.Status.Reason = "leader.last"
	foreign := operation("b", "", v1alpha1.Waiting, "zone.spread", 10)
	foreign.Namespace = "elsewhere"
	for name, c := range map[string]struct {
		objects []client.Object
		reason  string
	}{
		"at rest":                            {[]client.Object{setIn("db", "Stable", condition("Stalled", "False", "NotStalled"))}, ""},
		"without a status":                   {[]client.Object{setIn("db", "")}, ""},
		"a step in flight":                   {[]client.Object{setIn("db", "Updating"), deferred}, ""},
		"deferred":                           {[]client.Object{setIn("db", "Waiting"), deferred, foreign}, "quorum.majority"},
		"what kubectl shows of an Operation": {[]client.Object{setIn("db", "Waiting"), shown}, "leader.last"},
		"the older of two":                   {[]client.Object{setIn("db", "Waiting"), deferred, operation("b", "", v1alpha1.Waiting, "pod.busy", 60)}, "quorum.majority"},
		"denied":                             {[]client.Object{setIn("db", "Denied", stalled("Denied")), operation("a", "", v1alpha1.Denied, "team.frozen", 50)}, "team.frozen"},
		"paused":                             {[]client.Object{setIn("db", "Paused"), deferred}, "set.paused"},
		"invalid": {
			[]client.Object{setIn("db", "Invalid", stalled("TemplateInvalid"), condition("TemplateValid", "False", "TemplateInvalid")), deferred},
			"TemplateInvalid",
		},
		"a claim grows": {[]client.Object{setIn("db", "Waiting", condition("ClaimsAsWanted", "False", "Growing"))}, "ClaimsAsWanted"},
		"an opt-out is no reason": {
			[]client.Object{setIn("db", "Waiting", condition("EvictionGuarded", "False", "OptedOut"), condition("OverrideActive", "False", "OverrideUnreadable"))},
			"OverrideActive",
		},
		"nothing more is known": {[]client.Object{setIn("db", "Waiting"), operation("a", "", v1alpha1.Succeeded, "quorum.majority", 50)}, "Waiting"},
	} {
		t.Run(name, func(t *testing.T) {
			want := map[string]float64{}
			if c.reason != "" {
				want["ns "+c.reason+" db"] = 100
			}
			require.Equal(t, want, values(t, scraping(t, c.objects...), waitingMetric))
		})
	}
}

func TestStatesAndConditionsOfSetsHaveTheirOwnSeries(t *testing.T) {
	reg := scraping(t,
		setIn("a", "Stable", condition("Stalled", "False", "NotStalled"), condition("ClaimsAsWanted", "True", "AsWanted")),
		setIn("b", "Updating", condition("Stalled", "True", "ProgressDeadlineExceeded"), condition("ClaimsAsWanted", "False", "Growing")))
	require.Equal(t, map[string]float64{"ns a Stable": 1, "ns b Updating": 1}, values(t, reg, "set_state"))
	require.Equal(t, map[string]float64{"ns ProgressDeadlineExceeded b": 200}, values(t, reg, stalledMetric))
	require.Equal(t, map[string]float64{"ns Growing b": 200}, values(t, reg, claimsMetric))
}

func TestANodeSaysSinceWhenAndForWhatItsDrainWaits(t *testing.T) {
	lost := operation("e", "lost", v1alpha1.Waiting, "cap.swaps", 10)
	lost.Spec.Cause = v1alpha1.CauseNodeLost
	reg := scraping(t,
		operation("a", "drained", v1alpha1.Waiting, "cap.full", 60), operation("b", "drained", v1alpha1.Denied, "team.frozen", 50),
		operation("c", "left", v1alpha1.Holding, "quorum.majority", 10), operation("d", "marked", v1alpha1.Waiting, "node.no_place", 70), lost,
		node("marked", "temporary", "Waiting", "node.no_place"), node("misspelled", "temporar", "Denied", "maintenance.invalid"),
		node("left", "temporary", "Clear", ""), node("unmarked", "", "Waiting", "maintenance.returning"))
	require.Equal(t, map[string]float64{"drained team.frozen": 50, "marked node.no_place": 70, "misspelled maintenance.invalid": 300}, values(t, reg, drainMetric))
}

func TestReasonsCannotGrowTheLabelsWithoutBound(t *testing.T) {
	long := values(t, scraping(t, node("n", "temporary", "Waiting", strings.Repeat("x", maxCodeLength+1))), drainMetric)
	require.Equal(t, map[string]float64{"n other": 300}, long)

	var nodes []client.Object
	for i := range maxCodes + 50 {
		nodes = append(nodes, node(fmt.Sprint("n", i), "temporary", "Waiting", fmt.Sprint("team.code", i)))
	}
	reasons := map[string]int{}
	for series := range values(t, scraping(t, nodes...), drainMetric) {
		reasons[strings.Fields(series)[1]]++
	}
	require.Len(t, reasons, maxCodes+1)
	require.Equal(t, 50, reasons[otherCode])
}

func TestACacheThatCannotBeReadFailsTheScrape(t *testing.T) {
	reg := prometheus.NewRegistry()
	require.NoError(t, reg.Register(NewCluster(fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build())))
	_, err := reg.Gather()
	require.ErrorContains(t, err, "reading the cache")
}

func TestTheManualNamesEveryMetricOfSetsAndNodes(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/metrics.md")
	require.NoError(t, err)
	families, err := scraping(t, node("n", "temporary", "Waiting", "cap.full"),
		setIn("db", "Denied", condition("Stalled", "True", "Denied"), condition("ClaimsAsWanted", "False", "Growing"))).Gather()
	require.NoError(t, err)
	require.Len(t, families, 5)
	for _, f := range families {
		require.Contains(t, string(manual), "| `"+f.GetName()+"` |")
	}
}

func TestALabeledWorkloadCountsAsGuardedOnceItsStandInSaysSo(t *testing.T) {
	scheme := runtime.NewScheme()
	require.NoError(t, errors.Join(v1alpha1.AddToScheme(scheme), appsv1.AddToScheme(scheme), corev1.AddToScheme(scheme)))
	cache := fake.NewClientBuilder().WithScheme(scheme)
	for _, name := range []string{"held", "beginning", "unfit"} {
		w := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name), Labels: map[string]string{v1alpha1.LabelPolicy: "etcd"}}}
		standIn := setIn(name, "")
		standIn.Spec.Guards, standIn.OwnerReferences = &v1alpha1.Guards{}, []metav1.OwnerReference{*metav1.NewControllerRef(w, schema.GroupVersionKind{})}
		if name == "held" {
			standIn.Annotations = map[string]string{v1alpha1.AnnotationGuardedBy: "etcd"}
		}
		if cache.WithObjects(w); name != "unfit" {
			cache.WithObjects(standIn)
		}
	}
	reg := prometheus.NewPedanticRegistry()
	require.NoError(t, reg.Register(NewCluster(cache.Build(), appsv1.SchemeGroupVersion.WithKind("StatefulSet"))))
	families, err := reg.Gather()
	require.NoError(t, err)
	require.Len(t, families, 1)
	got := map[string]float64{}
	for _, m := range families[0].GetMetric() {
		got[m.GetLabel()[1].GetValue()] = m.GetGauge().GetValue()
	}
	require.Equal(t, map[string]float64{"held": 1, "beginning": 0, "unfit": 0}, got)
}

func TestDrainableMetric(t *testing.T) {
	drainable := func(status metav1.ConditionStatus, reason, message string) metav1.Condition {
		return metav1.Condition{Type: "Drainable", Status: status, Reason: reason, Message: message}
	}
	lagging := drainable("False", "Held", "db-0: caught_up.lagging: not caught up: db-1")
	reg := scraping(t,
		setIn("healthy", "Stable", drainable("True", "Approved", "")),
		setIn("sick", "Stable", lagging),
		setIn("window", "Stable", drainable("False", "PlannedHold", "db-0: window.closed: no maintenance window is open")),
		setIn("unknown", "Stable", drainable("Unknown", "NoAnswer", "")),
		setIn("rolling", "Updating", lagging, condition("Ready", "False", "OperationsOpen")),
		setIn("new", "Stable"))
	want := map[string]float64{"ns false  healthy": 1, "ns false caught_up.lagging sick": 0, "ns true window.closed window": 0}
	require.Equal(t, want, values(t, reg, "set_drainable"))
}
