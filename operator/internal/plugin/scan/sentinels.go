package scan

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/connection"
)

// adoptSentinels gives servers the system of their Sentinels. If those have a set of their own, the servers look like plain replication.
func (m *member) adoptSentinels(all, servers []*member) {
	for _, o := range all {
		if o.mayWatch(m) && (m.isRelatedTo(o) || o.watchesAcrossOwners(m, all, servers)) {
			m.system = o.system
			m.sentinels = o
			return
		}
	}
}

// plainServers returns the members whose system is plain replication, since no bundle with signs has matched them.
func plainServers(all []*member) []*member {
	return slices.DeleteFunc(slices.Clone(all), func(m *member) bool { return m.system == nil || !m.system.plain })
}

// mayWatch reports whether m has only Sentinels, and the servers run their image.
func (m *member) mayWatch(servers *member) bool {
	if m.system == nil || len(m.system.Signs) == 0 || !m.system.Runs(servers.podSpec()) {
		return false
	}
	if connection.RedisPartOf(m.podSpec()) == connection.OnlySentinel {
		return true
	}
	return m.system.Listens(m.podSpec()) && !servers.system.Listens(m.podSpec())
}

// watchesAcrossOwners reports whether m's Sentinels watch the servers under OT's redis-operator. There a RedisSentinel names its
// RedisReplication in a resource that the scan cannot read. Older releases give the Sentinels the primary's address. Otherwise the names must
// agree, or there must be only one of each.
func (m *member) watchesAcrossOwners(servers *member, all, plain []*member) bool {
	if !m.isOwnedByKind("RedisSentinel") || !servers.isOwnedByKind("RedisReplication") {
		return false
	}
	replications := slices.DeleteFunc(slices.Clone(plain), func(o *member) bool { return !o.isOwnedByKind("RedisReplication") })
	if slices.ContainsFunc(replications, m.hasAddressOf) {
		return m.hasAddressOf(servers)
	}
	sameStem := func(o *member) bool {
		return strings.TrimSuffix(o.nameWithoutRole(), "-replication") == m.nameWithoutRole()
	}
	if slices.ContainsFunc(replications, sameStem) {
		return sameStem(servers)
	}
	sentinels := slices.DeleteFunc(slices.Clone(all), func(o *member) bool { return !o.isOwnedByKind("RedisSentinel") })
	return len(replications) == 1 && len(sentinels) == 1
}

func (m *member) isOwnedByKind(kind string) bool { return strings.HasPrefix(m.owner, kind+" ") }

// hasAddressOf reports whether the Sentinels' variable IP has the address or the host name of one of the servers.
func (m *member) hasAddressOf(servers *member) bool {
	for _, e := range mainContainer(m.podSpec(), "").Env {
		if e.Name != "IP" || e.Value == "" {
			continue
		}
		isPod := func(p *corev1.Pod) bool { return p.Status.PodIP == e.Value }
		return slices.ContainsFunc(servers.pods, isPod) || servers.isAmong(hostsIn(e.Value, m.Namespace))
	}
	return false
}
