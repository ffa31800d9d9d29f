package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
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
	// OnlyReads is true for a command that changes nothing.
	OnlyReads bool `json:"-"`
	// LastResort is true for a way that is of use only to a user who has no other way to go ahead.
	LastResort bool `json:"-"`
	// onCondition is true for a repair that helps only if a person finds the fault that it names.
	onCondition bool
}

// Places of a way in the advice.
const (
	placeOfRepair = iota
	// placeOfAlternative is for calling the change off, and for a repair on a condition.
	placeOfAlternative
	placeOfRisk
)

// sortOrder returns the way's place.
func (w Way) sortOrder() int {
	switch {
	case w.Risk != "":
		return placeOfRisk
	case w.CallsOff, w.onCondition:
		return placeOfAlternative
	}
	return placeOfRepair
}

// GoesAhead reports whether the way completes the change at a risk, in place of a repair.
func (w Way) GoesAhead() bool { return w.Risk != "" && !w.CallsOff }

// onlyIf returns the way as one that helps only on a condition, which begins its description.
func (w Way) onlyIf(condition string) Way {
	w.Does = "if " + condition + ", " + w.Does
	return w.asAlternative()
}

// asAlternative returns a way whose description names its condition already, as one that is not known to be the repair.
func (w Way) asAlternative() Way {
	w.onCondition = true
	return w
}

// followedBy returns a way that runs the next command once this one has succeeded.
func (w Way) followedBy(next Way) Way {
	w.Command += " && " + next.Command
	w.Needs = slices.Concat(w.Needs, next.Needs)
	w.Risk = cmp.Or(w.Risk, next.Risk)
	return w
}

// way builds one command for a situation. It returns the zero Way if the command would not work there. A way only builds
// the command for the user to run, so "deletePod" deletes nothing. This file has the repairs.
type way func(situation) Way

func resumeGiveBack(s situation) Way {
	return newWay("if give-back has ended, run it again", s.kubectlCommand("assent", "give-back", s.Set.Name), s.rightTo("delete", setResource, s.Set.Name))
}

func newWay(does, command string, needs ...Right) Way {
	return Way{WayOut: v1alpha1.WayOut{Does: does, Command: command}, Needs: needs}
}

// rightTo returns a right in the set's namespace. The resource is written as for kubectl: pods/log, policies.assent.dev.
func (s situation) rightTo(verb, resource, name string) Right {
	resource, subresource, _ := strings.Cut(resource, "/")
	resource, group, _ := strings.Cut(resource, ".")
	return Right{Namespace: s.Set.Namespace, Verb: verb, Group: group, Resource: resource, Subresource: subresource, Name: name}
}

const setResource, policies = "listatefulsets.assent.dev", "policies.assent.dev"

// rightOnWorkload returns a right on the object that users edit: the guarded workload, or else the LiStatefulSet.
func (s situation) rightOnWorkload(verb string) Right {
	owner := metav1.GetControllerOfNoCopy(s.Set)
	if !s.isGuarded() || owner == nil {
		return s.rightTo(verb, setResource, s.Set.Name)
	}
	resource, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind))
	return s.rightTo(verb, resource.GroupResource().String(), owner.Name)
}

// editWorkload returns a kubectl command that needs the right to patch the workload.
func (s situation) editWorkload(does string, args ...string) Way {
	return newWay(does, s.kubectlCommand(args...), s.rightOnWorkload("patch"))
}

func (s situation) patchSpec(does, spec string) Way {
	return s.editWorkload(does, "patch", s.workloadRef(), "--type=merge", "-p", `{"spec":`+spec+`}`)
}

// setOption returns the command that sets spec.<outer>.<inner>, or its annotation on a guarded workload.
func (s situation) setOption(does, outer, inner, value string) Way {
	if s.isGuarded() {
		return s.editWorkload(does, "annotate", "--overwrite", s.workloadRef(), guard.Option(outer+"."+inner)+"="+value)
	}
	return s.patchSpec(does, fmt.Sprintf(`{%q:{%q:%q}}`, outer, inner, value))
}

// finishScaleIn offers to scale in by one, for a pod whose member is already removed. That works only for the pod that a scale-in removes first.
func finishScaleIn(s situation) Way {
	index, found := nextIndexToScaleIn(s.Set)
	if !found || !s.pluginSupportsKind() || s.pod != v1alpha1.PodName(s.Set.Name, index, 0) {
		return Way{}
	}
	pods := ptr.Deref(s.Set.Spec.Replicas, 1)
	return s.patchSpec("finish the scale-in", fmt.Sprintf(`{"replicas":%d}`, pods-1))
}

func editSet(s situation) Way {
	switch {
	case !workload.IsGroup(s.Set):
		return s.editWorkload("correct the set", "edit", s.workloadRef())
	case s.down != nil: // the Policy has no template, so no edit of it repairs a pod
		return Way{}
	}
	return s.editWorkload("correct the Policy", "edit", s.workloadRef())
}

func editSetIfAtFault(s situation) Way { return editSet(s).onlyIf("its spec is at fault") }

// editRefusedSet is for a Pod that the API server refuses. Its message says what to correct, unless a quota is spent.
func editRefusedSet(s situation) Way {
	if describeQuota(s).Command != "" {
		return editSet(s).onlyIf("its pods can do with less")
	}
	return editSet(s)
}

// namePolicyOrEdit is for a set that names a policy which does not exist.
func namePolicyOrEdit(s situation) Way {
	if !s.isGuarded() || guard.Targeted(s.Set) {
		return editSet(s)
	}
	return namePolicy(s)
}

// setImage offers kubectl set image for a guarded StatefulSet, the only kind that this command knows. For other kinds it offers editSet.
func setImage(s situation) Way {
	container := podstate.ContainerWithoutImage(s.livePod)
	if !s.isGuarded() || !s.pluginSupportsKind() || container == "" {
		return editSet(s)
	}
	w := s.editWorkload("name an image that can be pulled (set IMAGE first)", "set", "image", s.workloadRef())
	w.Command += " " + s.Shell.Words(container+"=") + `"${IMAGE:?}"`
	return w
}

// enlargeQuota offers to edit the ResourceQuota. That is for the platform team: the role edit may only read it.
func enlargeQuota(s situation) Way {
	if describeQuota(s).Command == "" {
		return Way{}
	}
	return newWay("raise the quota", s.kubectlCommand("edit", "resourcequota"), s.rightTo("patch", "resourcequotas", ""))
}

// writeSize offers to set the Policy's spec.size. It proposes no number, because some of the pods may be missing.
func writeSize(s situation) Way {
	w := s.editWorkload("set the number of pods in each application of the Policy (set SIZE first)", "patch", s.workloadRef(), "--type=merge")
	w.Command += ` -p '{"spec":{"size":'"${SIZE:?}"'}}'`
	return w
}

func editPolicy(s situation) Way {
	if !s.hasOwnPolicy() {
		return Way{}
	}
	return newWay("correct the Policy", s.kubectlCommand("edit", policies, s.Set.Spec.Policy), s.rightTo("patch", policies, s.Set.Spec.Policy))
}

// editConnection offers to edit the Policy if the ACM says that a port, a login or a CA may help.
func editConnection(s situation) Way {
	if !s.Set.Status.Unseen.ConnectionHelps {
		return Way{}
	}
	return editPolicy(s)
}

// correctSecret offers to write the right password into the Secret. The password appears in no command's arguments.
func correctSecret(s situation) Way {
	unseen := s.Set.Status.Unseen
	if unseen.RefusedSecret == "" {
		return Way{}
	}
	command := `: "${PASSWORD:?}" && ` + s.Shell.Words("printf", `{"data":{"`+unseen.RefusedKey+`":"%s"}}`) + ` "$(printf %s "$PASSWORD" | base64 | tr -d '\n')" | ` +
		s.kubectlCommand("patch", "secret", unseen.RefusedSecret, "--patch-file=/dev/stdin")
	return newWay("give the Secret the password that the members have (set PASSWORD first)", command, s.rightTo("patch", "secrets", unseen.RefusedSecret))
}

// createPolicy offers a Policy for sets that name a bundle, and whose members need a port, login or CA that only the user knows.
func createPolicy(s situation) Way {
	if !s.Set.Status.Unseen.ConnectionHelps || s.hasOwnPolicy() {
		return Way{}
	}
	return s.newPolicy("write a Policy (first set CONNECTION to its spec.connection, such as {secretRef: {name: db-login}})", "-login", "connection", `"${CONNECTION:?}"`).
		asAlternative()
}

// newPolicy returns the commands that create a Policy which extends the sets' bundle by one field, and make the sets use it.
// value must be quoted for the shell.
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
	w.Needs = slices.Insert(w.Needs, 0, s.rightTo("create", policies, ""))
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

// useEverywhere returns the commands that make all sets of the application name the policy.
func (s situation) useEverywhere(does, policy string) Way {
	w := s.usePolicy(does, policy)
	for i := range s.Siblings {
		w = w.followedBy(situation{Input: &s.Siblings[i]}.usePolicy("", policy))
	}
	return w
}

func (s situation) usePolicy(does, policy string) Way {
	if workload.IsGroup(s.Set) { // a label on its Policy would name nothing
		return editSet(situation{Input: s.Input})
	}
	if s.isGuarded() {
		return s.editWorkload(does, "label", "--overwrite", s.workloadRef(), v1alpha1.LabelPolicy+"="+policy)
	}
	return s.patchSpec(does, fmt.Sprintf(`{"policy":%q}`, policy))
}

func namePolicy(s situation) Way {
	w := s.editWorkload("if the policy does not exist, name one that does (set POLICY first)", "assent", "guard", s.Set.Name)
	w.Command += ` --policy "${POLICY:?}"`
	return w
}

func resumeSet(s situation) Way {
	return s.editWorkload("resume the set", "assent", "resume", s.Set.Name)
}

func cancelUndo(s situation) Way {
	return s.editWorkload("go back to spec.template", "assent", "undo", s.Set.Name, "--cancel")
}

func endOverride(s situation) Way {
	return newWay("remove the override", s.kubectlCommand("assent", "override", s.Set.Name, "--end"), s.rightTo("patch", setResource, s.Set.Name))
}

// restartIfStuck offers a restart for a member that reports no condition, but never as the first command. The member may be copying its
// data, and would have to begin again. A time-out does not show that it is stuck: etcd lets requests wait until it has joined.
func restartIfStuck(s situation) Way {
	const restart = "restart it; the policy is asked first"
	if s.unavailableBeside != "" {
		// The restart would take a second pod down, which few budgets allow. And the member may be unwell only because of the other.
		return s.restartWay(restart).onlyIf(s.pod + " does not recover once " + s.unavailableBeside + " is available")
	}
	return s.restartWay(restart).onlyIf("the log shows that " + s.pod + " is stuck")
}

// restartWay offers to restart the pod, unless that was tried, or the pod has an open step: the restart would wait for the same reason.
func (s situation) restartWay(does string) Way {
	nobodyRecreatesIt := workload.IsGroup(s.Set) && !workload.FactsOf(s.Set).Owned
	if nobodyRecreatesIt || s.restartedInVain() {
		return Way{}
	}
	for _, op := range s.Operations {
		if slices.ContainsFunc(op.Status.Instances, func(i v1alpha1.InstanceStatus) bool { return i.Pod == s.pod && !i.State.Ended() }) {
			return Way{}
		}
	}
	w := s.editWorkload(does, "assent", "restart", s.Set.Name, "--pod="+s.pod)
	if s.isGuarded() {
		w.Needs = []Right{s.rightTo("create", "pods/eviction", s.pod)}
	}
	return w
}

// growPVC offers to double the PVC of the set's first template. The team knows whether that is the full one, and whether that is enough.
func growPVC(s situation) Way {
	if len(s.Set.Spec.VolumeClaimTemplates) == 0 {
		return Way{}
	}
	template := &s.Set.Spec.VolumeClaimTemplates[0]
	size := template.Spec.Resources.Requests.Storage().DeepCopy()
	size.Add(size)
	name := v1alpha1.ClaimName(template.Name, s.pod)
	command := s.kubectlCommand("patch", "pvc", name, "--type=merge") + ` -p '{"spec":{"resources":{"requests":{"storage":"'"${SIZE:-` + size.String() + `}"'"}}}}'`
	does := "if the volume is full and its StorageClass allows expansion, enlarge it to " + size.String() + " (or set SIZE first)"
	return newWay(does, command, s.rightTo("patch", "persistentvolumeclaims", name))
}

func allowAnyUpdateOrder(s situation) Way {
	return s.patchSpec("let the policy choose the order, so that a pod that is down is updated first", `{"updateStrategy":{"rollingUpdate":{"partition":0}}}`)
}

func dropOwnPDB(s situation) Way {
	return s.setOption("keep your PDB, and drop the set's", "eviction", "pdb", "None")
}

// alignPolicies offers to resolve a conflict between this set and the oldest one that differs, by giving the younger the older one's policy.
func alignPolicies(s situation) Way {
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
	older := oldest
	if s.Set.CreationTimestamp.Before(&oldest.CreationTimestamp) {
		// This set is the older one, so the command is for the other.
		older = s.Set
		s.Input = &Input{Set: oldest, Shell: s.Shell}
	}
	return s.usePolicy(fmt.Sprintf("if set %s is right, give %s its policy", older.Name, s.Set.Name), older.Spec.Policy)
}
