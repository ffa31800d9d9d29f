package metrics

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/drainability"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
)

// readLimit ends a scrape that waits for a cache. Prometheus gives up after ten seconds by default.
const readLimit = 5 * time.Second

var (
	stateDesc       = newDesc("set_state", "Always 1. The label says in which state the set is.", "namespace", "set", "state")
	stalledDesc     = newDesc("set_stalled_since_timestamp_seconds", "Unix time since which the set is Stalled.", "namespace", "set", "reason")
	waitingDesc     = newDesc("set_waiting_since_timestamp_seconds", "Unix time since which the set is Waiting, Denied, Paused or Invalid. The reason is a reason code or comes from a condition; beyond 200 reasons or 128 bytes it is other.", "namespace", "set", "reason")
	pvcsPendingDesc = newDesc("set_claims_pending_since_timestamp_seconds", "Unix time since which the condition ClaimsAsWanted is False. The reason is Growing or Waiting.", "namespace", "set", "reason")
	guardedDesc     = newDesc("workload_guarded", "1 if the labeled or targeted workload's rollouts, scale-ins and evictions are all held, else 0. Absent under mode Observe, and while Assent is suspended.", "namespace", "set")
	wouldDesc       = newDesc("would_hold_total", "Steps of the set that went on only because its Policy has mode Observe.", "namespace", "set", "verdict")
	drainableDesc   = newDesc("set_drainable", "1 if nothing would hold the idle set's next drain, else 0. The reason is the reason code, and planned is true for an intended hold, such as a closed window. Absent while the condition Drainable is Unknown, or the set is changing.", "namespace", "set", "reason", "planned")
	drainDesc       = newDesc("node_drain_waiting_since_timestamp_seconds", "Unix time since which a pod waits to leave the node, or a marked node is not Clear. The longest wait counts.", "node", "reason")
)

func newDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("assent_operator_"+name, help, labels, nil)
}

// Cluster is the collector of what waits in the cluster. It reads the statuses at each scrape, so no series outlives its object, and the
// times are the same after a restart. A metric has only a few series for each set or node. Safe for concurrent use.
type Cluster struct {
	// Targeted lists the StatefulSets that Policies select. It may be nil.
	Targeted func(ctx context.Context, namespace string) ([]client.Object, error)

	cache   client.Reader
	guarded []schema.GroupVersionKind
	reasons codes
}

// NewCluster returns a collector that reads from the cache. The cache must have the labeled workloads of the guarded kinds.
func NewCluster(cache client.Reader, guarded ...schema.GroupVersionKind) *Cluster {
	return &Cluster{cache: cache, guarded: guarded}
}

// Describe lists the metrics.
func (c *Cluster) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{stateDesc, causeDesc, stalledDesc, waitingDesc, pvcsPendingDesc, guardedDesc, wouldDesc, drainableDesc, drainDesc, heldDesc, deadlineDesc} {
		ch <- d
	}
}

// Collect sends all metrics. It fails the scrape when the cache cannot be read: missing series would say that nothing waits.
func (c *Cluster) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), readLimit)
	defer cancel()
	sets := &v1alpha1.LiStatefulSetList{}
	operations := &v1alpha1.OperationList{}
	nodes := &corev1.NodeList{}
	err := errors.Join(c.cache.List(ctx, sets, client.UnsafeDisableDeepCopy), c.cache.List(ctx, operations, client.UnsafeDisableDeepCopy),
		c.cache.List(ctx, nodes, client.UnsafeDisableDeepCopy))
	if err == nil {
		err = c.collectGuards(ctx, ch, sets.Items)
	}
	if err != nil {
		ch <- prometheus.NewInvalidMetric(stateDesc, fmt.Errorf("reading the cache: %w", err))
		return
	}
	steps := stepWaits(operations.Items)
	for i := range sets.Items {
		set := &sets.Items[i]
		c.collectCause(ch, set)
		c.collectDrainable(ch, set)
		c.collectSet(ch, set, steps[types.NamespacedName{Namespace: set.Namespace, Name: set.Name}])
	}
	for node, w := range drainWaits(operations.Items, nodes.Items) {
		c.sendWait(ch, drainDesc, w, node)
	}
	c.collectTurns(ch, nodes.Items)
}

// collectGuards sends workload_guarded for each labeled or targeted workload, also for one that has no stand-in. It skips those
// under mode Observe.
func (c *Cluster) collectGuards(ctx context.Context, ch chan<- prometheus.Metric, sets []v1alpha1.LiStatefulSet) error {
	held := map[types.UID]bool{}
	unheld := map[types.NamespacedName]bool{}
	for i := range sets {
		unheld[client.ObjectKeyFromObject(&sets[i])] = guarding.Of(&sets[i], guarding.Circumstances{}).Unheld
		if owner, ok := guard.FullyGuardedWorkload(&sets[i]); ok {
			held[owner] = true
		}
	}
	var workloads []client.Object
	if c.Targeted != nil {
		var err error
		workloads, err = c.Targeted(ctx, "")
		if err != nil {
			return err
		}
	}
	for _, kind := range c.guarded {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		if err := c.cache.List(ctx, list, client.HasLabels{v1alpha1.LabelPolicy}, client.UnsafeDisableDeepCopy); err != nil {
			return err
		}
		for i := range list.Items {
			workloads = append(workloads, &list.Items[i])
		}
	}
	byName := map[types.NamespacedName]bool{}
	for _, w := range workloads {
		key := client.ObjectKeyFromObject(w)
		if w.GetDeletionTimestamp() == nil && !unheld[key] {
			others, shared := byName[key]
			byName[key] = held[w.GetUID()] && (others || !shared)
		}
	}
	for i := range sets {
		_, ok := guard.FullyGuardedWorkload(&sets[i])
		key := client.ObjectKeyFromObject(&sets[i])
		if workload.IsGroup(&sets[i]) && !unheld[key] {
			byName[key] = ok
		}
	}
	for key, guarded := range byName {
		ch <- prometheus.MustNewConstMetric(guardedDesc, prometheus.GaugeValue, boolToFloat(guarded), key.Namespace, key.Name)
	}
	return nil
}

func (c *Cluster) collectSet(ch chan<- prometheus.Metric, set *v1alpha1.LiStatefulSet, step wait) {
	summary := set.Status.Summary
	if summary.State == "" {
		return
	}
	ch <- prometheus.MustNewConstMetric(stateDesc, prometheus.GaugeValue, 1, set.Namespace, set.Name, summary.State)
	isObserved := guarding.Of(set, guarding.Circumstances{}).Mode == guarding.Observed
	if set.Status.WouldHold != nil || isObserved { // increase() misses a series' first value
		w := ptr.Deref(set.Status.WouldHold, v1alpha1.WouldHold{})
		ch <- prometheus.MustNewConstMetric(wouldDesc, prometheus.CounterValue, float64(w.Deferred), set.Namespace, set.Name, "defer")
		ch <- prometheus.MustNewConstMetric(wouldDesc, prometheus.CounterValue, float64(w.Denied), set.Namespace, set.Name, "deny")
	}
	if reason := waitReasonOf(set, step); reason != "" && summary.Since != nil {
		c.sendWait(ch, waitingDesc, wait{reason, summary.Since.Time}, set.Namespace, set.Name)
	}
	if is := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionStalled); is != nil && is.Status == metav1.ConditionTrue {
		c.sendWait(ch, stalledDesc, wait{is.Reason, is.LastTransitionTime.Time}, set.Namespace, set.Name)
	}
	if is := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionClaimsAsWanted); is != nil && is.Status == metav1.ConditionFalse {
		c.sendWait(ch, pvcsPendingDesc, wait{is.Reason, is.LastTransitionTime.Time}, set.Namespace, set.Name)
	}
}

func (c *Cluster) collectDrainable(ch chan<- prometheus.Metric, set *v1alpha1.LiStatefulSet) {
	f := drainability.Current(set)
	if f == nil || f.Status == metav1.ConditionUnknown {
		return
	}
	reason := ""
	if f.Code != "" {
		reason = c.reasons.labelValue(f.Code)
	}
	value := boolToFloat(f.Status == metav1.ConditionTrue)
	ch <- prometheus.MustNewConstMetric(drainableDesc, prometheus.GaugeValue, value, set.Namespace, set.Name, reason, strconv.FormatBool(f.Planned()))
}

// sendWait sends a gauge with the time since which something waits. The reason is the last label.
func (c *Cluster) sendWait(ch chan<- prometheus.Metric, d *prometheus.Desc, w wait, labels ...string) {
	ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(w.since.Unix()), append(labels, c.reasons.labelValue(w.reason))...)
}
