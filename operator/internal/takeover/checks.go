package takeover

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// report is what a person hears before a move: why it is refused and what to do instead, or what will change.
type report struct{ refusals, notes []string }

func (r *report) refuse(format string, args ...any) {
	r.refusals = append(r.refusals, fmt.Sprintf(format, args...))
}

func (r *report) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// deliveryMarks are how tools that undo a deletion within minutes mark their objects.
var deliveryMarks = []struct{ tool, verb, key string }{
	{"Argo CD", "annotate", "argocd.argoproj.io/tracking-id"},
	{"Argo CD", "label", "argocd.argoproj.io/instance"},
	{"Flux", "label", "kustomize.toolkit.fluxcd.io/name"},
	{"Flux", "label", "helm.toolkit.fluxcd.io/name"},
}

// checkOldOwner has the checks that both directions share.
func checkOldOwner(v *view, old client.Object, r *report) {
	checkManagers(old, r)
	checkSelectors(v, r)
	if v.set != nil && v.statefulSet != nil {
		r.refuse("both a StatefulSet and a LiStatefulSet are named %s; see that the one without pods owns no PVC, and delete it", v.name)
	}
	for i := range v.operations.Items {
		if o := &v.operations.Items[i]; !o.Ended() {
			r.refuse("Operation %s has not ended; wait for it, or undo what caused it (kubectl get op says what it waits for)", o.Name)
		}
	}
	for _, a := range autoscalersOf(v) {
		if owner := metav1.GetControllerOf(a); owner != nil {
			r.refuse("%s %s scales it; delete that, and create it again for the new kind afterwards", owner.Kind, owner.Name)
		}
		r.note("%s will scale the new kind. The YAML has no replicas.", describe(a))
	}
}

// checkManagers finds who would make the old owner again, or acts on its deletion.
func checkManagers(old client.Object, r *report) {
	if old.GetDeletionTimestamp() != nil {
		r.refuse("%s is being deleted; create it again once it is gone", describe(old))
	}
	for _, owner := range old.GetOwnerReferences() {
		r.refuse("%s %s owns it and would recreate it; leave it as it is (a StatefulSet can be guarded by a label), "+
			"or delete that owner with --cascade=orphan", owner.Kind, owner.Name)
	}
	for _, f := range old.GetFinalizers() {
		if f != finalizer {
			r.refuse("metadata.finalizers: %s would clean up after it while its pods run; have that finalizer removed", f)
		}
	}
	marks := merged(old.GetLabels(), old.GetAnnotations())
	for _, m := range deliveryMarks {
		if marks[m.key] != "" {
			r.refuse("%s would recreate it; suspend its sync until the new YAML is in Git, then confirm that: kubectl -n %s %s %s %s %s-",
				m.tool, old.GetNamespace(), m.verb, strings.ToLower(kindOf(old)), old.GetName(), m.key)
		}
	}
	if release := marks["meta.helm.sh/release-name"]; release != "" {
		r.note("Helm would recreate %s: put the YAML in its place in the chart before you upgrade or roll back release %s.", describe(old), release)
	}
}

// checkSelectors finds who would lose the pods when the operator's labels come off them.
func checkSelectors(v *view, r *report) {
	check := func(o client.Object, s *metav1.LabelSelector) {
		owner := metav1.GetControllerOf(o)
		loses := func(p corev1.Pod) bool { return selects(s, p.Labels) && !selects(s, foreign(p.Labels)) }
		if (owner == nil || owner.Kind != setKind.Kind) && slices.ContainsFunc(v.pods.Items, loses) {
			r.refuse("%s selects the pods by a label under %s, which they lose in the move; select by another label of the template", describe(o), reservedPrefix)
		}
	}
	for _, s := range v.services.Items {
		check(&s, &metav1.LabelSelector{MatchLabels: s.Spec.Selector})
	}
	for _, p := range v.networkPolicies.Items {
		peers := []networkingv1.NetworkPolicyPeer{{PodSelector: &p.Spec.PodSelector}}
		for _, rule := range p.Spec.Ingress {
			peers = append(peers, rule.From...)
		}
		for _, rule := range p.Spec.Egress {
			peers = append(peers, rule.To...)
		}
		for _, peer := range peers {
			check(&p, peer.PodSelector)
		}
	}
	r.refusals = slices.Compact(r.refusals)
}

// checkPod returns the pod if it stays and has that controller. Its claims must stay, too.
func checkPod(v *view, name string, controller client.Object, claims []v1alpha1.VolumeClaimTemplate, r *report) *corev1.Pod {
	pod := named(v.pods.Items, name)
	switch {
	case pod == nil || pod.DeletionTimestamp != nil || statefulpod.Terminal(pod):
		r.refuse("pod %s is missing or ends; wait until it is back, or lower replicas", name)
		return nil
	case !metav1.IsControlledBy(pod, controller):
		r.refuse("pod %s does not belong to %s; delete the pod if nobody needs it", name, describe(controller))
		return nil
	}
	for i := range claims {
		claimName := v1alpha1.ClaimName(claims[i].Name, name)
		mounted := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claimName
		})
		switch claim := named(v.claims.Items, claimName); {
		case claim == nil || claim.DeletionTimestamp != nil || !mounted:
			r.refuse("PVC %s is missing, being deleted or not used by its pod; save the data, then delete pod %s so that it is recreated", claimName, name)
		case slices.ContainsFunc(claim.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Pod" }):
			r.refuse("PVC %s would be deleted with the Pod that owns it; remove that entry of its metadata.ownerReferences", claimName)
		}
	}
	return pod
}
