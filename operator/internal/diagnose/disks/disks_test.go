package disks

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/copies/copiestest"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

func inShop(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }

func affinityTo(labels map[string]string) *corev1.VolumeNodeAffinity {
	var term corev1.NodeSelectorTerm
	for key, value := range labels {
		term.MatchExpressions = append(term.MatchExpressions, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}})
	}
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}}
}

// guardedPair has db-0 on n0 with the local PVC data-db-0, and db-1 on n1. Each node is the only one in its zone.
func guardedPair() *Cluster {
	templates := []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
	set := v1alpha1.LiStatefulSet{ObjectMeta: inShop("db")}
	set.Spec.Guards = &v1alpha1.Guards{Kind: "StatefulSet"}
	set.Spec.VolumeClaimTemplates = templates
	c := &Cluster{Sets: []v1alpha1.LiStatefulSet{set}}
	for i, node := range []string{"n0", "n1"} {
		c.Nodes = append(c.Nodes, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node, Labels: map[string]string{
			corev1.LabelHostname: node, "topology.gke.io/zone": "zone-" + node, "example.com/nodeid": "id-" + node, "disk-type": "ssd",
			"example.com/slot": "slot-" + node,
		}}})
		c.StatefulPods = append(c.StatefulPods, v1alpha1.StatefulPod{
			ObjectMeta: inShop(v1alpha1.PodName("db", int32(i), 0)),
			Spec:       v1alpha1.StatefulPodSpec{Set: "db", Application: "db", Index: int32(i), Guarded: true, Claims: templates},
			Status:     v1alpha1.StatefulPodStatus{Node: node, NodeLocal: true, Available: true, EverAvailable: true},
		})
	}
	source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-db-0"}}
	c.Pods = []corev1.Pod{{
		ObjectMeta: inShop("db-0"),
		Spec:       corev1.PodSpec{NodeName: "n0", Volumes: []corev1.Volume{{VolumeSource: source}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}}
	other := c.Pods[0].DeepCopy()
	other.Name = "db-1"
	other.Spec.NodeName = "n1"
	other.Spec.Volumes[0].PersistentVolumeClaim.ClaimName = "data-db-1"
	c.Pods = append(c.Pods, *other)
	c.Volumes = []corev1.PersistentVolume{{
		Spec: corev1.PersistentVolumeSpec{
			ClaimRef:     &corev1.ObjectReference{Namespace: "shop", Name: "data-db-0"},
			NodeAffinity: affinityTo(map[string]string{corev1.LabelHostname: "n0"}),
		},
		Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound},
	}}
	copiestest.Replicas(c.members())
	return c
}

func stopped(c *Cluster)        { c.Pods = c.Pods[1:] }
func alone(c *Cluster)          { c.StatefulPods = c.StatefulPods[:1] }
func otherDown(c *Cluster)      { c.StatefulPods[1].Status.Available = false }
func otherLeaves(c *Cluster)    { c.StatefulPods[1].Spec.Grant = &v1alpha1.Grant{Decision: "d2"} }
func noMembers(c *Cluster)      { c.StatefulPods = nil }
func noSet(c *Cluster)          { c.Sets = nil }
func removesFirst(c *Cluster)   { c.Sets[0].Spec.Identity = v1alpha1.IdentityIndex }
func neverAvailable(c *Cluster) { c.StatefulPods[0].Status.EverAvailable = false }
func wasBack(c *Cluster)        { c.StatefulPods[0].Status.Finished = "d1" }
func forced(c *Cluster)         { c.StatefulPods[0].Spec.Grant.Decision = "override/1" }
func observed(c *Cluster)       { c.Sets[0].Spec.Guards.Hold = v1alpha1.HoldNone }

// unproven leaves db-0 without a record, as under a policy that sees no members.
func unproven(c *Cluster) { c.StatefulPods[0].Annotations = nil }

func otherOnNode(c *Cluster) {
	c.Pods[len(c.Pods)-1].Spec.NodeName = "n0"
	c.StatefulPods[1].Status.Node = "n0"
}

func otherApplication(c *Cluster) {
	c.StatefulPods[1].Spec.Application = "cache"
	copiestest.Replicas(c.members())
}

// otherIsNew gives db-1 other volumes than the proof names.
func otherIsNew(c *Cluster) {
	record := copies.RecordOf(&c.StatefulPods[1])
	record.Volumes.PVCs["data-db-1"] = "empty"
	record.Store(&c.StatefulPods[1].ObjectMeta)
}

// provenOnPVC gives the PVC of db-0 the proof of its pod.
func provenOnPVC(c *Cluster) {
	labeledPVC(c)
	c.PVCs[0].UID = "data-db-0"
	record := copies.RecordOf(&c.StatefulPods[0])
	record.Stop()
	record.ForPVC().Store(&c.PVCs[0].ObjectMeta)
}

func swapped(c *Cluster)  { c.StatefulPods[0].Name = "db-0-i1" }
func scaledIn(c *Cluster) { c.StatefulPods = c.StatefulPods[1:] }

func swappable(c *Cluster) {
	c.Sets[0].Spec.Guards = nil
	for i := range c.StatefulPods {
		c.StatefulPods[i].Spec.Guarded = false
	}
}

func otherNodeIsGone(c *Cluster) {
	c.Nodes[1].Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService}}
}

func otherPVCIsDeleted(c *Cluster) {
	deletedPVC(c)
	c.PVCs[0].Name = "data-db-1"
}

func seesMembers(c *Cluster) {
	c.Sets[0].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: metav1.ConditionTrue}}
}

func suspended(c *Cluster) {
	c.Sets[0].Spec.Guards.SuspendedSince = new(metav1.Unix(1000, 0))
	c.StatefulPods = nil
	for i := range c.Pods {
		c.Pods[i].Labels = map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelApplication: "db"}
	}
}

func otherPodIsGone(c *Cluster) { c.Pods = c.Pods[:len(c.Pods)-1] }

func otherNodeIsRetired(c *Cluster) {
	c.Nodes[1].Annotations = map[string]string{v1alpha1.AnnotationMaintenance: "permanent"}
}

func wasHeld(c *Cluster) {
	c.Nodes[0].Annotations = map[string]string{
		v1alpha1.AnnotationMaintenance: "permanent", v1alpha1.AnnotationMaintenanceStatus: `{"state": "Waiting", "mode": "permanent", "disks": ["shop/data-db-0"]}`,
	}
}

func renewed(c *Cluster) { c.Nodes[0].Annotations[v1alpha1.AnnotationMaintenanceID] = "2" }

func deletedPVC(c *Cluster) {
	c.PVCs = []corev1.PersistentVolumeClaim{{ObjectMeta: inShop("data-db-0")}}
	c.PVCs[0].DeletionTimestamp = new(metav1.Unix(1000, 0))
}

func ownedByPod(c *Cluster) {
	c.PVCs = []corev1.PersistentVolumeClaim{{ObjectMeta: inShop("data-db-0")}}
	c.PVCs[0].OwnerReferences = []metav1.OwnerReference{{Kind: "Pod"}}
}

func approved(c *Cluster) {
	c.StatefulPods[0].Spec.Grant = &v1alpha1.Grant{Decision: "d1", LosesDisksOn: "n0"}
}

func consent(c *Cluster) {
	c.Sets[0].Spec.Disruption = &v1alpha1.Disruption{LostDisk: v1alpha1.LostDiskRebuild}
}

func rebuilding(c *Cluster) {
	c.StatefulPods[0].Spec.Rebuild = &v1alpha1.Rebuild{ID: "r1", Started: true}
	c.StatefulPods[0].Status.Rebuild = &v1alpha1.RebuildStatus{ID: "r1", Phase: v1alpha1.RebuildCatchingUp, OldVolumes: []v1alpha1.OldVolume{{Volume: "old"}}}
}

func oldVolume(c *Cluster) { c.Volumes[0].Name = "old" }

func canceled(c *Cluster) {
	c.StatefulPods[0].Spec.Rebuild = &v1alpha1.Rebuild{ID: "r1", Request: "r1", Node: "n0", Canceled: true}
	c.StatefulPods[0].Status.Rebuild = &v1alpha1.RebuildStatus{ID: "r1", Phase: v1alpha1.RebuildCanceled}
	c.StatefulPods[0].Spec.Grant = &v1alpha1.Grant{Decision: "d1", Rebuild: "r1"}
	c.StatefulPods[0].Status.Available = false
}

func released(c *Cluster) {
	c.Volumes[0].Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
	c.Volumes[0].Status.Phase = corev1.VolumeReleased
}

func outOfService(c *Cluster) {
	c.Nodes[0].Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService}}
}

func labeledPVC(c *Cluster) {
	c.PVCs = []corev1.PersistentVolumeClaim{{ObjectMeta: inShop("data-db-0")}}
	c.PVCs[0].Labels = map[string]string{v1alpha1.LabelSet: "db"}
}

func namedByPodTemplate(c *Cluster) {
	c.Sets[0].Spec.VolumeClaimTemplates = nil
	c.Sets[0].Spec.Template.Raw = []byte(`{"spec": {"volumes": [{"persistentVolumeClaim": {"claimName": "data-db-0"}}]}}`)
	c.StatefulPods[0].Spec.Claims = nil
}

func ephemeral(c *Cluster) {
	c.Pods[0].Spec.Volumes = []corev1.Volume{{Name: "tmp", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}
	c.Volumes[0].Spec.ClaimRef.Name = "db-0-tmp"
}

func orphaned(c *Cluster) {
	c.Pods[0].Labels = map[string]string{appsv1.StatefulSetPodNameLabel: "db-0"}
}

func adopted(c *Cluster) { c.Pods[0].OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet"}} }

func TestRefusalOfRebuild(t *testing.T) {
	for want, change := range map[string]func(*Cluster){
		"keepTemplates names its template": func(c *Cluster) { c.Sets[0].Spec.Disruption.KeepTemplates = "data" },
		"PVC data-db-0 has 100Gi": func(c *Cluster) {
			labeledPVC(c)
			c.PVCs[0].Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("100Gi")}
		},
		"no free PV": func(c *Cluster) {
			c.StatefulPods[0].Spec.Rebuild = &v1alpha1.Rebuild{ID: "r1"}
			c.StatefulPods[0].Status.Rebuild = &v1alpha1.RebuildStatus{ID: "r1", Phase: v1alpha1.RebuildPreparing, Problem: "no free PV"}
		},
	} {
		t.Run(want, func(t *testing.T) {
			c := guardedPair()
			stopped(c)
			consent(c)
			require.Empty(t, On(&c.Nodes[0], *c)[0].Refusal)
			change(c)
			hold := Report(On(&c.Nodes[0], *c)).Holds[0]
			require.Equal(t, "rebuild.refused", hold.Code)
			require.Contains(t, hold.Message, want)
		})
	}
}

func TestOn(t *testing.T) {
	type changes []func(*Cluster)
	for name, c := range map[string]struct {
		changes changes
		loss    Loss
		holds   bool
	}{
		"running":                                  {nil, NeedsApproval, true},
		"stopped":                                  {changes{stopped}, Unapproved, true},
		"stopped, and then retired":                {changes{stopped, wasHeld}, Approved, false},
		"stopped and retired without a proof":      {changes{stopped, wasHeld, unproven}, OnlyMember, true},
		"stopped and retired, the other is down":   {changes{stopped, wasHeld, otherDown}, OthersDown, true},
		"retired after a canceled rebuild":         {changes{stopped, wasHeld, canceled}, Unapproved, true},
		"stopped only pod":                         {changes{stopped, alone}, OnlyMember, true},
		"beside another application":               {changes{otherApplication}, OnlyMember, true},
		"approved":                                 {changes{stopped, approved}, Approved, false},
		"approved before its last start":           {changes{stopped, approved, wasBack}, Unapproved, true},
		"approved, and the other is down":          {changes{stopped, approved, otherDown}, OthersDown, true},
		"approved, and the other leaves":           {changes{stopped, approved, otherLeaves}, OthersDown, true},
		"approved, and both share the node":        {changes{stopped, approved, otherOnNode}, OthersDown, true},
		"forced only pod":                          {changes{stopped, approved, forced, alone, consent}, Approved, false},
		"node out of service":                      {changes{stopped, outOfService}, Approved, false},
		"only pod on a node out of service":        {changes{stopped, outOfService, alone}, OnlyMember, true},
		"running with consent":                     {changes{consent, otherOnNode}, RebuildsFirst, true},
		"stopped with consent":                     {changes{stopped, consent}, RebuildsFirst, true},
		"only pod with consent":                    {changes{consent, alone}, OnlyMember, true},
		"canceled rebuild":                         {changes{stopped, consent, canceled}, Unapproved, true},
		"old PV during a rebuild":                  {changes{stopped, released, rebuilding, oldVolume}, RebuildsFirst, true},
		"PV of an earlier rebuild":                 {changes{stopped, released, rebuilding}, Released, false},
		"retained PV":                              {changes{stopped, released}, Released, false},
		"set at zero":                              {changes{stopped, noMembers}, Unused, true},
		"set at zero that names its PVC":           {changes{namedByPodTemplate, stopped, noMembers}, Unused, true},
		"deleted set":                              {changes{stopped, noMembers, noSet, labeledPVC}, Unused, true},
		"observed set":                             {changes{observed}, Unapproved, true},
		"unguarded pod":                            {changes{noMembers, noSet}, Unapproved, true},
		"orphaned pod":                             {changes{noMembers, noSet, orphaned}, Unapproved, true},
		"pod of an unguarded StatefulSet":          {changes{noMembers, noSet, orphaned, adopted}, Unapproved, true},
		"the other has returned on new volumes":    {changes{stopped, consent, otherIsNew}, OnlyMember, true},
		"unguarded PVC that goes with its Pod":     {changes{stopped, noMembers, noSet, ownedByPod}, Unused, false},
		"unguarded PVC":                            {changes{stopped, noMembers, noSet}, Unused, true},
		"ephemeral volume":                         {changes{ephemeral}, Ephemeral, false},
		"swap of a stopped pod":                    {changes{swappable, stopped}, SwapsFirst, true},
		"swap of a running only pod":               {changes{swappable, alone, seesMembers}, SwapsFirst, true},
		"swap that nothing could prove":            {changes{swappable, alone}, OnlyMember, true},
		"left by a swap, and all are down":         {changes{swappable, stopped, provenOnPVC, swapped, otherDown}, OthersDown, true},
		"beside a pod that is only up":             {changes{unproven}, OnlyMember, true},
		"approved without a proof":                 {changes{stopped, approved, unproven}, OnlyMember, true},
		"approved, and the other's PVC is deleted": {changes{stopped, approved, otherPVCIsDeleted}, OnlyMember, true},
		"scaled in":                                {changes{stopped, provenOnPVC, scaledIn}, Superseded, false},
		"scaled in, and its copy is replaced":      {changes{stopped, provenOnPVC, otherIsNew, scaledIn}, Unused, true},
		"approved, and the other's node is lost":   {changes{stopped, approved, otherNodeIsGone}, OnlyMember, true},
		"suspended beside another pod":             {changes{suspended}, HeldBefore, true},
		"suspended only pod":                       {changes{suspended, otherPodIsGone}, HeldBefore, true},
		"suspended on two retired nodes":           {changes{suspended, otherNodeIsRetired}, HeldBefore, true},
		"held, and then suspended":                 {changes{wasHeld, suspended}, HeldBefore, true},
		"held, suspended and renewed":              {changes{wasHeld, suspended, otherPodIsGone, renewed}, Unapproved, false},
		"held, and then observed":                  {changes{wasHeld, observed}, HeldBefore, true},
		"held, and then unguarded":                 {changes{wasHeld, noMembers, noSet}, HeldBefore, true},
		"held, unguarded and renewed":              {changes{wasHeld, noMembers, noSet, renewed}, Unapproved, false},
		"held, unguarded and given up":             {changes{wasHeld, noMembers, noSet, deletedPVC}, Unapproved, false},
		"renewed while it is guarded":              {changes{wasHeld, alone, renewed}, OnlyMember, true},
		"swap of a stopped only pod":               {changes{swappable, alone, stopped}, OnlyMember, true},
		"swap that removes the only pod first":     {changes{swappable, alone, removesFirst}, OnlyMember, true},
		"PVC that no swap replaces":                {changes{swappable, namedByPodTemplate}, Unapproved, true},
		"left by a swap":                           {changes{swappable, stopped, provenOnPVC, swapped}, Superseded, false},
		"left by a swap without a proof":           {changes{swappable, stopped, swapped}, OnlyMember, true},
		"successor that was never available":       {changes{swappable, stopped, swapped, neverAvailable}, Unused, true},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := guardedPair()
			for _, change := range c.changes {
				change(cluster)
			}
			found := On(&cluster.Nodes[0], *cluster)
			require.Len(t, found, 1)
			require.Equal(t, c.loss, found[0].Loss)
			require.Equal(t, c.holds, len(Report(found).Holds) > 0)
			require.Empty(t, On(&cluster.Nodes[1], *cluster))
		})
	}
}

func TestLocalVolumes(t *testing.T) {
	cloud := corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "pd.csi.storage.gke.io"}}
	unknown := corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disks.example.com"}}
	for name, c := range map[string]struct {
		source corev1.PersistentVolumeSource
		labels map[string]string
		disks  int
	}{
		"a cloud's disk":               {cloud, nil, 0},
		"a zone with one node":         {cloud, map[string]string{"topology.gke.io/zone": "zone-n0"}, 0},
		"a zone and a disk type":       {cloud, map[string]string{"topology.gke.io/zone": "zone-n0", "disk-type": "ssd"}, 0},
		"an unknown driver":            {unknown, nil, 1},
		"a label of all nodes":         {unknown, map[string]string{"disk-type": "ssd"}, 1},
		"a provider's node ID":         {unknown, map[string]string{"example.com/nodeid": "id-n0"}, 1},
		"an unknown label of one node": {unknown, map[string]string{"example.com/slot": "slot-n0"}, 1},
		"a mounted hostPath":           {corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{}}, nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := guardedPair()
			spec := &cluster.Volumes[0].Spec
			spec.PersistentVolumeSource = c.source
			spec.NodeAffinity = nil
			if c.labels != nil {
				spec.NodeAffinity = affinityTo(c.labels)
			}
			require.Len(t, On(&cluster.Nodes[0], *cluster), c.disks)
			require.Empty(t, On(&cluster.Nodes[1], *cluster))

			unread := Cluster{Namespace: "shop", OwnersUnread: true, Nodes: cluster.Nodes, Volumes: cluster.Volumes}
			require.Len(t, Report(On(&cluster.Nodes[0], unread)).Holds, c.disks, "the namespace may not be read")
		})
	}
	t.Run("an unknown volume holds the node for which it was provisioned", func(t *testing.T) {
		c := guardedPair()
		c.Volumes[0].Spec.NodeAffinity = nil
		labeledPVC(c)
		c.PVCs[0].Annotations = map[string]string{"volume.kubernetes.io/selected-node": "n0"}
		c.Pods[0].Spec.NodeName = "n1"
		require.Empty(t, On(&c.Nodes[0], *c))
		alone(c)
		require.Contains(t, Report(On(&c.Nodes[0], *c)).Holds[0].Message, "may have left the last copy here")
	})
}

func TestHostPaths(t *testing.T) {
	const template = `{"spec": {"nodeSelector": {%s}, "volumes": [{"name": "data", "hostPath": {"path": "/srv/db"}}],
		"containers": [{"volumeMounts": [{"name": "data", "mountPath": "/data"}]}]}}`
	atZero := func(selector string) *Cluster {
		c := guardedPair()
		c.Pods, c.StatefulPods, c.Volumes = nil, nil, nil
		c.Sets[0].Spec.VolumeClaimTemplates = nil
		c.Sets[0].Spec.Template.Raw = fmt.Appendf(nil, template, selector)
		return c
	}
	holdsOn := func(c *Cluster, node int) []maintenance.DiskHold { return Report(On(&c.Nodes[node], *c)).Holds }

	t.Run("a pinned set at zero holds its node", func(t *testing.T) {
		c := atZero(`"kubernetes.io/hostname": "n0"`)
		require.Len(t, holdsOn(c, 0), 1)
		require.Contains(t, holdsOn(c, 0)[0].Message, "the hostPath /srv/db of shop/db may be on this node's disk")
		require.Contains(t, holdsOn(c, 0)[0].Message, "Check that folder")
		require.Empty(t, holdsOn(c, 1))
	})
	t.Run("a set at zero that nothing pins holds each node that may have its data", func(t *testing.T) {
		c := atZero("")
		require.Len(t, holdsOn(c, 0), 1)
		require.Len(t, holdsOn(c, 1), 1)
	})
	t.Run("the hold outlasts the guard", func(t *testing.T) {
		c := atZero("")
		c.Nodes[0].Annotations = map[string]string{
			v1alpha1.AnnotationMaintenance: "permanent", v1alpha1.AnnotationMaintenanceStatus: `{"mode": "permanent", "disks": ["shop/db:/srv/db"]}`,
		}
		noSet(c)
		require.Len(t, holdsOn(c, 0), 1)
		renewed(c)
		require.Empty(t, holdsOn(c, 0))
	})
	t.Run("a DaemonSet's folder is the node's own", func(t *testing.T) {
		c := atZero(`"kubernetes.io/hostname": "n0"`)
		pod := storage.TemplatePod(&c.Sets[0])
		pod.Spec.NodeName = "n0"
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: "DaemonSet", Controller: new(true)}}
		c.Pods = []corev1.Pod{*pod}
		noSet(c)
		require.Empty(t, On(&c.Nodes[0], *c))
		c.Pods[0].OwnerReferences[0].Kind = "ReplicaSet"
		require.Len(t, holdsOn(c, 0), 1)
	})
	for name, test := range map[string]struct {
		owner   string
		restart corev1.RestartPolicy
		holds   int
	}{
		"a pod without an owner":       {"", corev1.RestartPolicyAlways, 1},
		"an operator's pod":            {"Cluster", corev1.RestartPolicyAlways, 1},
		"a Deployment that may move":   {"ReplicaSet", corev1.RestartPolicyAlways, 0},
		"a static pod":                 {"Node", corev1.RestartPolicyAlways, 0},
		"a Job":                        {"Job", corev1.RestartPolicyOnFailure, 0},
		"the pod of a node's debugger": {"", corev1.RestartPolicyNever, 0},
	} {
		t.Run("the folder of "+name, func(t *testing.T) {
			c := atZero("")
			pod := storage.TemplatePod(&c.Sets[0])
			pod.Name = "db"
			pod.Spec.NodeName = "n0"
			pod.Spec.RestartPolicy = test.restart
			if test.owner != "" {
				pod.OwnerReferences = []metav1.OwnerReference{{Kind: test.owner, Controller: new(true)}}
			}
			c.Pods = []corev1.Pod{*pod}
			noSet(c)
			require.Len(t, holdsOn(c, 0), test.holds)
		})
	}
}

func TestHeldNodeWarnings(t *testing.T) {
	c := guardedPair()
	require.Empty(t, HeldNodeWarnings(&c.Sets[0], *c, nil))
	wasHeld(c)
	require.Len(t, HeldNodeWarnings(&c.Sets[0], *c, nil), 1)
	require.Contains(t, HeldNodeWarnings(&c.Sets[0], *c, nil)[0], "node n0 may have the last copy of db")
	require.Empty(t, HeldNodeWarnings(&v1alpha1.LiStatefulSet{ObjectMeta: inShop("cache")}, *c, nil))

	op := v1alpha1.Operation{ObjectMeta: inShop("db-0-dis-1")}
	op.Spec = v1alpha1.OperationSpec{Set: "db", Cause: v1alpha1.CauseMaintenance, Target: v1alpha1.Target{Node: "n0"}}
	op.Status.Instances = []v1alpha1.InstanceStatus{{State: v1alpha1.Waiting, Reasons: []v1alpha1.Reason{{Code: "pod.only_copy"}}}}
	require.Len(t, HeldNodeWarnings(&c.Sets[0], Cluster{}, []v1alpha1.Operation{op}), 1, "a team may not list Nodes")
}
