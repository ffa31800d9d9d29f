package pdb

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"assent.dev/assent/operator/internal/model/podstate"
)

// judgePrimary returns the verdict for a primary whose operator acts on a cordon. held is the verdict while the pod is the primary.
func (c Cluster) judgePrimary(primary *corev1.Pod, operator *Operator, held Verdict) Verdict {
	rules := operator.OnCordon
	replicas := c.replicasOf(primary, operator)
	if len(replicas) == 0 && c.MissingPods == 0 {
		if rules.DeletesOnlyInstance {
			return held.with(OpensAfterCordon, operator.Name+" deletes the only instance after a cordon, and the database is down until it is back", "")
		}
		fix := "Add an instance. " + held.fixOr("Relax the PDB.")
		if held.Other != nil {
			fix = held.Fix + " Also add an instance."
		} else if operator.Surges {
			fix = "Add an instance, or let Assent add one for each drain, with disruption.onlyPod: Surge. " + held.fixOr("Relax the PDB.")
		}
		return held.with(NeverOpens, "it keeps the primary, and there is no replica to switch over to", fix)
	}
	successor := c.successorOf(primary, replicas, rules)
	afterwards := c.afterSwitchover(primary, successor, replicas, operator)
	starting := slices.IndexFunc(replicas, func(r *corev1.Pod) bool { return c.isDown(r) && !hasFailed(r) })
	switch {
	case afterwards.Outcome == NeverOpens:
		return afterwards
	case successor == nil && !slices.ContainsFunc(replicas, c.isDown) && c.MissingPods == 0:
		why := "it keeps the primary, and " + operator.Name + " switches over only to a replica on another schedulable node"
		return held.with(OpensAfterRepair, why, "Uncordon the node of a replica, or add a node and an instance there.")
	case successor == nil:
		return held.with(OpensAfterRepair, "it keeps the primary, and no replica is Ready to take over", "Repair the replicas.")
	case rules.AwaitsAllInstances && starting >= 0 && !slices.ContainsFunc(replicas, hasFailed):
		why := fmt.Sprintf("it keeps the primary, and %s does not switch over while %s is not Ready", operator.Name, replicas[starting].Name)
		return held.with(OpensAfterRepair, why, "Repair that replica.")
	case rules.AwaitsAllInstances && c.MissingPods > 0:
		return held.with(OpensAfterRepair, "it keeps the primary, and "+operator.Name+" does not switch over while an instance is missing", "Repair that instance.")
	case afterwards.Outcome != Allows:
		return afterwards
	}
	return held.with(OpensAfterCordon, "it keeps the primary until "+operator.Name+" has switched over, which a cordon starts", "")
}

// replicasOf returns the other instances of the primary's cluster. A Job that creates an instance counts as one that is not Ready.
func (c Cluster) replicasOf(primary *corev1.Pod, operator *Operator) (replicas []*corev1.Pod) {
	cluster := primary.Labels[operator.ClusterLabel]
	for i := range c.Pods {
		pod := &c.Pods[i]
		inCluster := pod.Namespace == primary.Namespace && pod.Labels[operator.ClusterLabel] == cluster
		if inCluster && pod.Name != primary.Name && !podstate.Terminal(pod) && operator.OnCordon.isInstance(pod) {
			replicas = append(replicas, pod)
		}
	}
	return replicas
}

// successorOf returns a replica that can take over, or nil. The drain moves a replica that shares the primary's node.
func (c Cluster) successorOf(primary *corev1.Pod, replicas []*corev1.Pod, rules *Switchover) *corev1.Pod {
	for _, replica := range replicas {
		node := replica.Spec.NodeName
		isOnOpenNode := node == "" || c.IsOpen == nil || c.IsOpen(node)
		if sharesNode(primary, replica) || (rules.ActsOnce && !isOnOpenNode) {
			isOnOpenNode = c.canMove(replica)
		}
		if isOnOpenNode && !c.isDown(replica) {
			return replica
		}
	}
	return nil
}

func sharesNode(a, b *corev1.Pod) bool {
	return a.Spec.NodeName != "" && a.Spec.NodeName == b.Spec.NodeName
}

func (c Cluster) canMove(pod *corev1.Pod) bool { return c.CanMove == nil || c.CanMove(pod) }

// afterSwitchover returns the verdict for the former primary, which the replicas' PDBs select then. successor may be nil.
func (c Cluster) afterSwitchover(primary, successor *corev1.Pod, replicas []*corev1.Pod, operator *Operator) Verdict {
	demoted := operator.OnCordon.withRole(primary, roleReplica)
	down := map[string]bool{}
	later := c
	later.Pods = nil
	for i := range c.Pods {
		pod := &c.Pods[i]
		if pod.Namespace != primary.Namespace {
			continue
		}
		isStranded := slices.Contains(replicas, pod) && sharesNode(primary, pod) && !c.canMove(pod)
		down[pod.Name] = c.isDown(pod) || isStranded
		switch {
		case pod.Name == primary.Name:
			pod = demoted
		case pod == successor:
			pod = operator.OnCordon.withRole(pod, primary.Labels[operator.OnCordon.RoleLabels[0]])
		}
		later.Pods = append(later.Pods, *pod)
	}
	later.StaysDown = func(pod *corev1.Pod) bool { return down[pod.Name] }
	return later.judgeAsLabeled(demoted, Selecting(demoted, c.PDBs))
}

// withRole returns a copy of the pod with another role.
func (s *Switchover) withRole(pod *corev1.Pod, role string) *corev1.Pod {
	changed := *pod
	changed.Labels = maps.Clone(pod.Labels)
	for _, key := range s.RoleLabels {
		changed.Labels[key] = role
	}
	return &changed
}

// hasFailed reports whether CloudNativePG lists the instance as failed, and so no longer waits for it: IsPodAlive in its pkg/utils.
func hasFailed(pod *corev1.Pod) bool {
	crashes := func(s corev1.ContainerStatus) bool {
		return s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff"
	}
	return pod.Status.Phase == corev1.PodPending || slices.ContainsFunc(pod.Status.ContainerStatuses, crashes)
}

// isForCriticalOperation reports whether this is the PDB that selects Zalando's pods for as long as the operator labels them so.
func isForCriticalOperation(b *policyv1.PodDisruptionBudget) bool {
	wanted := b.Spec.Selector.MatchLabels
	return wanted["critical-operation"] == "true" && wanted["application"] == "spilo"
}

// eckRoles are the roles of which ECK lets no only node go: allowedDisruptionsForSinglePDB in its pkg/controller/elasticsearch/pdb.
var eckRoles = []struct {
	name   string
	labels []string
}{
	{"master", []string{"master"}},
	{"data", []string{"data", "data_hot", "data_warm", "data_cold", "data_content"}},
	{"ingest", []string{"ingest"}},
}

// judgeECK returns the verdict for a PDB of ECK that needs all its pods. ECK also closes it while the cluster is not green.
func (c Cluster) judgeECK(v Verdict) Verdict {
	// With an enterprise license, each role has a PDB with maxUnavailable, which depends on the health alone.
	if role := c.onlyNodeOfRole(v.PDB); role != "" && countsExistingPods(v.PDB) {
		return v.with(NeverOpens, "ECK keeps it closed while the cluster has only one "+role+" node", "Add "+role+" nodes. "+v.fixOr(""))
	}
	const why = "ECK keeps it closed while the cluster is not green, or if spec.podDisruptionBudget says so"
	if c.StaysDown != nil {
		// A pod that has just moved leaves the cluster yellow for a while, and no Kubernetes object shows whether it is recovering.
		return v.with(Unknown, why, "Make the cluster green.")
	}
	return v.with(OpensAfterRepair, why, "Make the cluster green. "+v.fixOr(""))
}

// onlyNodeOfRole returns a role that exactly one of the PDB's pods has, or "".
func (c Cluster) onlyNodeOfRole(b *policyv1.PodDisruptionBudget) string {
	for _, role := range eckRoles {
		var selected, withRole int32
		for i := range c.Pods {
			pod := &c.Pods[i]
			if !covers(b, pod) {
				continue
			}
			selected++
			if slices.ContainsFunc(role.labels, func(name string) bool { return pod.Labels["elasticsearch.k8s.elastic.co/node-"+name] == "true" }) {
				withRole++
			}
		}
		seesAllPods := selected >= needed(b, selected)
		if withRole == 1 && seesAllPods {
			return role.name
		}
	}
	return ""
}

// DrainCleanerLabels are on the pods of Strimzi's Drain Cleaner, in its manifests and in its Helm chart.
var DrainCleanerLabels = map[string]string{"app": "strimzi-drain-cleaner"}

// IsDrainCleaner reports whether the pod is a working replica of Strimzi's Drain Cleaner.
func IsDrainCleaner(pod corev1.Pod) bool {
	return pod.Labels["app"] == DrainCleanerLabels["app"] && podstate.Ready(&pod)
}

// DependsOnDrainCleaner reports whether Cluster.HasDrainCleaner can change the verdict for one of the PDBs.
func DependsOnDrainCleaner(all []policyv1.PodDisruptionBudget) bool {
	for i := range all {
		if ownerOf(&all[i]).Operator == strimzi && AllowsWhenHealthy(&all[i], 0) == 0 {
			return true
		}
	}
	return false
}

// judgeStrimzi returns the verdict for a PDB of Strimzi that needs all its pods. The Drain Cleaner's legacy mode wants such a PDB: its
// webhook annotates a pod whose eviction is tried, the PDB refuses that eviction, and Strimzi then restarts the pod.
func (c Cluster) judgeStrimzi(pod *corev1.Pod, v Verdict, needsAll string) Verdict {
	if pod.Annotations["strimzi.io/manual-rolling-update"] == "true" {
		return v.with(OpensAfterCordon, "Strimzi restarts the pod itself, at its next reconciliation", "")
	}
	v.AwaitsEviction = true
	if c.HasDrainCleaner {
		return v.with(OpensAfterCordon, "Strimzi's Drain Cleaner has the pod restarted once a drain tries to evict it", "")
	}
	return v.with(NeverOpens, needsAll+", and no Drain Cleaner is seen", v.fixOr(""))
}
