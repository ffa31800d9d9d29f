package cause

import (
	"fmt"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// The commands of this file change nothing.

func describePod(s situation) Way {
	return offer("see the Pod", s.kubectl("describe", "pod", s.pod), s.may("get", "pods", s.pod))
}

func podLog(s situation) Way {
	return offer("read its log", s.kubectl("logs", s.pod, "--all-containers", "--tail=50"), s.may("get", "pods/log", s.pod))
}

func describeSet(s situation) Way {
	return offer("see the set's events", s.kubectl("describe", s.workload()), s.onWorkload("get"))
}

func describePVCs(s situation) Way {
	selector := v1alpha1.LabelSet + "=" + s.Set.Name
	if s.down != nil {
		selector += fmt.Sprintf(",%s=%d", v1alpha1.LabelIndex, s.down.Spec.Index)
	}
	return offer("see the PVCs and their finalizers", s.kubectl("describe", "pvc", "-l", selector), s.may("list", "persistentvolumeclaims", ""))
}

func quota(s situation) Way {
	if !statefulpod.OverQuota(s.message) && !strings.Contains(s.message, "failed quota") {
		return Way{}
	}
	return offer("see the quota", s.kubectl("describe", "resourcequota"), s.may("list", "resourcequotas", ""))
}

func listPDBs(s situation) Way {
	return offer("see the PDBs", s.kubectl("get", "pdb"), s.may("list", "poddisruptionbudgets.policy", ""))
}

func listServices(s situation) Way {
	return offer("see the Services", s.kubectl("get", "services"), s.may("list", "services", ""))
}

func scanSets(s situation) Way {
	if !s.guarded() {
		return Way{}
	}
	return offer("see the Secret, the ports and the sets that belong together", s.kubectl("assent", "scan", "-o", "wide"), s.may("list", "statefulsets.apps", ""))
}

func whyNode(s situation) Way {
	return offer("see all that waits on the node", s.Shell.Why(s.Set.Namespace, "node/"+s.node))
}

func describeNode(s situation) Way {
	return offer("see the node", s.Shell.Kubectl("", "describe", "node", s.node), Right{Verb: "get", Resource: "nodes", Name: s.node})
}

func listNodes(s situation) Way {
	return offer("see which nodes are cordoned", s.Shell.Kubectl("", "get", "nodes"), Right{Verb: "list", Resource: "nodes"})
}

func (s situation) systemPods(does, name string, args ...string) Way {
	command := s.Shell.Kubectl(s.Shell.SystemNamespace, append(args, "-l", "app.kubernetes.io/name="+name)...)
	return offer(does, command, Right{Namespace: s.Shell.SystemNamespace, Verb: "list", Resource: "pods"})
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
