package podindex

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// on puts StatefulPods on a node and lets the node ask for them.
func (w *world) on(node, mode string, indices ...int32) *world {
	for _, i := range indices {
		w.StatefulPods[i].Status.Node = node
		w.Index.Spec.Maintenance = append(w.Index.Spec.Maintenance, v1alpha1.MaintenanceWish{Index: i, Mode: mode, Cause: "maintenance", Node: node, Emptied: true})
	}
	w.Blocks = []v1alpha1.PodIndex{*w.Index}
	return w
}

// reserved lists a plan's new Operations: "disruption n1: db-0 db-1". A plus precedes a replacement number.
func reserved(p Plan) []string {
	list := []string{}
	for _, op := range p.Reserved {
		line := fmt.Sprintf("%s %s%s:", op.Spec.Type, op.Spec.Target.Node, op.Spec.Target.Revision)
		for _, i := range op.Spec.Instances {
			line += fmt.Sprintf(" %s", i.Pod)
			if i.Replacement > 0 {
				line += fmt.Sprintf("+%d", i.Replacement)
			}
		}
		list = append(list, line)
	}
	return list
}

func running() *world { return block("db", 0).present("r1", 0, 1, 2).pods("r1", 0, 1, 2) }

func TestANodeThatAsksForItsPodsGetsOneOperation(t *testing.T) {
	w := running().on("n1", "temporary", 0, 1)
	deadline := metav1.NewTime(noon.Add(time.Hour))
	w.Index.Spec.Maintenance[1].Deadline = &deadline
	p := Make(w.Input)
	require.Equal(t, []string{"disruption n1: db-0 db-1"}, reserved(p))
	require.Equal(t, &deadline, p.Reserved[0].Spec.Deadline)

	w.Index.Status = p.Status
	w.Operations = p.Reserved
	require.Empty(t, Make(w.Input).Reserved, "it is claimed already")
}

func TestANodeThatGoesForGoodMovesItsPods(t *testing.T) {
	w := running().on("n1", "permanent", 2)
	require.Equal(t, []string{"swap n1r1: db-2+1"}, reserved(Make(w.Input)))

	w.Index.Status.Incarnations = []v1alpha1.IndexIncarnation{{Index: 2, Incarnation: 4}}
	require.Equal(t, []string{"swap n1r1: db-2+5"}, reserved(Make(w.Input)), "no incarnation comes twice")

	w.present("r2", 0, 1, 2)
	require.Equal(t, []string{"deployment r2: db-0 db-1 db-2", "swap n1r1: db-2+5"}, reserved(Make(w.Input)), "moving is not updating")
	w.StatefulPods[2].Status.Available = false
	require.Contains(t, reserved(Make(w.Input)), "swap n1r2: db-2+5", "what is down may need the new revision to come up")
}

func TestALostNodeMovesOnlyWhatIsLostWithIt(t *testing.T) {
	w := running().on("n1", "permanent", 0, 1)
	for i := range w.Index.Spec.Maintenance {
		w.Index.Spec.Maintenance[i].NodeGone = true
	}
	w.StatefulPods[0].Status.NodeBound = true
	w.StatefulPods[1].Status.NodeBound, w.StatefulPods[1].Status.NodeLocal = true, true
	require.Equal(t, []string{"swap n1r1: db-1+1"}, reserved(Make(w.Input)), "db-0 is put back with its claims once a node can use them")
}

func TestARequestOfANodeThatThePodHasLeftReservesNothing(t *testing.T) {
	w := running().on("n1", "temporary", 0)
	w.StatefulPods[0].Spec.AvoidNodes = []string{"n1"}
	require.Empty(t, Make(w.Input).Reserved)
	w.StatefulPods[0].Spec.AvoidNodes, w.StatefulPods[0].Status.Node = nil, "n2"
	require.Empty(t, Make(w.Input).Reserved)
}

func TestTheSurplusOfANodeMovesForGoodWhereTheSetWantsThat(t *testing.T) {
	w := running().on("n1", "temporary", 0, 1, 2)
	w.Set.Spec.Disruption = &v1alpha1.Disruption{NodeGroup: v1alpha1.NodeGroupSwap}
	require.Equal(t, []string{"disruption n1: db-0", "swap n1r1: db-1+1 db-2+1"}, reserved(Make(w.Input)))

	requests := w.Index.Spec.Maintenance
	w.Index.Spec.Maintenance = requests[1:2]
	require.Equal(t, []string{"swap n1r1: db-1+1"}, reserved(Make(w.Input)), "whoever is evicted first, as long as the others are there")
	requests[1].Emptied = false
	require.Equal(t, []string{"disruption n1: db-1"}, reserved(Make(w.Input)), "it leaves alone")
}

func TestAPodThatIsBeingMovedIsNotUpdatedNorRemovedMeanwhile(t *testing.T) {
	w := running().on("n1", "permanent", 2)
	p := Make(w.Input)
	w.Index.Status, w.Operations = p.Status, p.Reserved
	require.Empty(t, reserved(Make(w.present("r2", 2).Input)))
	require.Empty(t, reserved(Make(w.absent(2).Input)))
}

func TestALostPodIsRestoredWhereThatNeedsAnApproval(t *testing.T) {
	w := running()
	w.StatefulPods[1].Spec.RestoreNeedsApproval = true
	require.Empty(t, Make(w.Input).Reserved)
	w.StatefulPods[1].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionPodLost, Status: metav1.ConditionTrue}}
	p := Make(w.Input)
	require.Equal(t, []string{"scale-out r1: db-1"}, reserved(p))
	require.Equal(t, v1alpha1.CauseRestore, p.Reserved[0].Spec.Cause)
}

func TestClaimsAreNotUsedAgainWhereTheSetDoesNotWantThat(t *testing.T) {
	w := block("db", 0).present("r1", 0, 1).pods("r1", 0)
	require.Equal(t, []string{"scale-out r1: db-1"}, reserved(Make(w.Input)))
	w.Set.Spec.Retention = &v1alpha1.Retention{Reuse: ptr.To(false)}
	require.Equal(t, []string{"scale-out r1: db-1"}, reserved(Make(w.Input)), "it never existed")
	w.Set.Status.EverAvailable = "0-1"
	require.Equal(t, []string{"scale-out r1: db-1-i1"}, reserved(Make(w.Input)))
}

func TestAPodThatCrashesAfterItsLeavingWasCalledOffIsRestarted(t *testing.T) {
	crashed := func() *world {
		w := running()
		w.StatefulPods[2].Spec.AskedToLeave = "db-0-in-1"
		w.StatefulPods[2].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAvailable, Status: metav1.ConditionFalse, Reason: "Crashes"}}
		return w
	}
	w := crashed()
	p := Make(w.Input)
	require.Equal(t, []string{"deployment r1: db-2"}, reserved(p))
	require.Equal(t, v1alpha1.CauseRestart, p.Reserved[0].Spec.Cause)
	require.Empty(t, reserved(Make(w.store(p).Input)), "it is ordered already")

	require.Equal(t, []string{"scale-in : db-2"}, reserved(Make(crashed().absent(2).Input)), "it is to leave still")
	w = crashed()
	w.StatefulPods[2].Spec.AskedToLeave = ""
	require.Empty(t, reserved(Make(w.Input)), "a crash alone is for its node to mend")
	w = crashed()
	w.StatefulPods[2].Status.Conditions[0].Reason = "Unavailable"
	require.Empty(t, reserved(Make(w.Input)), "its node may only be silent")
}

func TestTheSurplusOfANodeIsCountedFromThePodsThatHaveServed(t *testing.T) {
	w := running().present("r1", 3).pods("r1", 3).on("n1", "temporary", 0, 1)
	w.Set.Spec.Replicas, w.Set.Spec.MaxUnavailable = ptr.To[int32](4), ptr.To(intstr.FromString("50%"))
	w.Set.Spec.Disruption = &v1alpha1.Disruption{NodeGroup: v1alpha1.NodeGroupSwap}
	w.Set.Status.EverAvailable = "0-1"
	require.Equal(t, []string{"disruption n1: db-0", "swap n1r1: db-1+1"}, reserved(Make(w.Input)))
	w.StatefulPods[2].Status.EverAvailable = true
	require.Equal(t, []string{"disruption n1: db-0 db-1"}, reserved(Make(w.Input)))
}
