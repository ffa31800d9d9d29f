package pdb

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Operator is what Assent knows about the PDBs of a database's operator.
type Operator struct {
	Name string
	// Groups and Kind are those of the resource that describes a database. Resource is its name for kubectl.
	Groups         []string
	Kind, Resource string
	// ClusterLabel has that resource's name on its pods, and PodLabels are on all of them.
	ClusterLabel string
	PodLabels    map[string]string
	// PDBNames are the formats of its PDBs' names, from the resource's name. They identify a PDB whose owners do not.
	PDBNames []string
	// KeepsEdits is true if it creates a PDB once, and never updates it.
	KeepsEdits bool
	// OnCordon is nil if it does nothing about a cordon.
	OnCordon *Switchover
	// Surges is true if Assent can give a single instance a second one for a drain.
	Surges bool
	// Off is the setting that ends the PDB's veto.
	Off Setting
}

// Switchover is what an operator does when the node of a primary is cordoned.
type Switchover struct {
	// RoleLabels have a pod's role, and Primary are their values on the primary.
	RoleLabels, Primary []string
	// InstanceLabels identify a pod that is or creates an instance, and has no role yet.
	InstanceLabels []string
	// AwaitsAllInstances is true if it does not switch over while a running instance is not Ready.
	AwaitsAllInstances bool
	// ActsOnce is true if it acts only when the node becomes unschedulable. It then picks one replica, and first recreates that pod
	// if its node is unschedulable too.
	ActsOnce bool
	// DeletesOnlyInstance is true if it deletes a primary that has no replica.
	DeletesOnlyInstance bool
}

// Setting is a change of the operator's resource, or of the operator.
type Setting struct {
	// Words name it. They are empty if the operator has none.
	Words string
	// OfOperator is true if it is in the operator's configuration, and so changes all databases.
	OfOperator bool
	// Patch makes the change, and PatchType is its value for kubectl patch --type. They are empty where no single patch fits every resource.
	Patch, PatchType string
	// RemovesPDB is false if a PDB remains, and only allows more.
	RemovesPDB bool
	// Price is what the database loses by it, unless a policy holds its drains.
	Price string
}

const (
	roleReplica = "replica"

	priceOfNoPDB  = "drains may take all its pods at once"
	priceOfOnePod = "a drain may take one Ready pod at a time, even if that one is needed"
)

// pkg/specs/poddisruptionbudget.go, and setPrimaryOnSchedulableNode in internal/controller/replicas.go. It takes the taints of Karpenter
// and cluster-autoscaler for a cordon.
var cloudNativePG = &Operator{
	Name: "CloudNativePG", Groups: []string{"postgresql.cnpg.io"}, Kind: "Cluster", Resource: "clusters.postgresql.cnpg.io",
	ClusterLabel: "cnpg.io/cluster", PDBNames: []string{"%s", "%s-primary"}, Surges: true,
	OnCordon: &Switchover{
		RoleLabels: []string{"cnpg.io/instanceRole", "role"}, Primary: []string{"primary"},
		InstanceLabels: []string{"cnpg.io/instanceName"}, AwaitsAllInstances: true,
	},
	Off: Setting{
		Words: "spec.enablePDB: false", Patch: `{"spec":{"enablePDB":false}}`, PatchType: "merge", RemovesPDB: true,
		Price: "a drain may evict the primary, and a single instance is down until its pod is back",
	},
}

// generatePrimaryPodDisruptionBudget in pkg/cluster/k8sres.go, and MigrateMasterPod in pkg/cluster/pod.go. Its PDBs have no owner by
// default. It acts on spec.unschedulable alone, and not while the node still has its node_readiness_label.
var zalando = &Operator{
	Name: "Zalando's operator", Groups: []string{"acid.zalan.do"}, Kind: "postgresql", Resource: "postgresqls.acid.zalan.do",
	ClusterLabel: "cluster-name", PodLabels: map[string]string{"application": "spilo"},
	PDBNames: []string{"postgres-%s-pdb", "postgres-%s-critical-op-pdb"},
	OnCordon: &Switchover{
		RoleLabels: []string{"spilo-role"}, Primary: []string{"master", "primary"},
		InstanceLabels: []string{"statefulset.kubernetes.io/pod-name"}, ActsOnce: true, DeletesOnlyInstance: true,
	},
	Off: Setting{Words: "enable_pod_disruption_budget: false", OfOperator: true, Price: "a drain may evict the primary of each of its clusters"},
}

// pkg/controller/elasticsearch/pdb. A merge patch could not empty the field.
var eck = &Operator{
	Name: "ECK", Groups: []string{"elasticsearch.k8s.elastic.co"}, Kind: "Elasticsearch", Resource: "elasticsearches.elasticsearch.k8s.elastic.co",
	ClusterLabel: "elasticsearch.k8s.elastic.co/cluster-name", PDBNames: []string{"%s-es-default"},
	Off: Setting{
		Words: "spec.podDisruptionBudget: {}", Patch: `[{"op":"add","path":"/spec/podDisruptionBudget","value":{}}]`, PatchType: "json", RemovesPDB: true,
		Price: "drains no longer wait for a green cluster, and the cluster is down while an only master moves",
	},
}

// PodDisruptionBudgetUtils in cluster-operator. Only STRIMZI_POD_DISRUPTION_BUDGET_GENERATION, for all clusters, leaves no PDB.
var strimzi = &Operator{
	Name: "Strimzi", Groups: []string{"kafka.strimzi.io", "core.strimzi.io"}, Kind: "Kafka", Resource: "kafkas.kafka.strimzi.io",
	ClusterLabel: "strimzi.io/cluster", PDBNames: []string{"%s-kafka"},
	Off: Setting{
		Words: "spec.kafka.template.podDisruptionBudget.maxUnavailable: 1",
		Patch: `{"spec":{"kafka":{"template":{"podDisruptionBudget":{"maxUnavailable":1}}}}}`, PatchType: "merge",
		Price: "a drain may take a broker while a partition lacks in-sync replicas",
	},
}

// operators has each operator whose source was read. The comments name where it creates its PDBs.
// Only the first two read whether a node is schedulable.
var operators = []*Operator{
	cloudNativePG, zalando, eck, strimzi,
	{ // reconcileInstanceSetPodDisruptionBudget
		Name: "Crunchy's operator", Groups: []string{"postgres-operator.crunchydata.com"}, Kind: "PostgresCluster",
		Off: Setting{Words: "minAvailable: 0 for each of spec.instances", RemovesPDB: true, Price: priceOfNoPDB},
	},
	{ // reconcilePDB, which makes the StatefulSet the owner
		Name: "Percona's operator", Kind: "PerconaXtraDBCluster",
		ClusterLabel: "app.kubernetes.io/instance", PodLabels: map[string]string{"app.kubernetes.io/managed-by": "percona-xtradb-cluster-operator"},
		Off: Setting{Words: "podDisruptionBudget.maxUnavailable: 1 for that component", Price: priceOfOnePod},
	},
	{ // reconcilePDB, likewise
		Name: "Percona's operator", Kind: "PerconaServerMongoDB",
		ClusterLabel: "app.kubernetes.io/instance", PodLabels: map[string]string{"app.kubernetes.io/managed-by": "percona-server-mongodb-operator"},
		Off: Setting{Words: "podDisruptionBudget.maxUnavailable: 1 for that component", Price: priceOfOnePod},
	},
	{ // reconcilePodDisruptionBudget
		Name: "mariadb-operator", Groups: []string{"k8s.mariadb.com"}, Kind: "MariaDB", KeepsEdits: true,
	},
	{ // handlePDB
		Name: "OpenSearch's operator", Groups: []string{"opensearch.org", "opensearch.opster.io"}, Kind: "OpenSearchCluster",
		Off: Setting{Words: "pdb.enable: false for each of spec.nodePools", RemovesPDB: true, Price: priceOfNoPDB},
	},
	{ // internal/resources/resources.go
		Name: "Dragonfly's operator", Groups: []string{"dragonflydb.io"}, Kind: "Dragonfly", Resource: "dragonflies.dragonflydb.io",
		Off: Setting{
			Words: "spec.pdb.maxUnavailable: 1", Patch: `{"spec":{"pdb":{"maxUnavailable":1,"minAvailable":null}}}`, PatchType: "merge", Price: priceOfOnePod,
		},
	},
	{ // CreatePodDisruptionBudget
		Name: "Altinity's operator", Groups: []string{"clickhouse.altinity.com"}, Kind: "ClickHouseInstallation",
		Off: Setting{Words: "pdbMaxUnavailable: 1 for each of spec.configuration.clusters", Price: priceOfOnePod},
	},
	{ // CheckDcPodDisruptionBudget
		Name: "cass-operator", Groups: []string{"cassandra.datastax.com"}, Kind: "CassandraDatacenter", Resource: "cassandradatacenters.cassandra.datastax.com",
		Off: Setting{
			Words: "the annotation cassandra.datastax.com/disable-pdb-creation",
			Patch: `{"metadata":{"annotations":{"cassandra.datastax.com/disable-pdb-creation":"true"}}}`, PatchType: "merge", RemovesPDB: true, Price: priceOfNoPDB,
		},
	},
	{ // MakePodDisruptionBudget, which always allows one pod
		Name: "Scylla's operator", Groups: []string{"scylla.scylladb.com"}, Kind: "ScyllaDBDatacenter",
	},
}

// owns reports whether the labels are those of one of the operator's databases.
func (o *Operator) owns(labels map[string]string) bool {
	for key, value := range o.PodLabels {
		if labels[key] != value {
			return false
		}
	}
	return o.ClusterLabel != "" && labels[o.ClusterLabel] != ""
}

// moverOf returns the operator that acts when the pod's node is cordoned. It returns nil unless the pod is the primary of such an operator.
func moverOf(pod *corev1.Pod) *Operator {
	for _, o := range operators {
		if o.OnCordon != nil && o.owns(pod.Labels) && slices.Contains(o.OnCordon.Primary, pod.Labels[o.OnCordon.RoleLabels[0]]) {
			return o
		}
	}
	return nil
}

// MovesOnCordon reports whether a cordon of the pod's node makes its operator switch over, or delete the pod. That needs no PDB.
func MovesOnCordon(pod *corev1.Pod) bool { return moverOf(pod) != nil }

// CanSurge reports whether Assent can give the primary a second instance for a drain.
func CanSurge(primary *corev1.Pod) bool {
	mover := moverOf(primary)
	return mover != nil && mover.Surges
}

// isInstance reports whether a pod with the cluster's label is an instance, and not a pooler or a backup.
func (s *Switchover) isInstance(pod *corev1.Pod) bool {
	hasLabel := func(key string) bool { return pod.Labels[key] != "" }
	return hasLabel(s.RoleLabels[0]) || slices.ContainsFunc(s.InstanceLabels, hasLabel)
}
