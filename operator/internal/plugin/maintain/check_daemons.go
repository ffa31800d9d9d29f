package maintain

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/operator/internal/model/podstate"
)

// checkDaemons returns why a DaemonSet's pod may not be back after the command. None is certain, since a command need not stop that pod.
func (c *checker) checkDaemons(ctx context.Context, nodes []string) (findings []finding) {
	var owners []string
	pods := map[string][]*resident{}
	for _, node := range nodes {
		for _, r := range c.on[node] {
			if daemonSetOf(r.Pod) == "" || !podstate.Ready(r.Pod) {
				continue
			}
			if pods[r.workloadID()] == nil {
				owners = append(owners, r.workloadID())
			}
			pods[r.workloadID()] = append(pods[r.workloadID()], r)
		}
	}
	for _, owner := range owners {
		findings = append(findings, findingsFor(pods[owner], allAsUnknown(c.checkDaemonSet(ctx, pods[owner]))...)...)
	}
	return findings
}

// checkDaemonSet judges the pods of one DaemonSet. After a reboot the kubelet starts the same pod, and a new node gets one from the template.
func (c *checker) checkDaemonSet(ctx context.Context, pods []*resident) (findings []finding) {
	first := pods[0]
	g := &replicaGroup{pods: pods, successor: first.Pod}
	at := slices.IndexFunc(c.daemonSets, func(d appsv1.DaemonSet) bool {
		return d.Namespace == first.Namespace && d.Name == daemonSetOf(first.Pod)
	})
	if c.replaces && at >= 0 {
		g.successor = successorOf(first, &c.daemonSets[at].Spec.Template)
		g.isFromTemplate = true
		findings = c.checkCreation(ctx, g, c.tryCreation(ctx, g))
	}
	return slices.Concat(findings, c.checkReferences(ctx, g, kubeletReferences(g.successor)), c.checkImages(ctx, g))
}
