package surge

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
)

// stage is how far an instance has come.
type stage int

const (
	joining  stage = iota // it has a Job and a PVC
	starting              // its Pod is not Ready
	ready
)

type instance struct {
	name  string
	stage stage
	// hasPod and hasJob are false once those are deleted. pvc is nil then.
	hasPod, hasJob bool
	pvc            *corev1.PersistentVolumeClaim
	// writes is how many acknowledged writes its volume has.
	writes int
}

// fixture is a Cluster under a model of CloudNativePG, with a client that writes. The model follows the rules in the package comment.
type fixture struct {
	t         *testing.T
	cluster   Cluster
	instances []*instance
	set       *v1alpha1.LiStatefulSet
	hold      v1alpha1.Reason
	now       time.Time
	// leaving is the instance whose node is drained, or "".
	leaving string
	// stuckAt is the stage that no new instance gets past. isUnproven is true while the ACM proves no copy.
	stuckAt    stage
	isUnproven bool
	objection  v1alpha1.Reason
	mayScale   bool
	// crashAfter is the number of the operator's write after which it is away for some steps.
	crashAfter, operatorWrites, awayFor int
	serial, acknowledged, growths       int
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, stuckAt: ready, mayScale: true, now: time.Unix(1e9, 0)}
	f.cluster.ObjectMeta = metav1.ObjectMeta{Name: "db", UID: "cluster"}
	f.scale("team", 1)
	first := f.addInstance()
	first.stage, first.hasPod, first.hasJob = ready, true, false
	f.cluster.Status = ClusterStatus{CurrentPrimary: first.name, TargetPrimary: first.name, PromotedAt: "0"}
	f.set = &v1alpha1.LiStatefulSet{Spec: v1alpha1.LiStatefulSetSpec{
		Disruption: &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge},
		Guards:     &v1alpha1.Guards{Kind: "Policy", Owners: &[]metav1.OwnerReference{f.asOwner()}},
	}}
	f.set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: metav1.ConditionTrue}}
	return f
}

func (f *fixture) asOwner() metav1.OwnerReference {
	return *metav1.NewControllerRef(&f.cluster, ClusterKind)
}

func (f *fixture) metaOf(instance string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: instance, UID: types.UID(instance), Labels: map[string]string{labelInstance: instance}, OwnerReferences: []metav1.OwnerReference{f.asOwner()},
	}
}

func (f *fixture) addInstance() *instance {
	f.serial++
	name := fmt.Sprint("db-", f.serial)
	f.instances = append(f.instances, &instance{name: name, hasJob: true, pvc: &corev1.PersistentVolumeClaim{ObjectMeta: f.metaOf(name)}})
	return f.instance(name)
}

func (f *fixture) instance(name string) *instance {
	return f.instances[slices.IndexFunc(f.instances, func(i *instance) bool { return i.name == name })]
}

func (f *fixture) primary() *instance { return f.instance(f.cluster.Status.CurrentPrimary) }

func (f *fixture) scale(manager string, count int32) {
	if f.cluster.Spec.Instances == count {
		return
	}
	f.cluster.Spec.Instances = count
	f.cluster.Generation++
	f.cluster.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:instances":{}}}`)}}
}

// promote ends a switchover or a failover. The former primary restarts.
func (f *fixture) promote(name string) {
	f.primary().stage = starting
	f.cluster.Status.CurrentPrimary, f.cluster.Status.TargetPrimary = name, name
	f.cluster.Status.PromotedAt += "+"
}

// reconcileCluster is one step of CloudNativePG.
func (f *fixture) reconcileCluster() {
	status := &f.cluster.Status
	wanted := int(f.cluster.Spec.Instances)
	unready := slices.IndexFunc(f.instances, func(i *instance) bool { return i.stage != ready })
	replica := slices.IndexFunc(f.instances, func(i *instance) bool { return i != f.primary() })
	switch {
	case status.TargetPrimary != status.CurrentPrimary:
		f.instance(status.TargetPrimary).writes = f.primary().writes // a clean shutdown sends all WAL
		f.promote(status.TargetPrimary)
	case unready >= 0:
		if i := f.instances[unready]; i.stage < f.stuckAt && i.pvc != nil {
			i.stage++
			i.hasPod, i.hasJob = true, false
		}
	case len(f.instances) < wanted:
		f.addInstance()
	case len(f.instances) > wanted:
		f.instances = slices.Delete(f.instances, replica, replica+1)
	case replica >= 0 && f.leaving == status.CurrentPrimary:
		status.TargetPrimary = f.instances[replica].name
	}
}

func (f *fixture) input() Input {
	cluster := f.cluster
	cluster.Status.Reported = map[string]InstanceState{}
	in := Input{Name: "db", Cluster: &cluster, MayScale: f.mayScale, Objection: &f.objection, Now: f.now}
	for index, i := range f.instances {
		if i.hasJob {
			in.Jobs = append(in.Jobs, batchv1.Job{ObjectMeta: f.metaOf(i.name)})
		}
		if i.pvc != nil {
			in.PVCs = append(in.PVCs, *i.pvc)
		}
		if i.pvc != nil && i.pvc.Labels[v1alpha1.AnnotationSurge] != "" {
			in.Recorded = i.pvc
		}
		if i.hasPod {
			in.Pods = append(in.Pods, f.podOf(i))
			in.StatefulPods = append(in.StatefulPods, f.statefulPodOf(i, int32(index)))
		}
		if i.stage == ready {
			cluster.Status.Reported[i.name] = InstanceState{IsPrimary: i == f.primary(), Timeline: 1}
		}
		if i.name == f.leaving {
			in.Indexes = []v1alpha1.PodIndex{{Spec: v1alpha1.PodIndexSpec{Maintenance: []v1alpha1.MaintenanceWish{{Index: int32(index), Emptied: true}}}}}
		}
	}
	if f.set == nil {
		in.StatefulPods, in.Indexes = nil, nil
		return in
	}
	in.Set = f.set.DeepCopy()
	in.Set.Spec.Replicas = new(max(f.cluster.Spec.Instances, int32(len(in.Pods))))
	return in
}

func (f *fixture) podOf(i *instance) corev1.Pod {
	pod := corev1.Pod{ObjectMeta: f.metaOf(i.name)}
	if i.stage == ready {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	if i == f.primary() {
		pod.Labels[labelRole] = "primary"
	}
	return pod
}

func (f *fixture) statefulPodOf(i *instance, index int32) v1alpha1.StatefulPod {
	volumesOf := func(i *instance) copies.Volumes {
		return copies.Volumes{PVCs: map[string]types.UID{i.name: types.UID(i.name)}}
	}
	s := v1alpha1.StatefulPod{ObjectMeta: metav1.ObjectMeta{Name: i.name}, Spec: v1alpha1.StatefulPodSpec{Index: index}}
	r := &copies.Record{Volumes: volumesOf(i), Run: copies.RunOf(new(f.podOf(i)))}
	if i != f.primary() && i.stage == ready && !f.isUnproven {
		r.Prove(copies.Proof{Groups: [][]copies.Holder{{{Pod: f.primary().name, Volumes: volumesOf(f.primary())}}}})
	}
	r.Store(&s.ObjectMeta)
	return s
}

// writesOf returns the writes of a plan, in the controller's order.
func (f *fixture) writesOf(p Plan) (writes []func()) {
	if p.Hold != f.hold {
		writes = append(writes, func() { f.hold = p.Hold })
	}
	if p.Record != nil {
		writes = append(writes, func() { f.instance(p.Record.To.Name).pvc = p.Record.To })
	}
	if p.Instances > 0 {
		writes = append(writes, func() {
			f.growths += int(p.Instances) - 1
			f.scale(FieldManager, p.Instances)
		})
	}
	for _, o := range p.Delete {
		writes = append(writes, func() {
			i := f.instance(o.GetName())
			switch o.(type) {
			case *corev1.PersistentVolumeClaim:
				i.pvc = nil
			case *batchv1.Job:
				i.hasJob = false
			case *corev1.Pod:
				i.hasPod = false
			}
		})
	}
	return writes
}

func (f *fixture) reconcile() {
	if f.awayFor > 0 {
		f.awayFor--
		return
	}
	for _, write := range f.writesOf(Make(f.input())) {
		write()
		f.operatorWrites++
		if f.operatorWrites == f.crashAfter {
			f.awayFor = 5
			return
		}
	}
}

// run takes some steps, and requires after each that the primary's volume exists with all writes.
func (f *fixture) run(steps int) {
	f.t.Helper()
	for range steps {
		f.reconcile()
		f.instances = slices.DeleteFunc(f.instances, func(i *instance) bool { return i.pvc == nil && !i.hasPod && !i.hasJob })
		f.reconcileCluster()
		require.NotNil(f.t, f.primary().pvc)
		require.Equal(f.t, f.acknowledged, f.primary().writes)
		f.acknowledged++
		f.primary().writes++
	}
}

// settle is more steps than any drain takes.
const settle = 30

// requireTidy requires one instance, and no record or hold.
func (f *fixture) requireTidy() {
	f.t.Helper()
	f.run(settle)
	require.Len(f.t, f.instances, 1)
	require.Equal(f.t, int32(1), f.cluster.Spec.Instances)
	require.Nil(f.t, f.input().Recorded)
	require.Empty(f.t, f.hold)
}
