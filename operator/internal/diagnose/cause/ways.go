package cause

import (
	"fmt"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
)

// Right is what RBAC must allow.
type Right = authorizationv1.ResourceAttributes

// Way is a command, and the rights that it takes.
type Way struct {
	v1alpha1.WayOut `json:",inline"`
	Needs           []Right `json:"-"`
	// CallsOff is true if the change does not complete after the command.
	CallsOff bool `json:"-"`
	// LastResort is true for a way that is of use only to a user who has no other way to go ahead.
	LastResort bool `json:"-"`
	// removesCause is true for a repair that comes first in spite of its risk.
	removesCause bool
}

// order sorts repairs first, then the ways that take a risk, and those that call the change off last.
func (w Way) order() int {
	switch {
	case w.CallsOff:
		return 2
	case w.Risk != "" && !w.removesCause:
		return 1
	}
	return 0
}

// GoesAhead reports whether the way completes the change at a risk, in place of a repair.
func (w Way) GoesAhead() bool { return w.order() == 1 }

// then runs the next command once this one has succeeded.
func (w Way) then(next Way) Way {
	w.Command += " && " + next.Command
	w.Needs = slices.Concat(w.Needs, next.Needs)
	return w
}

// way gives the zero Way where its command would not work. This file has the repairs.
type way func(situation) Way

func offer(does, command string, needs ...Right) Way {
	return Way{WayOut: v1alpha1.WayOut{Does: does, Command: command}, Needs: needs}
}

// may is a right in the set's namespace. The resource is written as for kubectl: pods/log, policies.assent.dev.
func (s situation) may(verb, resource, name string) Right {
	resource, subresource, _ := strings.Cut(resource, "/")
	resource, group, _ := strings.Cut(resource, ".")
	return Right{Namespace: s.Set.Namespace, Verb: verb, Group: group, Resource: resource, Subresource: subresource, Name: name}
}

const setResource, policies = "listatefulsets.assent.dev", "policies.assent.dev"

func (s situation) onWorkload(verb string) Right {
	owner := metav1.GetControllerOfNoCopy(s.Set)
	if !s.guarded() || owner == nil {
		return s.may(verb, setResource, s.Set.Name)
	}
	resource, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind))
	return s.may(verb, resource.GroupResource().String(), owner.Name)
}

// edit is a command that changes the workload.
func (s situation) edit(does string, args ...string) Way {
	return offer(does, s.kubectl(args...), s.onWorkload("patch"))
}

func (s situation) patch(does, spec string) Way {
	return s.edit(does, "patch", s.workload(), "--type=merge", "-p", `{"spec":`+spec+`}`)
}

// option sets a field of two levels, which a guarded workload takes as an annotation.
func (s situation) option(does, outer, inner, value string) Way {
	if s.guarded() {
		return s.edit(does, "annotate", "--overwrite", s.workload(), guard.Option(outer+"."+inner)+"="+value)
	}
	return s.patch(does, fmt.Sprintf(`{%q:{%q:%q}}`, outer, inner, value))
}

// finishScaleIn is for a pod whose member is removed. Only the highest pod can leave alone.
func finishScaleIn(s situation) Way {
	pods := ptr.Deref(s.Set.Spec.Replicas, 1)
	if !s.supported() || s.pod != v1alpha1.PodName(s.Set.Name, pods-1, 0) {
		return Way{}
	}
	return s.patch("finish the scale-in", fmt.Sprintf(`{"replicas":%d}`, pods-1))
}

func editSet(s situation) Way {
	switch {
	case !guard.IsGroup(s.Set):
		return s.edit("correct the set", "edit", s.workload())
	case s.down != nil: // the Policy has no template, so no edit of it repairs a pod
		return Way{}
	}
	return s.edit("correct the Policy", "edit", s.workload())
}

// setImage is for a guarded StatefulSet, the only kind that kubectl set image knows.
func setImage(s situation) Way {
	container := containerWithoutImage(s.actual)
	if !s.guarded() || !s.supported() || container == "" {
		return editSet(s)
	}
	w := s.edit("name an image that can be pulled (set IMAGE first)", "set", "image", s.workload())
	w.Command += " " + s.Shell.Words(container+"=") + `"${IMAGE:?}"`
	return w
}

// enlargeQuota is for the platform team: the role edit may only read a ResourceQuota.
func enlargeQuota(s situation) Way {
	if quota(s).Command == "" {
		return Way{}
	}
	return offer("raise the quota", s.kubectl("edit", "resourcequota"), s.may("patch", "resourcequotas", ""))
}

// writeSize does not guess: the pods that exist may be too few, which is what the size is to tell.
func writeSize(s situation) Way {
	w := s.edit("say how many pods each application of the Policy has (set SIZE first)", "patch", s.workload(), "--type=merge")
	w.Command += ` -p '{"spec":{"size":'"${SIZE:?}"'}}'`
	return w
}

func editPolicy(s situation) Way {
	if !s.ownPolicy() {
		return Way{}
	}
	return offer("correct the Policy", s.kubectl("edit", policies, s.Set.Spec.Policy), s.may("patch", policies, s.Set.Spec.Policy))
}

// correctSecret keeps the password out of every command's arguments.
func correctSecret(s situation) Way {
	from := s.Set.Status.Unseen
	if from.RefusedSecret == "" {
		return Way{}
	}
	command := `: "${PASSWORD:?}" && ` + s.Shell.Words("printf", `{"data":{"`+from.RefusedKey+`":"%s"}}`) + ` "$(printf %s "$PASSWORD" | base64 | tr -d '\n')" | ` +
		s.kubectl("patch", "secret", from.RefusedSecret, "--patch-file=/dev/stdin")
	return offer("give the Secret the password that the members have (set PASSWORD first)", command, s.may("patch", "secrets", from.RefusedSecret))
}

// createPolicy is for sets that name a bundle, whose members need a port, login or CA that only the user knows.
func createPolicy(s situation) Way {
	if !s.Set.Status.Unseen.ConnectionHelps || s.ownPolicy() {
		return Way{}
	}
	return s.newPolicy("write a Policy (set CONNECTION to its {...} first)", "-login", "connection", `"${CONNECTION:?}"`)
}

// newPolicy extends the sets' bundle by one field, whose value is a word of the shell.
func (s situation) newPolicy(does, suffix, field, value string) Way {
	name := s.Set.ApplicationName()
	if name == s.Set.Spec.Policy { // it would hide the bundle from all other sets of the namespace
		name += suffix
	}
	return s.createAndUsePolicy(does, name, s.Set.Spec.Policy, field, value)
}

func (s situation) createAndUsePolicy(does, wantedName, extends, field, value string) Way {
	name := s.freePolicyName(wantedName)
	w := s.useEverywhere(does, name)
	w.Command = s.Shell.NewPolicy(s.Set.Namespace, name, extends, field, value) + " && " + w.Command
	w.Needs = slices.Insert(w.Needs, 0, s.may("create", policies, ""))
	return w
}

// freePolicyName adds a number to a name that a Policy of the namespace has already.
func (s situation) freePolicyName(wanted string) string {
	name := wanted
	for number := 2; slices.ContainsFunc(s.Policies, func(p v1alpha1.Policy) bool { return p.Name == name }); number++ {
		name = fmt.Sprintf("%s-%d", wanted, number)
	}
	return name
}

// useEverywhere gives all sets of the application that policy.
func (s situation) useEverywhere(does, policy string) Way {
	w := s.usePolicy(does, policy)
	for i := range s.Siblings {
		w = w.then(situation{Input: &s.Siblings[i]}.usePolicy("", policy))
	}
	return w
}

func (s situation) usePolicy(does, policy string) Way {
	if guard.IsGroup(s.Set) { // a label on its Policy would name nothing
		return editSet(situation{Input: s.Input})
	}
	if s.guarded() {
		return s.edit(does, "label", "--overwrite", s.workload(), v1alpha1.LabelPolicy+"="+policy)
	}
	return s.patch(does, fmt.Sprintf(`{"policy":%q}`, policy))
}

func namePolicy(s situation) Way {
	w := s.edit("if the policy does not exist, name one that does (set POLICY first)", "assent", "guard", s.Set.Name)
	w.Command += ` --policy "${POLICY:?}"`
	return w
}

func resume(s situation) Way { return s.edit("resume the set", "assent", "resume", s.Set.Name) }

func cancelUndo(s situation) Way {
	return s.edit("go back to spec.template", "assent", "undo", s.Set.Name, "--cancel")
}

func endOverride(s situation) Way {
	return offer("remove the override", s.kubectl("assent", "override", s.Set.Name, "--end"), s.may("patch", setResource, s.Set.Name))
}

// restartPod is not offered while a step of the pod waits: the restart would wait for the same reason.
func restartPod(s situation) Way {
	if guard.IsGroup(s.Set) && !workload.FactsOf(s.Set).Owned { // nobody would recreate it
		return Way{}
	}
	for _, op := range s.Operations {
		if slices.ContainsFunc(op.Status.Instances, func(i v1alpha1.InstanceStatus) bool { return i.Pod == s.pod && !i.State.Ended() }) {
			return Way{}
		}
	}
	w := s.edit("if "+s.pod+" does not recover, restart it; the policy is asked first", "assent", "restart", s.Set.Name, "--pod="+s.pod)
	if s.guarded() {
		w.Needs = []Right{s.may("create", "pods/eviction", s.pod)}
	}
	return w
}

// growPVC offers the PVC of the set's first template. The team knows whether that is the full one, and how large it must be.
func growPVC(s situation) Way {
	if len(s.Set.Spec.VolumeClaimTemplates) == 0 {
		return Way{}
	}
	name := v1alpha1.ClaimName(s.Set.Spec.VolumeClaimTemplates[0].Name, s.pod)
	command := s.kubectl("patch", "pvc", name, "--type=merge") + ` -p '{"spec":{"resources":{"requests":{"storage":"'"${SIZE:?}"'"}}}}'`
	return offer("if the volume is full and its StorageClass allows expansion, enlarge it (set SIZE first)", command, s.may("patch", "persistentvolumeclaims", name))
}

func anyOrder(s situation) Way {
	return s.patch("let the policy choose the order, so that a pod that is down is updated first", `{"updateStrategy":{"rollingUpdate":{"partition":0}}}`)
}

func dropOwnPDB(s situation) Way {
	return s.option("keep your PDB, and drop the set's", "eviction", "pdb", "None")
}

// agree lets the younger set follow the oldest that differs.
func agree(s situation) Way {
	var oldest *v1alpha1.LiStatefulSet
	for i := range s.Siblings {
		other := s.Siblings[i].Set
		differs := other.Spec.Policy != s.Set.Spec.Policy || other.ACMName() != s.Set.ACMName()
		if differs && (oldest == nil || other.CreationTimestamp.Before(&oldest.CreationTimestamp)) {
			oldest = other
		}
	}
	if oldest == nil || oldest.ACMName() != s.Set.ACMName() {
		return editSet(s)
	}
	if s.Set.CreationTimestamp.Before(&oldest.CreationTimestamp) {
		oldest, s.Input = s.Set, &Input{Set: oldest, Shell: s.Shell}
	}
	return s.usePolicy(fmt.Sprintf("if set %s is right, give %s its policy", oldest.Name, s.Set.Name), oldest.Spec.Policy)
}
