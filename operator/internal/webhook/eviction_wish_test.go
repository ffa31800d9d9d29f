package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/test/wrap/live"
)

// openNode has the pods db-0 to db-2. A pod that is taken comes back there before the webhook sees its grant.
type openNode struct {
	*testing.T
	client.Client
	clock *clocktesting.FakeClock
	// approves: each eviction is carried out the moment that it is recorded.
	approves bool
	restarts []string
}

func newOpenNode(t *testing.T) *openNode {
	t.Helper()
	n := &openNode{T: t, Client: fake.NewClientBuilder().WithScheme(live.Scheme(t)).Build(), clock: clocktesting.NewFakeClock(time.Unix(1e9, 0))}
	require.NoError(t, n.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}))
	for _, name := range []string{"db-0", "db-1", "db-2"} {
		spod := &v1alpha1.StatefulPod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), Labels: map[string]string{v1alpha1.LabelSet: "db"}},
			Spec:       v1alpha1.StatefulPodSpec{Set: "db"},
		}
		require.NoError(t, n.Create(t.Context(), spod))
		n.start(spod)
	}
	return n
}

func (n *openNode) start(spod *v1alpha1.StatefulPod) {
	require.NoError(n, n.Create(n.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: spod.Name, UID: types.UID(fmt.Sprint(spod.Name, "/", len(n.restarts))),
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(spod, v1alpha1.GroupVersion.WithKind("StatefulPod"))},
		},
		Spec: corev1.PodSpec{NodeName: "n1"},
	}))
}

func (n *openNode) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	err := n.Client.Patch(ctx, o, patch, options...)
	if err == nil && n.approves {
		n.carryOut(o.GetName())
	}
	return err
}

// carryOut restarts the pod if its eviction is ordered, as the operator would.
func (n *openNode) carryOut(name string) {
	key, spod, pod := client.ObjectKey{Namespace: "shop", Name: name}, &v1alpha1.StatefulPod{}, &corev1.Pod{}
	require.NoError(n, n.Get(n.Context(), key, spod))
	require.NoError(n, n.Get(n.Context(), key, pod))
	wish, err := plan.EvictionOf(spod)
	require.NoError(n, err)
	if wish == nil || wish.Lapsed || wish.PodUID != string(pod.UID) {
		return
	}
	require.NoError(n, n.Delete(n.Context(), pod))
	n.restarts = append(n.restarts, name)
	n.start(spod)
}

func (n *openNode) evict(user, name string) int { return int(n.answer(user, name).Result.Code) }

// answer calls the webhook. The call has no time to wait in, since nothing else moves meanwhile.
func (n *openNode) answer(user, name string) admission.Response {
	req := admission.Request{}
	req.Namespace, req.Name, req.UserInfo.Username = "shop", name, user
	var err error
	req.Object.Raw, err = json.Marshal(&policyv1.Eviction{})
	require.NoError(n, err)
	over, cancel := context.WithCancel(n.Context())
	cancel()
	n.clock.Step(time.Second)
	return (&evictions{Options{Cached: n, Live: n, Writer: n, Clock: n.clock, Nodes: true}}).Handle(over, req)
}

func TestEvictionOnAnOpenNode(t *testing.T) {
	// The API server answers 404 if the pod is gone by the time that it looks, and the descheduler takes that for a failure.
	t.Run("who tries pod after pod restarts one", func(t *testing.T) {
		n := newOpenNode(t)
		n.approves = true
		require.Equal(t, http.StatusOK, n.evict("descheduler", "db-0"))
		require.Equal(t, http.StatusTooManyRequests, n.evict("descheduler", "db-1"))
		require.Equal(t, http.StatusTooManyRequests, n.evict("descheduler", "db-2"))
		require.Equal(t, []string{"db-0"}, n.restarts)
		n.clock.Step(5 * time.Minute)
		require.Equal(t, http.StatusOK, n.evict("descheduler", "db-2"), "its next pass")
		require.Equal(t, []string{"db-0", "db-2"}, n.restarts)
	})
	t.Run("a grant that comes too late for the delete is a success, and the API server deletes nothing", func(t *testing.T) {
		n := newOpenNode(t)
		spod := &v1alpha1.StatefulPod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0"}}
		require.NoError(t, n.Patch(t.Context(), spod, client.RawPatch(types.MergePatchType,
			fmt.Appendf(nil, `{"spec":{"grant":{"stage":%q,"podUID":"db-0/0"}}}`, v1alpha1.StageRemove))))
		answer := n.answer("kim", "db-0")
		require.True(t, answer.Allowed)
		require.Equal(t, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}, answer.Patches[1].Value)
	})
	t.Run("who wants a second pod asks again, and others need not", func(t *testing.T) {
		n := newOpenNode(t)
		n.approves = true
		n.evict("kim", "db-0")
		n.evict("kim", "db-1")
		n.evict("kim", "db-1")
		require.Equal(t, http.StatusOK, n.evict("lee", "db-2"))
		require.Equal(t, []string{"db-0", "db-1", "db-2"}, n.restarts)
	})
	t.Run("a second eviction after a success means the successor", func(t *testing.T) {
		n := newOpenNode(t)
		n.approves = true
		require.Equal(t, http.StatusOK, n.evict("kim", "db-0"))
		require.Equal(t, http.StatusOK, n.evict("kim", "db-0"))
		require.Equal(t, []string{"db-0", "db-0"}, n.restarts)
	})
	t.Run("who retries is told once that the pod is gone", func(t *testing.T) {
		n := newOpenNode(t)
		for range 2 {
			require.Equal(t, http.StatusTooManyRequests, n.evict("kim", "db-0"))
		}
		n.carryOut("db-0")
		n.approves = true
		require.Equal(t, http.StatusNotFound, n.evict("kim", "db-0"))
		require.Len(t, n.restarts, 1)
		require.Equal(t, http.StatusOK, n.evict("kim", "db-0"))
		require.Len(t, n.restarts, 2)
	})
	t.Run("a second eviction after that of the terminating pod means the successor", func(t *testing.T) {
		n := newOpenNode(t)
		for range 2 {
			n.evict("kim", "db-0")
		}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0"}}
		require.NoError(t, n.Patch(t.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":["a/slow"]}}`))))
		require.NoError(t, n.Delete(t.Context(), pod))
		require.Equal(t, http.StatusOK, n.evict("kim", "db-0"))
		require.NoError(t, n.Patch(t.Context(), pod, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		n.restarts = append(n.restarts, "db-0")
		n.start(&v1alpha1.StatefulPod{ObjectMeta: metav1.ObjectMeta{Name: "db-0", UID: "db-0"}})
		require.Equal(t, http.StatusTooManyRequests, n.evict("kim", "db-0"))
	})
}
