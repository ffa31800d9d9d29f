package takeover

import (
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// autoscalersOf returns the HorizontalPodAutoscalers that scale the old or the new owner.
func autoscalersOf(v *view) []*autoscalingv2.HorizontalPodAutoscaler {
	var found []*autoscalingv2.HorizontalPodAutoscaler
	for i := range v.autoscalers.Items {
		ref := v.autoscalers.Items[i].Spec.ScaleTargetRef
		kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()
		if ref.Name == v.name && (kind == statefulSetKind.GroupKind() || kind == setKind.GroupKind()) {
			found = append(found, &v.autoscalers.Items[i])
		}
	}
	return found
}

func retargetAutoscaler(a *autoscalingv2.HorizontalPodAutoscaler, owner client.Object) {
	a.Spec.ScaleTargetRef.APIVersion, a.Spec.ScaleTargetRef.Kind = typeOf(owner).ToAPIVersionAndKind()
}

func retargetAutoscalers(v *view, owner client.Object) (writes []write) {
	for _, a := range autoscalersOf(v) {
		writes = append(writes, patchWrites(a, func(a *autoscalingv2.HorizontalPodAutoscaler) { retargetAutoscaler(a, owner) })...)
	}
	return writes
}
