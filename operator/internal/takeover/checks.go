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
	"assent.dev/assent/operator/internal/model/podstate"
)

// report collects what the user is told before a move: refusals, which say what to do instead, and notes on what will change.
type report struct {
	refusals, notes []string
	// transient are those refusals that end by themselves when the changes under way end.
	transient []string
	// consent is the command that accepts what a StatefulSet cannot keep.
	consent string
}

func (r *report) addRefusal(format string, args ...any) {
	r.refusals = append(r.refusals, fmt.Sprintf(format, args...))
}

func (r *report) addTransientRefusal(format string, args ...any) {
	r.addRefusal(format, args...)
	r.transient = append(r.transient, fmt.Sprintf(format, args...))
}

// lastingRefusals returns the refusals that only a person can end.
func (r *report) lastingRefusals() []string {
	return slices.DeleteFunc(slices.Clone(r.refusals), func(text string) bool { return slices.Contains(r.transient, text) })
}

func (r *report) addNote(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// deliveryMarks are the labels and annotations of GitOps tools, which recreate a deleted object within minutes.
var deliveryMarks = []struct{ tool, verb, key string }{
	{"Argo CD", "annotate", "argocd.argoproj.io/tracking-id"},
	{"Argo CD", "label", "argocd.argoproj.io/instance"},
	{"Flux", "label", "kustomize.toolkit.fluxcd.io/name"},
	{"Flux", "label", "helm.toolkit.fluxcd.io/name"},
}

// checkOldOwner runs the checks that both directions share.
func checkOldOwner(v *view, old client.Object, r *report) {
	checkManagers(old, r)
	checkSelectors(v, r)
	if v.set != nil && v.statefulSet != nil {
		r.addRefusal("both a StatefulSet and a LiStatefulSet are named %s; check that the one without pods owns no PVC, and delete it", v.name)
	}
	for i := range v.operations.Items {
		if o := &v.operations.Items[i]; !o.Ended() {
			r.addTransientRefusal("Operation %s has not ended; wait for it, or undo what caused it (kubectl get op says what it waits for)", o.Name)
		}
	}
	for _, a := range autoscalersOf(v) {
		if owner := metav1.GetControllerOf(a); owner != nil {
			r.addRefusal("%s %s scales it; delete that, and create it again for the new kind afterwards", owner.Kind, owner.Name)
		}
		r.addNote("%s will scale the new kind. The YAML has no replicas.", kindAndName(a))
	}
}

// checkManagers reports owners, finalizers and tools that would recreate the old owner, or act on its deletion.
func checkManagers(old client.Object, r *report) {
	if old.GetDeletionTimestamp() != nil {
		r.addRefusal("%s is being deleted; create it again once it is gone", kindAndName(old))
	}
	for _, owner := range old.GetOwnerReferences() {
		r.addRefusal("%s %s owns it and would recreate it; leave it as it is (a StatefulSet can be guarded by a label), "+
			"or delete that owner with --cascade=orphan", owner.Kind, owner.Name)
	}
	for _, f := range old.GetFinalizers() {
		if f != finalizer {
			r.addRefusal("metadata.finalizers: %s would clean up after it while its pods run; have that finalizer removed", f)
		}
	}
	marks := mergeMaps(old.GetLabels(), old.GetAnnotations())
	for _, m := range deliveryMarks {
		if marks[m.key] != "" {
			r.addRefusal("%s would recreate it; suspend its sync until the new YAML is in Git, then confirm that: kubectl -n %s %s %s %s %s-",
				m.tool, old.GetNamespace(), m.verb, strings.ToLower(kindOf(old)), old.GetName(), m.key)
		}
	}
	if release := marks["meta.helm.sh/release-name"]; release != "" {
		r.addNote("Helm would recreate %s: put the YAML in its place in the chart before you upgrade or roll back release %s.", kindAndName(old), release)
	}
}

// checkSelectors refuses the move if a Service or NetworkPolicy would no longer select the pods once they lose the operator's labels.
func checkSelectors(v *view, r *report) {
	check := func(o client.Object, s *metav1.LabelSelector) {
		owner := metav1.GetControllerOf(o)
		loses := func(p corev1.Pod) bool {
			return selectorMatches(s, p.Labels) && !selectorMatches(s, withoutReservedKeys(p.Labels))
		}
		ownedBySet := owner != nil && owner.Kind == setKind.Kind
		if !ownedBySet && slices.ContainsFunc(v.pods.Items, loses) {
			r.addRefusal("%s selects the pods by a label under %s, which they lose in the move; select by another label of the template", kindAndName(o), reservedPrefix)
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

// checkPod returns the named pod if it is running or pending under that controller. Otherwise it adds a refusal and returns nil.
// It also adds a refusal for each of the pod's PVCs that would not outlast the move. Their names end in pvcSuffix.
func checkPod(v *view, name, pvcSuffix string, controller client.Object, pvcs []v1alpha1.VolumeClaimTemplate, r *report) *corev1.Pod {
	pod := findByName(v.pods.Items, name)
	switch {
	case pod == nil || pod.DeletionTimestamp != nil || podstate.Terminal(pod):
		r.addTransientRefusal("pod %s is missing or terminating; wait until it is back, or lower replicas", name)
		return nil
	case !metav1.IsControlledBy(pod, controller):
		r.addRefusal("pod %s does not belong to %s; delete the pod if nobody needs it", name, kindAndName(controller))
		return nil
	}
	for i := range pvcs {
		pvcName := v1alpha1.ClaimName(pvcs[i].Name, pvcSuffix)
		pvc := findByName(v.pvcs.Items, pvcName)
		switch {
		case pvc == nil || pvc.DeletionTimestamp != nil || !mountsPVC(pod, pvcName):
			r.addRefusal("PVC %s is missing, being deleted or not used by its pod; save the data, then delete pod %s so that it is recreated", pvcName, name)
		case slices.ContainsFunc(pvc.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Pod" }):
			r.addRefusal("PVC %s would be deleted with the Pod that owns it; remove that entry of its metadata.ownerReferences", pvcName)
		}
	}
	return pod
}
