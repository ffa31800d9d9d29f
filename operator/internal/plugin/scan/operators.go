package scan

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
)

// This file handles single operators and charts whose behavior a bundle's hints cannot describe.

// clusterCAYAML returns the spec.connection that names the Secret with a cluster's CA. The cluster's name comes from a label, so it is
// validated.
func clusterCAYAML(cluster, suffix string) string {
	if len(validation.IsDNS1123Subdomain(cluster)) > 0 {
		return caYAML
	}
	return "{tls: {caSecretRef: {name: " + cluster + suffix + "}}}"
}

func (m *member) isStrimziKafka() bool { return m.Spec.Template.Labels["strimzi.io/kind"] == "Kafka" }

// isDedicatedController reports whether the pods are Strimzi's dedicated controllers. Their only listener accepts only the cluster's own
// certificates.
func (m *member) isDedicatedController() bool {
	labels := m.Spec.Template.Labels
	return m.isStrimziKafka() && labels["strimzi.io/controller-role"] == "true" && labels["strimzi.io/broker-role"] != "true"
}

// noteStrimzi adds to-dos for the listeners' settings, which are in the Kafka resource and in no pod's spec.
func (a *advisor) noteStrimzi(m *member) {
	if !m.isStrimziKafka() || a.system.Policy != "kafka" {
		return
	}
	named := cause.NamedPorts(m.podSpec())
	listener := "the listener"
	if len(a.access.Ports) > 0 {
		listener = fmt.Sprintf("the listener on port %d", a.access.Ports[0])
	}
	if a.given.SecretRef == nil {
		a.addConnectionToDo("Strimzi puts no login into the pods' spec; if "+listener+" has authentication, name a KafkaUser with SCRAM that may describe the cluster and all topics",
			`{username: ${KAFKA_USER:?}, secretRef: {name: ${KAFKA_USER:?}}}`)
	}
	isPlain := slices.Contains(a.access.Ports, named["tcp-clients"]) // Strimzi's name for the listener plain
	if a.given.TLS == nil && !isPlain {
		a.addConnectionToDo("if "+listener+" has TLS, name the cluster's CA", clusterCAYAML(m.Spec.Template.Labels["strimzi.io/cluster"], "-cluster-ca-cert"))
	}
}

// operatorFailsOver reports whether Dragonfly's operator runs the pods. The bundle redis_replication goes by the same label.
func (g *group) operatorFailsOver() bool {
	return g.runBy() != "" && g.members[0].Spec.Template.Labels["app.kubernetes.io/part-of"] == "dragonfly"
}

// noteOnDelete adds a to-do for charts such as Vault's, which leave it to a person to delete the outdated pods.
func (a *advisor) noteOnDelete(m *member) {
	byHand := !m.isPodGroup() && m.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType && a.runBy() == ""
	if !byHand || m.replicaCount() < 2 {
		return
	}
	targeting := a.policySelecting(m)
	if targeting != nil && m.Labels[v1alpha1.LabelPolicy] == "" && targeting.Spec.Holds.Has(v1alpha1.HeldDeletes) {
		return
	}
	const rolling = `{"spec":{"updateStrategy":{"type":"RollingUpdate","rollingUpdate":{"partition":0}}}}`
	a.addToDo(ToDo{
		Text: m.Name + " has the updateStrategy OnDelete, so whoever deletes its pods rolls it, and no policy is asked; " +
			"once it is guarded, switch to RollingUpdate, also in its chart's values. Outdated pods then restart",
		Command: a.kubectlCommand("patch", "statefulset", m.Name, "--type=merge", "-p", rolling),
	})
}
