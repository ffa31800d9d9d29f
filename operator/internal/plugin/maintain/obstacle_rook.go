package maintain

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/pdb"
)

// Rook's PDB lets one OSD be down. Once one is, Rook lets all OSDs of that failure domain go, which is at least a host. It then blocks the other
// domains until Ceph has recovered. The rules of this file follow Rook's pkg/operator/ceph/disruption/clusterdisruption.

// cephStatusMaxAge is a few times the minute after which Rook's operator writes Ceph's status again.
const cephStatusMaxAge = 5 * time.Minute

// rookIsSilent is the doubt about a CephCluster whose status is overdue.
const rookIsSilent = "its operator has not reported Ceph's health in the last five minutes. Check that the operator runs."

var rookAPI = schema.GroupVersion{Group: "ceph.rook.io", Version: "v1"}

// cephCluster has the fields of a CephCluster that decide whether Rook replaces its PDB.
type cephCluster struct {
	Spec struct {
		DisruptionManagement struct {
			ManagesPDBs    bool   `json:"managePodBudgets"`
			PGHealthyRegex string `json:"pgHealthyRegex"`
		} `json:"disruptionManagement"`
		Mon struct {
			Count int `json:"count"`
		} `json:"mon"`
		HealthCheck struct {
			DaemonHealth struct {
				Status struct {
					Disabled bool            `json:"disabled"`
					Interval metav1.Duration `json:"interval"`
				} `json:"status"`
			} `json:"daemonHealth"`
		} `json:"healthCheck"`
	} `json:"spec"`
	Status struct {
		Ceph struct {
			Health      string      `json:"health"`
			LastChecked metav1.Time `json:"lastChecked"`
		} `json:"ceph"`
	} `json:"status"`
}

func isPDBOfOSDs(b *policyv1.PodDisruptionBudget) bool {
	owner := metav1.GetControllerOfNoCopy(b)
	return b.Name == "rook-ceph-osd" && owner != nil && owner.APIVersion == rookAPI.String() && owner.Kind == "CephCluster"
}

// readRook fills rookDoubts. It makes no request in a cluster without Rook.
func (c *clusterState) readRook(ctx context.Context, reader client.Reader) error {
	objects := newObjectCache(reader, false)
	c.rookDoubts = map[string]string{}
	for i := range c.pdbs {
		if b := &c.pdbs[i]; isPDBOfOSDs(b) {
			c.rookDoubts[b.Namespace] = doubtAboutRook(ctx, objects, b, c.Now)
		}
	}
	return objects.err
}

// doubtAboutRook returns why Rook may not replace the PDB, with the fix. It returns "" if Rook's own objects show that it will.
func doubtAboutRook(ctx context.Context, objects *objectCache, b *policyv1.PodDisruptionBudget, now time.Time) string {
	read := func(kind string) (*objectList, bool) {
		empty := &unstructured.UnstructuredList{}
		empty.SetGroupVersionKind(rookAPI.WithKind(kind + "List"))
		return objects.need(ctx, kind+"s", empty, b.Namespace)
	}
	list, isKnown := read("CephCluster")
	if !isKnown {
		return "you may not list CephClusters. " + askForRoles
	}
	object, exists := list.byName[client.ObjectKey{Namespace: b.Namespace, Name: metav1.GetControllerOfNoCopy(b).Name}].(*unstructured.Unstructured)
	var cluster cephCluster
	if !exists || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &cluster) != nil {
		return "its CephCluster is gone, or has fields that Assent cannot read. Check that object."
	}
	hasPoolOf := func(kind string) bool {
		pools, _ := read(kind)
		return len(pools.byName) > 0
	}
	isOld := now.Sub(cluster.Status.Ceph.LastChecked.Time) > cephStatusMaxAge
	reports := cluster.Spec.HealthCheck.DaemonHealth.Status
	switch {
	case !cluster.Spec.DisruptionManagement.ManagesPDBs:
		return "managePodBudgets is off. Set spec.disruptionManagement.managePodBudgets."
	case isOld && (reports.Disabled || reports.Interval.Duration > time.Minute):
		return "its healthCheck reports Ceph's health rarely or never. See: ceph status"
	case isOld:
		return rookIsSilent
	case cluster.Status.Ceph.Health != "HEALTH_OK":
		return "Ceph's health is not HEALTH_OK, and Rook waits for clean placement groups after each node. See: ceph status"
	case cluster.Spec.DisruptionManagement.PGHealthyRegex != "":
		return "it has a pgHealthyRegex of its own. Check that your placement groups match it."
	case cluster.Spec.Mon.Count < 3:
		return "it has to ask Ceph, which may not answer during a drain with fewer than three monitors. Raise spec.mon.count."
	case !slices.ContainsFunc([]string{"CephBlockPool", "CephFilesystem", "CephObjectStore"}, hasPoolOf):
		return "it does that only beside a CephBlockPool, CephFilesystem or CephObjectStore, and none is seen. Check that one exists."
	}
	return ""
}

// rookFinding returns a note if Rook ends the hold, a blocking finding if its operator is gone, and else an unknown one.
// It returns nil for any other PDB.
func (h *pdbHold) rookFinding() *finding {
	t := h.rehearsals[0]
	doubt, isRead := t.rookDoubts[h.pdb.Namespace]
	hasOtherPDB := func(r *resident) bool { return len(t.pdbsOf(r)) > 1 }
	if !isRead || !isPDBOfOSDs(h.pdb) || slices.ContainsFunc(h.pods, hasOtherPDB) {
		return nil
	}
	lacksOperator := func(t *rehearsal) bool {
		return !slices.ContainsFunc(t.operatorPods(rookOperator, h.pdb.Namespace), t.isHealthy)
	}
	switch {
	case doubt != "":
	case pdb.AllowsNow(t.countedPDB(h.pdb)) == 0:
		doubt = "an OSD is down already. Repair that one."
	case slices.ContainsFunc(h.rehearsals, lacksOperator):
		doubt = "its operator may have no Ready pod during the drain. Make room for that pod on another node."
	case t.replaces:
		doubt = "the OSDs of a replaced node do not come back, and Rook waits for clean placement groups after each node. Check that Ceph can do without them."
	}
	f := noteFinding("On node %s, PDB %s holds %s at first. Rook replaces it once the first OSD is down.", t.node, nameOf(h.pdb), listPods(h.pods))
	if doubt != "" {
		f = unknownFinding("PDB %s holds %s on node %s until Rook replaces it. Rook may not, because %s", nameOf(h.pdb), listPods(h.pods), t.node, doubt)
	}
	isOperator := func(pod corev1.Pod) bool { return pod.Labels[rookOperator.labels[0]] == rookOperator.value }
	if doubt == rookIsSilent && !slices.ContainsFunc(t.podsIn[h.pdb.Namespace], isOperator) { // an operator in another namespace would report
		f = blockingFinding("PDB %s holds %s on node %s until Rook replaces it. Rook's operator has no pod there, and no longer reports Ceph's health. Start the operator.",
			nameOf(h.pdb), listPods(h.pods), t.node)
	}
	f.Owners = []string{ownerName("CephCluster", h.pdb.Namespace, metav1.GetControllerOfNoCopy(h.pdb).Name)}
	return &f
}
