package scenario

import (
	"context"
	"errors"
	"fmt"

	"assent.dev/assent/operator/api/v1alpha1"
)

// AsOnlyPod returns the application with one pod, which gets a second one for a drain.
func (a Application) AsOnlyPod() Application {
	manifest := a.Manifest
	a.Manifest = func(root, network string) (*v1alpha1.LiStatefulSet, error) {
		set, err := manifest(root, network)
		if err != nil {
			return nil, err
		}
		set.Spec.Replicas = new(int32(1))
		set.Spec.Disruption = &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge}
		set.Spec.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}
		return set, nil
	}
	return a
}

// OnlyPodLives empty the node of an only pod in each way.
func (r *Run) OnlyPodLives() []Life {
	return []Life{
		{"kubectl drain moves an only pod", r.movesOnlyPod(func(ctx context.Context, node string) error {
			return errors.Join(r.kubectl(ctx, "drain "+node+" --delete-emptydir-data --timeout=180s"), r.kubectl(ctx, "uncordon "+node))
		}), 1},
		{"maintain moves an only pod", r.movesOnlyPod(func(ctx context.Context, node string) error {
			return r.shell(ctx, "kubectl assent maintain -l kubernetes.io/hostname="+node+" --drain-flag=--delete-emptydir-data --exec=/bin/true")
		}), 1},
	}
}

func (r *Run) movesOnlyPod(empty func(ctx context.Context, node string) error) func(context.Context) error {
	return func(ctx context.Context) error {
		before, err := r.members(ctx)
		if err != nil {
			return err
		}
		if len(before) != 1 {
			return fmt.Errorf("the pods are %+v, want one", before)
		}
		var nodes []string
		for _, m := range before {
			nodes = append(nodes, m.node)
		}
		if err := empty(ctx, nodes[0]); err != nil {
			return err
		}
		return errors.Join(r.wholeWith(ctx, 1), r.moved(ctx, before, nodes...), r.claims(ctx, before, nodes, false), r.writesOn(ctx))
	}
}
