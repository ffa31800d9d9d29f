package labeled

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/bench/testbed"
)

// Options of a run. A job whose size is 0 is left out.
type Options struct {
	testbed.Options
	// Sets are at rest. Beside is how many stand beside a deleted pod.
	Sets, Beside int
	// Rounds repeat the measurements on the same cluster.
	Rounds int
}

// Run measures both jobs. On an error the samples so far are returned with it.
func Run(ctx context.Context, o Options) (report Report, err error) {
	if o.Rounds < 1 || o.Beside < 0 || o.Sets < 0 || o.Sets%10 != 0 {
		return report, fmt.Errorf("sets %d, beside %d, rounds %d: want a multiple of 10 sets, no negative number, and at least 1 round", o.Sets, o.Beside, o.Rounds)
	}
	if o.Beside > 0 {
		if report.Deletions, err = measureDeletions(ctx, o); err != nil {
			return report, fmt.Errorf("deleting other pods: %w", err)
		}
	}
	if o.Sets > 0 {
		if report.Minutes, err = measureRest(ctx, o); err != nil {
			return report, fmt.Errorf("at rest: %w", err)
		}
	}
	return report, nil
}

// createSet creates a plain set if the policy is empty.
func createSet(ctx context.Context, bed *testbed.Bed, namespace string, s testbed.Set, policy string) error {
	set := &appsv1.StatefulSet{ObjectMeta: s.Meta(), Spec: appsv1.StatefulSetSpec{
		ServiceName: s.Name, Replicas: new(int32(s.Replicas)), Selector: &metav1.LabelSelector{MatchLabels: s.Labels()},
		Template: s.Template(testbed.Image(1)), PodManagementPolicy: appsv1.ParallelPodManagement,
	}}
	if policy != "" {
		set.ObjectMeta = s.LabeledMeta(policy)
	}
	set.Namespace = namespace
	if err := bed.Client.Create(ctx, set); err != nil {
		return fmt.Errorf("creating StatefulSet %s/%s: %w", namespace, s.Name, err)
	}
	return nil
}

func createNamespace(ctx context.Context, bed *testbed.Bed, name string) error {
	if err := bed.Client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}); err != nil {
		return fmt.Errorf("creating namespace %s: %w", name, err)
	}
	// Pods are refused until it has this account.
	return testbed.Poll(ctx, func(ctx context.Context) (string, error) {
		if _, err := bed.Clients.CoreV1().ServiceAccounts(name).Get(ctx, "default", metav1.GetOptions{}); err != nil {
			return "the account of namespace " + name, client.IgnoreNotFound(err)
		}
		return "", nil
	})
}
