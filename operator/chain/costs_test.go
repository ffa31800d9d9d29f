package chain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
)

// counted counts reads by type.
type counted struct {
	client.Reader
	reads map[string]int
}

func (c counted) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	c.reads[fmt.Sprintf("%T", o)]++
	return c.Reader.Get(ctx, key, o, opts...)
}

func (c counted) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	c.reads[fmt.Sprintf("%T", list)]++
	return c.Reader.List(ctx, list, opts...)
}

func TestTenTimesThePodsTakeNoMoreLiveReads(t *testing.T) {
	for _, update := range []v1alpha1.UpdateMode{v1alpha1.UpdateReplace, v1alpha1.UpdateInPlaceIfPossible} {
		reads := func(pods int) map[string]int {
			w := newSmallWorld(t).startsWith(pods, func(s *v1alpha1.LiStatefulSetSpec) {
				s.Update, s.MaxUnavailable = update, new(intstr.FromString("50%"))
			})
			w.edit("db", image("app:2"))
			w.comes("all at the new image", func() bool {
				return w.available(pods)() && !slices.ContainsFunc(w.images(), func(i string) bool { return strings.HasSuffix(i, "app:1") })
			})
			return w.reads
		}
		few, many := reads(4), reads(40)
		require.Equal(t, few, many, update)
		require.Zero(t, many["*v1.Pod"]+many["*v1alpha1.StatefulPod"], update)
	}
}

// listed counts the objects that lists return.
type listed struct {
	client.Reader
	objects int
}

func (l *listed) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	err := l.Reader.List(ctx, list, opts...)
	l.objects += meta.LenList(list)
	return err
}

func TestAChangedPodIsReadWithItsBlockAtMost(t *testing.T) {
	s := newScale(t, 3*v1alpha1.BlockSize)
	s.look()
	view := &listed{Reader: s.cached}
	s.read(view)
	for link, most := range map[string]int{"statefulpod": 0, "maintenance": 0, "podindex": v1alpha1.BlockSize} {
		view.objects = 0
		for _, o := range []client.Object{&corev1.Pod{}, &v1alpha1.StatefulPod{}} {
			require.NoError(t, s.Get(t.Context(), types.NamespacedName{Namespace: scaled.Namespace, Name: "db-300"}, o))
			for _, r := range s.links[link].Requests(o) {
				s.step(link, r.NamespacedName)
			}
		}
		require.Equal(t, most, view.objects, link)
	}
}

// listedBy reconciles one controller on new caches, and returns how many objects it has listed there.
func (s *scale) listedBy(controller string, key types.NamespacedName) int {
	s.look()
	view := &listed{Reader: s.cached}
	links, err := New(Options{
		Cached: view, Live: s.Client, Writer: s.Client, Clock: s.clock, Session: "counting", Term: 1, Asker: &scripted{},
		RunAction: func(context.Context, types.NamespacedName, *v1alpha1.ActionRecord) string { return "" },
	})
	require.NoError(s, err)
	for _, l := range links {
		s.links[l.Name] = l
	}
	s.step(controller, key)
	return view.objects
}

func TestTurnsReadOnlyApplicationsOnDrainedNodes(t *testing.T) {
	const pods = 20
	s := newScale(t, pods)
	mark := map[string]string{v1alpha1.AnnotationMaintenance: "temporary"}
	require.NoError(t, s.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "without-pods", Annotations: mark}}))
	require.Equal(t, 2, s.listedBy("turn", types.NamespacedName{Name: "nodes"}), "only the Nodes")

	node := &corev1.Node{}
	require.NoError(t, s.Get(t.Context(), types.NamespacedName{Name: "n1"}, node))
	node.Annotations = mark
	require.NoError(t, s.Update(t.Context(), node))
	require.Greater(t, s.listedBy("turn", types.NamespacedName{Name: "nodes"}), 2*pods, "the Pods and StatefulPods too")
}

func TestActionsReadNoSetWithoutANeed(t *testing.T) {
	s := newScale(t, 3)
	require.Zero(t, s.listedBy("action", types.NamespacedName{Namespace: scaled.Namespace}))
}

func TestTheViewListsWhatTheAPIServerDoes(t *testing.T) {
	s := newScale(t, v1alpha1.BlockSize+2)
	s.look()
	const set, block, index, application = v1alpha1.LabelSet, v1alpha1.LabelBlock, v1alpha1.LabelIndex, v1alpha1.LabelApplication
	for _, selector := range []client.MatchingLabels{
		{}, {set: "db"}, {set: "other"}, {set: "db", block: "1"}, {block: "1"}, {set: "db", index: "7"}, {set: "db", block: "1", index: "7"},
		{application: "db"}, {application: "other", set: "db"}, {application: "db", block: "1"},
	} {
		for _, namespace := range []string{scaled.Namespace, "other", ""} {
			var want, got v1alpha1.StatefulPodList
			require.NoError(t, s.List(t.Context(), &want, selector, client.InNamespace(namespace)))
			require.NoError(t, s.cached.List(t.Context(), &got, selector, client.InNamespace(namespace)))
			require.True(t, kube.Same(want.Items, got.Items), "%v in %q", selector, namespace)
		}
	}
}
