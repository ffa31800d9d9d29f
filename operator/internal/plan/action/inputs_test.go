package action

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/actionrecord"
)

// own plans for set db and stores the outcome. It gives what was tried, which has all ended in the failure.
func (f *fixture) own(failure string, policies ...v1alpha1.Policy) []v1alpha1.ActionRecord {
	for _, in := range Inputs(policies, f.Sets, f.Operations) {
		if in.Tried, in.Now = f.Tried, f.Now; in.Set != nil {
			p := Make(in)
			for i := range p.Due {
				p.Due[i].Failure, f.Tried[actionrecord.KeyOf(&p.Due[i])] = failure, f.Now
			}
			in.Set.Status.Actions = Finish(p.Records, p.Due, f.Now)
			return p.Due
		}
	}
	return nil
}

func TestTheACMsOwnActionsAreRecordedInTheSet(t *testing.T) {
	f := waiting(1)
	require.Empty(t, Inputs(nil, f.Sets, f.Operations), "the need is for an agent")
	f.step.Needs[0].ByACM = true
	require.Empty(t, f.own("", *f.Policy), "the Policy has an action for it")
	require.True(t, f.own("")[0].Shipped())
	require.Empty(t, f.own(""), "too soon")
	f.end()
	require.Empty(t, f.own(""), "there is nothing to undo")
	require.Empty(t, f.Sets[0].Status.Actions)
}

func TestAnOwnUndoOutlastsItsPod(t *testing.T) {
	f := waiting(1)
	f.step.Needs[0].ByACM, f.step.Needs[0].Undo, f.Operations[0].Spec.Type = true, true, v1alpha1.ScaleIn
	require.Nil(t, f.own("")[0].UndoingSince)
	f.end()
	f.step.Needs, f.step.Since = nil, wholeSeconds(noon)
	require.NotNil(t, f.own("refused")[0].UndoingSince)
	f.Now = f.Now.Add(maxRetry)
	require.Len(t, f.own(""), 1)
	require.Empty(t, f.Sets[0].Status.Actions)
}

func TestConcerned(t *testing.T) {
	recordOf := func(name string) []v1alpha1.ActionRecord {
		return []v1alpha1.ActionRecord{{Application: name, Set: name + "-data"}}
	}
	operationOf := func(name string, needs ...v1alpha1.Need) v1alpha1.Operation {
		return v1alpha1.Operation{
			Spec:   v1alpha1.OperationSpec{Application: name, Set: name + "-data"},
			Status: v1alpha1.OperationStatus{Instances: []v1alpha1.InstanceStatus{{}, {Needs: needs}}},
		}
	}
	policies := []v1alpha1.Policy{{}, {Status: v1alpha1.PolicyStatus{Actions: recordOf("ledger")}}}
	sets := []v1alpha1.LiStatefulSet{{}, {Status: v1alpha1.LiStatefulSetStatus{Actions: recordOf("etcd")}}}
	operations := []v1alpha1.Operation{operationOf("web"), operationOf("redis", v1alpha1.Need{Action: handoverNeed})}

	want := Names{Sets: []string{"etcd-data", "ledger-data", "redis-data"}, Applications: []string{"etcd", "ledger", "redis"}}
	require.Equal(t, want, Concerned(policies, sets, operations))
}
