package report

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/snapshot"
	"assent.dev/assent/operator/internal/plugin/zonesplit"
)

// Preview describes what a drain or an edit would do. Nothing is changed or reserved.
type Preview struct {
	Outcome      Outcome       `json:"outcome"`
	Applications []Application `json:"applications"`
	// Others have pods with PVCs on the nodes of a drain. They do not change the outcome.
	Others []UnguardedApplication `json:"others,omitempty"`
	// Disks says for each local disk on the nodes of a drain what its loss would mean.
	Disks []string `json:"disks,omitempty"`
	// Unanswered is true if the ACM was needed and did not answer.
	Unanswered bool     `json:"unanswered,omitempty"`
	Lacks      []string `json:"lacks,omitempty"`
}

// Application is the part of a preview that one policy decides.
type Application struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Policy    string `json:"policy"`
	// Bundle names the database's roles.
	Bundle string `json:"-"`
	// Steps that may go, by turn, and then the others.
	Steps    []Step     `json:"steps"`
	InTheWay []Obstacle `json:"inTheWay,omitempty"`
	Notes    []string   `json:"notes,omitempty"`
	// NotHeld are the kinds of step that the edit would cause, and that do not wait for the policy.
	NotHeld v1alpha1.Holds `json:"notHeld,omitempty"`
	// ByZone is true for a rollout under atOnce. Splits are then the reasons why a zone takes more than one round.
	ByZone bool              `json:"-"`
	Splits []zonesplit.Split `json:"-"`
	// heldBack has the first step with each reason that keeps a pod waiting while others of its zone go.
	heldBack []Step
	// set is one of the application's sets.
	set *v1alpha1.LiStatefulSet
}

// Step is what would be done to one pod.
type Step struct {
	// Turn counts from 1. The pods of one turn may go together. It is absent for a pod that may not go, or was not asked about.
	Turn int                    `json:"turn,omitempty"`
	Pod  string                 `json:"pod"`
	Type v1alpha1.OperationType `json:"type"`
	Role string                 `json:"role,omitempty"`
	Node string                 `json:"node,omitempty"`
	// Zone is the one with whose other pods it may go, under the set's atOnce.
	Zone    string            `json:"zone,omitempty"`
	Verdict string            `json:"verdict,omitempty"`
	Reasons []v1alpha1.Reason `json:"reasons,omitempty"`
	// Needs are the actions that the policy requires of the application first.
	Needs []string `json:"needs,omitempty"`
	// Warnings come with an approval.
	Warnings []v1alpha1.Reason `json:"warnings,omitempty"`
	// Note has further information, such as why the step was not evaluated.
	Note string `json:"note,omitempty"`
}

// PreviewDrain previews the drain of a node, or of all nodes of a zone if the target is zone=NAME.
func (r *Reporter) PreviewDrain(ctx context.Context, target string) (*Preview, error) {
	scanned, err := r.scanAllNamespaces(ctx)
	var sets []*snapshot.Set
	if err == nil && !scanned.NotInstalled {
		sets, err = r.SetsOfAllNamespaces(ctx, r.Namespace)
	}
	if err != nil {
		return nil, err
	}
	nodes, err := r.resolveNodes(ctx, strings.TrimPrefix(target, "node/"), sets, scanned)
	if err != nil {
		return nil, err
	}
	preview, err := r.previewNodes(ctx, sets, nodes, dryrun.Drain)
	if err != nil {
		return nil, err
	}
	preview.Others = unguardedOnNodes(nodes, scanned)
	addForecasts(preview.Others, sets)
	if err := r.previewDisks(ctx, preview, sets, nodes); err != nil {
		return nil, err
	}
	return preview, nil
}

// previewNodes previews the drain of the nodes for each application that has a pod on one of them. stepsOf is dryrun.Drain or dryrun.Mark.
func (r *Reporter) previewNodes(
	ctx context.Context, sets []*snapshot.Set, nodes map[string]bool, stepsOf func(operation.Input, map[string]bool) []dryrun.Step,
) (*Preview, error) {
	preview := &Preview{Outcome: Done, Applications: []Application{}}
	seen := map[*snapshot.Set]bool{}
	isOnNodes := func(p v1alpha1.StatefulPod) bool { return nodes[p.Status.Node] }
	for _, set := range sets {
		if seen[set.Application[0]] || set.Guard().Eviction == guarding.Passes || !slices.ContainsFunc(set.StatefulPods, isOnNodes) {
			continue
		}
		seen[set.Application[0]] = true
		in, err := r.readPlannerInput(ctx, set)
		if err != nil {
			return nil, err
		}
		a := r.previewApplication(ctx, preview, set, stepsOf(in, nodes), nil)
		if set.Guard().Eviction == guarding.Refused {
			a.Notes = append(a.Notes, "Assent's operator does not answer, so these evictions are refused until it runs")
			preview.Outcome = worseOutcome(preview.Outcome, Waits)
		}
		for _, own := range set.Application {
			for i := range own.StatefulPods {
				switch p := &own.StatefulPods[i]; {
				case !nodes[p.Status.Node]:
				case draining.CannotSwap(p):
					r.previewLostDisk(ctx, preview, a, own, in, p)
				case storage.MayLoseData(p) && draining.RemovesFirst(own.LiStatefulSet):
					r.previewReplacement(ctx, preview, a, own, p)
				}
			}
		}
	}
	preview.Lacks = r.Lacks
	return preview, nil
}

// resolveNodes returns the nodes that the target names: one node, or those of zone=NAME. It fails if there are none.
func (r *Reporter) resolveNodes(ctx context.Context, target string, sets []*snapshot.Set, scanned *scan.Report) (map[string]bool, error) {
	zones, err := r.Zones(ctx)
	if err != nil {
		return nil, err
	}
	zone, isZone := strings.CutPrefix(target, "zone=")
	if zones == nil {
		zones = r.zonesOfPods(ctx, sets, scanned, isZone)
	}
	nodes := map[string]bool{}
	known := map[string]bool{}
	for node, z := range zones {
		inZone := isZone && z == zone && z != ""
		if inZone || node == target {
			nodes[node] = true
		}
		known[z] = true
	}
	delete(known, "")
	lacks := strings.Join(slices.Insert(r.Lacks, 0, ""), "; could not get ")
	switch {
	case len(nodes) > 0:
		return nodes, nil
	case isZone:
		return nil, fmt.Errorf("no node has the label %s=%.80s; the zones are %v%s", corev1.LabelTopologyZone, zone, slices.Sorted(maps.Keys(known)), lacks)
	}
	return nil, fmt.Errorf("no node %.80q is known; write a node's name, or zone=NAME%s", target, lacks)
}

// zonesOfPods returns the nodes of the pods, and with askACM their zones. It replaces the list of nodes for a user who may not read it.
func (r *Reporter) zonesOfPods(ctx context.Context, sets []*snapshot.Set, scanned *scan.Report, askACM bool) map[string]string {
	if askACM {
		r.NoteMissing("nodes without Assent's pods: you may not list nodes")
	} else {
		r.NoteMissing("nodes without your stateful pods: you may not list nodes")
	}
	zones := map[string]string{}
	for i := range scanned.Applications {
		for _, p := range scanned.Applications[i].Pods {
			zones[p.Node] = ""
		}
	}
	for _, set := range sets {
		if !askACM {
			for i := range set.StatefulPods {
				zones[set.StatefulPods[i].Status.Node] = ""
			}
			continue
		}
		members, unknown := r.readMembers(ctx, set)
		if unknown {
			r.NoteMissing("the zones of set %s/%s: the ACM has no recent facts about it", set.Namespace, set.Name)
		}
		for i := range set.StatefulPods {
			if zone := members[set.StatefulPods[i].Name].Zone; zone != "" {
				zones[set.StatefulPods[i].Status.Node] = zone
			}
		}
	}
	delete(zones, "")
	return zones
}

// readPlannerInput reads the set's application as the operator's planners need it. It fails if a part is missing, since they need all of it.
func (r *Reporter) readPlannerInput(ctx context.Context, set *snapshot.Set) (operation.Input, error) {
	in := operation.Input{Application: set.ApplicationKey(), Now: r.Now}
	revisions := &v1alpha1.RevisionList{}
	statefulPods := &v1alpha1.StatefulPodList{}
	indexes := &v1alpha1.PodIndexList{}
	pods := &corev1.PodList{}
	pdbs := &policyv1.PodDisruptionBudgetList{}
	namespace := client.InNamespace(set.Namespace)
	ofApplication := client.MatchingLabels{v1alpha1.LabelApplication: set.ApplicationName()}
	if err := errors.Join(
		r.Client.List(ctx, revisions, namespace, ofApplication),
		r.Client.List(ctx, statefulPods, namespace, ofApplication),
		r.Client.List(ctx, indexes, namespace, ofApplication),
		r.Client.List(ctx, pods, namespace, ofApplication),
		r.List(ctx, "poddisruptionbudgets", pdbs, namespace),
	); err != nil {
		return in, fmt.Errorf("reading application %s: %w", set.ApplicationKey(), err)
	}
	in.Revisions = revisions.Items
	in.StatefulPods = statefulPods.Items
	in.Indexes = indexes.Items
	in.Pods = pods.Items
	in.PDBs = pdbs.Items
	in.HasDrainCleaner = kube.SeesDrainCleaner(ctx, r.Client, in.PDBs)
	for _, s := range set.Application {
		in.Sets = append(in.Sets, *s.LiStatefulSet)
	}
	if !operation.ZonesAreOnNodes(in) {
		return in, nil
	}
	nodes := &corev1.NodeList{}
	err := r.List(ctx, "nodes", nodes)
	in.Nodes = nodes.Items
	return in, err
}

// Edit is a set before and after a simulated edit.
type Edit struct {
	Set    *snapshot.Set
	Edited *v1alpha1.LiStatefulSet
	// FromTheTop is true if the pods are updated from the highest index down.
	FromTheTop bool
	// History has the set's revisions, by name.
	History map[string]operation.Template
}

// stepsNotHeld returns the kinds of step that the edit causes, and that do not wait for the policy.
func (e Edit) stepsNotHeld() (steps v1alpha1.Holds) {
	holds := workload.FactsOf(e.Edited).Guard.Steps
	current := e.Set.LiStatefulSet
	if !holds.Has(v1alpha1.HeldRollouts) && workload.FactsOf(e.Edited).Revision != workload.FactsOf(current).Revision {
		steps = append(steps, v1alpha1.HeldRollouts)
	}
	if !holds.Has(v1alpha1.HeldScaleIns) && workload.Replicas(e.Edited) < workload.Replicas(current) {
		steps = append(steps, v1alpha1.HeldScaleIns)
	}
	return steps
}

// PreviewEdits previews edits of sets. The edits of one application are evaluated together, since its sets share their turns.
func (r *Reporter) PreviewEdits(ctx context.Context, edits []Edit) (*Preview, error) {
	preview := &Preview{Outcome: Done, Applications: []Application{}}
	seen := map[client.ObjectKey]bool{}
	for _, first := range edits {
		application := first.Set.ApplicationKey()
		if seen[application] {
			continue
		}
		seen[application] = true
		together := slices.DeleteFunc(slices.Clone(edits), func(e Edit) bool { return e.Set.ApplicationKey() != application })
		if err := r.previewEditsOfApplication(ctx, preview, together); err != nil {
			return nil, err
		}
	}
	preview.Lacks = r.Lacks
	return preview, nil
}

func (r *Reporter) previewEditsOfApplication(ctx context.Context, preview *Preview, edits []Edit) error {
	set := edits[0].Set
	in, err := r.readPlannerInput(ctx, set)
	if err != nil {
		return err
	}
	var steps []dryrun.Step
	topDown := map[string]bool{}
	for _, e := range edits {
		own, err := e.heldSteps(in)
		if err != nil {
			return fmt.Errorf("set %s: %w", e.Set.Name, err)
		}
		steps = append(steps, own...)
		topDown[e.Set.Name] = e.FromTheTop
	}
	if err := r.blockUnplaceable(ctx, set.Namespace, steps); err != nil {
		return err
	}
	a := r.previewApplication(ctx, preview, set, steps, topDown)
	for _, e := range edits {
		a.NotHeld = appendMissing(a.NotHeld, e.stepsNotHeld()...)
		a.Notes = appendMissing(a.Notes, e.notes()...)
	}
	_, isOn := operation.Zones(in)
	a.ByZone = isOn && !lacksNodes(in) && slices.ContainsFunc(steps, func(s dryrun.Step) bool { return s.Type == v1alpha1.Deployment })
	if !a.ByZone {
		return nil
	}
	a.Splits, err = r.splitsOfRollout(set, in, a.heldBack)
	return err
}

func appendMissing[S ~[]E, E comparable](list S, more ...E) S {
	for _, element := range more {
		if !slices.Contains(list, element) {
			list = append(list, element)
		}
	}
	return list
}

// heldSteps returns the steps of the edit that wait for the policy.
func (e Edit) heldSteps(in operation.Input) ([]dryrun.Step, error) {
	in.Templates = e.History
	steps, err := dryrun.Edit(in, e.Edited)
	holds := workload.FactsOf(e.Edited).Guard.Steps
	return slices.DeleteFunc(steps, func(s dryrun.Step) bool {
		isUnheldRollout := s.Type == v1alpha1.Deployment && !holds.Has(v1alpha1.HeldRollouts)
		isUnheldScaleIn := s.Type == v1alpha1.ScaleIn && !holds.Has(v1alpha1.HeldScaleIns)
		return isUnheldRollout || isUnheldScaleIn
	}), err
}

// notes returns what the preview of the edit does not show.
func (e Edit) notes() (notes []string) {
	if revision := e.Edited.Spec.Revision; revision != "" {
		notes = append(notes, "spec.revision keeps the set at "+revision+", so an edit of spec.template has no effect")
	}
	if e.Edited.Spec.AtOnce != e.Set.Spec.AtOnce { // the ACM counts by the operator's last request
		notes = append(notes, "the edit changes atOnce, and these turns may follow the old value; apply that change first, and preview again")
	}
	if e.Edited.Spec.Policy != e.Set.Spec.Policy { // a request with another policy would change what the ACM collects for the running set
		notes = append(notes, "these are the verdicts of policy "+e.Set.Spec.Policy+"; after the edit, "+e.Edited.Spec.Policy+" decides")
	}
	return notes
}
