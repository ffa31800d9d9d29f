package pdb

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// fixture is one namespace. The first pod is the one that is judged.
type fixture struct{ Cluster }

type change func(*fixture)

func parsedLabels(text string) map[string]string {
	set, err := labels.ConvertSelectorToLabelsMap(text)
	if err != nil {
		panic(err)
	}
	return set
}

// withPods adds a Ready pod on a node of its own for each set of labels.
func withPods(labelSets ...string) change {
	return func(f *fixture) {
		for _, text := range labelSets {
			n := len(f.Pods)
			pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("db-", n), Labels: parsedLabels(text)}}
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", Controller: new(true)}}
			pod.Spec.NodeName = fmt.Sprint("n", n)
			pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
			f.Pods = append(f.Pods, pod)
		}
	}
}

// withPDB adds a PDB with minAvailable. owner is empty, or an apiVersion and a kind.
func withPDB(name, selector string, minAvailable int, owner ...string) change {
	return func(f *fixture) {
		b := policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: name, Generation: 1}}
		b.Spec.Selector = &metav1.LabelSelector{MatchLabels: parsedLabels(selector)}
		b.Spec.MinAvailable = new(intstr.FromInt(minAvailable))
		if len(owner) > 0 {
			b.OwnerReferences = []metav1.OwnerReference{{APIVersion: owner[0], Kind: owner[1], Name: "db"}}
		}
		f.PDBs = append(f.PDBs, b)
	}
}

func all(changes ...change) change {
	return func(f *fixture) {
		for _, c := range changes {
			c(f)
		}
	}
}

func unready(pod int) change { return func(f *fixture) { f.Pods[pod].Status.Conditions = nil } }

func pending(pod int) change {
	return func(f *fixture) { f.Pods[pod].Status = corev1.PodStatus{Phase: corev1.PodPending} }
}

func besidePrimary(pod int) change { return func(f *fixture) { f.Pods[pod].Spec.NodeName = "n0" } }

func onLocalDisks(f *fixture) { f.CanMove = func(*corev1.Pod) bool { return false } }

// judge writes the statuses as Kubernetes would, and returns the verdict for the first pod.
func judge(changes ...change) Verdict {
	f := &fixture{}
	all(changes...)(f)
	for i := range f.PDBs {
		b := &f.PDBs[i]
		b.Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: 1, DesiredHealthy: b.Spec.MinAvailable.IntVal}
		for _, pod := range f.Pods {
			if labels.SelectorFromSet(b.Spec.Selector.MatchLabels).Matches(labels.Set(pod.Labels)) {
				b.Status.ExpectedPods++
				b.Status.CurrentHealthy += int32(len(pod.Status.Conditions))
			}
		}
		b.Status.DisruptionsAllowed = max(0, b.Status.CurrentHealthy-b.Status.DesiredHealthy)
	}
	return Judge(&f.Pods[0], f.Cluster)
}

const (
	cnpgPrimary = "cnpg.io/cluster=db,cnpg.io/instanceRole=primary"
	cnpgReplica = "cnpg.io/cluster=db,cnpg.io/instanceRole=replica"
	spilo       = "application=spilo,cluster-name=db"
	eckNode     = "elasticsearch.k8s.elastic.co/cluster-name=db"
	eckData     = eckNode + ",elasticsearch.k8s.elastic.co/node-data=true"
	eckMaster   = eckData + ",elasticsearch.k8s.elastic.co/node-master=true"
	broker      = "strimzi.io/cluster=db"
)

// cnpg adds a Cluster of CloudNativePG.
func cnpg(instances int) change {
	changes := []change{withPods(cnpgPrimary), withPDB("db-primary", cnpgPrimary, 1, "postgresql.cnpg.io/v1", "Cluster")}
	for range instances - 1 {
		changes = append(changes, withPods(cnpgReplica))
	}
	if instances >= 3 {
		changes = append(changes, withPDB("db", cnpgReplica, instances-2, "postgresql.cnpg.io/v1", "Cluster"))
	}
	return all(changes...)
}

func TestJudge(t *testing.T) {
	web := withPods("app=web", "app=web", "app=web")
	zalandoPrimary := all(withPods(spilo+",spilo-role=master"), withPDB("postgres-db-pdb", spilo+",spilo-role=master", 1))
	closedByECK := withPDB("db-es-default", eckNode, 3, "elasticsearch.k8s.elastic.co/v1", "Elasticsearch")
	kafka := all(withPods(broker, broker, broker), withPDB("db-kafka", broker, 3, "kafka.strimzi.io/v1", "Kafka"))
	byKubectl := func(f *fixture) { f.ByKubectl = true }
	teamPDB := withPDB("a-team", "cnpg.io/cluster=db", 0)
	lastIsFromFlux := func(f *fixture) {
		f.PDBs[len(f.PDBs)-1].Labels = map[string]string{"kustomize.toolkit.fluxcd.io/name": "shop"}
	}
	allReturn := func(f *fixture) { f.StaysDown = func(*corev1.Pod) bool { return false } }
	for name, c := range map[string]struct {
		cluster change
		want    Outcome
		// says is in the reason's message, and patches is the reason's subject.
		says, patches string
	}{
		"no PDB":                     {cluster: web, want: Allows},
		"room for one":               {cluster: all(web, withPDB("web", "app=web", 2)), want: Allows},
		"another pod down":           {all(web, withPDB("web", "app=web", 2), unready(1)), OpensAfterRepair, "needs 2 healthy pods and has 2", "web"},
		"that pod returns":           {cluster: all(web, withPDB("web", "app=web", 2), unready(1), allReturn), want: Allows},
		"this pod is down":           {cluster: all(web, withPDB("web", "app=web", 2), unready(0)), want: Allows},
		"needs all":                  {all(web, withPDB("web", "app=web", 3)), NeverOpens, "needs 3 of 3 pods. Add a replica", "web"},
		"a pod is missing":           {all(web, withPDB("web", "app=web", 3), func(f *fixture) { f.MissingPods = 1 }), OpensAfterRepair, "", "web"},
		"two PDBs":                   {all(web, withPDB("a", "app=web", 1), withPDB("b", "app=web", 1)), NeverOpens, "a and b both select", "b"},
		"unknown owner":              {all(web, withPDB("web", "app=web", 3, "example.com/v1", "Ledger")), Unknown, "does not know whether its owner, Ledger db,", ""},
		"unknown, pod down":          {all(web, withPDB("web", "app=web", 2, "example.com/v1", "Ledger"), unready(1)), OpensAfterRepair, "", ""},
		"two PDBs, the first closed": {all(web, withPDB("a", "app=web", 3), withPDB("b", "app=web", 1)), NeverOpens, "Delete PDB a,", "a"},
		"three PDBs": {
			all(web, withPDB("a", "app=web", 1), withPDB("b", "app=web", 1), withPDB("c", "app=web", 1)), NeverOpens, "Of its 3 PDBs, delete or narrow all but a", "b",
		},
		"the only pod is down": {all(withPods("app=web"), withPDB("web", "app=web", 0), unready(0)), OpensAfterRepair, "unhealthyPodEvictionPolicy: AlwaysAllow", "web"},
		"an ended pod is no replica": {
			all(web, withPDB("web", "app=web", 2), func(f *fixture) { f.Pods[2].Status = corev1.PodStatus{Phase: corev1.PodSucceeded} }), NeverOpens, "2 of 2", "web",
		},
		"unknown controller": {
			all(web, withPDB("web", "app=web", 3), func(f *fixture) { f.Pods[0].OwnerReferences[0].APIVersion = "longhorn.io/v1beta2" }), Unknown, "does not know", "",
		},
		"role of an unknown system": {all(withPods("active=true", "active=false"), withPDB("active", "active=true", 1)), Unknown, "for its role", ""},
		"applied by Argo CD": {
			all(web, withPDB("web", "app=web", 3), func(f *fixture) { f.PDBs[0].Annotations = map[string]string{"argocd.argoproj.io/tracking-id": "x"} }),
			NeverOpens, "Argo CD would undo a patch", "",
		},

		"CloudNativePG, one":                {cnpg(1), NeverOpens, "spec.enablePDB: false in Cluster db. The price", "clusters.postgresql.cnpg.io/db"},
		"CloudNativePG, one and a pooler":   {all(cnpg(1), withPods("cnpg.io/cluster=db,cnpg.io/podRole=pooler")), NeverOpens, "", "clusters.postgresql.cnpg.io/db"},
		"CloudNativePG, a replica joins":    {all(cnpg(1), withPods("cnpg.io/cluster=db,cnpg.io/instanceName=db-2"), unready(1)), OpensAfterRepair, "no replica is Ready", ""},
		"CloudNativePG, two":                {cnpg(2), OpensAfterCordon, "has switched over", ""},
		"CloudNativePG, three":              {cnpg(3), OpensAfterCordon, "", ""},
		"CloudNativePG, replica is down":    {all(cnpg(2), unready(1)), OpensAfterRepair, "no replica is Ready", ""},
		"CloudNativePG, one of two is down": {all(cnpg(3), unready(2)), OpensAfterRepair, "while db-2 is not Ready", ""},
		"CloudNativePG, one is Pending":     {all(cnpg(3), pending(2)), OpensAfterRepair, "PodDisruptionBudget db allows no", ""},
		"CloudNativePG, replica is moving":  {all(cnpg(2), pending(1), allReturn), OpensAfterCordon, "", ""},
		"CloudNativePG, on one node":        {all(cnpg(2), besidePrimary(1)), OpensAfterCordon, "", ""},
		"CloudNativePG, pinned to one node": {all(cnpg(2), besidePrimary(1), onLocalDisks), OpensAfterRepair, "another schedulable node", ""},
		"CloudNativePG, two pinned of 3":    {all(cnpg(3), besidePrimary(1), onLocalDisks), OpensAfterRepair, "PodDisruptionBudget db allows no", ""},
		"CloudNativePG, replica is cordoned": {
			all(cnpg(2), func(f *fixture) { f.IsOpen = func(string) bool { return false } }), OpensAfterRepair, "Uncordon", "",
		},
		"CloudNativePG, two and a team's PDB":   {cluster: all(cnpg(2), withPDB("team", "cnpg.io/cluster=db", 1)), want: OpensAfterCordon},
		"CloudNativePG, three and a team's PDB": {all(cnpg(3), withPDB("a-team", "cnpg.io/cluster=db", 1)), NeverOpens, "Delete PDB a-team", "a-team"},
		"CloudNativePG, one and a team's PDB":   {all(cnpg(1), teamPDB), NeverOpens, "Delete PDB a-team, or narrow its selector. Also add an instance", "a-team"},
		"CloudNativePG, a team's PDB from Flux": {all(cnpg(3), teamPDB, lastIsFromFlux), NeverOpens, "edit its source: Flux", ""},
		"CloudNativePG, two by kubectl":         {all(cnpg(2), byKubectl), OpensAfterCordon, "has switched over", ""},
		"CloudNativePG, two PDBs by kubectl":    {all(cnpg(2), teamPDB, byKubectl), NeverOpens, "Delete PDB a-team", "a-team"},

		"Zalando, one": {zalandoPrimary, OpensAfterCordon, "deletes the only instance", ""},
		"Zalando, two": {all(zalandoPrimary, withPods(spilo+",spilo-role=replica")), OpensAfterCordon, "has switched over", ""},
		"Zalando, major upgrade": {
			all(withPods(spilo+",critical-operation=true"), withPDB("postgres-db-critical-op-pdb", spilo+",critical-operation=true", 1)), OpensAfterRepair, "major upgrade", "",
		},

		"ECK, one master": {
			all(withPods(eckData, eckData, eckMaster), closedByECK), NeverOpens, "only one master node", "elasticsearches.elasticsearch.k8s.elastic.co/db",
		},
		"ECK, yellow": {
			all(withPods(eckMaster, eckMaster, eckMaster), closedByECK), OpensAfterRepair, "spec.podDisruptionBudget: {}", "elasticsearches.elasticsearch.k8s.elastic.co/db",
		},
		"ECK, yellow in an upgrade": {all(withPods(eckMaster, eckMaster, eckMaster), closedByECK, allReturn), Unknown, "not green", ""},

		"Strimzi, maxUnavailable 0": {kafka, NeverOpens, "podDisruptionBudget.maxUnavailable: 1 in Kafka db", "kafkas.kafka.strimzi.io/db"},
		"Strimzi, Drain Cleaner":    {all(kafka, func(f *fixture) { f.HasDrainCleaner = true }), OpensAfterCordon, "Drain Cleaner", ""},
		"mariadb-operator":          {all(web, withPDB("db", "app=web", 3, "k8s.mariadb.com/v1alpha1", "MariaDB")), NeverOpens, "Relax the PDB", "db"},
	} {
		t.Run(name, func(t *testing.T) {
			v := judge(c.cluster)
			reason := v.Reason()
			require.Equal(t, c.want.String(), v.Outcome.String(), v.Why)
			require.Contains(t, reason.Message, c.says)
			require.Equal(t, c.patches, reason.Subject)
			require.Equal(t, v.Outcome, OutcomeOf(reason))
		})
	}
	t.Run("a PDB without a limit", func(t *testing.T) {
		f := &fixture{}
		all(web, withPDB("web", "app=web", 0))(f)
		f.PDBs[0].Spec.MinAvailable = nil
		f.PDBs[0].Status = policyv1.PodDisruptionBudgetStatus{ObservedGeneration: 1, CurrentHealthy: 3}
		v := Judge(&f.Pods[0], f.Cluster)
		require.Equal(t, NeverOpens, v.Outcome)
		require.Contains(t, v.Why, "neither minAvailable nor maxUnavailable")
	})
	t.Run("only a Drain Cleaner needs an eviction that the PDB refuses", func(t *testing.T) {
		annotated := func(f *fixture) {
			f.Pods[0].Annotations = map[string]string{"strimzi.io/manual-rolling-update": "true"}
		}
		require.True(t, judge(kafka).AwaitsEviction)
		require.False(t, judge(kafka, annotated).AwaitsEviction)
		require.False(t, judge(cnpg(2)).AwaitsEviction)
	})
}

func TestAReferenceComesBeforeLabels(t *testing.T) {
	labels := map[string]string{"application": "spilo", "cluster-name": "db"}
	b := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: "postgres-db-pdb", Labels: labels}}
	b.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	for ref, want := range map[metav1.OwnerReference]string{
		{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db"}:                "postgresql db",
		{APIVersion: "apps.kubeblocks.io/v1", Kind: "Component", Name: "other"}: "Component other",
		{APIVersion: "k8s.mariadb.com/v1alpha1", Kind: "MariaDB", Name: "shop"}: "MariaDB shop",
	} {
		b.OwnerReferences = []metav1.OwnerReference{ref}
		require.Equal(t, want, ownerOf(b).String())
		require.Equal(t, want, DatabaseOf(&corev1.Pod{ObjectMeta: b.ObjectMeta}).String())
	}
}

func TestOwnerOfTarget(t *testing.T) {
	for _, operator := range operators {
		owner := Owner{Kind: operator.Kind, Name: "db", Operator: operator}
		if operator.Off.Patch != "" {
			require.Equal(t, owner, OwnerOfTarget(owner.Target()))
		}
	}
	require.Zero(t, OwnerOfTarget("db"))
	require.Zero(t, OwnerOfTarget("/db"))
}
