package surge

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// ClusterKind is the resource of CloudNativePG that describes a database.
var ClusterKind = schema.GroupVersionKind{Group: "postgresql.cnpg.io", Version: "v1", Kind: "Cluster"}

const (
	// FieldManager is the name under which the API server notes Assent's writes of spec.instances.
	FieldManager = "assent-surge"
	// LabelCluster and labelInstance are on the Pods, PVCs and Jobs of an instance. Its Pod and its first PVC have the instance's name.
	LabelCluster  = "cnpg.io/cluster"
	labelInstance = "cnpg.io/instanceName"
	labelRole     = "cnpg.io/instanceRole"
)

// Cluster has the fields of CloudNativePG's Cluster that the planner reads.
type Cluster struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              ClusterSpec   `json:"spec"`
	Status            ClusterStatus `json:"status"`
}

// ClusterSpec is part of a Cluster.
type ClusterSpec struct {
	Instances int32 `json:"instances"`
	// Replica is nil unless the Cluster follows another one, or may do so.
	Replica *ReplicaSpec `json:"replica"`
}

// ReplicaSpec is part of a Cluster.
type ReplicaSpec struct {
	Enabled *bool `json:"enabled"`
}

// ClusterStatus is part of a Cluster.
type ClusterStatus struct {
	CurrentPrimary string `json:"currentPrimary"`
	TargetPrimary  string `json:"targetPrimary"`
	// PromotedAt changes with each switchover and failover.
	PromotedAt string                   `json:"currentPrimaryTimestamp"`
	Reported   map[string]InstanceState `json:"instancesReportedState"`
}

// InstanceState is what an instance has last told CloudNativePG.
type InstanceState struct {
	IsPrimary bool  `json:"isPrimary"`
	Timeline  int64 `json:"timeLineID"`
}

func (c *Cluster) mayBeReplica() bool {
	r := c.Spec.Replica
	return r != nil && (r.Enabled == nil || *r.Enabled)
}

// managersOfCount returns who has set spec.instances to its present value. A change of a field takes it from all other managers, and
// a server-side apply of the same value shares it (Kubernetes, "Server-Side Apply").
func (c *Cluster) managersOfCount() (managers []string) {
	for _, entry := range c.ManagedFields {
		var fields struct {
			Spec map[string]any `json:"f:spec"`
		}
		if entry.FieldsV1 == nil || json.Unmarshal([]byte(entry.FieldsV1.GetRawString()), &fields) != nil {
			continue
		}
		if _, manages := fields.Spec["f:instances"]; manages {
			managers = append(managers, entry.Manager)
		}
	}
	return managers
}

// hasRejoined reports whether the instance follows the primary's timeline. It then has no write that the primary lacks.
func (c *Cluster) hasRejoined(instance string) bool {
	primary := c.Status.Reported[c.Status.CurrentPrimary]
	replica := c.Status.Reported[instance]
	return primary.IsPrimary && !replica.IsPrimary && replica.Timeline > 0 && replica.Timeline == primary.Timeline
}
