package surge

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
)

func TestMake(t *testing.T) {
	t.Run("two drains move the instance twice", func(t *testing.T) {
		f := newFixture(t)
		for _, move := range [][2]string{{"db-1", "db-2"}, {"db-2", "db-3"}} {
			f.leaving = move[0]
			f.requireTidy()
			require.Equal(t, move[1], f.primary().name)
		}
	})
	t.Run("the old instance stays until its copy is proven", func(t *testing.T) {
		f := newFixture(t)
		f.leaving, f.isUnproven = "db-1", true
		f.run(settle)
		require.Len(t, f.instances, 2)
		require.Equal(t, "db-1", f.hold.Subject)
		f.now = f.now.Add(minDeadline)
		f.run(settle)
		require.Len(t, f.instances, 2)
		require.Empty(t, f.hold)
		f.isUnproven = false
		f.requireTidy()
	})
	t.Run("a second instance that is late goes, and is not tried again", func(t *testing.T) {
		f := newFixture(t)
		f.leaving, f.stuckAt = "db-1", starting
		f.set.Spec.ProgressDeadlineSeconds = new(int32(7200))
		f.run(settle)
		f.now = f.now.Add(minDeadline)
		f.run(settle)
		require.Len(t, f.instances, 2)
		f.now = f.now.Add(time.Hour)
		f.run(settle)
		require.Len(t, f.instances, 1)
		require.Equal(t, 1, f.growths)
		require.Equal(t, v1alpha1.KindFinal, f.hold.Kind)
		require.Contains(t, f.hold.Message, "progressDeadlineSeconds")
	})
	t.Run("a reset is not fought", func(t *testing.T) {
		f := newFixture(t)
		f.leaving = "db-1"
		for range settle {
			f.run(1)
			f.scale("argocd-controller", 1)
		}
		require.Equal(t, 1, f.growths)
		require.Regexp(t, "argocd-controller.*ignoreDifferences", f.hold.Message)
		f.leaving = ""
		f.requireTidy()
		f.leaving = "db-1"
		f.requireTidy()
		require.NotEqual(t, "db-1", f.primary().name)
	})
	t.Run("the team keeps a second instance that it has applied too", func(t *testing.T) {
		f := newFixture(t)
		f.leaving = "db-1"
		f.run(3)
		f.cluster.ManagedFields = append(f.cluster.ManagedFields, metav1.ManagedFieldsEntry{Manager: "team", FieldsV1: f.cluster.ManagedFields[0].FieldsV1})
		f.run(settle)
		require.Len(t, f.instances, 2)
		require.Nil(t, f.input().Recorded)
	})
	t.Run("an instance that has been the primary is not deleted while it is down", func(t *testing.T) {
		f := newFixture(t)
		f.leaving = "db-1"
		f.isUnproven = true
		f.run(settle)
		f.leaving, f.stuckAt = "", starting
		f.instance("db-1").writes = f.acknowledged
		f.promote("db-1")
		f.run(settle)
		f.scale("argocd-controller", 1)
		f.run(settle)
		require.Len(t, f.instances, 2)
	})
	for name, change := range map[string]func(*fixture){
		"no drain":          func(f *fixture) { f.leaving = "" },
		"no consent":        func(f *fixture) { f.set.Spec.Disruption = nil },
		"no rights":         func(f *fixture) { f.mayScale = false },
		"a pause":           func(f *fixture) { f.set.Spec.Paused = v1alpha1.PausedAll },
		"a closed window":   func(f *fixture) { f.objection.Code = "window.closed" },
		"a blind policy":    func(f *fixture) { f.set.Status.Conditions = nil },
		"a primary is down": func(f *fixture) { f.primary().stage, f.stuckAt = starting, starting },
		"a replica cluster": func(f *fixture) { f.cluster.Spec.Replica = &ReplicaSpec{} },
	} {
		// After one step, the record is written.
		for steps := range 2 {
			t.Run(fmt.Sprintf("no second instance with %s after %d steps", name, steps), func(t *testing.T) {
				f := newFixture(t)
				f.leaving = "db-1"
				f.run(steps)
				change(f)
				f.run(settle)
				require.Zero(t, f.growths)
			})
		}
	}
	for name, change := range map[string]func(*Input){
		"a primary without a Pod":     func(in *Input) { in.Pods = in.Pods[:1] },
		"a primary that is not Ready": func(in *Input) { in.Pods[1].Status.Conditions = nil },
		"a terminating primary":       func(in *Input) { in.Pods[1].DeletionTimestamp = &metav1.Time{} },
		"a terminating PVC":           func(in *Input) { in.PVCs[1].DeletionTimestamp = &metav1.Time{} },
		"a primary without its label": func(in *Input) { delete(in.Pods[1].Labels, labelRole) },
		"a switchover":                func(in *Input) { in.Cluster.Status.TargetPrimary = "db-1" },
		"a pause":                     func(in *Input) { in.Set.Spec.Paused = v1alpha1.PausedAll },
		"a restart since the proof":   func(in *Input) { in.Pods[1].UID = "other" },
		"a proof from before the switchover": func(in *Input) {
			r := copies.RecordOf(&in.StatefulPods[0])
			r.Present().Leader = "db-1"
			r.Store(&in.StatefulPods[0].ObjectMeta)
		},
		"no guard and an old timeline": func(in *Input) {
			in.Set, in.StatefulPods = nil, nil
			in.Cluster.Status.Reported["db-2"] = InstanceState{IsPrimary: true, Timeline: 2}
		},
	} {
		t.Run("no scale-down with "+name, func(t *testing.T) {
			f := newFixture(t)
			f.leaving, f.isUnproven = "db-1", true
			f.run(settle)
			f.isUnproven = false
			in := f.input()
			require.Equal(t, int32(1), Make(in).Instances)
			change(&in)
			require.Zero(t, Make(in).Instances)
			require.Empty(t, Make(in).Delete)
		})
	}
}

// Each end comes at each step of each course of a drain, with a crash after each write.
func TestEachEnd(t *testing.T) {
	courses := map[string]stage{"healthy": ready, "full quota": joining, "never catches up": starting}
	ends := map[string]func(*fixture){
		"uncordon":           func(f *fixture) { f.leaving = "" },
		"Policy deleted":     func(f *fixture) { f.set = nil },
		"consent taken back": func(f *fixture) { f.set.Spec.Disruption = nil },
		"GitOps reset":       func(f *fixture) { f.scale("argocd-controller", 1) },
		"deadline":           func(f *fixture) { f.now = f.now.Add(minDeadline) },
	}
	for course, stuckAt := range courses {
		for name, end := range ends {
			t.Run(course+"/"+name, func(t *testing.T) {
				for steps := range 12 {
					for crashAfter, writes := 0, 0; crashAfter <= writes; crashAfter++ {
						f := newFixture(t)
						f.leaving, f.stuckAt, f.crashAfter = "db-1", stuckAt, crashAfter
						f.run(steps)
						hasGrown := f.growths > 0
						end(f)
						f.run(settle)
						if hasGrown {
							require.Len(t, f.instances, 1, "the end after %d steps, a crash after write %d", steps, crashAfter)
						}
						f.leaving = ""
						f.requireTidy()
						writes = max(writes, f.operatorWrites)
					}
				}
			})
		}
	}
}
