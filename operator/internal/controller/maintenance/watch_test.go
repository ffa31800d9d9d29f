//go:build integration

package maintenance

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	clocktesting "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap/live"
)

// run starts the controller under a manager, whose caches are running already, as in the program.
func (w *world) run(clock *clocktesting.FakePassiveClock) {
	cp, _ := live.Cluster(w.T)
	mgr, err := ctrl.NewManager(cp.Config(), ctrl.Options{
		Scheme: live.Scheme(w.T), Metrics: metricsserver.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
	})
	require.NoError(w, err)
	for _, kind := range []client.Object{&v1alpha1.PodIndex{}, &v1alpha1.StatefulPod{}, &v1alpha1.Operation{}, &corev1.Pod{}, &corev1.Node{}} {
		_, err := mgr.GetCache().GetInformer(w.Context(), kind)
		require.NoError(w, err)
	}
	ctx, cancel := context.WithCancel(w.Context())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	w.Cleanup(func() {
		cancel()
		require.NoError(w, <-ended)
	})
	require.True(w, mgr.GetCache().WaitForCacheSync(ctx))
	m, err := metrics.New(nil)
	require.NoError(w, err)
	c := New(kube.Deps{
		Cached: mgr.GetCache(), Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Clock: clock,
		Events: mgr.GetEventRecorder("test"), Metrics: m,
	}, Options{})
	require.NoError(w, c.SetupWithManager(mgr))
}

func TestTheWatchesBringEveryChangeThatMatters(t *testing.T) {
	w := three(t)
	clock := clocktesting.NewFakePassiveClock(time.Now())
	w.run(clock)
	w.mark("n1", nodestate.Temporary)
	wait.For(t, "a mark makes requests and an answer", func() bool { return len(w.requests(0)) == 2 && w.answer("n1") == "Waiting 2 acm.not_asked" })
	w.operation(v1alpha1.Disrupt, 0, "n1", v1alpha1.Denied, v1alpha1.Reason{Code: "team.freeze"})
	wait.For(t, "an Operation changes the answer", func() bool { return w.answer("n1") == "Denied 2 team.freeze" })
	w.operation(v1alpha1.Disrupt, 0, "n1", v1alpha1.Holding)
	wait.For(t, "and so does its next state", func() bool { return w.answer("n1") == "Waiting 2 maintenance.underway" })
	// An answer that only reports progress is not written until the last one has aged.
	clock.SetTime(clock.Now().Add(time.Minute))
	w.stop(0)
	wait.For(t, "so does a Pod that goes", func() bool { return w.answer("n1") == "Waiting 1 acm.not_asked" })
	w.evict(2)
	wait.For(t, "an eviction makes a request", func() bool { return len(w.requests(0)) == 3 })
	w.kill(2)
	w.starts(2, "n1")
	wait.For(t, "a Pod that moved brings another", func() bool {
		requests := w.requests(0)
		return len(requests) == 3 && requests[2] == "2 temporary maintenance n1" && w.answer("n1") == "Waiting 2 acm.not_asked"
	})
	require.Contains(t, w.statefulPod(2).Annotations, v1alpha1.AnnotationEvictionWish, "who evicted it is known for ten minutes")
	require.NoError(t, w.Delete(t.Context(), w.getNode("n1")))
	wait.For(t, "a deleted node is lost", func() bool {
		requests := w.requests(0)
		return len(requests) == 3 && requests[0] == "0 permanent node-lost n1 gone" && requests[2] == "2 permanent node-lost n1 gone"
	})
	w.node("n1")
	wait.For(t, "and one that is back is not", func() bool { return len(w.requests(0)) == 0 })
	list := &corev1.EventList{}
	wait.For(t, "the node's story is told", func() bool {
		require.NoError(t, w.List(t.Context(), list, client.InNamespace("default")))
		told := map[string]bool{}
		for _, e := range list.Items {
			if e.InvolvedObject.Name == w.name("n1") {
				told[e.Reason] = true
			}
		}
		return told["MaintenanceWaiting"] && told["MaintenanceDenied"]
	})
}
