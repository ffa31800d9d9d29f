package scan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
)

// drainRisks returns what could go wrong in a drain. For a guarded application it omits what the guard prevents.
func (g *group) drainRisks(now guardState, visibility Visibility) (all []risk) {
	pods := g.countPods()
	switch {
	case pods == 0, g.whyUnsupported() != "":
		return nil
	case now.inForce && g.surges(now.own):
		all = append(all, risk{pauses, "a single instance: a second one takes over before it goes"})
	case pods == 1:
		all = append(all, risk{pauses, "a single instance: it is down while its pod moves"})
	case g.system != nil && g.system.plain && !g.operatorFailsOver():
		all = append(all, risk{pauses, "no failover that Assent knows of: writes pause while the primary is away"})
	}
	state := g.guardOf(g.members[0].setName())
	holdsDrains := now.inForce && now.holds.Has(v1alpha1.HeldDrains)
	switch {
	case state.Eviction == guarding.Refused:
		all = append(all, risk{blocks, "its evictions are refused, since Assent's operator does not answer"})
	case state.OperatorDown && holdsDrains:
		all = append(all, risk{unguarded, "no policy is asked, since Assent's operator does not answer"})
	}
	if holdsDrains && visibility == Unseen && pods > 1 {
		all = append(all, risk{blocks, "it waits, since the ACM cannot see the members"})
	}
	if g.members[0].kind == kindBare {
		all = append(all, risk{weakens, "no owner: Kubernetes recreates no evicted pod"})
	}
	if isReplaced := holdsDrains && g.surges(now.own); !g.in.PDBsUnknown && !isReplaced {
		all = append(all, g.pdbRisks(pods, holdsDrains)...)
	}
	for _, m := range g.members {
		for _, r := range g.memberRisks(m, now) {
			if !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	all = append(all, g.podRisks()...)
	if pods == 2 && acceptsOutage(now.own) {
		all = append(all, risk{pauses, "2 members, and the outage is accepted: it is down while either moves"})
	}
	return all
}

func (g *group) memberRisks(m *member, now guardState) (all []risk) {
	if g.losesData(m) {
		all = append(all, risk{weakens, m.Name + " has no persistent volume: an evicted pod loses its data"})
	}
	if now.inForce && !m.isPodGroup() && m.owner != "" && g.policySelecting(m) == nil {
		all = append(all, risk{unguarded, fmt.Sprintf("%s owns %s and may drop its label, which ends the guard", m.owner, m.Name)})
	}
	if set := g.setNamed(m.setName()); set != nil {
		if veto := workload.FactsOf(set).Veto; veto != nil && g.guardOf(set.Name).Holds(v1alpha1.HeldDrains) {
			all = append(all, risk{blocks, "it waits: " + veto.Message})
		}
	}
	return all
}

// losesData reports whether the member writes data, and has no volume that outlives a pod. For an unknown system, only an emptyDir shows that
// it writes.
func (g *group) losesData(m *member) bool {
	volumes := m.podSpec().Volumes
	lasts := len(m.Spec.VolumeClaimTemplates) > 0 || storage.HasLastingVolume(&corev1.Pod{ObjectMeta: m.Spec.Template.ObjectMeta, Spec: *m.podSpec()})
	writes := g.system != nil || slices.ContainsFunc(volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil })
	return m.replicaCount() > 0 && writes && !lasts && !datalessName.MatchString(m.Name)
}

// datalessName matches the sets that need no warning about their volumes, such as db-arbiter.
var datalessName = regexp.MustCompile(`(^|[-.])(arbiters?|garbd?|witness|sentinels?|coordinating|ingest|client|(ha)?proxy|proxies|proxysql|pgbouncer|pgpool|router|mongos|maxscale)$`)

// podRisks returns the risks that come from where the pods run, and from those that are not ready.
func (g *group) podRisks() (all []risk) {
	onNode := map[string][]string{}
	var down, local []string
	var pods []*corev1.Pod
	for _, m := range g.members {
		pods = append(pods, m.pods...)
	}
	for _, p := range pods {
		onNode[p.Spec.NodeName] = append(onNode[p.Spec.NodeName], p.Name)
		if g.members[0].kind != kindOwn && g.in.Local[types.NamespacedName{Namespace: p.Namespace, Name: p.Name}] {
			local = append(local, p.Name)
		}
		if !podstate.ReportsReady(p) {
			down = append(down, p.Name)
		}
	}
	var crowded []string
	for _, node := range slices.Sorted(maps.Keys(onNode)) {
		if node != "" && len(onNode[node]) > 1 {
			crowded = append(crowded, fmt.Sprintf("%s has %d", node, len(onNode[node])))
		}
	}
	if len(crowded) > 0 {
		all = append(all, risk{weakens, "several members on one node: " + joinFirstNames(crowded)})
	}
	if len(local) > 0 {
		all = append(all, risk{weakens, "data on local disks, which is lost if a node goes for good; only a LiStatefulSet swaps first: " + joinFirstNames(local)})
	}
	if len(down) > 0 {
		all = append(all, risk{weakens, "not ready already: " + joinFirstNames(down)})
	}
	return all
}

// joinFirstNames returns a text such as "a, b, c and 2 more".
func joinFirstNames(names []string) string {
	const maxNames = 3
	if len(names) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
	}
	return strings.Join(names, ", ")
}
