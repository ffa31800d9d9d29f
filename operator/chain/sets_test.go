//go:build integration

package chain

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wrap"
)

// restartOn begins a new leadership term whose cache is the reader.
func (w *world) restartOn(cached client.Reader) {
	w.restart()
	var err error
	w.links, err = New(Options{
		Cached: cached, Live: w.Client, Writer: w.faults, Clock: w.clock, Session: w.session, Term: w.term, Asker: w.acm,
		Timeout: 2 * time.Second,
	})
	require.NoError(w, err)
}

func (w *world) revisions() []string {
	list := &v1alpha1.RevisionList{}
	require.NoError(w, w.List(w.Context(), list, client.InNamespace(w.ns)))
	names := []string{}
	for _, r := range list.Items {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return names
}

func TestTwentyRestartsWithEmptyCachesMakeNoRevisionAndRestartNoPod(t *testing.T) {
	w := three(t)
	revisions, pods := w.revisions(), w.uids()
	require.Len(t, revisions, 1)
	for i := range 20 {
		lists := []client.ObjectList{&v1alpha1.RevisionList{}}
		if i%2 == 1 {
			lists = append(lists, &v1alpha1.PodIndexList{}, &v1alpha1.StatefulPodList{}, &v1alpha1.OperationList{})
		}
		w.restartOn(wrap.NewEmpty(w.Client, lists...))
		w.round()
		w.restart() // killed before its caches were filled, and this one's are
		w.round()
		require.Equal(t, revisions, w.revisions(), "restart %d", i)
		require.Equal(t, pods, w.uids(), "restart %d", i)
	}
	require.Empty(t, w.deleted)
	require.Equal(t, 0, w.openOperations())
}

func TestTwoRevisionsOfEqualContentReplaceNoPod(t *testing.T) {
	w := three(t)
	pods := w.uids()
	mine := &v1alpha1.Revision{}
	require.True(t, w.get(w.revisions()[0], mine))
	for _, name := range []string{"db-0000000000", "db-ffffffffff"} {
		require.NoError(t, w.Create(t.Context(), &v1alpha1.Revision{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: name, Labels: mine.Labels, OwnerReferences: mine.OwnerReferences},
			Spec:       mine.Spec,
		}))
	}
	for range 3 {
		w.restart()
		w.rest()
	}
	// Nor does a lost status, which was all that named the one in use.
	s := &v1alpha1.LiStatefulSet{}
	require.True(t, w.get("db", s))
	s.Status = v1alpha1.LiStatefulSetStatus{}
	require.NoError(t, w.Status().Update(t.Context(), s))
	w.restart()
	w.rest()
	require.Empty(t, w.deleted)
	require.Equal(t, pods, w.uids())
	require.Equal(t, int32(3), w.status("db").UpdatedReplicas)
}

func TestGoingBackReusesTheRevisionAndTouchesNoPodThatNeverLeftIt(t *testing.T) {
	w := three(t)
	w.acm.evaluate = lastFirst
	a, before := w.status("db").UpdateRevision, w.uids()
	w.edit("db", image("app:2"))
	w.until("the first step", func() bool { return w.pod("db-2") != nil && w.pod("db-2").Spec.Containers[0].Image == "app:2" })
	w.edit("db", image("app:1"))
	w.rest()
	require.Equal(t, []string{"db-0=app:1", "db-1=app:1", "db-2=app:1"}, w.images())
	require.Equal(t, before["db-0"], w.uids()["db-0"])
	require.Equal(t, before["db-1"], w.uids()["db-1"])
	require.Equal(t, []string{"db-2", "db-2"}, w.deleted)
	require.Len(t, w.revisions(), 2)
	s := w.status("db")
	require.Equal(t, a, s.UpdateRevision)
	require.Equal(t, a, s.CurrentRevision)
}

func TestASmallerVolumeIsRefusedNothingIsDeletedAndTheRestGoesOn(t *testing.T) {
	w := newWorld(t, controlplane.Shared)
	volume := func(size string) func(*v1alpha1.LiStatefulSetSpec) {
		return func(s *v1alpha1.LiStatefulSetSpec) {
			c := claimTemplate("data")
			c.Spec.Resources.Requests[corev1.ResourceStorage] = resource.MustParse(size)
			s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{c}
		}
	}
	w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(2).Edit(volume("15Gi")))
	w.rest()
	before := w.uids()

	s := &v1alpha1.LiStatefulSet{}
	require.True(t, w.get("db", s))
	volume("10Gi")(&s.Spec)
	err := w.Update(t.Context(), s)
	require.True(t, apierrors.IsInvalid(err), "%v", err)
	require.ErrorContains(t, err, "a volume never shrinks; write its old size or a larger one")
	w.edit("db", replicas(3))
	w.restart()
	w.rest()
	require.Empty(t, w.deleted)
	for _, name := range []string{"db-0", "db-1"} {
		require.Equal(t, before[name], w.uids()[name])
		claim := &corev1.PersistentVolumeClaim{}
		require.True(t, w.get("data-"+name, claim))
		require.Equal(t, "15Gi", claim.Spec.Resources.Requests.Storage().String())
	}
	require.Equal(t, int32(3), w.status("db").AvailableReplicas)

	asWanted := func() bool {
		return meta.IsStatusConditionTrue(w.status("db").Conditions, v1alpha1.ConditionClaimsAsWanted)
	}
	w.edit("db", volume("1500Gi"))
	w.until("the claims to be too small", func() bool { return !asWanted() })
	w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
		volume("15Gi")(s)
		s.VolumeClaimTemplates[0].Smaller = true
	})
	w.until("a slip to be taken back", asWanted)
	require.Equal(t, before["db-0"], w.uids()["db-0"])
}

// oneByOne approves the highest waiting index, and nothing while a pod is in flight.
func oneByOne(q acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
	for _, other := range q.State.Instances {
		if v1alpha1.InstanceState(other.State.Code()).InFlight() {
			return deferred("test.order", "one at a time")
		}
	}
	return lastFirst(q, i)
}

// An upgrade of the operator is a new leadership term on objects as the old one left them. Whatever they wait for, one
// look of all four controllers writes nothing, and neither does the answer that only repeats what is known.
func TestAnUpgradeWithUnchangedObjectsWritesNothing(t *testing.T) {
	t.Parallel()
	// A real API server adds defaults and rounds times. These cases store reasons, a denial and a grant there.
	onRealServer := []string{"deferred", "denied", "broken pod"}
	answer := func(v acmrequest.Verdict) func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision {
		return func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision {
			return acmrequest.Decision{Verdict: v, Reasons: []v1alpha1.Reason{{Code: "team.freeze", Message: "not this week"}}}
		}
	}
	for name, leave := range map[string]func(*world){
		"at rest":    func(*world) {},
		"deferred":   func(w *world) { w.acm.evaluate = answer(acmrequest.Defer); w.edit("db", image("app:2")) },
		"denied":     func(w *world) { w.acm.evaluate = answer(acmrequest.Deny); w.edit("db", image("app:2")) },
		"no ACM":     func(w *world) { w.acm.away = true; w.edit("db", image("app:2")) },
		"broken pod": func(w *world) { w.acm.evaluate = oneByOne; w.edit("db", image("app:bad")) },
		"to grow":    func(w *world) { w.acm.evaluate = answer(acmrequest.Defer); w.edit("db", replicas(5)) },
		"to shrink":  func(w *world) { w.acm.evaluate = answer(acmrequest.Defer); w.edit("db", replicas(1)) },
		"template not valid": func(w *world) {
			w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.Template.Raw = []byte(`{"spec":{}}`) })
		},
		"paused": func(w *world) {
			w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
				s.Paused = v1alpha1.PausedAll
				s.Template = wrap.Template("app:2")
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			var w *world
			if slices.Contains(onRealServer, name) {
				w = newWorld(t, controlplane.Shared)
			} else {
				w = newSmallWorld(t)
			}
			w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(3).Image("app:1").Edit(func(s *v1alpha1.LiStatefulSetSpec) {
				s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{claimTemplate("data")}
			}))
			w.rest()
			leave(w)
			w.quiet()
			// The API server dates Pods by the real time, which on a busy machine is far ahead of this world's.
			w.clock.SetTime(time.Now().Add(time.Minute))
			w.quiet()
			before := w.instances()
			w.restart()
			for _, link := range w.links {
				require.True(t, w.drive(link))
				require.Empty(t, w.faults.Writes, link.Name)
			}
			for range 5 {
				w.round()
				require.Empty(t, w.faults.Writes, "%v\n%v", before, w.instances())
			}
		})
	}
}
