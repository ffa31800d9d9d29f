package listatefulset

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// toClaims returns the claims whose owners, labels or annotations must change, ready to store. A claim is marked against
// pruning once in each process, so the operator does not fight a tool that removes the annotations.
func toClaims(in Input) []corev1.PersistentVolumeClaim {
	used, templates := usedClaims(in.StatefulPods), claimTemplates(in)
	var changed []corev1.PersistentVolumeClaim
	for i := range in.Claims {
		c := &in.Claims[i]
		if !c.DeletionTimestamp.IsZero() {
			continue
		}
		next := *c
		next.ObjectMeta = *c.ObjectMeta.DeepCopy()
		changes := own(in.Set, &next, used)
		if t, ok := templates[c.Name]; ok {
			changes = follow(&next, t) || changes
		}
		if !in.Marked[c.UID] && (used[c.Name] || madeFor(in.Set, c.Name)) {
			changes = statefulpod.Keep(&next) || changes
		}
		if changes {
			changed = append(changed, *next.DeepCopy())
		}
	}
	slices.SortFunc(changed, func(a, b corev1.PersistentVolumeClaim) int { return strings.Compare(a.Name, b.Name) })
	return changed
}

// own sets a claim's owners as the set's retention wants, and says whether they changed. With whenDeleted Delete the
// set owns its claims, also those left by a scale-in, and Kubernetes collects them with the set. Otherwise the claims
// outlive the set.
func own(set *v1alpha1.LiStatefulSet, c *corev1.PersistentVolumeClaim, used map[string]bool) bool {
	deletes := set.Spec.Retention != nil && set.Spec.Retention.WhenDeleted == v1alpha1.RetentionDelete
	at := slices.IndexFunc(c.OwnerReferences, func(o metav1.OwnerReference) bool { return o.UID == set.UID })
	switch {
	case (at >= 0) == (deletes && (at >= 0 || belongs(set, c, used))):
		return false
	case at >= 0:
		c.OwnerReferences = slices.Delete(c.OwnerReferences, at, at+1)
	default:
		c.OwnerReferences = append(c.OwnerReferences, metav1.OwnerReference{
			APIVersion: v1alpha1.GroupVersion.String(), Kind: "LiStatefulSet", Name: set.Name, UID: set.UID,
		})
	}
	return true
}

// belongs says whether a claim with the set's label is the set's own: a StatefulPod uses it, or it was created for one
// during the set's life. A claim that an earlier set of the same name owns never belongs.
func belongs(set *v1alpha1.LiStatefulSet, c *corev1.PersistentVolumeClaim, used map[string]bool) bool {
	made := c.CreationTimestamp.After(set.CreationTimestamp.Time) && madeFor(set, c.Name)
	return (used[c.Name] || made) && !statefulpod.LeftToCollector(c, set.UID)
}

// numbered matches what follows the set's name in a pod's name: an index, and perhaps a replacement number.
var numbered = regexp.MustCompile(`^[0-9]+(-i[0-9]+)?$`)

// madeFor says whether a claim has the name of one that is made for a pod of the set. A copy that somebody saved data in may carry
// the same labels, and has to outlive the set.
func madeFor(set *v1alpha1.LiStatefulSet, claim string) bool {
	return slices.ContainsFunc(set.Spec.VolumeClaimTemplates, func(t v1alpha1.VolumeClaimTemplate) bool {
		rest, ok := strings.CutPrefix(claim, v1alpha1.ClaimName(t.Name, set.Name)+"-")
		return ok && numbered.MatchString(rest)
	})
}

// usedClaims are the names of the claims of all StatefulPods.
func usedClaims(statefulPods []v1alpha1.StatefulPod) map[string]bool {
	used := map[string]bool{}
	for i := range statefulPods {
		for _, name := range statefulpod.ClaimNames(&statefulPods[i]) {
			used[name] = true
		}
	}
	return used
}

// claimsAsWanted tells of claims that somebody deletes, or that are smaller than the templates want or on their way there.
func claimsAsWanted(in Input) metav1.Condition {
	wanted := map[string]*v1alpha1.VolumeClaimTemplate{}
	for i := range in.Set.Spec.VolumeClaimTemplates {
		wanted[in.Set.Spec.VolumeClaimTemplates[i].Name] = &in.Set.Spec.VolumeClaimTemplates[i]
	}
	var terminating, lines []string
	for i := range in.StatefulPods {
		if why := statefulpod.TerminatingClaims(&in.StatefulPods[i]); why != "" {
			if in.StatefulPods[i].Status.Available {
				why += "; " + waitreason.ClaimDeletedAdvice
			}
			terminating = append(terminating, in.StatefulPods[i].Name+": "+why)
		} else if line := claimsBehind(&in.StatefulPods[i], wanted); line != "" {
			lines = append(lines, line)
		}
	}
	slices.Sort(terminating)
	slices.Sort(lines)
	switch {
	case len(terminating) > 0:
		return condition(v1alpha1.ConditionClaimsAsWanted, false, reasonClaimsWaiting, few(append(terminating, lines...)))
	case len(lines) > 0:
		return condition(v1alpha1.ConditionClaimsAsWanted, false, reasonClaimsGrowing, few(lines))
	}
	return condition(v1alpha1.ConditionClaimsAsWanted, true, reasonClaimsAsWanted, "")
}

// claimsBehind says which claims of a StatefulPod are not as wanted, or what their growth waits for.
func claimsBehind(p *v1alpha1.StatefulPod, wanted map[string]*v1alpha1.VolumeClaimTemplate) string {
	if c := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.ConditionClaimsReady); c != nil && c.Status == metav1.ConditionFalse && c.Message != "" {
		return p.Name + ": " + c.Message
	}
	for i := range p.Spec.Claims {
		have := &p.Spec.Claims[i]
		if w := wanted[have.Name]; w != nil && have.Spec.Resources.Requests.Storage().Cmp(*w.Spec.Resources.Requests.Storage()) < 0 {
			return fmt.Sprintf("%s: PVC %s is to grow from %s to %s", p.Name, have.Name, have.Spec.Resources.Requests.Storage(), w.Spec.Resources.Requests.Storage())
		}
	}
	return ""
}

// few joins at most three lines and says how many more there are.
func few(lines []string) string {
	if len(lines) > 3 {
		lines = append(slices.Clone(lines[:3]), fmt.Sprintf("and %d more", len(lines)-3))
	}
	return strings.Join(lines, "; ")
}
