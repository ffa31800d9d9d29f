package cause

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

func (w Way) risks(what string) Way {
	w.Risk = what
	return w
}

func (s situation) override(does string, args ...string) Way {
	return offer(does+" (set WHY first)", s.Shell.override(s.Set.Namespace, s.Set.Name, append(args, "--pod="+s.pod)...),
		s.may("override", setResource, s.Set.Name), s.may("patch", setResource, s.Set.Name))
}

// skipChecks is offered only if the step would go on then. No override skips a reason of the system, such as cap.full.
// Nor does it skip a check of health while a member is down, or is unknown and may have just died.
func skipChecks(s situation) Way {
	var args []string
	risk := ""
	for _, r := range s.step.Reasons {
		if !acmrequest.ByPolicy(r) || aboutHealth(r.Code) && (s.unwell || r.Kind == v1alpha1.KindUnknownFact || strings.HasSuffix(r.Code, "unknown")) {
			return Way{}
		}
		if risk = cmp.Or(risk, riskOf(r.Code)); !slices.Contains(args, "--check="+r.Code) {
			args = append(args, "--check="+r.Code)
		}
	}
	return s.override("skip the rule for "+s.pod, args...).risks(cmp.Or(risk, "the pod goes although the rule objects, which may cost data"))
}

func skipLag(s situation) Way {
	w := skipChecks(s)
	w.Does = "wait; only if the member never catches up, " + w.Does
	return w
}

func force(s situation) Way {
	if s.op == nil {
		return Way{}
	}
	if s.isRebuild() { // no override deletes a PVC
		return forceRelease(s)
	}
	return s.override("go on without the policy for "+s.pod, "--force="+s.op.Name).risks("nothing checks quorum or copies, so the application may stop or lose data")
}

func moreSwaps(s situation) Way {
	open := int32(1)
	if s.Set.Spec.Swap != nil {
		open = ptr.Deref(s.Set.Spec.Swap.MaxOpen, 1)
	}
	patch := fmt.Sprintf(`{"swap":{"maxOpen":%d}}`, open+1)
	return s.patch("if you cannot wait, let one more pod move at a time", patch).risks("the copies load the application more")
}

// giveUpPVC stops a pod whose PVC is deleted already.
func giveUpPVC(s situation) Way {
	w := deletePod(s)
	w.Does = "once the data is saved, " + w.Does
	return w.risks("its deleted PVC goes with it, and " + s.pod + " starts empty")
}

func together(s situation) Way {
	return s.option("let the pods of one node count as one", "disruption", "nodeGroup", "Together").risks("they may all be down at once")
}

func acceptService(s situation) Way {
	if s.Set.Spec.ServiceName != "" || s.Set.Spec.ClientService != nil { // the client Service's name may be the one that is taken
		return Way{}
	}
	return s.patch("accept that Service", fmt.Sprintf(`{"serviceName":%q}`, s.Set.Name)).risks("the pods get no DNS names")
}

func loosenPDB(s situation) Way {
	const pdbs = "poddisruptionbudgets.policy"
	name := s.given.Subject
	if s.given.Kind == v1alpha1.KindSecondPDB {
		return offer("delete one of the PDBs", s.kubectl("delete", "pdb", name), s.may("delete", pdbs, name)).risks("other pods that it selects lose it too")
	}
	command := s.kubectl("patch", "pdb", name, "--type=merge", "-p", `{"spec":{"minAvailable":null,"maxUnavailable":1}}`)
	return offer("let the PDB allow one disruption; the policy still decides", command, s.may("patch", pdbs, name)).risks("the PDB's author may have meant none")
}

// outOfService is Kubernetes' "Non-graceful node shutdown": the taint force-deletes the node's pods and detaches their volumes.
func outOfService(s situation) Way {
	risk := "if the machine still runs, two Pods may write to one volume"
	if s.down == nil || s.down.Status.NodeLocal {
		risk += "; data on its local disks is given up"
	}
	taint := []string{"taint", "node", s.node, corev1.TaintNodeOutOfService + "=nodeshutdown:NoExecute"}
	return s.editNode("once the machine is off, declare the node lost", taint).risks(risk)
}

const noFinalizers = `{"metadata":{"finalizers":null}}`

func dropFinalizers(s situation) Way {
	command := s.kubectl("patch", "pod", s.pod, "--type=merge", "-p", noFinalizers)
	return offer("remove the finalizer", command, s.may("patch", "pods", s.pod)).risks("the clean-up that it stands for is skipped")
}

// acceptOutage lets a set go that can never spare a pod. A team's own final rule stays its own business.
func acceptOutage(s situation) Way {
	const does = "accept the outage; pods still go one at a time"
	w, policy := Way{}, s.Set.Spec.Policy
	switch {
	case !aboutHealth(s.given.Code) && s.given.Code != onlyPodHeld:
	case s.ownPolicy():
		w = offer(does, s.Shell.AcceptOutage(s.Set.Namespace, policy), s.may("patch", policies, policy))
	default:
		w = s.newPolicy(does, "-outage", "checks", s.Shell.Words(OutageAccepted))
	}
	return w.risks(s.riskForAll("the application is down until the pod is back"))
}

// acceptDataLoss writes the team's consent into its Policy, or creates one.
func acceptDataLoss(s situation) Way {
	const does, checks = "accept the loss of the data", `{"guard":{"accept_data_loss":true}}`
	const risk = "this and all later steps may lose what is on no PVC"
	policy := s.decidingPolicy()
	switch {
	case !s.ownPolicy():
		return s.newPolicy(does, "-cache", "checks", s.Shell.Words(checks)).risks(risk)
	case policy != nil && s.othersUnderPolicy() != "": // the other applications keep their data
		return s.addOverride(does, policy, s.overrideEntry("", json.RawMessage(checks))).risks(risk)
	}
	return s.patchPolicy(does, `{"checks":`+checks+`}`).risks(s.riskForAll(risk))
}

// AcceptOutage is the way out of a final hold that no step has met yet.
func (f *Finder) AcceptOutage(hold v1alpha1.Reason) Way {
	return acceptOutage(situation{Input: f.in, given: hold})
}

func forceDelete(s situation) Way {
	command := s.kubectl("delete", "pod", s.pod, "--force", "--grace-period=0")
	return offer("force-delete the Pod", command, s.may("delete", "pods", s.pod)).risks("if its process still runs, two Pods may write to one volume")
}

// releasePVCs is not offered while a Pod uses them: the data can still be saved then.
func releasePVCs(s situation) Way {
	names := s.down.Status.DeletedClaims
	if len(names) == 0 || s.actual != nil {
		return Way{}
	}
	command := s.kubectl(slices.Concat([]string{"patch", "pvc"}, names, []string{"--type=merge", "-p", noFinalizers})...)
	return offer("remove the PVC's finalizers", command, s.may("patch", "persistentvolumeclaims", "")).risks("its data is lost, and " + s.pod + " starts empty")
}
