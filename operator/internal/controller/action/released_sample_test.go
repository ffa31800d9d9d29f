package action

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/session"
	"assent.dev/assent/test/harness/released"
)

// actionsSample has a step with two needs. The Policy has the record of its own action, and the set that of the ACM's.
type actionsSample struct {
	Policy    *v1alpha1.Policy
	Set       *v1alpha1.LiStatefulSet
	Operation *v1alpha1.Operation
}

const beforeTheCalls = `
Policy:
  metadata: {namespace: shop, name: orders, uid: orders-uid}
  spec:
    extends: default
    actions:
    - need: traffic.drain
      call: {port: 8080, path: "/drain/{subject}", headers: {X-Reason: restart}, body: {zone: "{parameters.zone}"}, accept: [409], timeoutSeconds: 5}
      undo: {method: DELETE, port: admin, path: "/drain/{subject}", successWhen: .ok}
Set:
  metadata: {namespace: shop, name: db, uid: db-uid}
  spec: {policy: orders, template: {}}
Operation:
  metadata: {namespace: shop, name: db-0-dep-1, labels: {assent.dev/application: db}}
  spec: {application: db, set: db, type: deployment}
  status:
    instances:
    - pod: db-1
      index: 1
      state: Waiting
      needs: [{action: traffic.drain, subject: db-1, parameters: {zone: a}}, {action: shards.hold, subject: db-1, byACM: true, undo: true}]
      needsSince: {traffic.drain: "2026-01-01T00:00:00Z", shards.hold: "2026-01-01T00:00:00Z"}
`

// reconciled returns the sample after a new operator has reconciled it, and the calls and undos that were made.
func (s actionsSample) reconciled(t *testing.T) (after actionsSample, made []string) {
	scheme := runtime.NewScheme()
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	after = actionsSample{Policy: s.Policy.DeepCopy(), Set: s.Set.DeepCopy(), Operation: s.Operation.DeepCopy()}
	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(after.Policy, after.Set, after.Operation).WithStatusSubresource(after.Policy, after.Set).Build()
	clock := clocktesting.NewFakeClock(time.Date(2026, 1, 1, 0, 1, 0, 0, time.UTC))
	calls := make(chan string, 100)
	run := func(_ context.Context, _ types.NamespacedName, r *v1alpha1.ActionRecord) string {
		if r.UndoingSince != nil {
			calls <- "undo " + r.Need.Action
			return ""
		}
		calls <- "call " + r.Need.Action
		r.Answer = "200 OK"
		return ""
	}
	controller := New(kube.Deps{Cached: api, Live: api, Writer: api, Clock: clock, Session: session.New("operator", 1, clock), Events: event.Discard{}}, run)
	for range 3 {
		_, err := controller.Reconcile(t.Context(), kube.Request("shop", ""))
		require.NoError(t, err)
	}
	close(calls)
	for call := range calls {
		made = append(made, call)
	}
	after.Policy, after.Set = &v1alpha1.Policy{}, &v1alpha1.LiStatefulSet{}
	require.NoError(t, api.Get(t.Context(), client.ObjectKeyFromObject(s.Policy), after.Policy))
	require.NoError(t, api.Get(t.Context(), client.ObjectKeyFromObject(s.Set), after.Set))
	return after, made
}

func recordActions(t *testing.T) actionsSample {
	var s actionsSample
	require.NoError(t, yaml.UnmarshalStrict([]byte(beforeTheCalls), &s))
	s, _ = s.reconciled(t)
	require.Len(t, s.Policy.Status.Actions, 1)
	require.Len(t, s.Set.Status.Actions, 1)
	return s
}

func TestReleasedSample(t *testing.T) {
	released.EachSample(t, "actions", recordActions, func(t *testing.T, s actionsSample) {
		waiting, made := s.reconciled(t)
		require.ElementsMatch(t, []string{"call traffic.drain", "call shards.hold"}, made, "while the step waits, nothing is undone")
		require.Equal(t, s.Policy.Status.Actions[0].Digest, s.Policy.Spec.Actions[0].Digest(), "the ACM makes a call only under its stored digest")
		require.Empty(t, released.Lost("Policy", released.Plain(t, s.Policy.Status), released.Plain(t, waiting.Policy.Status)))
		require.Empty(t, released.Lost("set", released.Plain(t, s.Set.Status), released.Plain(t, waiting.Set.Status)))

		waiting.Operation.Status.Instances[0] = v1alpha1.InstanceStatus{Pod: "db-1", Index: 1, State: v1alpha1.Succeeded}
		ended, made := waiting.reconciled(t)
		require.ElementsMatch(t, []string{"undo traffic.drain", "undo shards.hold"}, made)
		require.Empty(t, ended.Policy.Status.Actions)
		require.Empty(t, ended.Set.Status.Actions)
	})
}
