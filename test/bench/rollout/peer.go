package rollout

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/test/bench/testbed"
)

const (
	statefulSet   = "statefulset"
	labeled       = "labeled"
	liStatefulSet = "listatefulset"
	floor         = "floor"
	noStatus      = "floor-no-status"
	kruise        = "kruise"
)

// Peers are the names of all that can be compared.
var Peers = []string{statefulSet, labeled, liStatefulSet, floor, noStatus, kruise}

// peer is a controller of stateful sets.
type peer interface {
	// Start its processes, which end with the test bed.
	Start(ctx context.Context) error
	// Users are the accounts under which it calls the API server.
	Users() []string
	// Create the set with a headless Service and a disruption budget; all its pods may start at once.
	Create(ctx context.Context, s testbed.Set) error
	// Update the set's image, in place or by new pods.
	Update(ctx context.Context, s testbed.Set, image string, inPlace bool) error
}

func (t *turn) newPeer() peer {
	switch t.name {
	case statefulSet:
		return statefulSets{t.bed}
	case labeled:
		return labeledSets{statefulSets{t.bed}}
	case floor, noStatus:
		return &loop{Product: testbed.Product{Bed: t.bed}, noStatus: t.name == noStatus, watch: func() *testbed.Pods { return t.pods }}
	case kruise:
		return advancedStatefulSets{t.bed, t.o.Out}
	}
	return testbed.Product{Bed: t.bed}
}

// imageOf is what pods run after a job.
func imageOf(job string) string { return testbed.Image(1 + slices.Index(Jobs, job)) }

// begin asks a peer for a job.
func begin(ctx context.Context, p peer, job string, s testbed.Set) error {
	if job == create {
		return p.Create(ctx, s)
	}
	return p.Update(ctx, s, imageOf(job), job == inPlace)
}

// createServiceAndBudget makes what a chart has beside its set. Both are as the operator makes them for a LiStatefulSet.
func createServiceAndBudget(ctx context.Context, bed *testbed.Bed, s testbed.Set) error {
	service := &corev1.Service{ObjectMeta: s.Meta(), Spec: corev1.ServiceSpec{
		ClusterIP: corev1.ClusterIPNone, Selector: s.Labels(), PublishNotReadyAddresses: true,
	}}
	if err := bed.Client.Create(ctx, service); err != nil {
		return fmt.Errorf("creating the Service of %s: %w", s.Name, err)
	}
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: s.Meta(), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: ptr.To(intstr.FromInt(s.Replicas - 1)), Selector: &metav1.LabelSelector{MatchLabels: s.Labels()},
	}}
	if err := bed.Client.Create(ctx, budget); err != nil {
		return fmt.Errorf("creating the disruption budget of %s: %w", s.Name, err)
	}
	return nil
}
