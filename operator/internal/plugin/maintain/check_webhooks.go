package maintain

import (
	"context"
	"maps"
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/podstate"
)

// checkWebhookServers returns the webhooks for pods that one drain may leave without a server: no other node takes that server,
// or its successor needs another such webhook. checkOwnWebhooks judges a webhook that its own servers need.
func (c *checker) checkWebhookServers(ctx context.Context, nodes []string) (findings []finding) {
	if c.nodesUnknown {
		return nil
	}
	down := map[string][]*resident{}
	for _, rule := range c.admissionRules(ctx).all {
		if rule.needs == nil || !rule.concernsPods() {
			continue
		}
		servers := c.serversOf(ctx, rule.needs)
		stays := func(r *resident) bool { return r.node != servers[0].node || !r.successorNeedsNode }
		if len(servers) > 0 && !slices.ContainsFunc(servers, stays) && slices.Contains(nodes, servers[0].node) {
			down[rule.name] = servers
		}
	}
	comesBack := func(_ string, servers []*resident) bool {
		first := servers[0]
		isDownToo := func(rule admissionRule) bool {
			others := down[rule.name]
			return len(others) > 0 && others[0].node == first.node && others[0] != first
		}
		return !c.isStranded(first) && !slices.ContainsFunc(c.rulesFor(ctx, creationOf(first.Pod)), isDownToo)
	}
	for before := 0; len(down) != before; {
		before = len(down)
		maps.DeleteFunc(down, comesBack)
	}
	for _, name := range slices.Sorted(maps.Keys(down)) {
		servers := down[name]
		f := unknownFinding("Only %s serves the %s, and may not come back during the drain of node %s. Add a replica on another node.", listPods(servers), name, servers[0].node)
		findings = append(findings, f.about(servers[0].node, servers...))
	}
	return findings
}

// checkAssent returns a finding if Assent is installed and does not run. The run waits for the operator's answer on each node, even an empty one.
func (c *checker) checkAssent(ctx context.Context) []finding {
	for _, service := range c.admissionRules(ctx).ofAssent {
		if len(c.serversOf(ctx, service)) == 0 {
			return []finding{unknownFinding("No Ready pod of Assent's Service %s/%s is seen, and the run waits for Assent on each node. Check that it runs.", service.Namespace, service.Name)}
		}
	}
	return nil
}

// concernsPods reports whether the rule covers a request by which some pod leaves or comes back.
func (a admissionRule) concernsPods() bool {
	const anyNamespace = "any"
	return a.coversResource(admissionRequest{operation: admissionv1.Delete, resource: "pods", namespace: anyNamespace}) ||
		slices.ContainsFunc([]string{"pods", "pods/eviction", "pods/binding"}, func(resource string) bool {
			return a.coversResource(admissionRequest{operation: admissionv1.Create, resource: resource, namespace: anyNamespace})
		})
}

// checkOwnWebhooks returns a finding if the group serves a webhook that has to admit its successors, and one drain may evict all its servers.
// No dry run shows that, since the webhook still answers.
func (c *checker) checkOwnWebhooks(ctx context.Context, g *replicaGroup) (findings []finding) {
	c.noteUnreadRules(ctx)
	first := g.pods[0]
	if c.drainEvicts(first) && slices.ContainsFunc(c.pdbsOf(first), pdb.KeepsAPod) {
		return nil
	}
	for _, rule := range c.rulesFor(ctx, creationOf(g.successor)) {
		if rule.needs == nil || rule.needs.Namespace != first.Namespace {
			continue
		}
		servers := c.serversOf(ctx, rule.needs)
		if len(servers) == 0 || slices.ContainsFunc(servers, func(r *resident) bool { return !slices.Contains(g.pods, r) }) {
			continue
		}
		if other := slices.IndexFunc(servers, func(r *resident) bool { return r.node != servers[0].node }); other >= 0 {
			if nodefit.CanShare(c.byName[servers[0].node], servers[0].Pod, servers[other].Pod) {
				f := unknownFinding("The %s has to admit the successors of its own %s, which may move to one node and be evicted together. Give them a PDB.", rule.name, listPods(servers))
				findings = append(findings, findingsFor(servers, f)...)
			}
			continue
		}
		f := blockingFinding("Only %s serves the %s, which has to admit the successor. After the drain of node %s, it refuses every pod that it covers. "+
			"Add a replica on another node, or exempt its own pods from it.", listPods(servers), rule.name, servers[0].node)
		if rule.hasConditions {
			f = f.asUnknown()
		}
		findings = append(findings, f.about(servers[0].node, servers...))
	}
	return findings
}

// serversOf returns the Ready pods of a Service.
func (c *checker) serversOf(ctx context.Context, ref *admissionv1.ServiceReference) (servers []*resident) {
	list, _ := c.objects.need(ctx, "Services", &corev1.ServiceList{}, ref.Namespace)
	service, exists := list.byName[client.ObjectKey{Namespace: ref.Namespace, Name: ref.Name}].(*corev1.Service)
	if !exists || len(service.Spec.Selector) == 0 {
		return nil
	}
	for i := range c.podsIn[ref.Namespace] {
		r := c.byPod[&c.podsIn[ref.Namespace][i]]
		if r != nil && podstate.Ready(r.Pod) && labels.ValidatedSetSelector(service.Spec.Selector).Matches(labels.Set(r.Labels)) {
			servers = append(servers, r)
		}
	}
	return servers
}
