package scan

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// adoptWatcher gives servers the system of their Sentinels. They look like plain replication when those have a set of their own.
func (m *member) adoptWatcher(all, servers []*member) {
	for _, o := range all {
		if o.mayWatch(m) && (m.related(o) || o.watchesAcrossOwners(m, all, servers)) {
			m.system = o.system
			m.watcher = o
			return
		}
	}
}

// plainServers returns the members that no bundle with signs has claimed.
func plainServers(all []*member) []*member {
	return slices.DeleteFunc(slices.Clone(all), func(m *member) bool { return m.system == nil || !m.system.plain })
}

// mayWatch reports whether m has only Sentinels, and the servers run their image.
func (m *member) mayWatch(servers *member) bool {
	if m.system == nil || len(m.system.Signs) == 0 || !m.system.Runs(servers.spec()) {
		return false
	}
	return m.system.Listens(m.spec()) && !servers.system.Listens(m.spec())
}

// watchesAcrossOwners is for OT's redis-operator, where a RedisSentinel names its RedisReplication in a resource that the scan cannot
// read. Older releases give the Sentinels the primary's address. Otherwise the names must agree, or neither may have another choice.
func (m *member) watchesAcrossOwners(servers *member, all, plain []*member) bool {
	if !m.isOwnedByKind("RedisSentinel") || !servers.isOwnedByKind("RedisReplication") {
		return false
	}
	replications := slices.DeleteFunc(slices.Clone(plain), func(o *member) bool { return !o.isOwnedByKind("RedisReplication") })
	if slices.ContainsFunc(replications, m.hasAddressOf) {
		return m.hasAddressOf(servers)
	}
	sameStem := func(o *member) bool { return strings.TrimSuffix(o.stem(), "-replication") == m.stem() }
	if slices.ContainsFunc(replications, sameStem) {
		return sameStem(servers)
	}
	sentinels := slices.DeleteFunc(slices.Clone(all), func(o *member) bool { return !o.isOwnedByKind("RedisSentinel") })
	return len(replications) == 1 && len(sentinels) == 1
}

func (m *member) isOwnedByKind(kind string) bool { return strings.HasPrefix(m.owner, kind+" ") }

// hasAddressOf reports whether the Sentinels' variable IP has the address or the host name of one of the servers.
func (m *member) hasAddressOf(servers *member) bool {
	for _, e := range mainContainer(m.spec(), "").Env {
		if e.Name != "IP" || e.Value == "" {
			continue
		}
		isPod := func(p *corev1.Pod) bool { return p.Status.PodIP == e.Value }
		return slices.ContainsFunc(servers.pods, isPod) || servers.isAmong(hostsIn(e.Value, m.Namespace))
	}
	return false
}
