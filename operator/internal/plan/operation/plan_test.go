package operation

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"pgregory.net/rapid"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/property"
)

func TestPlan(t *testing.T) {
	t.Run("bad revision does not block its repair", func(t *testing.T) {
		w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).stage("db", "bad")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "bad", 0, 1, 2)
		w.approve("d1", op, "db-2")
		require.Equal(t, []string{"db-2"}, granted(w.step()))
		w.held("d1").Phase = approval.Acted
		w.start("db-2", "bad").fail("db-2")
		require.Equal(t, []string{"db-0 Waiting acm.not_asked", "db-1 Waiting acm.not_asked", "db-2 Verifying"}, states(w.step(), w, op))

		w.stage("db", "good")
		p := w.step()
		require.Equal(t, []string{"db-0 Withdrawn", "db-1 Withdrawn", "db-2 Superseded"}, states(p, w, op))
		require.Equal(t, "revision good", w.operation(op).Status.Instances[2].SupersededBy)
		require.True(t, p.Statuses[0].Urgent)

		next := w.addOperation("db", v1alpha1.Deployment, 2, "good", 0, 1, 2)
		p = Make(w.Input)
		require.Equal(t, []string{"db-0", "db-1", "db-2"}, asks(p))
		w.approve("d2", next, "db-0").approve("d3", next, "db-2")
		p = w.step()
		require.Equal(t, []string{"db-2"}, granted(p), "the pod that is down, not a second one")
		require.True(t, w.statefulPod("db-2").Spec.Grant.Repair)
		require.Equal(t, "bad", w.statefulPod("db-2").Spec.Grant.Previous.Revision)
		require.Equal(t, []string{"db-0 Waiting cap.full", "db-1 Waiting acm.not_asked", "db-2 Granted"}, states(w.step(), w, next))
		w.act("db-2")
		require.Equal(t, "db-2 Succeeded", states(w.step(), w, next)[2])
	})

	t.Run("rollback repairs only the broken pod", func(t *testing.T) {
		w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).stage("db", "bad")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "bad", 0, 1, 2)
		w.approve("d1", op, "db-2").step()
		w.start("db-2", "bad").fail("db-2")
		w.stage("db", "r1").step()
		next := w.addOperation("db", v1alpha1.Deployment, 2, "r1", 2)
		w.approve("d2", next, "db-2")
		require.Equal(t, []string{"db-2"}, granted(w.step()))
		w.act("db-2").step()
		require.True(t, w.operation(op).Ended() && w.operation(next).Ended())
		require.Equal(t, "r1", w.statefulPod("db-0").Spec.Revision)
	})

	// The Pod was lost under a grant and recreated as approved, while a stale reconcile took that grant back.
	recreatedAhead := func() (*store, string) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		return w.start("db-1", "r2"), w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
	}

	t.Run("a Pod that already runs the update is approved, and not restarted", func(t *testing.T) {
		w, op := recreatedAhead()
		require.Equal(t, []string{"db-1"}, granted(w.approve("d1", op, "db-1").step()))
		require.Equal(t, []string{"db-1 Verifying"}, states(w.step(), w, op))
	})

	t.Run("unless it has to rejoin", func(t *testing.T) {
		w, op := recreatedAhead()
		w.statefulPod("db-1").Spec.AskedToLeave = "db-0-in-1"
		require.Equal(t, []string{"db-1"}, granted(w.approve("d1", op, "db-1").step()))
		require.Equal(t, string(w.pod("db-1").UID), w.statefulPod("db-1").Spec.Grant.PodUID)
	})

	t.Run("bad first revision is replaced everywhere", func(t *testing.T) {
		w := app().set("db", 3, "bad").running("db", "bad", 0, 1, 2).fail("db-0", "db-1", "db-2")
		for i := range w.StatefulPods {
			w.StatefulPods[i].Status.EverAvailable = false
		}
		w.stage("db", "good")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "good", 0, 1, 2)
		w.approve("d0", op, "db-0").approve("d1", op, "db-1").approve("d2", op, "db-2")
		require.Len(t, w.step().Grants, 3, "none is up, so there is nobody to wait for")
		w.act("db-0").act("db-1").act("db-2").step()
		require.True(t, w.operation(op).Ended())
	})

	t.Run("pod that is down is updated first", func(t *testing.T) {
		w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).fail("db-0").stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1, 2)
		w.approve("d2", op, "db-2").approve("d1", op, "db-1").approve("d0", op, "db-0")
		require.Equal(t, []string{"db-0"}, granted(w.step()))
		require.Equal(t, "db-2 Waiting cap.full", states(w.step(), w, op)[2])
	})

	t.Run("scale-out creates the StatefulPod", func(t *testing.T) {
		w := app().set("db", 1, "r1", func(s *v1alpha1.LiStatefulSetSpec) {
			s.MinReadySeconds = 7
			s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
		})
		op := w.addOperation("db", v1alpha1.ScaleOut, 1, "r1", 0)
		w.approve("d1", op, "db-0")
		w.held("d1").Parameters = map[string]string{"seed": "yes"}
		p := w.step()
		require.Equal(t, []string{"db-0"}, granted(p))
		s := w.statefulPod("db-0")
		require.Equal(t, v1alpha1.StatefulPodSpec{
			Set: "db", Application: "app", Revision: "r1", State: v1alpha1.Running, MinReadySeconds: 7, Subdomain: "db",
			Claims: []v1alpha1.VolumeClaimTemplate{{Name: "data"}}, Parameters: map[string]string{"seed": "yes"},
			Grant: &v1alpha1.Grant{
				Operation: op, Type: v1alpha1.ScaleOut, Stage: v1alpha1.StageAdd, Decision: "d1", Session: "s1",
				Previous: &v1alpha1.Approved{Revision: "r1", State: v1alpha1.Stopped},
			},
		}, s.Spec)
		require.Equal(t, map[string]string{
			v1alpha1.LabelApplication: "app", v1alpha1.LabelSet: "db", v1alpha1.LabelBlock: "0", v1alpha1.LabelIndex: "0", v1alpha1.LabelIncarnation: "0",
		}, s.Labels)
		require.True(t, metav1.IsControlledBy(s, &w.Sets[0]))

		w.Now = w.Now.Add(time.Minute)
		p = w.step()
		require.True(t, p.Returns[0].WithoutPod)
		require.Equal(t, v1alpha1.Stopped, w.statefulPod("db-0").Spec.State, "not acted on in time: nothing is made until it is granted again")
		require.Equal(t, []string{"db-0 Waiting grant.expired"}, states(w.step(), w, op))
		require.Equal(t, []string{"db-0"}, asks(Make(w.Input)))
	})

	t.Run("scale-in ends when Pod and StatefulPod are gone", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "", 1)
		op := w.addOperation("db", v1alpha1.ScaleIn, 1, "", 1)
		w.approve("d1", op, "db-1")
		p := w.step()
		require.True(t, p.Grants[0].ConfirmAbsent)
		require.Equal(t, v1alpha1.Stopped, w.statefulPod("db-1").Spec.State)
		require.Empty(t, w.step().Removals, "the Pod is still there")
		w.terminate("db-1")
		require.Equal(t, []string{"db-1 Acting"}, states(w.step(), w, op))
		w.stop("db-1")
		require.Len(t, w.step().Removals, 1)
		require.Equal(t, []string{"db-1 Succeeded"}, states(w.step(), w, op))
		require.True(t, w.operation(op).Ended())
	})

	t.Run("withdrawn scale-in", func(t *testing.T) {
		begin := func() (*store, string) {
			w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "", 1)
			op := w.addOperation("db", v1alpha1.ScaleIn, 1, "", 1)
			w.approve("d1", op, "db-1").step()
			return w, op
		}
		w, op := begin()
		w.stage("db", "r1", 1).step()
		require.Equal(t, v1alpha1.Running, w.statefulPod("db-1").Spec.State)
		require.Nil(t, w.statefulPod("db-1").Spec.Grant)
		require.Equal(t, []string{"db-1 Withdrawn"}, states(w.step(), w, op))

		w, op = begin()
		w.terminate("db-1").stage("db", "r1", 1)
		require.Empty(t, w.step().Returns)
		w.stop("db-1").step()
		w.step()
		require.Nil(t, w.statefulPod("db-1"))
		require.Equal(t, []string{"db-1 Succeeded"}, states(w.step(), w, op))
	})

	t.Run("act under way is not revoked", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
		w.approve("d1", op, "db-1").step()
		w.held("d1").Phase = approval.Begun
		w.stage("db", "r3")
		w.Now = w.Now.Add(time.Minute)
		require.Empty(t, w.step().Returns)
		require.Equal(t, []string{"db-1 Granted"}, states(w.step(), w, op))
	})

	t.Run("late delete stays in flight", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1)
		w.approve("d1", op, "db-1").step()
		w.held("d1").Phase = approval.Unknown // sent at 29 s, no answer
		w.Now = w.Now.Add(31 * time.Second)
		p := w.step()
		require.Equal(t, []string{"db-0 Waiting acm.not_asked", "db-1 Granted"}, states(p, w, op))
		require.Equal(t, []*acmv1.Holding{{
			Operation: op, Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Stage: acmv1.Stage_STAGE_REMOVE, Set: "db", Pod: "db-1", Index: 1,
			Cause: "rollout", ApprovedAt: wireTime(noon), DecisionId: "d1", OutcomeUnknown: true,
		}}, p.Request.State.Holding)
		w.approve("d2", op, "db-0")
		require.Empty(t, w.step().Grants, "it counts against the budget")

		landed := *w
		landed.Pods = append([]corev1.Pod(nil), w.Pods...)
		landed.terminate("db-1") // it lands at 41 s
		require.Equal(t, "db-1 Acting", states(Make(landed.Input), &landed, op)[1])

		w.pod("db-1").DeletionTimestamp = nil
		w.pod("db-1").Annotations = map[string]string{v1alpha1.AnnotationAbandoned: "d1"}
		p = w.step()
		require.True(t, p.Returns[0].Certain)
		require.Equal(t, "r1", w.statefulPod("db-1").Spec.Revision)
		require.Equal(t, "db-1 Waiting grant.expired", states(w.step(), w, op)[1])
	})

	t.Run("write conflict in a batch of two sets", func(t *testing.T) {
		w := app().set("a", 2, "r1", maxUnavailable("1")).set("b", 2, "r1", maxUnavailable("1"))
		w.Sets[0].Spec.ApplicationMaxUnavailable = ptr.To(int32(2))
		w.running("a", "r1", 0, 1).running("b", "r1", 0, 1).stage("a", "r2").stage("b", "r2")
		opA := w.addOperation("a", v1alpha1.Deployment, 1, "r2", 0, 1)
		opB := w.addOperation("b", v1alpha1.Deployment, 1, "r2", 0, 1)
		w.approve("da", opA, "a-1").approve("db", opB, "b-1")
		p := Make(w.Input)
		require.Equal(t, []string{"a-1", "b-1"}, granted(p))
		w.storeGrant(p.Grants[0]) // the other write conflicts
		p = Make(w.Input)
		require.Equal(t, []string{"b-1"}, granted(p), "tried again")
		require.Equal(t, "db", p.Request.State.Holding[0].DecisionId, "held for as long as it may be used")
		require.Equal(t, []string{"a-0", "b-0"}, asks(p), "what is held is not asked for again")
		w.Now = w.Now.Add(time.Minute)
		w.held("da").Phase = approval.Begun
		p = w.step()
		require.Empty(t, p.Grants)
		require.Equal(t, []string{"db"}, p.Void)
		require.Empty(t, p.Request.State.Holding, "not listed, so released")
		require.Equal(t, "b-1 Waiting grant.expired", states(p, w, opB)[1])
		require.Equal(t, "a-1 Granted", states(p, w, opA)[1])
	})

	t.Run("one Operation per index", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		dep := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
		dis := w.addOperation("db", v1alpha1.Deployment, 2, "r2", 1)
		w.approve("d1", dep, "db-1").approve("d2", dis, "db-1")
		p := w.step()
		require.Equal(t, []string{"db-1"}, granted(p))
		require.Equal(t, []string{"db-1 Waiting pod.busy"}, states(p, w, dis))
		require.NotContains(t, asks(w.step()), "db-1")
		w.act("db-1")
		w.approve("d3", dis, "db-1")
		p = Make(w.Input)
		require.Empty(t, p.Grants, "the first one's end is not recorded yet, and the grant is its evidence")
		require.True(t, p.Statuses[0].Urgent)
	})

	t.Run("end is recorded before the grant is overwritten", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		dep := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
		w.approve("d1", dep, "db-1").step()
		w.act("db-1").stage("db", "", 1)
		in := w.addOperation("db", v1alpha1.ScaleIn, 2, "", 1)
		w.approve("d2", in, "db-1")
		p := Make(w.Input)
		require.Empty(t, p.Grants)
		require.Empty(t, p.Void)
		w.step()
		require.True(t, w.operation(dep).Ended())
		require.Equal(t, []string{"db-1"}, granted(w.step()))
	})

	t.Run("new leader reverts unused grants", func(t *testing.T) {
		w := app().set("db", 3, "r1", maxUnavailable("3")).set("log", 1, "r2", maxUnavailable("3")).running("db", "r1", 0, 1, 2).stage("db", "r2")
		dep := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1, 2)
		out := w.addOperation("log", v1alpha1.ScaleOut, 2, "r2", 0)
		w.approve("d0", dep, "db-0").approve("d1", dep, "db-1").approve("d2", dep, "db-2").approve("d3", out, "log-0").step()
		w.terminate("db-1")
		w.stop("db-2")
		w.Session, w.Held, w.LastDecisions = "s2", nil, map[Ref]LastDecision{}
		p := w.step()
		require.Equal(t, []string{"db-0 Granted", "db-1 Acting", "db-2 Verifying"}, states(p, w, dep))
		require.Equal(t, v1alpha1.Stopped, w.statefulPod("log-0").Spec.State, "no Pod is made until it is granted again")
		require.Len(t, p.Returns, 1, "the delete of the old session may still land")
		w.pod("db-0").Annotations = map[string]string{v1alpha1.AnnotationAbandoned: "d0"}
		w.step()
		p = w.step()
		require.Equal(t, "r1", w.statefulPod("db-0").Spec.Revision)
		require.Equal(t, []string{"db-0 Waiting grant.expired", "db-1 Acting", "db-2 Verifying"}, states(p, w, dep))
		require.Equal(t, []string{"db-0", "log-0"}, asks(p))
	})

	t.Run("restarted ACM learns of the grant", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1)
		w.approve("d1", op, "db-1").step()
		q := Make(w.Input).Request
		require.Equal(t, "d1", q.State.Instances[1].DecisionId)
		require.Equal(t, acmv1.InstanceState_INSTANCE_STATE_GRANTED, q.State.Instances[1].State)
	})

	t.Run("deleted Operation holds no pod", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
		w.approve("d1", op, "db-1").step()
		w.Operations = nil
		next := w.addOperation("db", v1alpha1.Deployment, 2, "r2", 1)
		require.Empty(t, asks(Make(w.Input)), "it may only be late")
		w.OperationsGone[op] = true
		w.step()
		require.Nil(t, w.statefulPod("db-1").Spec.Grant)
		require.Equal(t, []string{"db-1 Waiting acm.not_asked"}, states(w.step(), w, next))
	})

	t.Run("missing PodIndex is reported", func(t *testing.T) {
		w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
		w.index("db").Generation = 1
		require.Equal(t, []string{"db-1 Waiting acm.not_asked"}, states(w.step(), w, op))
	})

	t.Run("approval covers only what was evaluated", func(t *testing.T) {
		begin := func() (*store, string) {
			w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).stage("db", "r2")
			op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1, 2)
			return w.approve("d1", op, "db-1"), op
		}
		for name, c := range map[string]struct {
			change func(*store)
			code   string
		}{
			"another pod":                      {func(w *store) { w.start("db-1", "r1") }, acmrequest.CodeStateChanged},
			"no pod":                           {func(w *store) { w.stop("db-1") }, acmrequest.CodeStateChanged},
			"evaluated as down, and back":      {func(w *store) { w.held("d1").PodDown = true }, acmrequest.CodeStateChanged},
			"another stage":                    {func(w *store) { w.held("d1").Stage = v1alpha1.StageRelease }, acmrequest.CodeStateChanged},
			"expired":                          {func(w *store) { w.Now = w.Now.Add(30 * time.Second) }, acmrequest.CodeGrantExpired},
			"PodIndex not seen":                {func(w *store) { w.index("db").Generation = 1 }, acmrequest.CodeStateChanged},
			"paused":                           {func(w *store) { w.Sets[0].Spec.Paused = v1alpha1.PausedAll }, acmrequest.CodePaused},
			"rollout paused":                   {func(w *store) { w.Sets[0].Spec.Paused = v1alpha1.PausedRollout }, acmrequest.CodePaused},
			"cap spent":                        {func(w *store) { w.fail("db-0") }, acmrequest.CodeCapFull},
			"a pod of which nothing is seen":   {func(w *store) { w.stop("db-0") }, acmrequest.CodeCapFull},
			"a decision that was used already": {func(w *store) { w.statefulPod("db-1").Status.Finished = "d1" }, acmrequest.CodeMalformed},
		} {
			w, op := begin()
			c.change(w)
			p := w.step()
			require.Empty(t, p.Grants, name)
			require.Equal(t, []string{"d1"}, p.Void, name)
			if c.code == acmrequest.CodeCapFull {
				require.Contains(t, asks(p), "db-1", "asked about again at once: "+name)
			}
			require.Equal(t, c.code, w.LastDecisions[Ref{op, "db-1"}].Code(), name)
			require.NotEmpty(t, w.LastDecisions[Ref{op, "db-1"}].Reasons[0].Message, name)
		}
		w, _ := begin()
		w.held("d1").Pod = "unknown"
		p := w.step()
		require.Empty(t, p.Grants)
		require.Equal(t, []string{"d1"}, p.Void, "an unknown pod is ignored")
	})

	t.Run("pause holds no restart that give-back waits for", func(t *testing.T) {
		for revision, want := range map[string]int{"r1": 1, "r2": 0} {
			w := app().set("db", 1, "r1").running("db", "r1", 0).stage("db", revision, 0)
			w.addOperation("db", v1alpha1.Deployment, 1, revision, 0)
			w.Operations[0].Spec.Target.Restart = "again"
			w.Indexes[0].Spec.Indices[0].Restart = "again"
			w.Sets[0].Spec.Paused = v1alpha1.PausedAll
			require.Empty(t, asks(w.step()))
			w.Pods[0].Finalizers = []string{FinalizerGiveBack}
			require.Len(t, asks(w.step()), want, revision)
		}
	})

	t.Run("an index is not scaled while give-back moves its volumes", func(t *testing.T) {
		w := app().set("db", 1, "r1").running("db", "r1", 0)
		w.Indexes[0].Spec.Indices[0].Presence = v1alpha1.Absent
		w.addOperation("db", v1alpha1.ScaleIn, 1, "", 0)
		stopped := w.Pods[0].DeepCopy()
		stopped.Name = "db-0-i1"
		stopped.Labels = map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelIndex: "0"}
		stopped.Finalizers = []string{FinalizerGiveBack}
		stopped.DeletionTimestamp = new(metav1.Now())
		w.Pods = append(w.Pods, *stopped)
		require.Empty(t, asks(w.step()))
		w.Pods = w.Pods[:1]
		require.Len(t, asks(w.step()), 1)
	})

	t.Run("pause stops only new grants", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0).stage("db", "r2", 0)
		dep := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0)
		out := w.addOperation("db", v1alpha1.ScaleOut, 2, "r1", 1)
		w.Sets[0].Spec.Paused = v1alpha1.PausedRollout
		p := w.step()
		require.Equal(t, []string{"db-0 Waiting set.paused"}, states(p, w, dep))
		require.Equal(t, []string{"db-1"}, asks(p))
		w.Sets[0].Spec.Paused = v1alpha1.PausedAll
		require.Empty(t, asks(w.step()))
		require.Equal(t, []string{"db-1 Waiting set.paused"}, states(w.step(), w, out))
		w.Sets[0].Spec.Paused = ""
		require.Equal(t, []string{"db-1"}, asks(w.step()))
		require.Equal(t, []string{"db-0 Waiting pod.busy"}, states(w.step(), w, dep), "new pods come first")
		w.running("db", "r1", 1)
		require.Equal(t, []string{"db-0 Waiting acm.not_asked"}, states(w.step(), w, dep))
	})

	t.Run("sets that disagree grant nothing", func(t *testing.T) {
		w := app().set("a", 2, "r1").set("b", 1, "r1").running("a", "r1", 0, 1).running("b", "r1", 0).stage("a", "r2")
		op := w.addOperation("a", v1alpha1.Deployment, 1, "r2", 0, 1)
		w.approve("d1", op, "a-1")
		w.Sets[1].Spec.Policy = "other"
		p := w.step()
		require.Empty(t, p.Grants)
		require.False(t, p.Open)
		require.Equal(t, []string{"a-0 Waiting application.conflict", "a-1 Waiting application.conflict"}, states(p, w, op))
		require.Contains(t, w.operation(op).Status.Message, "sets a and b of the application name different policies (etcd, other)")
	})

	t.Run("leftovers of a deleted set are ignored", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1)
		w.approve("d1", op, "db-1")
		w.Sets[0].UID = "another"
		p := w.step()
		require.Empty(t, p.Grants)
		require.Empty(t, p.Statuses)
		require.False(t, p.Open)
		require.Empty(t, p.Request.State.Pods)
	})

	t.Run("terminating set is ignored", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1)
		w.approve("d1", op, "db-1")
		w.Sets[0].DeletionTimestamp = &metav1.Time{Time: noon}
		require.Empty(t, w.step().Grants)
	})

	t.Run("list order does not matter", func(t *testing.T) {
		property.Check(t, func(t *rapid.T) {
			w := fleet(t)
			for i := range w.Operations {
				for _, inst := range w.Operations[i].Spec.Instances {
					if rapid.Bool().Draw(t, "approved") {
						w.approve("d-"+inst.Pod, w.Operations[i].Name, inst.Pod)
					}
				}
			}
			want := Make(w.Input)
			seed := rapid.Uint64().Draw(t, "seed")
			r := rand.New(rand.NewPCG(seed, seed))
			w.Sets, w.Indexes, w.Operations = shuffled(r, w.Sets), shuffled(r, w.Indexes), shuffled(r, w.Operations)
			w.StatefulPods, w.Pods, w.Held = shuffled(r, w.StatefulPods), shuffled(r, w.Pods), shuffled(r, w.Held)
			require.Equal(t, want, Make(w.Input))
		})
	})

	t.Run("no status write for a message or an age", func(t *testing.T) {
		w := app().set("db", 1, "r1").running("db", "r1", 0).stage("db", "r2")
		op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0)
		w.step()
		say := func(code, message string) {
			w.LastDecisions[Ref{op, "db-0"}] = systemDeferral(w.LastDecisions[Ref{op, "db-0"}], v1alpha1.Reason{Code: code, Message: message})
		}
		say("quorum.majority", "1 of 3 voters would be up, 2 needed")
		require.Len(t, w.step().Statuses, 1)
		require.Equal(t, "db-0: 1 of 3 voters would be up, 2 needed", w.operation(op).Status.Message)
		require.Equal(t, "quorum.majority", w.operation(op).Status.Reason)
		say("quorum.majority", "other words")
		w.Now = w.Now.Add(time.Minute)
		require.Empty(t, w.step().Statuses)
		say("leader.last", "other words")
		require.Len(t, w.step().Statuses, 1)
	})

	// Whoever names another policy, or another ACM, wants that one to decide from then on.
	t.Run("policy or ACM change voids approvals", func(t *testing.T) {
		for name, change := range map[string]func(*v1alpha1.LiStatefulSetSpec){
			"policy": func(s *v1alpha1.LiStatefulSetSpec) { s.Policy = "stricter" },
			"ACM":    func(s *v1alpha1.LiStatefulSetSpec) { s.ACM = "other" },
		} {
			w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).stage("db", "r2")
			w.approve("d1", w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1, 2), "db-2")
			change(&w.Sets[0].Spec)
			p := Make(w.Input)
			require.Empty(t, granted(p), name)
			require.Equal(t, []string{"d1"}, p.Void, name)
			require.Contains(t, asks(p), "db-2", name)
		}
	})
}

func shuffled[T any](r *rand.Rand, list []T) []T {
	other := slices.Clone(list)
	r.Shuffle(len(other), func(i, j int) { other[i], other[j] = other[j], other[i] })
	return other
}
