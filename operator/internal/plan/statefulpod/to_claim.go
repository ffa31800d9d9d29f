package statefulpod

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// claims is what the StatefulPod's claims are like.
type claims struct {
	// missing ones have to be created.
	missing []*corev1.PersistentVolumeClaim
	// waits says what has to happen to claims before a Pod can be made; empty when nothing.
	waits string
	// grow are those that ask for less than wanted, or for more than they have and is wanted, as they are to become.
	grow []*corev1.PersistentVolumeClaim
	// growing says which are on their way to a larger size and what they wait for; empty when none.
	growing string
	// filling are those that still say that the index's data is elsewhere.
	filling []*corev1.PersistentVolumeClaim
}

// claimName names the StatefulPod's claim of a template. Claims taken over in a swap keep the old pod's name.
func claimName(spod *v1alpha1.StatefulPod, template string) string {
	return v1alpha1.ClaimName(template, cmp.Or(spod.Spec.ClaimsFrom, spod.Name))
}

// ClaimNames lists the names of the StatefulPod's claims, one a template.
func ClaimNames(spod *v1alpha1.StatefulPod) []string {
	names := make([]string, 0, len(spod.Spec.Claims))
	for i := range spod.Spec.Claims {
		names = append(names, claimName(spod, spod.Spec.Claims[i].Name))
	}
	return names
}

// LeftToCollector says whether a claim goes with a predecessor of the set: a set owns it, and it is not this one. Kubernetes is about
// to delete it, however long that takes; until then it looks as good as any.
func LeftToCollector(claim *corev1.PersistentVolumeClaim, set types.UID) bool {
	left := false
	for _, o := range claim.OwnerReferences {
		if o.UID == set {
			return false
		}
		left = left || o.Kind == "LiStatefulSet"
	}
	return left
}

// going says why a claim will not be there for long; empty when it stays.
func going(spod *v1alpha1.StatefulPod, claim *corev1.PersistentVolumeClaim) string {
	set := metav1.GetControllerOf(spod)
	switch {
	case claim.DeletionTimestamp != nil:
		return fmt.Sprintf("%s is being deleted since %s", claim.Name, claim.DeletionTimestamp.UTC().Format("15:04:05 MST"))
	case set != nil && LeftToCollector(claim, set.UID):
		return fmt.Sprintf("%s goes with an earlier set %s, which was deleted", claim.Name, set.Name)
	}
	return ""
}

// collectedWith names the Pod or StatefulSet that owns a claim; empty if none does. That is how a StatefulSet with
// retention Delete has its claims deleted (updateClaimOwnerRefForSetAndPod in its controller).
func collectedWith(claim *corev1.PersistentVolumeClaim) string {
	for _, o := range claim.OwnerReferences {
		if o.Kind == "Pod" || o.Kind == "StatefulSet" {
			return o.Kind + " " + o.Name
		}
	}
	return ""
}

// ofAnother is the pod of another set that a claim was made for: template "data-b" of set "a" gives the same name as template "data"
// of set "b-a". Empty for every other claim, such as a copy that still has the labels of the first.
func ofAnother(spod *v1alpha1.StatefulPod, claim *corev1.PersistentVolumeClaim) string {
	set := claim.Labels[v1alpha1.LabelSet]
	index, incarnation, ok := v1alpha1.IdentityOf(claim.Labels)
	if set == "" || set == spod.Spec.Set || !ok {
		return ""
	}
	if pod := v1alpha1.PodName(set, index, incarnation); strings.HasSuffix(claim.Name, "-"+pod) {
		return pod
	}
	return ""
}

// toClaims wants one claim a template. One that is being deleted, or is about to be, is waited for: a Pod made before it is gone
// would never find its volume, or lose it.
func toClaims(in Input) claims {
	byName := make(map[string]*corev1.PersistentVolumeClaim, len(in.Claims))
	for i := range in.Claims {
		byName[in.Claims[i].Name] = &in.Claims[i]
	}
	var c claims
	var waits, leaving, growing []string
	for i := range in.StatefulPod.Spec.Claims {
		t := &in.StatefulPod.Spec.Claims[i]
		name := claimName(in.StatefulPod, t.Name)
		switch old := byName[name]; {
		case old == nil:
			c.missing = append(c.missing, newClaim(in.StatefulPod, t, name))
		case ofAnother(in.StatefulPod, old) != "":
			waits = append(waits, fmt.Sprintf("PVC %s is that of pod %s of another set, whose names add up to the same; recreate this set under another name",
				name, ofAnother(in.StatefulPod, old)))
		case going(in.StatefulPod, old) != "":
			leaving = append(leaving, going(in.StatefulPod, old))
		case in.Pod == nil && !in.StatefulPod.Spec.Guarded && collectedWith(old) != "":
			waits = append(waits, fmt.Sprintf("Kubernetes deletes PVC %s with %s, which owns it; to keep the data, remove that owner from the PVC "+
				"(kubectl assent take-over moves a StatefulSet safely)", name, collectedWith(old)))
		default:
			if old.Annotations[v1alpha1.AnnotationFilling] != "" {
				c.filling = append(c.filling, old)
			}
			next, why := resized(old, t)
			if next != nil && !in.Now.Before(in.Growth.Until) {
				c.grow = append(c.grow, next)
			}
			if next != nil && in.Growth.Text != "" {
				why = in.Growth.Text
			}
			if why != "" {
				growing = append(growing, why)
			}
		}
	}
	if len(leaving) > 0 {
		then := "its data is lost when the Pod stops"
		if in.Pod == nil {
			then = "the Pod is created once it is gone and recreated"
		}
		waits = append(waits, "PVC "+strings.Join(leaving, ", PVC "), then)
	}
	c.waits = strings.Join(waits, "; ")
	c.growing = strings.Join(growing, "; ")
	return c
}

// resized returns the claim with the template's size, if that needs a write, and what its growth waits for. A volume
// never shrinks. A size below its capacity is ignored; a size below its pending request lowers that request.
func resized(have *corev1.PersistentVolumeClaim, t *v1alpha1.VolumeClaimTemplate) (next *corev1.PersistentVolumeClaim, waits string) {
	wanted, asked := t.Spec.Resources.Requests.Storage(), have.Spec.Resources.Requests.Storage()
	has := *asked
	if got, known := have.Status.Capacity[corev1.ResourceStorage]; known {
		has = got
	}
	switch {
	case wanted.Cmp(*asked) > 0 && have.Status.Phase != corev1.ClaimBound:
		return nil, fmt.Sprintf("PVC %s grows from %s to %s once it has a volume", have.Name, asked, wanted)
	case wanted.Cmp(has) <= 0:
		return nil, ""
	case wanted.Cmp(*asked) != 0:
		next = have.DeepCopy()
		if next.Spec.Resources.Requests == nil {
			next.Spec.Resources.Requests = corev1.ResourceList{}
		}
		next.Spec.Resources.Requests[corev1.ResourceStorage] = *wanted
		return next, fmt.Sprintf("PVC %s grows from %s to %s", have.Name, &has, wanted)
	}
	return nil, fmt.Sprintf("PVC %s has %s of %s: %s", have.Name, &has, asked, resizing(have))
}

// resizing says what a claim's growth waits for, in the words of whoever carries it out.
func resizing(claim *corev1.PersistentVolumeClaim) string {
	told := "its storage provider has not answered yet"
	for i := range claim.Status.Conditions {
		c := &claim.Status.Conditions[i]
		if c.Status != corev1.ConditionTrue {
			continue
		}
		switch c.Type {
		case corev1.PersistentVolumeClaimFileSystemResizePending:
			return "the file system grows when the volume is mounted next; if that does not happen by itself, the pod restarts with an approval"
		case corev1.PersistentVolumeClaimControllerResizeError, corev1.PersistentVolumeClaimNodeResizeError, corev1.PersistentVolumeClaimResizing:
			told = reasonText(string(c.Type), c.Message)
		}
	}
	return told
}

// newClaim has no owner: claims outlive their StatefulPod and their set.
func newClaim(spod *v1alpha1.StatefulPod, t *v1alpha1.VolumeClaimTemplate, name string) *corev1.PersistentVolumeClaim {
	labels := maps.Clone(t.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	labels[v1alpha1.LabelApplication] = spod.Spec.Application
	labels[v1alpha1.LabelSet] = spod.Spec.Set
	labels[v1alpha1.LabelIndex] = strconv.Itoa(int(spod.Spec.Index))
	labels[v1alpha1.LabelIncarnation] = strconv.Itoa(int(namedAfter(spod)))
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: spod.Namespace, Labels: labels, Annotations: maps.Clone(t.Annotations),
		},
		Spec: *t.Spec.DeepCopy(),
	}
	if g := Own(spod); g != nil && g.Type == v1alpha1.SwapPods && g.Stage == v1alpha1.StageAdd && !spod.Status.EverAvailable {
		metav1.SetMetaDataAnnotation(&claim.ObjectMeta, v1alpha1.AnnotationFilling, "true")
	}
	Keep(claim)
	return claim
}

// UnknownOfClaim are the fields of one of the StatefulPod's claims that a claim's type lacks.
func UnknownOfClaim(spod *v1alpha1.StatefulPod, name string) (unknownfields.Fields, error) {
	for i := range spod.Spec.Claims {
		if t := &spod.Spec.Claims[i]; t.UnknownSpec != "" && claimName(spod, t.Name) == name {
			return unknownfields.OfClaim(t)
		}
	}
	return unknownfields.Fields{}, nil
}

// namedAfter is the replacement number in the names of the StatefulPod's claims.
func namedAfter(spod *v1alpha1.StatefulPod) int32 {
	s := &spod.Spec
	for n := range s.Incarnation {
		if v1alpha1.PodName(s.Set, s.Index, n) == s.ClaimsFrom {
			return n
		}
	}
	return s.Incarnation
}
