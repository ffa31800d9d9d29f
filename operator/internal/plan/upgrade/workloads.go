package upgrade

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// refusalGrace is how long an owner's error may last after the last node is back, beyond the time that the node was out.
// Kubernetes' controllers double their delay after each refused pod, so the next attempt comes within that time.
const refusalGrace = 30 * time.Second

// Workload is the object that keeps a number of pods running. The zero value means that nothing has to recreate a pod.
type Workload struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace"`
	Name       string `json:"name"`
	// IsTask is true for a custom resource whose pods end by themselves. Only its status tells whether a pod that is gone was still needed.
	IsTask bool `json:"task,omitempty"`
}

// String returns a text such as "Deployment shop/web".
func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// EndsByItself reports whether the workload is a Job or another task.
func (w Workload) EndsByItself() bool { return w.IsTask || w.Kind == "Job" }

// WorkloadOf returns the pod's workload. That stays the same during a rollout or a swap, unlike the pod's controller.
func WorkloadOf(pod *corev1.Pod) Workload {
	controller := metav1.GetControllerOfNoCopy(pod)
	if controller == nil {
		return Workload{}
	}
	w := Workload{APIVersion: controller.APIVersion, Kind: controller.Kind, Namespace: pod.Namespace, Name: controller.Name}
	w.IsTask = RunsToCompletion(pod) && controller.Kind != "Job"
	// A Deployment names its ReplicaSets after itself and the hash of their template.
	deployment, isOfDeployment := strings.CutSuffix(w.Name, "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	switch {
	case w.Kind == "ReplicaSet" && isOfDeployment:
		w.Kind = "Deployment"
		w.Name = deployment
	case w.Kind == "StatefulPod":
		w.Kind = "LiStatefulSet"
		w.Name = pod.Labels[v1alpha1.LabelSet]
	}
	return w
}

// RunsToCompletion reports whether the pod is a task, which ends by itself.
func RunsToCompletion(pod *corev1.Pod) bool {
	return pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure
}

// MovedWorkload is a workload that had a pod on a taken node, or whose pod was preempted for such a one.
type MovedWorkload struct {
	Workload
	// Ready is how many Ready pods it had before, on all nodes.
	Ready int `json:"ready"`
	// MovedBefore is true if it has also had a pod on a node that is upgraded now.
	MovedBefore bool `json:"movedBefore,omitempty"`
	// MayReturn is true if a pod that has left tolerates the cordon.
	MayReturn bool `json:"mayReturn,omitempty"`
}

// Owner is what a workload's own object says. The zero value means that it could not be read.
type Owner struct {
	// Replicas is how many pods it wants now; nil if it has no such field. It is 0 if the object is deleted, or its task is done.
	Replicas *int
	// Error is why it last failed to create a pod, or why its task has failed.
	Error string
}

// podCount counts the pods of one workload that are not terminating.
type podCount struct{ existing, ready int }

func countPods(pods []Pod) map[Workload]podCount {
	counts := map[Workload]podCount{}
	for _, pod := range pods {
		w := pod.countedAs()
		if w == (Workload{}) || pod.Terminating {
			continue
		}
		count := counts[w]
		count.existing++
		if pod.Ready {
			count.ready++
		}
		counts[w] = count
	}
	return counts
}

// ShortWorkloads returns the moved workloads that have fewer Ready pods than before. A Survey needs their Owners.
func (s State) ShortWorkloads(pods []Pod) []Workload {
	counts := countPods(pods)
	short := map[Workload]bool{}
	for _, m := range s.Members {
		for _, moved := range m.Moved {
			if counts[moved.Workload].ready < moved.Ready {
				short[moved.Workload] = true
			}
		}
	}
	return slices.Collect(maps.Keys(short))
}

// SkippedWorkloads returns how many Ready pods each workload had before the drain of a node that is skipped now.
func (s State) SkippedWorkloads() map[Workload]int {
	before := map[Workload]int{}
	for _, m := range s.Members {
		for _, moved := range m.Moved {
			if m.Skipped {
				before[moved.Workload] = max(before[moved.Workload], moved.Ready)
			}
		}
	}
	return before
}

// noteMovedPods stores what has to come back of the pods on the member's node.
func (p *planner) noteMovedPods(m *member, pods []Pod) {
	m.addOwnersOn(m.Name, pods)
	onNode := slices.DeleteFunc(slices.Clone(pods), func(pod Pod) bool { return pod.Node != m.Name })
	counts := countPods(onNode)
	for _, pod := range onNode {
		// The last Survey may be older than a pod.
		ready := max(p.Memory.census.counts[pod.Workload].ready, counts[pod.Workload].ready)
		at := m.indexOfMoved(pod.Workload)
		switch {
		case at >= 0:
			m.Moved[at].Ready = max(m.Moved[at].Ready, ready)
			m.Moved[at].MayReturn = m.Moved[at].MayReturn || pod.ToleratesCordon
		case ready > 0:
			m.Moved = append(m.Moved, MovedWorkload{Workload: pod.Workload, Ready: ready, MayReturn: pod.ToleratesCordon})
		}
	}
}

func (m *Member) indexOfMoved(w Workload) int {
	return slices.IndexFunc(m.Moved, func(moved MovedWorkload) bool { return moved.Workload == w })
}

// takeOverBaselines removes the member's workloads from the upgraded nodes, where they are whole now. So the State has a workload once,
// and one --skip is enough.
func (p *planner) takeOverBaselines(m *member) {
	for _, other := range p.members {
		if other.Stage != Done || other.Skipped {
			continue
		}
		var kept []MovedWorkload
		for _, moved := range other.Moved {
			if at := m.indexOfMoved(moved.Workload); at >= 0 {
				m.Moved[at].MovedBefore = true
			} else {
				kept = append(kept, moved)
			}
		}
		other.Moved = kept
	}
}

// WasMovedBefore reports whether the workload of a taken node has also had a pod on a node that is upgraded now.
func (s State) WasMovedBefore(w Workload) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool {
		at := m.indexOfMoved(w)
		return at >= 0 && m.Moved[at].MovedBefore
	})
}

// Shortage describes a workload that keeps a resumed run from going on, or returns "". isRefused is true if its owner fails to create a pod.
func (s State) Shortage(survey *Survey, nodes []corev1.Node) (text string, isRefused bool, err error) {
	p := &planner{in: Input{Survey: survey, Nodes: nodes}, Plan: Plan{State: s.Clone(), Memory: Memory{census: newCensus(survey.Pods)}}}
	if err := p.joinMembers(); err != nil {
		return "", false, err
	}
	found := p.findShortage()
	if found == nil || (p.inProgress() && !found.isRefused) { // a pod may be waiting for a node that is out
		return "", false, nil
	}
	return found.afterDrain(), found.isRefused, nil
}

// shortage is a moved workload that lacks Ready pods.
type shortage struct {
	// node is the member that its pods have left.
	node, text string
	// isRefused means that a pod is missing, and that the owner has failed to create it.
	isRefused bool
}

func (s *shortage) afterDrain() string {
	return fmt.Sprintf("after the drain of %s, %s; repair that, or add --skip %[1]s to go on without these pods", s.node, s.text)
}

// successorThatMayReturn names a moved workload whose new pod tolerates the cordon, and is not known to run on another node, or returns "".
// The scheduler may place that pod a while after the node has become empty.
func (p *planner) successorThatMayReturn(m *member) string {
	if m.successorsAreAway {
		return ""
	}
	for _, moved := range m.Moved {
		if moved.MayReturn && (!p.useOrRequestSurvey() || p.shortageOf(m, moved) != nil) {
			return moved.String()
		}
	}
	m.successorsAreAway = true
	return ""
}

// findShortage returns a workload that is not as whole as before its pods moved, or nil. A refused one comes first.
// It forgets a task that is whole again, since the task's later end is not the upgrade's doing.
func (p *planner) findShortage() (found *shortage) {
	for _, m := range p.members {
		if m.Skipped {
			continue
		}
		isWhole := true
		for _, moved := range m.Moved {
			s := p.shortageOf(m, moved)
			isWhole = isWhole && s == nil
			if found == nil || (s != nil && s.isRefused && !found.isRefused) {
				found = s
			}
		}
		if m.Stage == Done && isWhole {
			m.Moved = slices.DeleteFunc(m.Moved, MovedWorkload.EndsByItself)
			m.before = census{}
		}
		if found == nil {
			found = p.daemonShortage(m)
		}
	}
	return cmp.Or(found, p.lostDaemonSet())
}

// skippedShortages describes the workloads that the run has not waited for, and that are not known to be whole.
func (p *planner) skippedShortages() (texts []string) {
	if p.State.LacksBaselines {
		texts = append(texts, "the workloads that earlier runs have moved, since the Lease had no room for their sizes")
	}
	for _, m := range p.members {
		for _, moved := range m.Moved {
			if s := p.shortageOf(m, moved); s != nil {
				texts = append(texts, s.text)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(texts)))
}

func (p *planner) shortageOf(m *member, moved MovedWorkload) *shortage {
	count := p.Memory.census.counts[moved.Workload]
	owner := p.in.Survey.Owners[moved.Workload]
	wanted := moved.Ready
	if owner.Replicas != nil {
		wanted = min(wanted, *owner.Replicas) // somebody may have scaled it in
	}
	if count.ready >= wanted {
		return nil
	}
	s := &shortage{node: m.Name, text: fmt.Sprintf("%s has %d of %d Ready pods", moved.Workload, count.ready, wanted)}
	if owner.Error != "" && count.existing < wanted {
		s.isRefused = true
		s.text += ": " + owner.Error
		return s
	}
	// A terminating pod is the cause only if no successor exists.
	for _, pod := range slices.Concat(p.Memory.census.byWorkload[moved.Workload], p.Memory.census.terminating) {
		if pod.Workload == moved.Workload && pod.Trouble != "" {
			s.text += ": pod " + pod.describe()
			break
		}
	}
	return s
}

// awaitWorkload reports the wait for a workload, and fails the run at the deadline.
// It does nothing while a node is in progress, since a pod may be waiting for that node.
func (p *planner) awaitWorkload(s *shortage) {
	if p.inProgress() {
		return
	}
	waited := p.idleFor()
	limit := p.in.Deadline
	if s.isRefused {
		var outFor time.Duration
		if !p.Memory.takenAt.IsZero() {
			outFor = p.Memory.idleSince.Sub(p.Memory.takenAt)
		}
		limit = min(limit, refusalGrace+outFor)
	}
	if waited < limit {
		p.Events = append(p.Events, Event{Kind: EventWaiting, Text: "waiting for moved pods: " + s.text, Left: limit - waited, Routine: !s.isRefused})
		return
	}
	p.Memory.failures = append(p.Memory.failures, s.afterDrain())
	p.Events = append(p.Events, Event{Kind: EventFailed, Node: s.node, Text: "no further node is taken: " + s.text})
}
