package statefulpod

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
)

// admissionLimit is for one dry run: longer than the API server waits for most webhooks.
const admissionLimit = 10 * time.Second

// Pods that are updated to one Revision within admissionTTL share a dry run, if admission has left the containers as they were.
// The cache of those dry runs has at most admissionsKept entries.
const (
	admissionTTL   = 10 * time.Second
	admissionsKept = 1024
)

// dryRunNewPod creates a Pod of the approved Revision in a dry run, and stores the result in the input. Admission may change Pods only when
// they are created, as with a registry mirror in front of images, and a Pod that is updated in place is to become the same as a new one.
// If the API server would reject the new Pod, the update is impossible.
func (c *Controller) dryRunNewPod(ctx context.Context, in *plan.Input) error {
	if in.Revision == nil || in.StatefulPod.Status.Impossible == in.StatefulPod.Spec.Grant.Decision {
		return nil
	}
	if pod, known := c.admissions.Get(in.Revision.UID); known {
		in.Admitted = pod.(*corev1.Pod)
		return nil
	}
	pod, fields, err := plan.ToPod(in.StatefulPod, in.Revision)
	if err != nil {
		return nil //nolint:nilerr // the plan reads the same template, and reports the error
	}
	// Under the Pod's own name the API server would only say that it exists.
	pod.Name, pod.GenerateName = "", pod.Name+"-"
	asked := pod.Spec.DeepCopy()
	ctx, cancel := context.WithTimeout(ctx, admissionLimit)
	defer cancel()
	err = kube.Create(ctx, c.deps.Writer, pod, fields, client.DryRunAll)
	switch {
	case err == nil:
		in.Admitted = pod
		if sameImagesAndResources(asked.Containers, pod.Spec.Containers) && sameImagesAndResources(asked.InitContainers, pod.Spec.InitContainers) {
			c.admissions.Add(in.Revision.UID, pod, admissionTTL)
		}
	case kube.IsOverQuota(err): // there is no room for a second Pod
	case apierrors.IsBadRequest(err) && strings.Contains(err.Error(), "does not support dry run"): // a webhook cannot be asked
	case kube.IsRefused(err):
		in.Impossible = fmt.Sprintf("the API server refuses to update the Pod in place, since it would reject a new Pod of that Revision: %v", err)
	default:
		return fmt.Errorf("creating a Pod of Revision %s in a dry run: %w", in.Revision.Name, err)
	}
	return nil
}

// sameImagesAndResources reports whether the containers have the images and resources that were asked for. If admission
// changes them, it may do so differently for each Pod, so the dry run cannot be shared.
func sameImagesAndResources(asked, admitted []corev1.Container) bool {
	return slices.EqualFunc(asked, admitted, func(a, b corev1.Container) bool {
		return a.Image == b.Image && equality.Semantic.DeepEqual(a.Resources, b.Resources)
	})
}
