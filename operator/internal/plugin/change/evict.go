package change

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// evictionTimeout is how long the command waits for the policy to approve the restart of one pod.
const evictionTimeout = time.Minute

// evictPods restarts single pods of a guarded workload, which has no field for that. An eviction respects the policy and the PDB.
func (s guardedSource) evictPods(ctx context.Context, pods []string) error {
	if _, err := indicesOf(s.set, pods); err != nil {
		return err
	}
	for _, name := range pods {
		pod := &corev1.Pod{}
		if err := s.Client.Get(ctx, client.ObjectKey{Namespace: s.set.Namespace, Name: strings.TrimPrefix(name, "pod/")}, pod); err != nil {
			return fmt.Errorf("--pod: %w", err)
		}
		if len(pod.OwnerReferences) == 0 {
			return fmt.Errorf("--pod: %s has no owner, so Kubernetes would not recreate it; restart it the way that it was created", pod.Name)
		}
		if err := s.evictOne(ctx, pod); err != nil {
			return fmt.Errorf("%s is not restarted yet: %w\nTo see why: %s", pod.Name, err, s.Shell.Why(pod.Namespace, "pod/"+pod.Name))
		}
	}
	return nil
}

// evictOne evicts a Pod, and retries after a 429 as kubectl drain does. The UID precondition keeps a retry from evicting the Pod's successor.
// A 404 or a conflict counts as success: the Pod is gone, or its successor has failed that precondition.
func (s guardedSource) evictOne(ctx context.Context, pod *corev1.Pod) error {
	var last error
	err := wait.PollUntilContextTimeout(ctx, time.Second, evictionTimeout, true, func(context.Context) (bool, error) {
		last = s.Client.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{DeleteOptions: metav1.NewPreconditionDeleteOptions(string(pod.UID))})
		switch {
		case apierrors.IsTooManyRequests(last):
			return s.DryRun, nil // a dry run starts nothing that a retry could wait for
		case apierrors.IsNotFound(last), apierrors.IsConflict(last):
			return true, nil
		}
		return true, last
	})
	if wait.Interrupted(err) && last != nil {
		return fmt.Errorf("%w\nThe request stays open: the pod still restarts if the policy approves within two minutes, or while its node is cordoned", last)
	}
	return err
}
