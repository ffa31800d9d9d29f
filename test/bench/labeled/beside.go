package labeled

import (
	"context"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/test/bench/testbed"
)

// deletions are enough for the kernel's ticks of 10 ms.
const deletions = 500

// The kinds of deleted pods.
const (
	ofStatefulSet = "of another StatefulSet"
	ofAnyKind     = "of any other kind"
)

// Deletion is the API server's CPU time for deleting one pod, beside plain sets and beside labeled ones.
type Deletion struct {
	Kind           string
	Plain, Labeled time.Duration
}

func measureDeletions(ctx context.Context, o Options) (all []Deletion, err error) {
	bed, err := testbed.Start(ctx, o.Options, testbed.Cluster{Name: "beside"})
	if err != nil {
		return nil, err
	}
	defer bed.Close()
	for namespace, policy := range map[string]string{"plain": "", "labeled": "default"} {
		if err := createNamespace(ctx, bed, namespace); err != nil {
			return nil, err
		}
		if err := createSet(ctx, bed, namespace, testbed.Set{Name: "other"}, ""); err != nil {
			return nil, err
		}
		for i := range o.Beside {
			if err := createSet(ctx, bed, namespace, testbed.Set{Name: fmt.Sprint("db", i), MaxUnavailable: 1}, policy); err != nil {
				return nil, err
			}
		}
	}
	for round := range o.Rounds {
		for _, kind := range []string{ofAnyKind, ofStatefulSet} {
			d := Deletion{Kind: kind}
			if d.Plain, err = deletePods(ctx, bed, "plain", kind); err != nil {
				return all, err
			}
			if d.Labeled, err = deletePods(ctx, bed, "labeled", kind); err != nil {
				return all, err
			}
			all = append(all, d)
			o.Say("round %d, a pod %s: %s beside plain sets, %s beside labeled ones", round+1, kind, d.Plain, d.Labeled)
		}
	}
	return all, nil
}

// deletePods takes pods that no scheduler places, so that each is gone with one request.
func deletePods(ctx context.Context, bed *testbed.Bed, namespace, kind string) (time.Duration, error) {
	pods := bed.Clients.CoreV1().Pods(namespace)
	owner, err := bed.Clients.AppsV1().StatefulSets(namespace).Get(ctx, "other", metav1.GetOptions{})
	if err != nil {
		return 0, fmt.Errorf("reading the pods' owner: %w", err)
	}
	for i := range deletions {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("other-", i)}, Spec: testbed.Set{}.Template(testbed.Image(1)).Spec}
		if pod.Spec.SchedulerName = "none"; kind == ofStatefulSet {
			pod.Labels = map[string]string{appsv1.StatefulSetPodNameLabel: pod.Name}
			// The admission policy compares each owner. This one is no controller, so it leaves the pod alone.
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: owner.Name, UID: owner.UID}}
		}
		if _, err := pods.Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return 0, fmt.Errorf("creating pod %s: %w", pod.Name, err)
		}
	}
	cost, err := bed.Sample(ctx, "delete-"+namespace, nil, func(ctx context.Context) error {
		for i := range deletions {
			if err := pods.Delete(ctx, fmt.Sprint("other-", i), metav1.DeleteOptions{}); err != nil {
				return fmt.Errorf("deleting pod %d: %w", i, err)
			}
		}
		return nil
	})
	return cost.CPU[testbed.APIServer] / deletions, err
}
