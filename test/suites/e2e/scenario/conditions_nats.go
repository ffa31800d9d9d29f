package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
)

// sharingNodes is the sample with room for more pods than nodes.
func (l Labeled) sharingNodes() Labeled {
	l.tune = func(set *appsv1.StatefulSet) { set.Spec.Template.Spec.Affinity = nil }
	return l
}

// namesPeersWithoutPod scales NATS to five servers and back. The two that have left still count for the majority, and hold a rollout.
// The sample has no system account with which to remove them, so their pods are brought back.
func (r *Run) namesPeersWithoutPod(ctx context.Context) error {
	r.outage = true // the recorder counts the pods that were scaled in as down
	if err := r.settles(ctx, "scale statefulset nats --replicas=5"); err != nil {
		return err
	}
	if err := r.settles(ctx, "scale statefulset nats --replicas=3"); err != nil {
		return err
	}
	if err := r.shows(ctx, []string{"get", "events", "--field-selector=reason=PolicyWarning"}, "peer-remove nats-4"); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "set env statefulset nats RELEASE=next"); err != nil {
		return err
	}
	told, err := r.awaitFinding(ctx, "no pod of the application runs nats-3, nats-4")
	if err != nil {
		return err
	}
	if !strings.Contains(told.Root.Message, "nats server cluster peer-remove") {
		return fmt.Errorf("why names no removal: %s", told.Root.Message)
	}
	return errors.Join(r.settles(ctx, "scale statefulset nats --replicas=5"), r.writesOn(ctx))
}
