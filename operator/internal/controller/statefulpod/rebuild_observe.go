package statefulpod

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/rebuild"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
)

// readVolumes reads the PVs of a rebuild. It leaves in.Volumes nil if the operator may not read PVs.
func (c *Controller) readVolumes(ctx context.Context, in *plan.Input) error {
	volumes := map[string]*corev1.PersistentVolume{}
	for _, name := range plan.RebuildVolumeNames(*in) {
		volume := &corev1.PersistentVolume{}
		err := c.deps.Live.Get(ctx, types.NamespacedName{Name: name}, volume)
		switch {
		case apierrors.IsForbidden(err):
			in.VolumesRefused = describeVolumeRefusal(err)
			return nil
		case err == nil:
			volumes[name] = volume
		case !apierrors.IsNotFound(err):
			return fmt.Errorf("reading PV %s: %w", name, err)
		}
	}
	in.Volumes = volumes
	return nil
}

// readRebuildNodes sets in.Nodes.
func (c *Controller) readRebuildNodes(ctx context.Context, in *plan.Input) error {
	nodes := &corev1.NodeList{}
	if err := c.deps.Cached.List(ctx, nodes, kube.Shared); err != nil {
		return fmt.Errorf("listing the nodes: %w", err)
	}
	in.Nodes = rebuild.NodesFor(in.Pod, nodes.Items)
	return nil
}

// readSupply sets in.Supply, if the plan needs it. Only the component rebuild grants the rights for that.
func (c *Controller) readSupply(ctx context.Context, in *plan.Input) error {
	if !plan.NeedsSupply(*in) {
		return nil
	}
	classes := &storagev1.StorageClassList{}
	err := c.deps.Live.List(ctx, classes)
	supply := &plan.Supply{Classes: classes.Items}
	if err == nil && supply.NeedsFreeVolumes(in.StatefulPod) {
		volumes := &corev1.PersistentVolumeList{}
		pods := &corev1.PodList{}
		err = errors.Join(c.deps.Live.List(ctx, volumes), c.deps.Cached.List(ctx, pods, client.InNamespace(in.StatefulPod.Namespace), kube.Shared))
		supply.Pods = pods.Items
		supply.Volumes = volumes.Items
	}
	switch {
	case err == nil:
		in.Supply = supply
	case !apierrors.IsForbidden(err):
		return fmt.Errorf("listing the StorageClasses and PVs: %w", err)
	}
	return nil
}
