package maintain

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// rook is a healthy cluster with two OSDs and Rook's operator on a1.
type rook struct {
	*surveyed
	cluster cephCluster
	// poolKind is the kind of its only pool.
	poolKind string
}

func newRook() *rook {
	c := &rook{surveyed: surveyedNodes("a1 b1"), poolKind: "CephBlockPool"}
	c.addOperator(rookOperator, "a1")
	c.addVolumes(c.addPair("rook-ceph-osd", 1), corev1.LabelHostname)
	c.pdbs[0].OwnerReferences = []metav1.OwnerReference{{APIVersion: "ceph.rook.io/v1", Kind: "CephCluster", Name: "ceph", Controller: new(true)}}
	c.cluster.Spec.DisruptionManagement.ManagesPDBs = true
	c.cluster.Spec.Mon.Count = 3
	c.cluster.Status.Ceph.Health = "HEALTH_OK"
	c.cluster.Status.Ceph.LastChecked = metav1.NewTime(c.Now.Add(-time.Minute))
	return c
}

func (c *rook) findings(t *testing.T) []finding {
	objectOf := func(kind string) *unstructured.Unstructured {
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&c.cluster)
		require.NoError(t, err)
		object := &unstructured.Unstructured{Object: fields}
		object.SetGroupVersionKind(rookAPI.WithKind(kind))
		object.SetNamespace("shop")
		object.SetName("ceph")
		return object
	}
	reader := fake.NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(objectOf("CephCluster"), objectOf(c.poolKind)).Build()
	require.NoError(t, c.readRook(t.Context(), reader))
	return c.survey(t).roomFindings([]string{"a1"}, false)
}

func TestRook(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*rook)
		want   Verdict
		says   string
	}{
		"healthy":             {func(*rook) {}, Ends, "Rook replaces it once the first OSD is down"},
		"only a file system":  {func(c *rook) { c.poolKind = "CephFilesystem" }, Ends, "Rook replaces it"},
		"no pool":             {func(c *rook) { c.poolKind = "CephClient" }, Unknown, "none is seen"},
		"unmanaged PDBs":      {func(c *rook) { c.cluster.Spec.DisruptionManagement.ManagesPDBs = false }, Unknown, "managePodBudgets is off"},
		"its own regex":       {func(c *rook) { c.cluster.Spec.DisruptionManagement.PGHealthyRegex = "x" }, Unknown, "pgHealthyRegex"},
		"one monitor":         {func(c *rook) { c.cluster.Spec.Mon.Count = 1 }, Unknown, "three monitors"},
		"a warning":           {func(c *rook) { c.cluster.Status.Ceph.Health = "HEALTH_WARN" }, Unknown, "not HEALTH_OK"},
		"an old status":       {func(c *rook) { c.Now = c.Now.Add(time.Hour) }, Unknown, "has not reported"},
		"a deleted cluster":   {func(c *rook) { c.pdbs[0].OwnerReferences[0].Name = "old" }, Unknown, "is gone"},
		"no operator":         {func(c *rook) { c.Pods = c.Pods[1:] }, Unknown, "no Ready pod"},
		"only its label":      {func(c *rook) { c.Pods[0].Spec.Containers[0].Image = "busybox" }, Unknown, "no Ready pod"},
		"a stranded operator": {func(c *rook) { c.addPods("filler", 10, "b1") }, Unknown, "no Ready pod"},
		"replaced nodes":      {func(c *rook) { c.replaces = true }, Unknown, "do not come back"},
		"a team's PDB too":    {func(c *rook) { c.addPDB("rook-ceph-osd", 2, 1).Name = "team" }, Unknown, "CephCluster"},
		"no operator, and an old status": {func(c *rook) {
			c.Pods = c.Pods[1:]
			c.Now = c.Now.Add(time.Hour)
		}, Blocks, "Start the operator"},
		"no operator, and no health check": {func(c *rook) {
			c.Pods = c.Pods[1:]
			c.Now = c.Now.Add(time.Hour)
			c.cluster.Spec.HealthCheck.DaemonHealth.Status.Disabled = true
		}, Unknown, "rarely or never"},
		"an OSD is down": {func(c *rook) {
			c.pdbs[0].Status.ExpectedPods = 3
			c.pdbs[0].Status.DesiredHealthy = 2
			c.pdbs[0].Status.DisruptionsAllowed = 0
		}, Unknown, "down already"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRook()
			test.change(c)
			findings := c.findings(t)
			require.Equal(t, test.want, verdictOf(findings), findings)
			require.Contains(t, fmt.Sprint(findings), test.says)
		})
	}
}
