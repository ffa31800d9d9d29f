package maintain

import (
	"context"
	"math"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// checkLosses returns a finding for each pod whose work the drain ends for good. With --force, the user has accepted that for a pod without a controller.
func (c *checker) checkLosses(ctx context.Context, pods []*resident, nodes int) (findings []finding) {
	for _, r := range pods {
		switch {
		case r.member == nil && c.drain.force && metav1.GetControllerOfNoCopy(r.Pod) == nil:
			f := noteFinding("With --force, the drain deletes pod %s, and nothing creates it again. Save its manifest first.", nameOf(r))
			findings = append(findings, f.about(r.node, r))
		case r.isControlledBy("Job") && c.mayFailItsJob(ctx, r, nodes):
			f := noteFinding("The evictions of pod %s and its successors may fail its Job. Let the Job end first, or let its podFailurePolicy ignore DisruptionTarget.", nameOf(r))
			f.Unknown = !c.notInstalled // the run stops after that, and kubectl drain ends
			findings = append(findings, f.about(r.node, r))
		}
	}
	return findings
}

// mayFailItsJob follows Kubernetes' page "Jobs": an evicted pod counts as failed, unless the first matching rule of a podFailurePolicy says
// otherwise. Each successor may get a node that is drained later, so a pod may be evicted once for each of the nodes.
func (c *checker) mayFailItsJob(ctx context.Context, r *resident, nodes int) bool {
	list, _ := c.objects.need(ctx, "Jobs", &batchv1.JobList{}, r.Namespace)
	job, exists := list.byName[client.ObjectKey{Namespace: r.Namespace, Name: metav1.GetControllerOfNoCopy(r.Pod).Name}].(*batchv1.Job)
	if !exists {
		return false
	}
	rules := ptr.Deref(job.Spec.PodFailurePolicy, batchv1.PodFailurePolicy{}).Rules
	if at := slices.IndexFunc(rules, matchesEviction); at >= 0 && rules[at].Action != batchv1.PodFailurePolicyActionCount {
		return rules[at].Action != batchv1.PodFailurePolicyActionIgnore
	}
	failures := int(job.Status.Failed) + nodes*len(c.byWorkload[r.workloadID()])
	return failures > int(ptr.Deref(job.Spec.BackoffLimit, math.MaxInt32)) || nodes > int(ptr.Deref(job.Spec.BackoffLimitPerIndex, math.MaxInt32))
}

// matchesEviction reports whether the rule covers a disruption, or the exit code of a container that SIGKILL or SIGTERM has ended.
func matchesEviction(rule batchv1.PodFailurePolicyRule) bool {
	if codes := rule.OnExitCodes; codes != nil {
		isIn := codes.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn
		return slices.Contains(codes.Values, 137) == isIn || slices.Contains(codes.Values, 143) == isIn
	}
	return slices.ContainsFunc(rule.OnPodConditions, func(c batchv1.PodFailurePolicyOnPodConditionsPattern) bool { return c.Type == corev1.DisruptionTarget })
}
