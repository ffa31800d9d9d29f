package scan

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
)

// This file has what single operators and charts do that a bundle's hints cannot say.

// givesCAOf names the Secret in which an operator keeps a cluster's CA. The name of the cluster comes from a label, and may be anything.
func givesCAOf(cluster, suffix string) string {
	if len(validation.IsDNS1123Subdomain(cluster)) > 0 {
		return givesCA
	}
	return "{tls: {caSecretRef: {name: " + cluster + suffix + "}}}"
}

func (m *member) isStrimzis() bool { return m.Spec.Template.Labels["strimzi.io/kind"] == "Kafka" }

// onlyControls reports whether the pods are Strimzi's dedicated controllers. They have only a listener for the cluster's own certificates.
func (m *member) onlyControls() bool {
	labels := m.Spec.Template.Labels
	return m.isStrimzis() && labels["strimzi.io/controller-role"] == "true" && labels["strimzi.io/broker-role"] != "true"
}

// noteStrimzi covers the listeners' settings, which are in the Kafka resource and in no pod's spec.
func (a *advisor) noteStrimzi(m *member) {
	if !m.isStrimzis() || a.system.Policy != "kafka" {
		return
	}
	named := cause.NamedPorts(m.spec())
	listener := "the listener"
	if len(a.access.Ports) > 0 {
		listener = fmt.Sprintf("the listener on port %d", a.access.Ports[0])
	}
	if a.given.SecretRef == nil {
		a.needsConnection("Strimzi puts no login into the pods' spec; if "+listener+" has authentication, name a KafkaUser with SCRAM that may describe the cluster and all topics",
			`{username: ${KAFKA_USER:?}, secretRef: {name: ${KAFKA_USER:?}}}`)
	}
	isPlain := slices.Contains(a.access.Ports, named["tcp-clients"]) // Strimzi's name for the listener plain
	if a.given.TLS == nil && !isPlain {
		a.needsConnection("if "+listener+" has TLS, name the cluster's CA", givesCAOf(m.Spec.Template.Labels["strimzi.io/cluster"], "-cluster-ca-cert"))
	}
}

// operatorFailsOver reports whether Dragonfly's operator runs the pods. The bundle redis_replication goes by the same label.
func (g *group) operatorFailsOver() bool {
	return g.runBy() != "" && g.members[0].Spec.Template.Labels["app.kubernetes.io/part-of"] == "dragonfly"
}

// noteOnDelete is for charts such as Vault's, which leave it to a person to delete the outdated pods.
func (a *advisor) noteOnDelete(m *member) {
	byHand := !m.ofPods() && m.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType && a.runBy() == ""
	if !byHand || m.replicas() < 2 {
		return
	}
	targeting := a.selecting(m)
	if targeting != nil && m.Labels[v1alpha1.LabelPolicy] == "" && targeting.Spec.Holds.Has(v1alpha1.HeldDeletes) {
		return
	}
	const rolling = `{"spec":{"updateStrategy":{"type":"RollingUpdate","rollingUpdate":{"partition":0}}}}`
	a.add(ToDo{
		Text: m.Name + " has the updateStrategy OnDelete, so whoever deletes its pods rolls it, and no policy is asked; " +
			"once it is guarded, switch to RollingUpdate, also in its chart's values. Outdated pods then restart",
		Command: a.kubectl("patch", "statefulset", m.Name, "--type=merge", "-p", rolling),
	})
}
