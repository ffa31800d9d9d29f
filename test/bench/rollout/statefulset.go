package rollout

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/test/bench/testbed"
)

// statefulSets is Kubernetes' own controller, in a process of its own.
type statefulSets struct{ *testbed.Bed }

func (p statefulSets) Start(context.Context) error {
	return p.RunControllers(testbed.Peer, "statefulset-controller")
}

func (statefulSets) Users() []string {
	return []string{"system:serviceaccount:kube-system:statefulset-controller"}
}

func (p statefulSets) Create(ctx context.Context, s testbed.Set) error {
	return p.create(ctx, s, s.Meta())
}

// create asks for Parallel, which is StatefulSet's fastest way.
func (p statefulSets) create(ctx context.Context, s testbed.Set, meta metav1.ObjectMeta) error {
	if err := createServiceAndBudget(ctx, p.Bed, s); err != nil {
		return err
	}
	sts := &appsv1.StatefulSet{
		ObjectMeta: meta,
		Spec: appsv1.StatefulSetSpec{
			ServiceName: s.Name, Replicas: ptr.To(int32(s.Replicas)), Selector: &metav1.LabelSelector{MatchLabels: s.Labels()},
			Template: s.Template(testbed.Image(1)), PodManagementPolicy: appsv1.ParallelPodManagement,
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{
				Type:          appsv1.RollingUpdateStatefulSetStrategyType,
				RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{MaxUnavailable: ptr.To(intstr.FromInt(s.MaxUnavailable))},
			},
		},
	}
	if err := p.Client.Create(ctx, sts); err != nil {
		return fmt.Errorf("creating StatefulSet %s: %w", s.Name, err)
	}
	// Kubernetes drops the field silently when the feature is off.
	if u := sts.Spec.UpdateStrategy.RollingUpdate; u == nil || u.MaxUnavailable == nil {
		return fmt.Errorf("creating StatefulSet %s: the API server ignores maxUnavailable; it needs the feature gate MaxUnavailableStatefulSet", s.Name)
	}
	return nil
}

func (p statefulSets) Update(ctx context.Context, s testbed.Set, image string, _ bool) error {
	return p.Edit(ctx, &appsv1.StatefulSet{ObjectMeta: s.Meta()}, map[string]any{"template": s.Template(image)})
}

// labeledSets are the same StatefulSets, guarded by the policy default.
type labeledSets struct{ statefulSets }

func (p labeledSets) Start(ctx context.Context) error {
	if err := p.statefulSets.Start(ctx); err != nil {
		return err
	}
	return testbed.Product{Bed: p.Bed}.Start(ctx)
}

func (p labeledSets) Users() []string {
	return append(p.statefulSets.Users(), testbed.Product{}.Users()...)
}

func (p labeledSets) Create(ctx context.Context, s testbed.Set) error {
	return p.create(ctx, s, s.LabeledMeta("default"))
}
