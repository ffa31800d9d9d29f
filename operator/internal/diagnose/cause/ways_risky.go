package cause

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/storage"
)

func (w Way) withRisk(what string) Way {
	w.Risk = what
	return w
}

func (w Way) withFurtherRisk(what string) Way {
	if w.Risk == "" {
		return w.withRisk(what)
	}
	return w.withRisk(w.Risk + "; " + what)
}

func (s situation) overrideWay(does string, args ...string) Way {
	return newWay(does+" (set WHY first)", s.Shell.overrideCommand(s.Set.Namespace, s.Set.Name, append(args, "--pod="+s.pod)...),
		s.rightTo("override", setResource, s.Set.Name), s.rightTo("patch", setResource, s.Set.Name))
}

// skipChecks offers an override of the step's checks, but only if the step would go on then. No override skips a reason of the system,
// such as cap.full. Nor does one skip a check of the members' health while a member is down, or is unknown and may have just died.
func skipChecks(s situation) Way {
	var args []string
	for _, r := range s.step.Reasons {
		cost := acmrequest.MeaningOf(r).Cost
		judgesHealth := cost == v1alpha1.CostsOutage || cost == v1alpha1.CostsData
		memberMayBeDown := s.applicationUnwell || r.Kind == v1alpha1.KindUnknownFact || strings.HasSuffix(r.Code, "unknown")
		if !acmrequest.ByPolicy(r) || (judgesHealth && memberMayBeDown) || s.needsChoiceOfData() {
			return Way{}
		}
		if !slices.Contains(args, "--check="+r.Code) {
			args = append(args, "--check="+r.Code)
		}
	}
	return s.overrideWay("skip the rule for "+s.pod, args...).withRisk(s.worstCost())
}

func forceStep(s situation) Way {
	if s.op == nil {
		return Way{}
	}
	if s.isRebuild() { // no override deletes a PVC
		return forceRelease(s)
	}
	return s.overrideWay("continue without policy approval for "+s.pod, "--force="+s.op.Name).withRisk("nothing checks quorum or copies, so the application may stop or lose data")
}

func allowMoreSwaps(s situation) Way {
	open := int32(1)
	if s.Set.Spec.Swap != nil {
		open = ptr.Deref(s.Set.Spec.Swap.MaxOpen, 1)
	}
	patch := fmt.Sprintf(`{"swap":{"maxOpen":%d}}`, open+1)
	return s.patchSpec("if you cannot wait, let one more pod move at a time", patch).withRisk("copying more data at once puts more load on the application")
}

// giveUpPVC offers to delete a pod whose PVC is deleted already.
func giveUpPVC(s situation) Way {
	w := deletePod(s)
	w.Does = "once the data is saved, " + w.Does
	return w.withRisk("its deleted PVC goes with it, and " + s.pod + " starts empty")
}

func groupPodsOfNode(s situation) Way {
	return s.setOption("let the pods of one node count as one", "disruption", "nodeGroup", "Together").withRisk("they may all be down at once")
}

func acceptService(s situation) Way {
	if s.Set.Spec.ServiceName != "" || s.Set.Spec.ClientService != nil { // the client Service's name may be the one that is taken
		return Way{}
	}
	return s.patchSpec("accept that Service", fmt.Sprintf(`{"serviceName":%q}`, s.Set.Name)).withRisk("the pods get no DNS names")
}

// suspendAssent offers the platform team the switch for a time in which Assent does not answer.
func suspendAssent(s situation) Way {
	if !s.isGuarded() {
		return Way{}
	}
	right := Right{Verb: "patch", Group: "admissionregistration.k8s.io", Resource: "validatingadmissionpolicybindings"}
	return newWay("if Assent stays down and changes cannot wait, suspend it", s.Shell.Kubectl("", "assent", "suspend"), right).
		withRisk("no policy protects any guarded set until you resume, so applications may stop or lose data")
}

// outOfService offers Kubernetes' "Non-graceful node shutdown": the taint force-deletes the node's pods and detaches their volumes.
func outOfService(s situation) Way {
	risk := "if the machine still runs, two Pods may write to one volume"
	if s.down == nil || storage.MayLoseData(s.down) {
		risk += "; data on its local disks is given up"
	}
	taint := []string{"taint", "node", s.node, corev1.TaintNodeOutOfService + "=nodeshutdown:NoExecute"}
	return s.editNode("once the machine is off, declare the node lost", taint).withRisk(risk)
}

const noFinalizers = `{"metadata":{"finalizers":null}}`

func dropFinalizers(s situation) Way {
	command := s.kubectlCommand("patch", "pod", s.pod, "--type=merge", "-p", noFinalizers)
	return newWay("remove the finalizer", command, s.rightTo("patch", "pods", s.pod)).withRisk("the clean-up that the finalizer waits for is skipped")
}

func forceDelete(s situation) Way {
	command := s.kubectlCommand("delete", "pod", s.pod, "--force", "--grace-period=0")
	return newWay("force-delete the Pod", command, s.rightTo("delete", "pods", s.pod)).withRisk("if its process still runs, two Pods may write to one volume")
}

// releasePVCs offers to remove the finalizers of deleted PVCs, but not while a Pod uses them: the data can still be saved then.
func releasePVCs(s situation) Way {
	names := s.down.Status.DeletedClaims
	if len(names) == 0 || s.livePod != nil {
		return Way{}
	}
	command := s.kubectlCommand(slices.Concat([]string{"patch", "pvc"}, names, []string{"--type=merge", "-p", noFinalizers})...)
	return newWay("remove the PVC's finalizers", command, s.rightTo("patch", "persistentvolumeclaims", "")).withRisk("its data is lost, and " + s.pod + " starts empty")
}
