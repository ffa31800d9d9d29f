package console

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"assent.dev/assent/acm/internal/serving/server/servertest"
	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wait"
)

var setResource = v1alpha1.GroupVersion.WithResource("listatefulsets")

func setWith(name string, cause *v1alpha1.RootCause) *v1alpha1.LiStatefulSet {
	return &v1alpha1.LiStatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
		Spec:       v1alpha1.LiStatefulSetSpec{Policy: servertest.Policy}, Status: v1alpha1.LiStatefulSetStatus{Cause: cause},
	}
}

func stuckSet(name, code, subject, message string, minutes time.Duration, ways ...v1alpha1.WayOut) *v1alpha1.LiStatefulSet {
	return setWith(name, &v1alpha1.RootCause{
		Code: code, Subject: subject, Set: name, Message: message, Stuck: true, WaysOut: ways,
		Since: &metav1.Time{Time: time.Now().Add(-minutes * time.Minute).Truncate(time.Second)},
	})
}

func apiWith(t *testing.T, sets ...*v1alpha1.LiStatefulSet) *fake.FakeDynamicClient {
	t.Helper()
	api := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{setResource: "LiStatefulSetList"})
	for _, one := range sets {
		require.NoError(t, api.Tracker().Create(setResource, untyped(t, one), one.Namespace))
	}
	return api
}

func untyped(t *testing.T, one *v1alpha1.LiStatefulSet) *unstructured.Unstructured {
	t.Helper()
	one.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("LiStatefulSet"))
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(one)
	require.NoError(t, err)
	return &unstructured.Unstructured{Object: fields}
}

// watchSets returns once the console watches the sets, or has failed to.
func (s *served) watchSets(api *fake.FakeDynamicClient) {
	sets, ended := NewSets(api), make(chan error, 1)
	s.console.o.Sets = sets
	go func() { ended <- sets.Run(s.t.Context()) }()
	s.t.Cleanup(func() { require.NoError(s.t, <-ended) })
	wait.For(s.t, "the watch of sets", func() bool { return sets.informer.HasSynced() && len(api.Actions()) > 1 || sets.failure.Load() != nil })
}

// underWay has the update of pod 2 approved.
func (s *served) underWay(name string) {
	s.Publish(name, servertest.Cluster{Pods: 3})
	s.Update(name, 3, 2, 1, 0)
}

func (s *served) listed() (names, warnings []string) {
	list := decoded[struct {
		Applications []summary
		Warnings     []string
	}](s, "GET", "/api/views/applications", "")
	for _, a := range list.Applications {
		names = append(names, a.Name)
	}
	return names, list.Warnings
}

func TestCauses(t *testing.T) {
	head := func(s *served) summary { return decoded[summary](s, "GET", "/api/views/application?"+ledger, "") }
	dead := stuckSet("ledger", "node.unreachable", "node/node-c1", "no answer", 9, v1alpha1.WayOut{Does: "a", Command: "b", Risk: "c"})

	t.Run("stuck_first_then_oldest", func(t *testing.T) {
		s := serve(t, servertest.Options{})
		s.watchSets(apiWith(t, stuckSet("cart", "pod.finalizer", "pod/cart-2", "", 1), stuckSet("unasked", "member.down", "pod/unasked-0", "", 2), setWith("calm", nil)))
		s.stuck()
		s.underWay("cart")
		s.underWay("auth")
		names, warnings := s.listed()
		require.Equal(t, []string{"unasked", "cart", "ledger", "auth"}, names)
		require.Empty(t, warnings)
	})
	t.Run("page_without_a_request", func(t *testing.T) {
		s, api := serve(t, servertest.Options{}), apiWith(t, dead)
		s.watchSets(api)
		require.Equal(t, []*v1alpha1.RootCause{dead.Status.Cause}, head(s).Causes)
		for _, view := range []string{"pods", "timeline", "policy"} {
			decoded[any](s, "GET", "/api/views/"+view+"?"+ledger, "")
		}
		require.NoError(t, api.Tracker().Update(setResource, untyped(t, setWith("ledger", nil)), "shop"))
		wait.For(t, "the cause is gone", func() bool { return head(s).Causes == nil })
	})
	t.Run("several_sets", func(t *testing.T) {
		same, waits := setWith("b", dead.Status.Cause), setWith("a", &v1alpha1.RootCause{Code: "window.closed"})
		same.Spec.Application, waits.Spec.Application = "ledger", "ledger"
		s := serve(t, servertest.Options{})
		s.watchSets(apiWith(t, dead, same, waits))
		require.Equal(t, []*v1alpha1.RootCause{dead.Status.Cause, waits.Status.Cause}, head(s).Causes)
	})
	t.Run("without_the_right", func(t *testing.T) {
		s, api := serve(t, servertest.Options{}), apiWith(t, dead)
		var granted atomic.Bool
		api.PrependReactor("list", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
			return !granted.Load(), nil, apierrors.NewForbidden(setResource.GroupResource(), "", errors.New("no role"))
		})
		s.watchSets(api)
		s.stuck()
		names, warnings := s.listed()
		require.Equal(t, []string{"ledger"}, names)
		require.Len(t, warnings, 1)
		require.Contains(t, warnings[0], "may not list and watch LiStatefulSets")
		require.Equal(t, 2, head(s).Waiting)
		granted.Store(true)
		wait.For(t, "the cause", func() bool { return len(head(s).Causes) == 1 })
	})
}

func TestApplications(t *testing.T) {
	t.Run("dry_run_is_left_out", func(t *testing.T) {
		s := serve(t, servertest.Options{})
		s.underWay("dry-run-real")
		// The operator's webhook looks up the policy of each new set by a preview, also in a dry run of take-over.
		_, err := s.Server.Preview(t.Context(), &acmv1.PreviewRequest{
			Application: servertest.Application("dry-run-x7k2p"), Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Pods: []string{"dry-run-x7k2p-0"},
		})
		require.NoError(t, err)
		names, _ := s.listed()
		require.Equal(t, []string{"dry-run-real"}, names)
	})
	t.Run("images", func(t *testing.T) {
		s := serve(t, servertest.Options{})
		s.console.o.Images = func(string, string) map[string]map[string]string {
			return map[string]map[string]string{"ledger-0": {"main": servertest.OldImage}, "ledger-2": {"main": servertest.NewImage}}
		}
		s.stuck()
		require.Equal(t, []imageRow{
			{containerImage{"main", "", servertest.NewImage}, []string{"ledger-1"}, 1},
			{containerImage{"main", servertest.OldImage, servertest.NewImage}, []string{"ledger-0"}, 1},
			{containerImage{"main", servertest.NewImage, ""}, []string{"ledger-2"}, 1},
		}, decoded[struct{ Images []imageRow }](s, "GET", "/api/views/application?"+ledger, "").Images)
	})
}
