package copies

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
)

// application has the members db-0, db-1 and db-2, each with a local PVC on a node of its own.
type application struct {
	Input
	// histories has the history on the volumes of each running member.
	histories map[string]string
	// hidesIDs is true for a system without IDs of its histories, and term is the leader's, if the system has terms.
	hidesIDs bool
	term     int64
	// positions has how far each member is in its history, if the system says.
	positions map[string]int64
}

func newApplication() *application { return unpolledApplication().poll() }

func unpolledApplication() *application {
	a := &application{Input: Input{Nodes: map[string]*corev1.Node{}, Now: time.Unix(1000, 0)}, histories: map[string]string{}}
	for i := range 3 {
		name := fmt.Sprint("db-", i)
		node := fmt.Sprint("n", i)
		a.Nodes[node] = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node, UID: types.UID(node)}}
		a.PVCs = append(a.PVCs, corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data-" + name, UID: types.UID(name)}})
		a.StatefulPods = append(a.StatefulPods, v1alpha1.StatefulPod{
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)},
			Spec:       v1alpha1.StatefulPodSpec{Set: "db", Index: int32(i), Claims: []v1alpha1.VolumeClaimTemplate{{Name: "data"}}},
			Status:     v1alpha1.StatefulPodStatus{Node: node, NodeLocal: true},
		})
		a.start(i, "first")
	}
	return a
}

func (a *application) start(i int, history string) *application {
	s := &a.StatefulPods[i]
	s.Status.Available = true
	a.Now = a.Now.Add(time.Minute)
	a.histories[s.Name] = history
	source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + s.Name}}
	owner := metav1.NewControllerRef(s, v1alpha1.GroupVersion.WithKind("StatefulPod"))
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(a.Now)}
	started := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(a.Now)}}
	a.Pods = append(a.Pods, corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: s.Name, OwnerReferences: []metav1.OwnerReference{*owner}},
		Spec:       corev1.PodSpec{NodeName: s.Status.Node, Volumes: []corev1.Volume{{VolumeSource: source}}},
		Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{ready}, ContainerStatuses: []corev1.ContainerStatus{{State: started}}},
	})
	return a
}

func (a *application) stop(indices ...int) *application {
	return a.crash(indices...).poll()
}

func (a *application) replacePVC(i int) *application {
	a.PVCs[i].UID += "-new"
	a.PVCs[i].Annotations = nil
	return a
}

// poll stores the plan for an ACM that takes running members with the same history for copies of each other.
func (a *application) poll() *application { return a.pollUnder("") }

// pollUnder is poll while that member acknowledges writes before the others have them.
func (a *application) pollUnder(leader string) *application {
	a.Answered = true
	a.Statements = map[string]copies.Statement{}
	for name, history := range a.histories {
		var same []string
		for _, other := range a.StatefulPods {
			if other.Name != name && a.histories[other.Name] == history {
				same = append(same, other.Name)
			}
		}
		statement := copies.Statement{Proven: len(same) > 0, Groups: [][]string{same}, History: []string{history}, Ahead: name == leader}
		statement.Term = a.term
		statement.Position = a.positions[name]
		if a.hidesIDs {
			statement.History = nil
		}
		a.Statements[name] = statement
	}
	return a.store()
}

func (a *application) store() *application {
	p := Make(a.Input)
	for _, w := range p.StatefulPods {
		w.Record.Store(&w.Object.ObjectMeta)
	}
	for _, w := range p.PVCs {
		w.Record.Store(&w.Object.ObjectMeta)
	}
	return a
}

func (a *application) cluster() copies.Cluster {
	c := copies.Cluster{StatefulPods: a.StatefulPods, Pods: a.Pods, PVCs: a.PVCs}
	for _, node := range a.Nodes {
		c.Nodes = append(c.Nodes, *node)
	}
	return c
}

// verdictOf judges the present volumes of a member.
func (a *application) verdictOf(i int) copies.Verdict {
	verdict, _ := a.cluster().Members("", "").Judge(copies.RecordOf(&a.StatefulPods[i]).Present())
	return verdict
}

func TestProofOfStoppedMember(t *testing.T) {
	for name, c := range map[string]struct {
		// then happens after db-0 has stopped.
		then func(*application)
		want copies.Verdict
	}{
		"nothing happens":   {func(*application) {}, copies.Proven},
		"one copy stops":    {func(a *application) { a.stop(1) }, copies.Proven},
		"both copies stop":  {func(a *application) { a.stop(1, 2) }, copies.CopiesDown},
		"one returns alone": {func(a *application) { a.stop(1, 2).start(1, "first").poll() }, copies.CopiesDown},
		"both restart together": {
			func(a *application) { a.stop(1, 2).start(1, "first").start(2, "first").poll() }, copies.Unproven,
		},
		"one returns and is not seen": {func(a *application) { a.stop(1, 2).start(1, "first") }, copies.CopiesDown},
		"both return emptied in place": {
			func(a *application) { a.stop(1, 2).start(1, "second").start(2, "second").poll() }, copies.Unproven,
		},
		"both return on new PVCs, with the same cluster ID": {
			func(a *application) {
				a.stop(1, 2).replacePVC(1).replacePVC(2).start(1, "first").start(2, "first").poll()
			}, copies.Unproven,
		},
		"both get new PVCs in turn": {func(a *application) {
			a.stop(1).replacePVC(1).start(1, "first").poll()
			a.stop(2).replacePVC(2).start(2, "first").poll()
		}, copies.Proven},
		"both nodes return under their names": {func(a *application) {
			a.Nodes["n1"].UID = "new"
			a.Nodes["n2"].UID = "new"
		}, copies.Unproven},
		"both PVCs are being deleted": {func(a *application) {
			a.PVCs[1].DeletionTimestamp = new(metav1.NewTime(a.Now))
			a.PVCs[2].DeletionTimestamp = new(metav1.NewTime(a.Now))
		}, copies.Unproven},
		"it runs alone, and stops again": {func(a *application) {
			a.stop(1, 2).start(0, "first").poll().stop(0).start(1, "first").poll()
		}, copies.Unproven},
	} {
		t.Run(name, func(t *testing.T) {
			a := newApplication().stop(0)
			c.then(a)
			require.Equal(t, c.want, a.verdictOf(0))
		})
	}
}

// Nothing shows whether such a member has restarted on its data or on an emptied volume.
func TestProofWithoutHistoryIDs(t *testing.T) {
	for name, c := range map[string]struct {
		// then happens after db-0 has stopped.
		then func(*application)
		want copies.Verdict
	}{
		"nothing happens":              {func(a *application) { a.poll() }, copies.Proven},
		"both copies restart together": {func(a *application) { a.stop(1, 2).start(1, "first").start(2, "first").poll() }, copies.Unproven},
		"one returns alone":            {func(a *application) { a.stop(1, 2).start(1, "first").poll() }, copies.CopiesDown},
		"both are unready for a moment": {func(a *application) {
			for i := range a.Pods {
				a.Pods[i].Status.Conditions[0].LastTransitionTime = metav1.NewTime(a.Now.Add(time.Second))
			}
			a.poll()
		}, copies.Proven},
		"they restart in turn, many times": {func(a *application) {
			for n := range 20 {
				a.stop(1+n%2).start(1+n%2, "first").poll()
			}
		}, copies.Proven},
		"one restarts in a cluster of its own, and then the other": {func(a *application) {
			a.stop(1).start(1, "second").poll().stop(2).start(2, "second").poll()
		}, copies.Unproven},
		"only the approval of the second restart sees that the first has caught up": {func(a *application) {
			a.stop(1).start(1, "behind").poll().histories["db-1"] = "first"
			record := copies.RecordOf(&a.StatefulPods[2])
			record.Prove(copies.Proof{Groups: [][]copies.Holder{{{Pod: "db-1", Volumes: copies.RecordOf(&a.StatefulPods[1]).Volumes}}}})
			record.Store(&a.StatefulPods[2].ObjectMeta)
			a.stop(2).start(2, "first").poll()
		}, copies.Proven},
	} {
		t.Run(name, func(t *testing.T) {
			a := unpolledApplication()
			a.hidesIDs = true
			c.then(a.poll().stop(0))
			require.Equal(t, c.want, a.verdictOf(0))
		})
	}
}

// restart lets a new operator see the application, which has changed since the last poll.
func (a *application) restart() *application {
	a.FollowsGap = true
	a.poll()
	a.FollowsGap = false
	return a.poll()
}

func (a *application) crash(indices ...int) *application {
	for _, i := range indices {
		s := &a.StatefulPods[i]
		s.Status.Available = false
		delete(a.histories, s.Name)
		a.Pods = slices.DeleteFunc(a.Pods, func(p corev1.Pod) bool { return p.Name == s.Name })
	}
	return a
}

func TestProofAfterGap(t *testing.T) {
	for name, c := range map[string]struct {
		unseen func(*application)
		want   copies.Verdict
	}{
		"it has stopped":                {func(a *application) { a.crash(0) }, copies.Proven},
		"one copy has run throughout":   {func(a *application) { a.crash(0, 1).start(1, "first") }, copies.Proven},
		"both copies have restarted":    {func(a *application) { a.crash(0, 1, 2).start(1, "first").start(2, "first") }, copies.Unproven},
		"both copies are down":          {func(a *application) { a.crash(0, 1, 2) }, copies.Unproven},
		"all have restarted":            {func(a *application) { a.crash(0, 1).start(0, "first").start(1, "first") }, copies.Proven},
		"it had stopped before the gap": {func(a *application) { a.stop(0).crash(1, 2).start(1, "first") }, copies.CopiesDown},
		"it had stopped, and has a Pod on its node again": {func(a *application) {
			a.stop(0).crash(1, 2).start(0, "first")
			a.Pods[0].Status = corev1.PodStatus{}
			delete(a.histories, "db-0")
			a.start(1, "first")
		}, copies.Unproven},
	} {
		t.Run(name, func(t *testing.T) {
			a := newApplication()
			c.unseen(a)
			require.Equal(t, c.want, a.restart().verdictOf(0))
		})
	}
}

func TestMake(t *testing.T) {
	t.Run("a resting application costs no writes", func(t *testing.T) {
		p := Make(newApplication().Input)
		require.Empty(t, p.StatefulPods)
		require.Empty(t, p.PVCs)
	})
	t.Run("a PVC keeps the proof only of a member that has stopped", func(t *testing.T) {
		a := newApplication().stop(0)
		require.NotNil(t, copies.OfPVC(&a.PVCs[0]).Present())
		require.Nil(t, copies.OfPVC(&a.PVCs[1]).Present())
	})
	t.Run("a new StatefulPod takes the proof from its PVC", func(t *testing.T) {
		a := newApplication().stop(0)
		a.StatefulPods[0].Annotations = nil
		require.Equal(t, copies.Proven, a.poll().verdictOf(0))
	})
	t.Run("it does not if its Pod has run meanwhile, however briefly", func(t *testing.T) {
		a := newApplication().stop(0).start(0, "first")
		a.StatefulPods[0].Annotations = nil
		delete(a.histories, "db-0")
		ended := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}
		a.Pods[len(a.Pods)-1].Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{State: ended}}}
		require.Equal(t, copies.Unproven, a.poll().verdictOf(0))
	})
	t.Run("a member that runs on without the ACM loses its stopped copies", func(t *testing.T) {
		a := newApplication()
		a.Answered = false
		a.Statements = nil
		require.Equal(t, copies.Proven, a.store().verdictOf(0))
		a.Pods = a.Pods[:1]
		require.Equal(t, copies.Unproven, a.store().verdictOf(0))
	})
	t.Run("so does a member that only the ACM cannot read", func(t *testing.T) {
		a := newApplication()
		delete(a.histories, "db-0")
		require.Equal(t, copies.Proven, a.stop(1).verdictOf(0))
		a.start(1, "first").poll()
		a.Nodes["n2"].UID = "new"
		require.Equal(t, copies.Unproven, a.verdictOf(0))
	})
	t.Run("the proof of a running member ends in a long silence", func(t *testing.T) {
		a := newApplication()
		a.Answered = false
		a.Statements = nil
		a.Silence = time.Minute
		require.Equal(t, copies.Proven, a.store().verdictOf(0))
		a.Silence = 3 * time.Minute
		require.Equal(t, copies.Unproven, a.store().verdictOf(0))
		require.Equal(t, copies.Proven, a.poll().verdictOf(0))
	})
	t.Run("the ACM's doubt about a Pending member lasts as long as it is stated", func(t *testing.T) {
		a := newApplication()
		a.Pods[0].Spec.NodeName = ""
		a.Pods[0].Status = corev1.PodStatus{}
		delete(a.histories, "db-0")
		a.poll().Statements["db-0"] = copies.Statement{Problem: "a shard has no current copy"}
		require.Equal(t, copies.CopiesDown, a.store().verdictOf(0))
		require.Equal(t, copies.Proven, a.poll().verdictOf(0))
	})
}

func TestDoubtAboutEarlierVolumes(t *testing.T) {
	for name, c := range map[string]struct {
		rebuild *v1alpha1.RebuildStatus
		want    string
	}{
		"a rebuild leaves them to its release": {&v1alpha1.RebuildStatus{OldVolumes: []v1alpha1.OldVolume{{ClaimUID: "db-0"}}}, ""},
		"any others keep it":                   {nil, "nobody leads"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newApplication()
			a.Pods[0].Spec.NodeName = ""
			a.Pods[0].Status = corev1.PodStatus{}
			delete(a.histories, "db-0")
			a.poll().Statements["db-0"] = copies.Statement{Problem: "nobody leads"}
			a.StatefulPods[0].Status.Rebuild = c.rebuild
			a.store().replacePVC(0).poll()
			require.Equal(t, c.want, copies.RecordOf(&a.StatefulPods[0]).AboutPVC("db-0").Doubt)
		})
	}
}

func TestProofOfLeaderThatIsAhead(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*application)
		want copies.Verdict
	}{
		"it runs":                  {func(*application) {}, copies.Proven},
		"it crashes":               {func(a *application) { a.stop(0) }, copies.Unproven},
		"it has only just crashed": {func(a *application) { a.crash(0) }, copies.Unproven},
		"it rejoins":               {func(a *application) { a.stop(0).start(0, "first").poll() }, copies.Proven},
		"it is deposed, and stays Ready": {func(a *application) {
			delete(a.histories, "db-0")
			a.poll()
		}, copies.Unproven},
		"the ACM is down for a moment": {func(a *application) {
			a.Answered = false
			a.Statements = nil
			a.store()
		}, copies.Proven},
		"its node is lost": {func(a *application) {
			delete(a.Nodes, "n0")
			a.stop(0)
		}, copies.Proven},
		"its node is out of service, and may return": {func(a *application) {
			a.Nodes["n0"].Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService}}
			a.stop(0)
		}, copies.Unproven},
		"its copies are down too": {func(a *application) { a.stop(0, 1, 2) }, copies.Unproven},
	} {
		t.Run(name, func(t *testing.T) {
			a := newApplication().pollUnder("db-0")
			c.then(a)
			require.Equal(t, c.want, a.verdictOf(0))
		})
	}
}

// db-0 leads at one poll, and db-1 is gone at the next.
func TestProofOfFollowerThatMayHaveLed(t *testing.T) {
	crashes := func(a *application) { a.crash(1) }
	staysReady := func(a *application) { delete(a.histories, "db-1") }
	for name, c := range map[string]struct {
		goes   func(*application)
		leader string
		want   copies.Verdict
	}{
		"the leader is the same":        {crashes, "db-0", copies.Proven},
		"the leader has restarted":      {func(a *application) { a.crash(0, 1).start(0, "first") }, "db-0", copies.Unproven},
		"the leader is in another term": {func(a *application) { a.crash(1).term = 3 }, "db-0", copies.Unproven},
		"the term has changed a poll earlier": {func(a *application) {
			a.term = 3
			a.pollUnder("db-0").crash(1)
		}, "db-0", copies.Proven},
		"another member leads":             {crashes, "db-2", copies.Unproven},
		"nobody leads":                     {crashes, "", copies.Unproven},
		"the leader has crashed before it": {func(a *application) { a.stop(0).crash(1) }, "db-2", copies.Unproven},
		"silent under the same leader":     {staysReady, "db-0", copies.Proven},
		"silent under another leader":      {staysReady, "db-2", copies.Unproven},
		"its stop was approved": {func(a *application) {
			a.crash(1).StatefulPods[1].Spec.Grant = &v1alpha1.Grant{Decision: "d1", Stage: v1alpha1.StageRemove}
		}, "db-2", copies.Proven},
		"its node is lost": {func(a *application) { delete(a.crash(1).Nodes, "n1") }, "db-2", copies.Proven},
	} {
		t.Run(name, func(t *testing.T) {
			a := newApplication().pollUnder("db-0")
			c.goes(a)
			require.Equal(t, c.want, a.pollUnder(c.leader).pollUnder(c.leader).verdictOf(1))
		})
	}
}

func TestCrashedLeaderThatHasMoved(t *testing.T) {
	a := newApplication().pollUnder("db-0").stop(0)
	a.StatefulPods[0].Status.Node = "n1"
	require.Equal(t, copies.Unproven, a.verdictOf(0), "the folder that it has left on n0 is not lost")
}
