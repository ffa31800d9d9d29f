package kube

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/waitreason"
)

// Successor is the Pod that is to replace the present one of its name.
type Successor struct {
	Pod *corev1.Pod
	// Node has the pod's local disk. It is empty for a pod that can run elsewhere.
	Node  string
	Nodes []corev1.Node
	// Neighbors are the known pods of the namespace, with the present Pod.
	Neighbors []corev1.Pod
}

// WhyUnplaceable returns why the scheduler could not place the successor. The reason has no code if it could. The error is Forbidden if
// what the reader may see shows no obstacle, and the rest might.
func (s Successor) WhyUnplaceable(ctx context.Context, live client.Reader) (v1alpha1.Reason, error) {
	for _, pvc := range nodefit.NewPVCs(s.Pod, s.Neighbors) {
		err := live.Get(ctx, client.ObjectKey{Namespace: s.Pod.Namespace, Name: pvc}, &corev1.PersistentVolumeClaim{})
		if apierrors.IsNotFound(err) {
			return s.Stays("its next Pod needs PVC " + pvc + ", which does not exist; create it, or correct the template"), nil
		} else if err != nil {
			return v1alpha1.Reason{}, fmt.Errorf("reading PVC %s: %w", pvc, err)
		}
	}
	rule, err := s.ruleAgainstReturn(ctx, live)
	if rule == "" {
		return v1alpha1.Reason{}, err
	}
	return s.Stays(fmt.Sprintf("its next Pod could not run on node %s, which has its disk: %s", s.Node, rule)), nil
}

// Stays returns the reason of a healthy pod that is not stopped for its successor.
func (s Successor) Stays(since string) v1alpha1.Reason {
	return v1alpha1.Reason{Code: waitreason.CodeUnschedulable, Ends: v1alpha1.EndsWithRepair, Message: s.Pod.Name + " stays, since " + since}
}

// ruleAgainstReturn reads as much as nodefit.RuleAgainstReturn needs. Pods that are not among the Neighbors may even out a spread,
// or take the room.
func (s Successor) ruleAgainstReturn(ctx context.Context, live client.Reader) (string, error) {
	judge := func(pod *corev1.Pod, pods []corev1.Pod) string {
		return nodefit.RuleAgainstReturn(pod, s.Node, s.Nodes, pods)
	}
	grows := nodefit.Grows(s.Pod, s.Neighbors)
	if s.Node == "" || (!grows && judge(s.Pod, s.Neighbors) == "") {
		return "", nil
	}
	inNamespace := &corev1.PodList{}
	if err := live.List(ctx, inNamespace, client.InNamespace(s.Pod.Namespace)); err != nil {
		return "", fmt.Errorf("listing the pods of namespace %s: %w", s.Pod.Namespace, err)
	}
	if !grows {
		return judge(s.Pod, inNamespace.Items), nil
	}
	onNode := &corev1.PodList{}
	unseen := live.List(ctx, onNode, client.MatchingFields{"spec.nodeName": s.Node})
	if unseen != nil {
		unseen = fmt.Errorf("listing the pods of all namespaces on node %s: %w", s.Node, unseen)
	}
	pods := slices.DeleteFunc(onNode.Items, func(p corev1.Pod) bool { return p.Namespace == s.Pod.Namespace })
	pods = append(pods, inNamespace.Items...)
	if judge(s.Pod, pods) == "" {
		return "", unseen
	}
	classes := &schedulingv1.PriorityClassList{}
	if err := live.List(ctx, classes); err != nil && !apierrors.IsForbidden(err) { // without them, no preemption is counted on
		return "", fmt.Errorf("listing the PriorityClasses: %w", err)
	}
	return judge(nodefit.WithPriority(s.Pod, classes.Items), pods), unseen
}
