//go:build integration && charts

package exhaustive

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/utils/ptr"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/judge"
	"assent.dev/assent/operator/api/connection"
)

// bundlesOfCharts has a word of a file's name, and the bundle for it. The first match counts.
var bundlesOfCharts = [][2]string{
	{"search", "elasticsearch"}, {"etcd", "etcd"}, {"kafka", "kafka"}, {"galera", "galera"}, {"mongodb", "mongodb"}, {"mysql", "mysql-replication"},
	{"postgresql", "postgresql"}, {"rabbitmq", "rabbitmq"}, {"zookeeper", "zookeeper"},
	{"redis-cluster", "redis-cluster"}, {"sentinel", "redis"}, {"redis-ha", "redis"}, {"redis", "redis-replication"},
}

// chartPod is one pod of a chart's StatefulSet.
type chartPod struct {
	set     string
	storage connection.Storage
}

func (p chartPod) hasPart(parts ...string) bool {
	return slices.Contains(parts, p.set[strings.LastIndex(p.set, "-")+1:])
}

// fitRoles gives the members the roles that their sets' names stand for.
func fitRoles(reported *facts.Facts, pods []chartPod) {
	for i, p := range pods {
		m := reported.Members[podName(i)]
		switch {
		case m == nil:
		case p.hasPart("arbiter"):
			m.Role = facts.RoleArbiter
		case p.hasPart("coordinating", "data", "ingest"):
			m.Role = facts.RoleObserver
			m.Voter = new(false)
		}
		if shard := reported.Shards["data"]; shard != nil && !p.storage.Has(connection.Lasting) {
			shard.Replicas = slices.DeleteFunc(shard.Replicas, func(name string) bool { return name == podName(i) })
			shard.InSync = shard.Replicas
		}
	}
}

// TestCharts judges the rollout, the eviction and the mark of each pod of the rendered charts in ASSENT_CHARTS, under default and under the
// database's bundle. The storage is the chart's. The members are healthy, as this package models them. It logs what needs a consent:
//
//	ASSENT_CHARTS=/folder go test -tags integration,charts -v -run TestCharts ./acm/internal/policies/exhaustive
func TestCharts(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(os.Getenv("ASSENT_CHARTS"), "*.yaml"))
	require.NoError(t, err)
	require.NotEmpty(t, files, "ASSENT_CHARTS: want a folder with the output of helm template as .yaml files")
	byDefault := checkerOfBundle(t, "default")
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			pods := podsOfChart(t, file)
			byDefault.judgeChart(t, pods)
			for _, p := range pods {
				if !p.storage.Has(connection.Lasting) {
					continue
				}
				lost, _ := p.storage.LostDir(nil)
				require.NotEmpty(t, p.storage.Dirs, "the image of %s is unknown", p.set)
				require.Empty(t, lost, "the files of %s are beside its PVC", p.set)
			}
			at := slices.IndexFunc(bundlesOfCharts, func(pair [2]string) bool { return strings.Contains(filepath.Base(file), pair[0]) })
			require.GreaterOrEqual(t, at, 0, "name the file after its database")
			checkerOfBundle(t, bundlesOfCharts[at][1]).judgeChart(t, pods)
		})
	}
}

func checkerOfBundle(t *testing.T, name string) checker {
	loaded := compiled(t, name, bundle.Extension{})
	return newChecker(loaded.Policy.(*engine.Policy), loaded.Bundle.Manifest)
}

func podsOfChart(t *testing.T, path string) (pods []chartPod) {
	file, err := os.Open(path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	for decoder := yaml.NewYAMLOrJSONDecoder(file, 4096); ; {
		var object unstructured.Unstructured
		err := decoder.Decode(&object.Object)
		if errors.Is(err, io.EOF) {
			return pods
		}
		require.NoError(t, err)
		if object.GetKind() != "StatefulSet" {
			continue
		}
		var set appsv1.StatefulSet
		require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &set))
		storage := connection.StorageOf(&corev1.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: set.Spec.Template.Spec})
		more := slices.Repeat([]chartPod{{set.Name, storage}}, int(ptr.Deref(set.Spec.Replicas, 1)))
		if more[0].hasPart("arbiter", "coordinating", "data", "ingest", "replicas", "secondary") {
			pods = append(pods, more...)
		} else { // the first pod leads
			pods = append(more, pods...)
		}
	}
}

// judgeChart requires that no step of a pod with a PVC is held for its data.
func (c checker) judgeChart(t *testing.T, pods []chartPod) {
	counts := map[string]int{}
	for i, p := range pods {
		for _, cause := range []string{"rollout", "eviction", "maintenance"} {
			j := c.judgeChartStep(t, pods, i, cause)
			at := slices.IndexFunc(j.Reasons, func(r decision.Reason) bool { return r.Need == nil && r.Meaning.Ends != decision.EndsByItself })
			switch {
			case j.Verdict == decision.Approve:
				counts["approved"]++
			case at < 0:
				counts["wait for "+j.Reasons[0].Code]++
			default:
				counts[fmt.Sprintf("%s of %s held by %s", cause, p.set, j.Reasons[at].Code)]++
			}
			risksData := slices.ContainsFunc(j.Reasons, func(r decision.Reason) bool { return r.Meaning.Cost == decision.CostsData })
			require.False(t, risksData && p.storage.Has(connection.Lasting), "%s of %s under %s: %v", cause, p.set, c.name, j.Reasons)
		}
	}
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%s: %d %s", c.name, counts[outcome], outcome)
	}
}

func (c checker) judgeChartStep(t *testing.T, all []chartPod, index int, cause string) decision.Judgement {
	s := state{members: slices.Repeat([]member{{healthy, true, onPVC}}, len(all)), led: c.hasLeader, firstIsSpecial: c.hasLeader}
	st := step{drain, index}
	if cause == "rollout" {
		st.kind = update
	}
	r := requestFor(s, st, decision.ApplicationRef{Namespace: "chart", Name: setName, Policy: c.name})
	r.RunsActions = true
	asked := &r.Instances[0]
	asked.Cause = cause
	asked.Deadline = time.Time{}
	pods := c.podsOf(s)
	for i, p := range all {
		pods[podName(i)].Ephemeral = !p.storage.Has(connection.Lasting)
		pods[podName(i)].LocalData = p.storage.LocalData()
	}
	reported := c.factsOf(s, pods)
	fitRoles(reported, all)
	snapshot := facts.NewStore(nil).Apply(facts.Changes{Pods: pods, Expect: r.Expectations(), Reports: []facts.Report{
		{Collector: facts.Kubernetes, OK: true, AsOf: decision.Unix(now)},
		{Collector: c.collector, OK: true, AsOf: decision.Unix(now), Facts: reported},
	}})
	batch := decision.Batch{
		Now: now, State: r, View: decision.NewView(snapshot, nil), Flight: decision.NewFlight(r, now, 0),
		History: (&decision.History{}).At(now), Options: c.policy.Options,
	}
	j, _ := judge.Answer(t.Context(), c.policy, batch.Derive(asked), snapshot, nil)
	return j
}
