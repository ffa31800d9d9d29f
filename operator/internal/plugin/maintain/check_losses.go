package maintain

import (
	"context"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// checkLosses returns a finding for each pod whose work the drain ends for good. With --force, the user has accepted that for a pod without a controller.
func (c *checker) checkLosses(ctx context.Context, pods []*resident) (findings []finding) {
	for _, r := range pods {
		switch {
		case r.member == nil && c.drain.force && metav1.GetControllerOfNoCopy(r.Pod) == nil:
			f := noteFinding("With --force, the drain deletes pod %s, and nothing creates it again. Save its manifest first.", nameOf(r))
			findings = append(findings, f.about(r.node, r))
		case r.isControlledBy("Job") && c.failsItsJob(ctx, r):
			f := noteFinding("The eviction of pod %s fails its Job, whose backoffLimit allows no further failure. Let the Job end first.", nameOf(r))
			f.Unknown = !c.notInstalled // the run stops after that, and kubectl drain ends
			findings = append(findings, f.about(r.node, r))
		}
	}
	return findings
}

// failsItsJob follows Kubernetes' page "Jobs": an evicted pod counts as failed, unless a podFailurePolicy ignores disruptions.
func (c *checker) failsItsJob(ctx context.Context, r *resident) bool {
	list, _ := c.objects.need(ctx, "Jobs", &batchv1.JobList{}, r.Namespace)
	job, exists := list.byName[client.ObjectKey{Namespace: r.Namespace, Name: metav1.GetControllerOfNoCopy(r.Pod).Name}].(*batchv1.Job)
	if !exists || job.Spec.BackoffLimit == nil || job.Status.Failed < *job.Spec.BackoffLimit {
		return false
	}
	return job.Spec.PodFailurePolicy == nil || !slices.ContainsFunc(job.Spec.PodFailurePolicy.Rules, ignoresDisruptions)
}

func ignoresDisruptions(rule batchv1.PodFailurePolicyRule) bool {
	isDisruption := func(c batchv1.PodFailurePolicyOnPodConditionsPattern) bool { return c.Type == corev1.DisruptionTarget }
	return rule.Action == batchv1.PodFailurePolicyActionIgnore && slices.ContainsFunc(rule.OnPodConditions, isDisruption)
}
