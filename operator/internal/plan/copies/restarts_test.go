package copies

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/internal/model/copies"
)

// Each two of the members share a shard, so none has all the data of another. db-0 has left a PVC behind, as in a rebuild.
func TestRestartOfCopyWithShards(t *testing.T) {
	poll := func(a *application, behind string) {
		a.Statements = map[string]copies.Statement{}
		for name := range a.histories {
			s := copies.Statement{Proven: true}
			for _, other := range a.StatefulPods {
				if other.Name != name {
					s.Groups = append(s.Groups, []string{other.Name})
				}
			}
			if name != behind {
				s.History = []string{"directory of " + name}
			}
			a.Statements[name] = s
		}
		a.Answered = true
		a.store()
	}
	restart := func(a *application, i int) {
		a.crash(i).start(i, "first")
		poll(a, a.StatefulPods[i].Name)
	}
	for name, c := range map[string]struct {
		then func(*application)
		want copies.Verdict
	}{
		"it is behind": {func(a *application) { restart(a, 1) }, copies.CopiesDown},
		"it was unready, and is behind": {func(a *application) {
			a.Pods[0].Status.Conditions[0].LastTransitionTime = metav1.NewTime(a.Now.Add(time.Second))
			poll(a, a.Pods[0].Name)
		}, copies.CopiesDown},
		"all restart in turn": {func(a *application) {
			for i := range 3 {
				restart(a, i)
				poll(a, "")
			}
		}, copies.Proven},
		"its source restarts before it has caught up": {func(a *application) {
			restart(a, 1)
			restart(a, 2)
			poll(a, "")
		}, copies.Unproven},
		"its source is cut off, so that it has caught up with others": {func(a *application) {
			restart(a, 1)
			poll(a, "db-2")
		}, copies.Unproven},
	} {
		t.Run(name, func(t *testing.T) {
			a := unpolledApplication()
			poll(a, "")
			a.crash(0).replacePVC(0).start(0, "first")
			poll(a, "")
			c.then(a)
			verdict, _ := a.cluster().Members("", "").Judge(copies.RecordOf(&a.StatefulPods[0]).AboutPVC("db-0"))
			require.Equal(t, c.want, verdict)
		})
	}
}

// A backup that is restored inside a PVC has the same UID and the same history.
func TestProofAgainstRestoredBackup(t *testing.T) {
	returnsAt := func(i int, history string, position int64) func(*application) {
		return func(a *application) {
			a.positions[a.StatefulPods[i].Name] = position
			a.start(i, history).poll()
		}
	}
	for name, c := range map[string]struct {
		// then happens after db-0 has stopped, and then db-1 and db-2, which were at 100 and 90.
		then []func(*application)
		want copies.Verdict
	}{
		"both return with their data":       {[]func(*application){returnsAt(1, "first", 100), returnsAt(2, "first", 90)}, copies.Proven},
		"one returns from a backup":         {[]func(*application){returnsAt(1, "first", 95)}, copies.Unproven},
		"and the other then copies from it": {[]func(*application){returnsAt(1, "first", 95), returnsAt(2, "first", 500)}, copies.Unproven},
		"one returns empty":                 {[]func(*application){returnsAt(1, "second", 1), returnsAt(2, "first", 90)}, copies.Proven},
		"one has not caught up":             {[]func(*application){returnsAt(2, "first", 90), returnsAt(1, "first", 0)}, copies.Proven},
	} {
		t.Run(name, func(t *testing.T) {
			a := unpolledApplication()
			a.positions = map[string]int64{"db-0": 100, "db-1": 100, "db-2": 90}
			a.poll().stop(0).stop(1, 2)
			for _, step := range c.then {
				step(a)
				if c.want == copies.Unproven {
					require.Equal(t, c.want, a.verdictOf(0), "after the first write")
				}
			}
			require.Equal(t, c.want, a.poll().verdictOf(0))
			require.Equal(t, copies.RecordOf(&a.StatefulPods[0]).Present(), copies.OfPVC(&a.PVCs[0]).Present())
		})
	}
	t.Run("a copy that has stopped together with the member has no position to reach", func(t *testing.T) {
		a := unpolledApplication()
		a.positions = map[string]int64{"db-0": 100, "db-1": 100, "db-2": 100}
		a.poll().stop(0, 1, 2)
		returnsAt(1, "first", 95)(a)
		returnsAt(2, "first", 95)(a)
		require.Equal(t, copies.Unproven, a.verdictOf(0))
	})
	t.Run("a position that is seen late may be that of new writes", func(t *testing.T) {
		a := unpolledApplication()
		a.positions = map[string]int64{"db-0": 100, "db-1": 100, "db-2": 100}
		a.poll().stop(0).stop(1, 2).start(1, "first").start(2, "first")
		a.Now = a.Now.Add(time.Minute)
		require.Equal(t, copies.Unproven, a.poll().verdictOf(0))
	})
	t.Run("a follower may have copied from a leader whose return was not seen", func(t *testing.T) {
		for delay, want := range map[time.Duration]copies.Verdict{time.Second: copies.Proven, time.Minute: copies.Unproven} {
			a := unpolledApplication()
			a.positions = map[string]int64{"db-0": 100, "db-1": 100, "db-2": 100}
			a.pollUnder("db-1").crash(0).pollUnder("db-1").crash(1).start(1, "first")
			a.Now = a.Now.Add(delay)
			require.Equal(t, want, a.pollUnder("db-1").pollUnder("db-1").verdictOf(0), delay)
		}
	})
	t.Run("writes of the database cost no writes of the operator", func(t *testing.T) {
		a := unpolledApplication()
		a.positions = map[string]int64{"db-0": 100, "db-1": 100, "db-2": 90}
		a.poll().stop(0)
		for name, s := range a.Statements {
			s.Position += 50
			a.Statements[name] = s
		}
		require.Empty(t, Make(a.Input).StatefulPods)
		require.Empty(t, Make(a.Input).PVCs)
	})
}
