package report

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plugin/look"
)

// Way is a command that ends a wait, or shows who can.
type Way struct {
	Does    string `json:"does"`
	Command string `json:"command"`
}

// situation is what a command is about. A node's own wait has no set, and a set's has no pod.
type situation struct {
	Shell
	set     *look.Set
	op      *v1alpha1.Operation
	pod     string
	node    string
	reasons []inspect.Reason
}

// way gives the zero Way where it does not apply.
type way func(situation) Way

func (s situation) ways(all []way) []Way {
	var ways []Way
	for _, w := range all {
		if made := w(s); made.Command != "" {
			ways = append(ways, made)
		}
	}
	return ways
}

func (s situation) kubectl(args ...string) string { return s.Kubectl(s.set.Namespace, args...) }

// workload names the object that users edit, as kubectl takes it.
func (s situation) workload() string {
	if s.set.StandsIn() {
		return strings.ToLower(s.set.WorkloadKind()) + "/" + s.set.Name
	}
	return "lss/" + s.set.Name
}

func (s situation) mentions(text string) bool {
	return len(s.reasons) > 0 && strings.Contains(s.reasons[0].Message, text)
}

// callOff takes back what caused the Operation.
func callOff(s situation) Way {
	if s.op == nil {
		return Way{}
	}
	switch cause := s.op.Spec.Cause; cause {
	case v1alpha1.CauseRollout, v1alpha1.CauseCanary:
		if status := s.set.Status; cause == v1alpha1.CauseRollout && status.CurrentRevision != "" && status.CurrentRevision != status.UpdateRevision {
			return Way{"go back to Revision " + status.CurrentRevision, s.kubectl("assent", "undo", s.set.Name)}
		}
		return editSet(s)
	case v1alpha1.CauseEdit:
		return scaleBack(s)
	case v1alpha1.CauseMaintenance:
		return Way{"end the maintenance", unmark(s).Command + " && " + uncordon(s).Command}
	case v1alpha1.CauseEviction:
		return Way{"stop the drain, then open the node", uncordon(s).Command}
	}
	return Way{}
}

// callOffBroken is for a pod that is down. Only a new template may be the cause of that.
func callOffBroken(s situation) Way {
	if s.op == nil || s.op.Spec.Type != v1alpha1.Deployment {
		return Way{}
	}
	return callOff(s)
}

func scaleBack(s situation) Way {
	served := map[int32]bool{}
	for i := range s.set.StatefulPods {
		if p := &s.set.StatefulPods[i]; p.Status.EverAvailable {
			served[p.Spec.Index] = true
		}
	}
	if len(served) == 0 || len(served) == int(listatefulset.Replicas(s.set.LiStatefulSet)) {
		return editSet(s)
	}
	return Way{fmt.Sprintf("go back to %d pods", len(served)), s.kubectl("scale", s.workload(), fmt.Sprintf("--replicas=%d", len(served)))}
}

func editSet(s situation) Way { return Way{"correct the set", s.kubectl("edit", s.workload())} }

func resume(s situation) Way { return Way{"go on", s.kubectl("assent", "resume", s.set.Name)} }

func cancelUndo(s situation) Way {
	return Way{"go back to spec.template", s.kubectl("assent", "undo", s.set.Name, "--cancel")}
}

func endOverride(s situation) Way {
	return Way{"remove the override", s.kubectl("assent", "override", s.set.Name, "--end")}
}

func skipCheck(s situation) Way {
	var args []string
	for _, r := range s.reasons {
		if fromPolicy(r.Code) && !strings.Contains(strings.Join(args, " ")+" ", "="+r.Code+" ") {
			args = append(args, "--check="+r.Code)
		}
	}
	return Way{"at your own risk, skip the rule for this pod (set WHY first)", s.override(s.set.Namespace, s.set.Name, append(args, "--pod="+s.pod)...)}
}

func force(s situation) Way {
	if s.op == nil {
		return Way{}
	}
	return Way{"at your own risk, go on without the policy for this pod (set WHY first)", s.override(s.set.Namespace, s.set.Name, "--force="+s.op.Name, "--pod="+s.pod)}
}

func agree(s situation) Way {
	var oldest *look.Set
	for _, other := range s.set.Application {
		differs := other.Spec.Policy != s.set.Spec.Policy || other.ACMName() != s.set.ACMName()
		if differs && (oldest == nil || other.CreationTimestamp.Before(&oldest.CreationTimestamp)) {
			oldest = other
		}
	}
	if oldest == nil || oldest.ACMName() != s.set.ACMName() {
		return editSet(s)
	}
	does := fmt.Sprintf("if set %s is right, give %s its policy", oldest.Name, s.set.Name)
	if s.set.StandsIn() {
		return Way{does, s.kubectl("label", "--overwrite", s.workload(), v1alpha1.LabelPolicy+"="+oldest.Spec.Policy)}
	}
	return Way{does, s.patch(fmt.Sprintf(`{"policy":%q}`, oldest.Spec.Policy))}
}

func (s situation) patch(spec string) string {
	return s.kubectl("patch", s.workload(), "--type=merge", "-p", `{"spec":`+spec+`}`)
}

func together(s situation) Way {
	const does = "if the application can spare them, let the pods of one node count as one"
	if s.set.StandsIn() {
		return Way{does, s.kubectl("annotate", "--overwrite", s.workload(), guard.Option("disruption.nodeGroup")+"=Together")}
	}
	return Way{does, s.patch(`{"disruption":{"nodeGroup":"Together"}}`)}
}

func acceptService(s situation) Way {
	if !s.mentions("write spec.serviceName") {
		return Way{"see the Services", s.kubectl("get", "services")}
	}
	return Way{"if the pods need no DNS names, accept that Service", s.patch(fmt.Sprintf(`{"serviceName":%q}`, s.set.Name))}
}

func describePod(s situation) Way {
	return Way{"see the Pod's events", s.kubectl("describe", "pod", s.pod)}
}

func podLog(s situation) Way {
	return Way{"read its log", s.kubectl("logs", s.pod, "--all-containers", "--tail=50")}
}

func describeClaims(s situation) Way {
	selector := v1alpha1.LabelSet + "=" + s.set.Name
	for i := range s.set.StatefulPods {
		if p := &s.set.StatefulPods[i]; p.Name == s.pod {
			selector += fmt.Sprintf(",%s=%d", v1alpha1.LabelIndex, p.Spec.Index)
		}
	}
	return Way{"see the claims and their finalizers", s.kubectl("describe", "pvc", "-l", selector)}
}

func quota(s situation) Way {
	if !s.mentions("quota") {
		return Way{}
	}
	return Way{"see the quota, to raise it", s.kubectl("describe", "resourcequota")}
}

func budgets(s situation) Way {
	if !s.mentions("PodDisruptionBudget") {
		return Way{}
	}
	return listBudgets(s)
}

func listBudgets(s situation) Way { return Way{"see the budgets", s.kubectl("get", "pdb")} }

func events(s situation) Way {
	return Way{"see the set's events", s.kubectl("describe", "lss", s.set.Name)}
}

func scanSets(s situation) Way {
	if !s.set.StandsIn() {
		return Way{}
	}
	return Way{"see which Secret and ports are used, and which sets belong together", s.kubectl("assent", "scan", "-o", "wide")}
}

func whySet(s situation) Way {
	return Way{"see all that waits in the set", s.Why(s.set.Namespace, "set/"+s.set.Name)}
}

func whyNode(s situation) Way {
	return Way{"see all that waits on the node", s.Why(s.set.Namespace, "node/"+s.node)}
}

func acmPods(s situation) Way {
	return Way{"see whether the ACM runs", s.Kubectl(s.SystemNamespace, "get", "pods", "-l", inspect.Selector)}
}

func acmLog(s situation) Way {
	return Way{"read the ACM's log", s.Kubectl(s.SystemNamespace, "logs", "-l", inspect.Selector, "--tail=50")}
}

func operatorPods(s situation) Way {
	return Way{"if this lasts, see whether the operator runs", s.Kubectl(s.SystemNamespace, "get", "pods", "-l", "app.kubernetes.io/name=assent-operator")}
}

func nodes(s situation) Way { return Way{"see which nodes are closed", s.Kubectl("", "get", "nodes")} }

func cordon(s situation) Way { return Way{"close the node", s.Kubectl("", "cordon", s.node)} }

func uncordon(s situation) Way { return Way{"open the node", s.Kubectl("", "uncordon", s.node)} }

func unmark(s situation) Way {
	return Way{"remove the mark", s.Kubectl("", "annotate", "node", s.node, v1alpha1.AnnotationMaintenance+"-")}
}

func outOfService(s situation) Way {
	return Way{"only once its machine is off for good, declare the node lost", s.Kubectl("", "taint", "node", s.node, corev1.TaintNodeOutOfService+"=nodeshutdown:NoExecute")}
}

// waitsInLine says whether the code only says that other pods come first.
func waitsInLine(code string) bool {
	return code == question.CodeCapFull || code == question.CodeNotAsked
}
