package maintain

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// finding is an obstacle or a note about the run.
type finding struct {
	// Blocks is false if the run gets past it, or may.
	Blocks bool `json:"blocks"`
	// Message names the object, and what to do.
	Message string `json:"message"`
	// Unknown is true if the cluster does not show whether it blocks. The run then tries.
	Unknown bool `json:"unknown,omitempty"`
	// Node is empty if the finding is about all nodes.
	Node string `json:"node,omitempty"`
	// Owners are the objects that somebody has to change, such as "Deployment shop/web".
	Owners []string `json:"owners,omitempty"`

	// cause is the same for findings that differ only in their objects.
	cause string
}

func blockingFinding(format string, args ...any) finding {
	return finding{Blocks: true, Message: fmt.Sprintf(format, args...), cause: format}
}

func unknownFinding(format string, args ...any) finding {
	return finding{Unknown: true, Message: fmt.Sprintf(format, args...), cause: format}
}

func noteFinding(format string, args ...any) finding {
	return finding{Message: fmt.Sprintf(format, args...), cause: format}
}

// asUnknown returns the finding as one that may block.
func (f finding) asUnknown() finding {
	f.Blocks = false
	f.Unknown = true
	return f
}

// allAsUnknown changes each blocking finding to one that may block.
func allAsUnknown(findings []finding) []finding {
	for i, f := range findings {
		if f.Blocks {
			findings[i] = f.asUnknown()
		}
	}
	return findings
}

// about returns the finding with its node, and with the owners of the pods.
func (f finding) about(node string, pods ...*resident) finding {
	f.Node = node
	f.Owners = slices.Clone(f.Owners)
	for _, r := range pods {
		f.Owners = append(f.Owners, ownerOf(r))
	}
	slices.Sort(f.Owners)
	f.Owners = slices.Compact(f.Owners)
	return f
}

func anyBlocks(findings []finding) bool {
	return slices.ContainsFunc(findings, func(f finding) bool { return f.Blocks })
}

// ownerOf returns the object that a team edits in order to change the pod.
func ownerOf(r *resident) string {
	controller := metav1.GetControllerOfNoCopy(r.Pod)
	if r.member != nil && workload.Of(r.member.Set).Creates() {
		return ownerName("LiStatefulSet", r.Namespace, r.member.Set.Name)
	}
	if controller == nil {
		return ownerName("Pod", r.Namespace, r.Name)
	}
	if w := upgrade.WorkloadOf(r.Pod); w.Kind == "Deployment" {
		return w.String()
	}
	if database := pdb.DatabaseOf(r.Pod); database.Kind != "" {
		return ownerName(database.Kind, r.Namespace, database.Name)
	}
	return ownerName(controller.Kind, r.Namespace, controller.Name)
}

func ownerName(kind, namespace, name string) string { return kind + " " + namespace + "/" + name }

// maxNamed is how many objects a sentence names.
const maxNamed = 3

// listNames returns a text such as "a, b, c and 2 more".
func listNames(names []string) string {
	if len(names) <= maxNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
}

// listPods returns a text such as "pod shop/a" or "pods shop/a, shop/b".
func listPods(pods []*resident) string {
	var names []string
	for _, r := range pods {
		names = append(names, nameOf(r))
	}
	slices.Sort(names)
	if len(names) == 1 {
		return "pod " + names[0]
	}
	return "pods " + listNames(names)
}

func nameOf(o metav1.Object) string { return o.GetNamespace() + "/" + o.GetName() }
