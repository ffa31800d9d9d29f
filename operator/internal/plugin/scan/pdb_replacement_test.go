package scan

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/operatorpods"
)

// cloudNativePG returns the pods of the Cluster db, and the PDB of its primary.
func cloudNativePG(t *testing.T, instances int) (all objects) {
	for i := range instances {
		role := map[bool]string{true: "primary", false: "replica"}[i == 0]
		p := podOf("postgresql.cnpg.io/v1 Cluster db", fmt.Sprint("db-", i+1), "cnpg.io/cluster: db, cnpg.io/podRole: instance, cnpg.io/instanceRole: "+role)
		p.Spec.Containers = operatorpods.Get(t, "cloudnative-pg").Spec.Containers
		all = append(all, p)
	}
	return append(all, keepingOne("db-primary", "postgresql.cnpg.io/v1 Cluster db", "cnpg.io/cluster: db, cnpg.io/instanceRole: primary"))
}

func keepingOne(name, owner, selector string) *policyv1.PodDisruptionBudget {
	return parsed[policyv1.PodDisruptionBudget]("{metadata: {name: %s, %s}, spec: {minAvailable: 1, selector: {matchLabels: {%s}}}}", name, ownedBy(owner), selector)
}

// onlyPodOfSet returns the StatefulSet db and its pod, both with the labels.
func onlyPodOfSet(image, labels string, metadata ...string) objects {
	s := sized(1, set("db", "image: "+image, append(metadata, "labels: {"+labels+"}")...))
	s.Spec.Template.Labels = s.Labels
	s.Spec.UpdateStrategy.Type = "OnDelete"
	return objects{s, podOf("apps/v1 StatefulSet db", "db-0", labels)}
}

func TestPDBReplacement(t *testing.T) {
	guard := Request{Sets: []string{"db"}}
	offer := func(t *testing.T, request Request, all objects) *PDBReplacement {
		return scanned(t, request, all...)[0].PDBReplacement
	}
	policy := func(more string) *v1alpha1.Policy {
		return parsed[v1alpha1.Policy](`{metadata: {name: postgres}, spec: {extends: cloudnative_pg, holds: [Drains],
			targets: {matchLabels: {cnpg.io/podRole: instance}}, applicationLabel: cnpg.io/cluster, %s}}`, more)
	}

	t.Run("the operator's setting comes last", func(t *testing.T) {
		r := offer(t, guard, cloudNativePG(t, 2))
		require.Equal(t, []string{
			"kubectl wait policies.assent.dev db-guard --for=condition=MembersVisible --timeout=2m -n shop",
			`kubectl patch policies.assent.dev db-guard --type=merge -p '{"spec":{"eviction":{"pdb":"Managed"}}}' -n shop`,
			"kubectl wait listatefulsets db '--for=jsonpath={.spec.eviction.pdb}=Managed' --timeout=2m -n shop",
			`kubectl patch clusters.postgresql.cnpg.io/db --type=merge -p '{"spec":{"enablePDB":false}}' -n shop`,
		}, strings.Split(r.Command, " && "))
		require.Contains(t, r.Problem, "db-primary keeps node autoscalers off a node")
		require.Contains(t, r.Steps, "safe-to-evict")
		require.Len(t, r.Price, 1)
	})
	t.Run("the manual shows that command", func(t *testing.T) {
		page, err := os.ReadFile("../../../../docs/guard/operators.md")
		require.NoError(t, err)
		for command := range strings.SplitSeq(offer(t, guard, cloudNativePG(t, 2)).Command, " && ") {
			require.Contains(t, string(page), command)
		}
	})
	t.Run("a single instance is told of its outage", func(t *testing.T) {
		r := offer(t, guard, cloudNativePG(t, 1))
		require.Contains(t, r.Problem, "never lets a drain end")
		require.Contains(t, r.Price[1], "checks.window")
	})
	t.Run("a single instance is offered a second one", func(t *testing.T) {
		page, err := os.ReadFile("../../../../docs/nodes/single-instances.md")
		require.NoError(t, err)
		r := offer(t, guard, append(cloudNativePG(t, 1), policy("")))
		require.Contains(t, r.SurgeCommand, "Surge")
		require.Contains(t, string(page), r.SurgeCommand)
		require.Empty(t, offer(t, guard, cloudNativePG(t, 2)).SurgeCommand)
		r = offer(t, guard, append(cloudNativePG(t, 1), policy("disruption: {onlyPod: Surge}")))
		require.Empty(t, r.SurgeCommand)
		require.Len(t, r.Price, 1)
	})
	t.Run("a team's Policy is patched", func(t *testing.T) {
		r := offer(t, guard, append(cloudNativePG(t, 2), policy("")))
		require.Contains(t, r.Command, "patch policies.assent.dev postgres ")
		require.Contains(t, r.Command, "wait listatefulsets db ")
	})
	t.Run("a policy that knows no primary is told", func(t *testing.T) {
		r := offer(t, Request{Sets: []string{"db"}, Policy: "default"}, cloudNativePG(t, 2))
		require.Contains(t, r.Price[1], "looks at pods only")
		require.NotContains(t, r.Command, "MembersVisible")
	})
	t.Run("Zalando's setting is no patch", func(t *testing.T) {
		const labels = "application: spilo, cluster-name: db, spilo-role: master"
		r := offer(t, guard, append(onlyPodOfSet("spilo", labels), keepingOne("postgres-db-pdb", "", labels)))
		require.Contains(t, r.Steps, "enable_pod_disruption_budget: false in the configuration of Zalando's operator")
		require.Contains(t, r.Steps, "only the first step")
		require.Regexp(t, "guard each of them first.*deletes the pod itself, whatever the window", fmt.Sprint(r.Price))
	})
	t.Run("ECK with one master", func(t *testing.T) {
		const owner = "elasticsearch.k8s.elastic.co/v1 Elasticsearch es"
		const cluster = "elasticsearch.k8s.elastic.co/cluster-name: es"
		all := onlyPodOfSet("elasticsearch", cluster+`, elasticsearch.k8s.elastic.co/node-master: "true"`, ownedBy(owner))
		r := offer(t, guard, append(all, keepingOne("es-es-default", owner, cluster)))
		require.Contains(t, r.Command, "&& kubectl patch elasticsearches.elasticsearch.k8s.elastic.co/es --type=json")
	})

	pods := cloudNativePG(t, 2)[:2:2]
	unready := cloudNativePG(t, 3)
	unready[2].(*corev1.Pod).Status.Conditions = nil
	unready[3] = keepingOne("db", "postgresql.cnpg.io/v1 Cluster db", "cnpg.io/cluster: db, cnpg.io/instanceRole: replica")
	for name, all := range map[string]objects{
		"the PDB is gone":          pods,
		"a repair opens the PDB":   unready,
		"the team's own PDB":       append(pods, keepingOne("ours", "", "cnpg.io/instanceRole: primary")),
		"a second PDB would stay":  append(cloudNativePG(t, 2), keepingOne("ours", "", "cnpg.io/cluster: db")),
		"the Policy only observes": append(cloudNativePG(t, 2), policy("mode: Observe")),
		"the team wants DenyAll":   append(cloudNativePG(t, 2), policy("eviction: {pdb: DenyAll}")),
	} {
		t.Run("none if "+name, func(t *testing.T) { require.Nil(t, offer(t, guard, all)) })
	}
	t.Run("none in a trial", func(t *testing.T) {
		require.Nil(t, offer(t, Request{Sets: []string{"db"}, Observe: true}, cloudNativePG(t, 2)))
	})
}
