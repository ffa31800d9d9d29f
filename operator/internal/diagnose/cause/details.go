package cause

import (
	"cmp"
	"fmt"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// The commands of this file change nothing.

func describePod(s situation) Way {
	return newWay("see the Pod", s.kubectlCommand("describe", "pod", s.pod), s.rightTo("get", "pods", s.pod))
}

func podLog(s situation) Way {
	return newWay("read its log", s.kubectlCommand("logs", s.pod, "--all-containers", "--tail=50"), s.rightTo("get", "pods/log", s.pod))
}

// logOfSubject reads the log of the pod that the step's reason is about.
func logOfSubject(s situation) Way {
	s.pod = cmp.Or(s.stepReason.Subject, s.pod)
	return podLog(s)
}

// logOfMember reads the log of the first member that the step's reason names, and that is known to have a pod.
func logOfMember(s situation) Way {
	for _, name := range acmrequest.MembersOf(s.stepReason) {
		if s.statefulPod(name) != nil {
			s.pod = name
			return podLog(s)
		}
	}
	return Way{}
}

func describeSet(s situation) Way {
	return newWay("see the set's events", s.kubectlCommand("describe", s.workloadRef()), s.rightOnWorkload("get"))
}

func describePVCs(s situation) Way {
	selector := v1alpha1.LabelSet + "=" + s.Set.Name
	if s.down != nil {
		selector += fmt.Sprintf(",%s=%d", v1alpha1.LabelIndex, s.down.Spec.Index)
	}
	return newWay("see the PVCs and their finalizers", s.kubectlCommand("describe", "pvc", "-l", selector), s.rightTo("list", "persistentvolumeclaims", ""))
}

func describeQuota(s situation) Way {
	if !spodstate.OverQuota(s.message) && !strings.Contains(s.message, "failed quota") {
		return Way{}
	}
	return newWay("see the quota", s.kubectlCommand("describe", "resourcequota"), s.rightTo("list", "resourcequotas", ""))
}

func listPDBs(s situation) Way {
	return newWay("see the PDBs", s.kubectlCommand("get", "pdb"), s.rightTo("list", "poddisruptionbudgets.policy", ""))
}

func listServices(s situation) Way {
	return newWay("see the Services", s.kubectlCommand("get", "services"), s.rightTo("list", "services", ""))
}

func scanSets(s situation) Way {
	if !s.isGuarded() {
		return Way{}
	}
	return newWay("see the Secret, the ports and the sets that belong together", s.kubectlCommand("assent", "scan", "-o", "wide"), s.rightTo("list", "statefulsets.apps", ""))
}

func whyNode(s situation) Way {
	return newWay("see all that waits on the node", s.Shell.Why(s.Set.Namespace, "node/"+s.node))
}

func showStatus(s situation) Way {
	if s.Set == nil {
		return describeNode(s)
	}
	return newWay("see the set's pods", s.kubectlCommand(append([]string{"assent", "status", s.Set.Name}, s.Shell.ACMFlags...)...))
}

// whyHolder explains the other application's pod that holds the node.
func whyHolder(s situation) Way {
	return newWay("see what it waits for", s.Shell.Why(s.Set.Namespace, "pod/"+s.stepReason.Subject))
}

func describeNode(s situation) Way {
	return newWay("see the node", s.Shell.Kubectl("", "describe", "node", s.node), Right{Verb: "get", Resource: "nodes", Name: s.node})
}

func listNodes(s situation) Way {
	return newWay("see which nodes are cordoned", s.Shell.Kubectl("", "get", "nodes"), Right{Verb: "list", Resource: "nodes"})
}

// systemPods returns a kubectl command for the pods of the operator or the ACM.
func (s situation) systemPods(does, name string, args ...string) Way {
	if s.Shell.SystemNamespace == "" { // the operator writes no command for its own namespace
		return Way{}
	}
	command := s.Shell.Kubectl(s.Shell.SystemNamespace, append(args, "-l", "app.kubernetes.io/name="+name)...)
	return newWay(does, command, Right{Namespace: s.Shell.SystemNamespace, Verb: "list", Resource: "pods"})
}

func acmPods(s situation) Way {
	return s.systemPods("see whether the ACM runs", "assent-acm", "get", "pods")
}

func acmLog(s situation) Way {
	w := s.systemPods("read the ACM's log", "assent-acm", "logs", "--tail=50")
	w.Needs = append(w.Needs, Right{Namespace: s.Shell.SystemNamespace, Verb: "get", Resource: "pods", Subresource: "log"})
	return w
}

func operatorPods(s situation) Way {
	return s.systemPods("see whether the operator runs", "assent-operator", "get", "pods")
}
