package scan

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	labelInstance  = "app.kubernetes.io/instance"
	labelName      = "app.kubernetes.io/name"
	labelComponent = "app.kubernetes.io/component"
	// dataless are the roles that keep no data.
	dataless = "arbiter|witness|sentinels?|coordinating|ingest|client"
)

var (
	// roles end the names of the sets of one cluster.
	roles = regexp.MustCompile(`(-(` + dataless +
		`|masters?|primary|leader|replicas?|secondary|slaves?|followers?|standby|read|hidden|controllers?|brokers?|data|hot|warm|cold|nodes?|server))+$`)
	// addressVariable has the address of a peer.
	addressVariable = regexp.MustCompile(`(?i)host|servers|voters|nodes|addr`)
	hostWord        = regexp.MustCompile(`[a-z0-9][-a-z0-9.]*`)
	podHost         = regexp.MustCompile(`([a-z0-9][-a-z0-9]*)-\d+\.[a-z]`)
)

// member is a StatefulSet, or the pods of another workload described as one, and what tells where it belongs.
type member struct {
	*appsv1.StatefulSet
	system *System
	// owner, release and chart are empty when it has none. cluster is the value of its system's variable.
	owner, release, chart, cluster string
	// watcher has its Sentinels, if they are a set of their own.
	watcher *member
	// peers are the sets and Services that it connects to.
	peers []string
	// kind is empty for a StatefulSet. operator is as in whoRuns, and managed as in origin.
	kind, operator, managed, tier string
	pods                          []*corev1.Pod
	// byPods is the Policy that selects its pods, all but the unselected ones. standIn is the name of their group.
	byPods     *v1alpha1.Policy
	standIn    string
	unselected []string
}

func (m *member) ofPods() bool { return m.kind != "" }

func (m *member) spec() *corev1.PodSpec { return &m.Spec.Template.Spec }

func (m *member) replicas() int { return int(ptr.Deref(m.Spec.Replicas, 1)) }

func (m *member) stem() string { return roles.ReplaceAllString(m.Name, "") }

func memberOf(s *appsv1.StatefulSet, systems Systems) *member {
	m, pod := &member{StatefulSet: s, tier: tierOf(s)}, s.Spec.Template.Labels
	m.release = cmp.Or(s.Annotations["meta.helm.sh/release-name"], s.Labels[labelInstance], s.Labels["release"], pod[labelInstance], pod["release"])
	m.chart = cmp.Or(s.Labels[labelName], pod[labelName])
	m.runs(systems.recognize(m.spec()))
	return m
}

// runs notes the system, which may be nil, and what the member's spec then says of its cluster.
func (m *member) runs(system *System) {
	if m.system = system; system == nil {
		return
	}
	m.cluster = m.system.ClusterOf(m.spec())
	for _, c := range slices.Concat(m.spec().Containers, m.spec().InitContainers) {
		for _, found := range podHost.FindAllStringSubmatch(strings.Join(slices.Concat(c.Command, c.Args), " "), -1) {
			m.peers = append(m.peers, found[1])
		}
		for _, e := range c.Env {
			if addressVariable.MatchString(e.Name) {
				m.peers = append(m.peers, hostsIn(e.Value, m.Namespace)...)
			}
		}
	}
}

// adoptImage: under another image name a server needs a PVC, which an arbiter lacks. The same image in a recognized set stands in for it.
func (m *member) adoptImage(all []*member, systems Systems) {
	image := mainContainer(m.spec(), "").Image
	known := func(o *member) bool { return o.system != nil && mainContainer(o.spec(), "").Image == image }
	if m.system == nil && image != "" && slices.ContainsFunc(all, known) {
		spec := m.spec().DeepCopy()
		spec.Containers[0].VolumeMounts = append(spec.Containers[0].VolumeMounts, corev1.VolumeMount{})
		m.runs(systems.recognize(spec))
	}
}

// hostsIn are the sets and Services of the namespace that addresses name.
func hostsIn(text, namespace string) (names []string) {
	for _, host := range hostWord.FindAllString(text, -1) {
		if before, _, full := strings.Cut(host, ".svc"); full && !strings.HasSuffix(before, "."+namespace) {
			continue
		}
		name, _, _ := strings.Cut(host, ".")
		if pod := podHost.FindStringSubmatch(host); pod != nil {
			names = append(names, pod[1])
		}
		names = append(names, name)
	}
	return names
}

// together sorts the sets of one namespace into applications.
func together(all []*member) (groups [][]*member) {
	servers := plainServers(all)
	for _, m := range servers {
		m.adoptWatcher(all, servers)
	}
	for _, m := range all {
		joined := []*member{m}
		groups = slices.DeleteFunc(groups, func(g []*member) bool {
			fits := slices.ContainsFunc(g, m.belongsTo) && !slices.ContainsFunc(g, func(o *member) bool { return slices.ContainsFunc(joined, o.differs) })
			if fits {
				joined = append(joined, g...)
			}
			return fits
		})
		slices.SortFunc(joined, func(a, b *member) int { return strings.Compare(a.Name, b.Name) })
		groups = append(groups, joined)
	}
	slices.SortFunc(groups, func(a, b []*member) int { return strings.Compare(a[0].Name, b[0].Name) })
	return groups
}

func unlike(a, b string) bool { return a != "" && b != "" && a != b }

// differs says that two sets are surely not of one cluster.
func (m *member) differs(o *member) bool {
	switch {
	case m.kind != o.kind, m.onlyControls() != o.onlyControls():
		return true
	case m.ofPods() && m.managed+o.managed != "":
		return m.Spec.Template.Labels[v1alpha1.LabelApplication] != o.Spec.Template.Labels[v1alpha1.LabelApplication]
	case m.system == nil && o.system == nil:
		return m.owner == "" || m.owner != o.owner || m.tier != o.tier
	}
	return m.system != o.system || unlike(m.cluster, o.cluster)
}

func (m *member) belongsTo(o *member) bool {
	if m.differs(o) {
		return false
	}
	if m.ofPods() && m.managed != "" {
		return true
	}
	if m.watcher == o || o.watcher == m {
		return true
	}
	if m.cluster == "" || m.cluster != o.cluster {
		return m.related(o)
	}
	// An address is the same in one cluster only, even across releases. A name such as rs0 is everybody's.
	hosts := hostsIn(m.cluster, m.Namespace)
	return m.isAmong(hosts) || o.isAmong(hosts) || m.related(o)
}

// related needs more than a common release, which may have a cache and a queue.
func (m *member) related(o *member) bool {
	switch {
	case unlike(m.owner, o.owner), unlike(m.chart, o.chart) && !m.connects(o):
		return false
	case m.owner != "" && m.owner == o.owner:
		return true
	case unlike(m.release, o.release):
		return false
	}
	return m.connects(o) || m.release != "" && m.release == o.release && m.stem() == o.stem()
}

// connects says whether one of them has the other's address.
func (m *member) connects(o *member) bool { return m.isAmong(o.peers) || o.isAmong(m.peers) }

func (m *member) isAmong(hosts []string) bool {
	return slices.Contains(hosts, m.Name) || m.Spec.ServiceName != "" && slices.Contains(hosts, m.Spec.ServiceName)
}

// applicationName is the one that a set has, else what the sets' names have in common, if nobody else is called so.
func (g *group) applicationName(taken map[string]bool) string {
	common := strings.Split(g.members[0].Name, "-")
	for _, m := range g.members {
		if name := g.applicationOf(m); name != "" {
			return name
		}
		words, same := strings.Split(m.Name, "-"), 0
		for same < min(len(words), len(common)) && words[same] == common[same] {
			same++
		}
		common = common[:same]
	}
	name := strings.Join(common, "-")
	others := slices.ContainsFunc(g.Sets, func(s appsv1.StatefulSet) bool {
		return !g.has(s.Name) && (s.Name == name || s.Labels[v1alpha1.LabelApplication] == name)
	}) || slices.ContainsFunc(g.StandIns, func(s v1alpha1.LiStatefulSet) bool { return !g.has(s.Name) && s.ApplicationName() == name })
	if others || taken[name] || len(validation.IsDNS1123Label(name)) > 0 {
		return g.members[0].Name
	}
	return name
}
