package report

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// The operator stops a healthy pod of a LiStatefulSet only if its way back is open. Previews make the same two checks.

// blockUnplaceable gives an obstacle to each update whose next Pod lacks a PVC, or would not fit the node with its disk.
func (r *Reporter) blockUnplaceable(ctx context.Context, namespace string, steps []dryrun.Step) error {
	if !slices.ContainsFunc(steps, func(s dryrun.Step) bool { return s.NextPod != nil }) {
		return nil
	}
	nodes := &corev1.NodeList{}
	pods := &corev1.PodList{}
	err := r.List(ctx, "pods", pods, client.InNamespace(namespace))
	if slices.ContainsFunc(steps, func(s dryrun.Step) bool { return s.NextPod != nil && s.Node != "" }) {
		err = errors.Join(err, r.List(ctx, "nodes", nodes))
	}
	for i := range steps {
		s := &steps[i]
		if err != nil || s.NextPod == nil || s.Obstacle.Code != "" {
			continue
		}
		s.Obstacle, err = kube.Successor{Pod: s.NextPod, Node: s.Node, Nodes: nodes.Items, Neighbors: pods.Items}.WhyUnplaceable(ctx, r.Client)
		if apierrors.IsForbidden(err) {
			r.NoteMissing("PVCs, or pods of other namespaces: you may not read them")
			err = nil
		}
	}
	return err
}

// previewReplacement previews the swap of a pod that leaves before its replacement starts. If the node is known to be removed permanently,
// a refusal replaces the step's verdict. Otherwise it becomes a note.
func (r *Reporter) previewReplacement(ctx context.Context, preview *Preview, a *Application, set *snapshot.Set, p *v1alpha1.StatefulPod) {
	why := r.refusalOfReplacement(ctx, set, p.Name)
	if why.Code == "" {
		return
	}
	why = operation.RefusedReplacement(p.Name, why)
	if !r.holdIfRemoved(ctx, preview, a, p, inspect.Verdict{Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{why}}) {
		a.Notes = append(a.Notes, fmt.Sprintf("if node %s goes for good: %s: %s", p.Status.Node, why.Code, why.Message))
	}
}

// refusalOfReplacement returns the lasting reason against the pod's replacement. The code is empty if none is known.
func (r *Reporter) refusalOfReplacement(ctx context.Context, set *snapshot.Set, pod string) (why v1alpha1.Reason) {
	r.tryPreview(set, func() error {
		stop, err := r.ACM.PreviewLostDisk(ctx, set.LiStatefulSet, pod, v1alpha1.CauseMaintenance)
		// A preparation, such as the removal of the member, changes what the policy says about the replacement.
		if err != nil || len(stop.Needs) > 0 {
			return err
		}
		add, err := r.ACM.PreviewReplacement(ctx, set.LiStatefulSet, pod)
		why = drainPreviewOf(add, err).AgainstReplacement()
		return err
	})
	return why
}
