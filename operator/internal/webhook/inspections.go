package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/proto/quota"
)

// Limits of Inspections, in each replica.
const (
	maxInspectionBytes = 32 << 10
	maxInspectedPods   = 100
	// One namespace may watch ten sets, or preview a few applications without a pause.
	inspectionQPS   = 10
	inspectionBurst = 60
	// Inspections in flight cost the operator's memory and the ACM's CPU.
	inspectionsOfNamespace = 1
	inspectionsOfAll       = 8
)

// inspections answers Inspections. The API server has authorized each for its namespace: see docs/contributing/decisions.md.
type inspections struct {
	Options
	quota inspectionQuota
}

// Handle answers an Inspection in its status. A failure goes there too, because the API server logs refusals, and people set alerts on them.
func (i *inspections) Handle(ctx context.Context, r admission.Request) admission.Response {
	if !ptr.Deref(r.DryRun, false) {
		return admission.Denied("an Inspection is never stored; use kubectl assent, or add --dry-run=server")
	}
	// The schema is checked only after the mutating webhooks.
	if len(r.Object.Raw) > maxInspectionBytes {
		return admission.Denied(fmt.Sprintf("an Inspection has at most %d KiB; leave out all but its name and spec", maxInspectionBytes>>10))
	}
	var inspection v1alpha1.Inspection
	if err := json.Unmarshal(r.Object.Raw, &inspection); err != nil {
		return admission.Denied(fmt.Sprintf("%v; see kubectl explain inspections.spec", err))
	}
	if len(inspection.Spec.Pods) > maxInspectedPods {
		return admission.Denied(fmt.Sprintf("spec.pods: name at most %d at a time", maxInspectedPods))
	}
	return admission.Patched("", jsonpatch.NewOperation("add", "/status", i.inspectSet(ctx, r.Namespace, inspection.Spec)))
}

// inspectSet calls the ACM of the set that the spec names, if the namespace's quota allows it.
func (i *inspections) inspectSet(ctx context.Context, namespace string, spec v1alpha1.InspectionSpec) v1alpha1.InspectionStatus {
	set := &v1alpha1.LiStatefulSet{}
	err := i.Cached.Get(ctx, client.ObjectKey{Namespace: namespace, Name: spec.Set}, set)
	switch {
	case apierrors.IsNotFound(err):
		return v1alpha1.InspectionStatus{Result: v1alpha1.InspectionFailed, Message: fmt.Sprintf("spec.set: the operator knows no set %.80q in namespace %s", spec.Set, namespace)}
	case err != nil:
		return v1alpha1.InspectionStatus{Result: v1alpha1.InspectionFailed, Message: fmt.Sprintf("the operator cannot read the set: %v", err)}
	}
	if !i.quota.tryAcquire(namespace, i.Clock.Now()) {
		return v1alpha1.InspectionStatus{Result: v1alpha1.InspectionBusy, Message: "the operator is handling too many Inspections; retry, or stop a --watch in namespace " + namespace}
	}
	defer i.quota.release(namespace)
	return i.Inspect(ctx, set, spec)
}

// inspectionQuota keeps one namespace from using up what the others need.
type inspectionQuota struct {
	inFlight quota.Usage
	rates    quota.Rates
}

// tryAcquire reports whether the namespace may start an Inspection now. If so, the caller must call release.
func (q *inspectionQuota) tryAcquire(namespace string, now time.Time) bool {
	if q.inFlight.Take(namespace, 1, inspectionsOfNamespace, inspectionsOfAll) != nil {
		return false
	}
	allowed := q.rates.Of(namespace, now, inspectionQPS, inspectionBurst).AllowN(now, 1)
	if !allowed {
		q.release(namespace)
	}
	return allowed
}

func (q *inspectionQuota) release(namespace string) { q.inFlight.Release(namespace, 1) }
