//go:build integration

package chain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wrap"
)

// three is a set of three pods, up and at rest.
func three(t *testing.T) *world {
	t.Helper()
	return newSmallWorld(t).threeUp()
}

func TestAtRestNothingIsWrittenAndNothingIsAsked(t *testing.T) {
	w := three(t)
	w.restart()
	asked := len(w.acm.questions)
	for range 5 {
		w.round()
	}
	require.Empty(t, w.faults.Writes, "an upgrade of the operator with unchanged objects")
	require.Len(t, w.acm.questions, asked)
}

func TestABadImageIsRepairedByTheNextRevisionWithoutAnyHelp(t *testing.T) {
	w := three(t)
	w.acm.evaluate = lastFirst
	w.edit("db", image("app:bad"))
	w.until("a broken pod", w.has("db-0-dep-2 db-2 Verifying"))
	before := w.uids()
	w.edit("db", image("app:3"))
	w.until("the repair", func() bool { return w.pod("db-2") != nil && w.pod("db-2").Spec.Containers[0].Image == "app:3" })
	require.Equal(t, before["db-0"], w.uids()["db-0"])
	require.Equal(t, before["db-1"], w.uids()["db-1"])
	require.Contains(t, w.instances(), "db-0-dep-2 db-2 Superseded")
	w.rest()
	require.Equal(t, []string{"db-0=app:3", "db-1=app:3", "db-2=app:3"}, w.images())
	require.Equal(t, 1, w.most)
}

// lastFirst approves the highest waiting index, and nothing while a pod is in flight.
func lastFirst(q acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
	for _, other := range q.State.Instances {
		if other.State == acmv1.InstanceState_INSTANCE_STATE_WAITING && other.Index > i.Index {
			return deferred("test.order", "the highest first")
		}
	}
	return acmrequest.Decision{Verdict: acmrequest.Approve}
}

func TestAtNoTimeAreTwoPodsDown(t *testing.T) {
	w := three(t)
	w.crash("db-0")
	w.edit("db", image("app:2"))
	w.until("the broken pod's update", func() bool { return w.pod("db-0") != nil && w.pod("db-0").Spec.Containers[0].Image == "app:2" })
	require.Equal(t, []string{"db-0"}, w.deleted, "the pod that is down goes first, whatever the ACM approves")
	w.rest()
	require.Equal(t, 1, w.most)
	require.Len(t, w.deleted, 3)
}

func TestAPodIsMadeOnceItsTerminatingClaimIsGone(t *testing.T) {
	w := newWorld(t, controlplane.Shared)
	w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(1).Edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{claimTemplate("data")}
	}))
	w.rest()
	claim := &corev1.PersistentVolumeClaim{}
	require.True(t, w.get("data-db-0", claim))
	first := claim.UID
	claim.Finalizers = []string{"test.dev/keep"}
	require.NoError(t, w.Update(t.Context(), claim))
	require.NoError(t, w.Delete(t.Context(), claim))
	w.kill("db-0")
	for range 5 {
		w.round()
	}
	require.Nil(t, w.pod("db-0"), "it would never find its volume")
	require.Contains(t, w.statefulPod("db-0").Status.Message, "PVC data-db-0 is being deleted since")
	require.True(t, w.get("data-db-0", claim))
	claim.Finalizers = nil
	require.NoError(t, w.Update(t.Context(), claim))
	w.rest()
	require.NotNil(t, w.pod("db-0"))
	require.True(t, w.get("data-db-0", claim))
	require.NotEqual(t, first, claim.UID)
}

func TestASilentACMIsATimeoutAndItsLateAnswerIsDropped(t *testing.T) {
	w := three(t)
	w.acm.silent = true
	w.edit("db", image("app:2"))
	w.until("the wait", w.has("db-0-dep-2 db-2 Waiting acm.timeout"))
	late := w.acm.questions[0]
	for _, q := range w.acm.questions {
		if len(q.State.Instances) > 0 && q.State.Instances[0].Type == acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT {
			late = q
			break
		}
	}
	w.acm.answer = w.acm.answerTo(late)
	require.NotEmpty(t, w.acm.answer.Decisions)
	w.drive(w.links[2])
	w.drive(w.links[3])
	require.Empty(t, w.deleted)
	for _, s := range w.statefulPods() {
		require.Nil(t, openGrant(&s))
	}
	w.acm.silent = false
	w.rest()
	require.Equal(t, []string{"db-0=app:2", "db-1=app:2", "db-2=app:2"}, w.images())
}

func TestACacheThatLagsMakesNothingTwice(t *testing.T) {
	w := newSmallWorld(t)
	w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(2).Image("app:1"))
	empty := wrap.NewEmpty(w.Client, &v1alpha1.OperationList{}, &v1alpha1.StatefulPodList{}, &corev1.PodList{})
	for range 6 {
		links, err := New(Options{
			Cached: empty, Live: w.Client, Writer: w.faults, Clock: w.clock, Session: w.session, Term: w.term, Asker: w.acm, Timeout: 2 * time.Second,
		})
		require.NoError(t, err)
		w.links = links
		w.round()
		w.round()
	}
	require.LessOrEqual(t, len(w.operations()), 1)
	w.restart()
	w.rest()
	require.Equal(t, []string{"db-0=app:1", "db-1=app:1"}, w.images())
	require.Len(t, w.operations(), 1)
	require.Empty(t, w.deleted)
}

// ends is what has to be the same however a run went.
func (w *world) ends() []string {
	return append(w.images(), w.instances()...)
}

func TestTwoSetsOfOneApplicationShareTheApplicationsCap(t *testing.T) {
	w := newSmallWorld(t)
	two := intstr.FromInt32(2)
	for _, name := range []string{"a", "b"} {
		w.create(wrap.LiStatefulSet(w.ns, name).Replicas(3).Edit(func(s *v1alpha1.LiStatefulSetSpec) {
			s.Application, s.MaxUnavailable = "shop", &two
		}))
	}
	w.rest()
	w.most = 0
	w.edit("a", image("app:2"))
	w.edit("b", image("app:2"))
	w.rest()
	require.Equal(t, 2, w.most)
	require.Len(t, w.deleted, 6)
	for _, q := range w.acm.questions {
		require.Equal(t, "shop", q.Application.Name)
	}
}

func TestANewTermActsOnNoGrantOfTheOld(t *testing.T) {
	w := three(t)
	w.acm.evaluate = lastFirst
	w.edit("db", image("app:2"))
	w.until("a question", func() bool {
		return w.openOperations() == 1 && w.acm.pending == nil && w.acm.answer != nil && len(w.acm.answer.Decisions) == 3
	})
	w.drive(w.links[2])
	granted := w.statefulPod("db-2").Spec.Grant
	require.NotNil(t, openGrant(w.statefulPod("db-2")))
	w.restart()
	w.drive(w.links[2])
	w.drive(w.links[3])
	require.Equal(t, granted.Decision, w.pod("db-2").Annotations[v1alpha1.AnnotationAbandoned], "the late delete of the old session fails")
	require.Empty(t, w.deleted)
	w.clock.SetTime(w.clock.Now().Add(time.Second)) // with a full cap the application rests
	w.drive(w.links[2])
	require.Nil(t, w.statefulPod("db-2").Spec.Grant)
	w.rest()
	slices.Sort(w.deleted)
	require.Equal(t, []string{"db-0", "db-1", "db-2"}, w.deleted)
	require.Equal(t, 1, w.most)
}

// TestADeleteSentInTimeThatLandsLate sends a delete whose answer never comes. It may land before the operator has settled
// it, or long after the approval has run out.
func TestADeleteSentInTimeThatLandsLate(t *testing.T) {
	begin := func(t *testing.T) *world {
		w := newSmallWorld(t).threeUp()
		w.acm.evaluate = lastFirst
		w.slow = true
		w.edit("db", image("app:2"))
		w.until("a delete of unknown outcome", func() bool { return len(w.late) > 0 })
		require.NotNil(t, openGrant(w.statefulPod("db-2")))
		return w
	}
	t.Run("before expiry it is the approved act", func(t *testing.T) {
		w := begin(t)
		require.NoError(t, w.late[0]())
		w.slow = false
		w.rest()
		require.Equal(t, []string{"db-1", "db-0"}, w.deleted, "db-2 is not deleted again")
		require.Equal(t, []string{"db-0=app:2", "db-1=app:2", "db-2=app:2"}, w.images())
		require.Equal(t, 1, w.most)
	})
	t.Run("after expiry it was abandoned and fails", func(t *testing.T) {
		w := begin(t)
		decision := w.statefulPod("db-2").Spec.Grant.Decision
		w.until("the end of the approval", func() bool { return w.pod("db-2").Annotations[v1alpha1.AnnotationAbandoned] == decision })
		for _, land := range w.late {
			require.True(t, apierrors.IsConflict(land()), "it lands at 41 s")
		}
		require.Nil(t, w.pod("db-2").DeletionTimestamp)
		w.until("the return of the grant", func() bool {
			g := openGrant(w.statefulPod("db-2"))
			return g == nil || g.Decision != decision
		})
		w.slow, w.late = false, nil
		w.rest()
		require.Equal(t, []string{"db-2", "db-1", "db-0"}, w.deleted)
		require.Equal(t, 1, w.most)
	})
	t.Run("in flight until it is settled", func(t *testing.T) {
		w := begin(t)
		w.acm.evaluate = nil
		for range 10 {
			w.round()
		}
		require.Empty(t, w.deleted)
		q := w.acm.questions[len(w.acm.questions)-1]
		require.True(t, q.State.Holding[0].OutcomeUnknown)
		for _, name := range []string{"db-0", "db-1"} {
			require.Nil(t, openGrant(w.statefulPod(name)), "the cap is spent")
		}
	})
}

func TestDeletingASetKeepsItsClaimsAndAsksNobody(t *testing.T) {
	w := newWorld(t, kubernetesControllers)
	w.accounts()
	w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(2).Edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{claimTemplate("data")}
	}))
	w.rest()
	set := &v1alpha1.LiStatefulSet{}
	require.True(t, w.get("db", set))
	w.acm.away = true
	require.NoError(t, w.Delete(t.Context(), set))
	w.eventually("the end of all that was the set's", func() bool {
		return len(w.statefulPods())+len(w.operations())+len(w.images()) == 0
	})
	require.Empty(t, w.deleted, "its owner's garbage, not our act")
	for i := range 2 {
		claim := &corev1.PersistentVolumeClaim{}
		require.True(t, w.get(fmt.Sprintf("data-db-%d", i), claim))
		require.Nil(t, claim.DeletionTimestamp)
	}
}

func TestInANamespaceThatIsBeingDeletedNothingIsMadeAgain(t *testing.T) {
	t.Parallel()
	// terminate deletes the namespace. The API server refuses creates in it from then on (its admission plugin NamespaceLifecycle).
	terminate := func(w *world) *corev1.Namespace {
		w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(2))
		w.rest()
		require.Contains(w, w.created, "*v1.Pod db-0")
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: w.ns}}
		require.NoError(w, w.Delete(w.Context(), ns))
		w.created = nil
		clear(w.refusedCreates)
		return ns
	}
	t.Run("a refused create is not retried and not reported", func(t *testing.T) {
		w := newWorld(t, controlplane.Shared) // without the namespace controller, which would delete the set at any moment
		terminate(w)
		w.kill("db-0")
		w.until("a create of the lost Pod", func() bool { return w.refusedCreates["*v1.Pod db-0"] != nil })
		require.True(t, apierrors.HasStatusCause(w.refusedCreates["*v1.Pod db-0"], corev1.NamespaceTerminatingCause))
		link := w.links[slices.IndexFunc(w.links, func(l Link) bool { return l.Name == "statefulpod" })]
		result, err := link.Reconcile(t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: w.ns, Name: "db-0"}})
		require.NoError(t, err)
		require.Zero(t, result, "no retry is planned")
		require.NotContains(t, w.statefulPod("db-0").Status.Message, "refuses")
		require.Empty(t, w.created)
	})
	t.Run("the namespace ends", func(t *testing.T) {
		w := newWorld(t, kubernetesControllers)
		w.accounts()
		ns := terminate(w)
		w.eventually("the end of the namespace", func() bool {
			return apierrors.IsNotFound(w.Get(t.Context(), client.ObjectKeyFromObject(ns), ns))
		})
		require.Empty(t, w.created)
		require.Empty(t, w.objects())
	})
}

func TestEveryWaitSaysWhoAndWhat(t *testing.T) {
	w := three(t)
	w.acm.evaluate = func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision {
		return deferred("quorum.majority", "1 of 3 voters would be up, 2 needed")
	}
	w.edit("db", image("app:2"))
	w.until("the wait", w.has("db-0-dep-2 db-0 Waiting quorum.majority"))
	for _, o := range w.operations() {
		if !o.Ended() {
			require.Equal(t, "quorum.majority", o.Status.Reason)
			require.Equal(t, "db-0: 1 of 3 voters would be up, 2 needed", o.Status.Message)
			require.NotNil(t, o.Status.Since)
		}
	}
	w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.Paused = v1alpha1.PausedRollout })
	w.until("the pause", w.has("db-0-dep-2 db-0 Waiting set.paused"))
}

func claimTemplate(name string) v1alpha1.VolumeClaimTemplate {
	return v1alpha1.VolumeClaimTemplate{Name: name, Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Mi")}},
	}}
}
