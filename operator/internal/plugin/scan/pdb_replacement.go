package scan

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/pdb"
)

const safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict"

// PDBReplacement is how a team lets the policy decide in place of the PDB of the database's operator. The plugin only prints it, since the
// operator's resource is the team's to edit.
type PDBReplacement struct {
	// Problem says what the PDB does today, and Steps which settings end that.
	Problem, Steps string
	// Command takes the steps in their order, as far as a patch can. It stops at the first that fails.
	Command string
	// Price has whole sentences.
	Price []string
	// SurgeCommand lets a single instance get a second one for a drain. It is empty if Assent cannot add one, or does so already.
	SurgeCommand string
}

// planPDBReplacement returns nil unless an operator's PDB is closed while all pods are healthy, and a Policy holds the drains of those pods.
// own is the Policy that guards them already, or nil. A label is not enough, since the operator may drop it.
func (g *group) planPDBReplacement(a *Application, own *v1alpha1.Policy) *PDBReplacement {
	policy := a.Plan.Create
	if policy == nil && a.Plan.Done && a.Guarded {
		policy = own
	}
	if policy == nil || !canStandInForPDB(policy) || a.Visibility == Unseen {
		return nil
	}
	all := g.closedPDBs(g.healthyCluster)
	at := slices.IndexFunc(all, closedPDB.isReplaceable)
	if at < 0 {
		return nil
	}
	closed := all[at]
	effect := "keeps node autoscalers off a node"
	if closed.Outcome == pdb.NeverOpens && !g.surges(own) {
		effect = "never lets a drain end"
	}
	r := &PDBReplacement{
		Problem: fmt.Sprintf("PodDisruptionBudget %s %s: %s", closed.PDB.Name, effect, closed.Why),
		Steps:   g.replacementSteps(policy, closed.Owner),
		Command: g.replacementCommand(a, policy, closed.Owner),
		Price:   g.replacementPrice(a, closed.Owner, own),
	}
	if closed.Owner.Operator.Surges && g.countPods() == 1 && !g.surges(own) {
		r.SurgeCommand = g.patchPolicyCommand(policy.Name, `{"spec":{"disruption":{"onlyPod":"Surge"}}}`)
	}
	if closed.Owner.PatchArguments() == nil {
		r.Steps += ". This command takes only the first step"
	}
	return r
}

// surges reports whether the Policy gives the group's only instance a second one for a drain. The Policy may be nil.
func (g *group) surges(p *v1alpha1.Policy) bool {
	consents := p != nil && p.Spec.Disruption != nil && p.Spec.Disruption.OnlyPod == v1alpha1.OnlyPodSurge
	return consents && g.countPods() == 1 && g.isPodGroup() && pdb.CanSurge(g.members[0].pods[0])
}

// canStandInForPDB reports whether the Policy holds the drains of its targets. With DenyAll, its team wants no autoscaler to evict them.
func canStandInForPDB(p *v1alpha1.Policy) bool {
	holdsDrains := p.Spec.Targets != nil && p.Spec.Mode != v1alpha1.PolicyObserve && p.Spec.Holds.Has(v1alpha1.HeldDrains)
	deniesAll := p.Spec.Eviction != nil && p.Spec.Eviction.PDB == v1alpha1.PDBDenyAll
	return holdsDrains && !deniesAll
}

// isReplaceable reports whether an operator's setting ends all that holds the pod. Autoscalers try no eviction against a closed PDB,
// so they never cause the cordon that would open it.
func (c closedPDB) isReplaceable() bool {
	isClosedOnPurpose := c.Outcome == pdb.NeverOpens || c.Outcome == pdb.OpensAfterCordon
	hasSetting := c.Owner.Operator != nil && c.Owner.Operator.Off.Words != ""
	return isClosedOnPurpose && hasSetting && c.Other == nil
}

// replacementSteps names the settings in their order. Assent creates its PDB only once no other selects the pods, so none ever has two.
func (g *group) replacementSteps(policy *v1alpha1.Policy, owner pdb.Owner) string {
	off := owner.Operator.Off
	where := owner.String()
	if off.OfOperator {
		where = "the configuration of " + owner.Operator.Name
	}
	steps := fmt.Sprintf("To let the policy decide, set eviction.pdb: Managed in Policy %s, and then %s in %s", policy.Name, off.Words, where)
	if !off.RemovesPDB {
		steps += ". The operator's PDB stays, and Assent creates none beside it"
	}
	// cluster-autoscaler evicts no pod of a custom controller (its rule replicated), whatever the PDB allows.
	if g.isPodGroup() && !metav1.HasAnnotation(g.members[0].pods[0].ObjectMeta, safeToEvict) {
		steps += `. cluster-autoscaler also needs the annotation ` + safeToEvict + `: "true" on the pods`
	}
	return steps
}

// replacementCommand returns the patches, and between them the waits which prove that Assent holds the pods. A stand-in has Managed only
// while its Policy is enforced and Assent is not suspended.
func (g *group) replacementCommand(a *Application, policy *v1alpha1.Policy, owner pdb.Owner) string {
	const timeout = "--timeout=2m"
	condition := v1alpha1.PolicyReady
	if a.Plan.Create != nil && a.Visibility != PodsOnly {
		condition = v1alpha1.PolicyMembersVisible
	}
	standIns := a.Names()
	if a.Plan.Group != "" {
		standIns = []string{a.Plan.Group}
	}
	commands := []string{
		g.kubectlCommand("wait", "policies.assent.dev", policy.Name, "--for=condition="+condition, timeout),
		g.patchPolicyCommand(policy.Name, `{"spec":{"eviction":{"pdb":"Managed"}}}`),
		g.kubectlCommand(slices.Concat([]string{"wait", "listatefulsets"}, standIns, []string{"--for=jsonpath={.spec.eviction.pdb}=Managed", timeout})...),
	}
	if patch := owner.PatchArguments(); patch != nil {
		commands = append(commands, g.kubectlCommand(patch...))
	}
	return strings.Join(commands, " && ")
}

func (g *group) replacementPrice(a *Application, owner pdb.Owner, own *v1alpha1.Policy) []string {
	operator := owner.Operator
	price := []string{fmt.Sprintf("Without the guard, %s. So undo the operator's setting before you end the guard, switch to Observe, or suspend Assent", operator.Off.Price)}
	if operator.Off.OfOperator {
		price = append(price, "The setting is for all databases of that operator, so guard each of them first")
	}
	if a.Visibility == PodsOnly {
		price = append(price, "The policy looks at pods only, so it knows no primary and no lag")
	}
	if g.countPods() > 1 || g.surges(own) {
		return price
	}
	outage := "The only instance may then move at any time, and is down meanwhile. checks.window in the Policy limits that to your window"
	if operator.OnCordon != nil && operator.OnCordon.DeletesOnlyInstance {
		outage += ". On a cordon, " + operator.Name + " still deletes the pod itself, whatever the window"
	}
	return append(price, outage)
}
