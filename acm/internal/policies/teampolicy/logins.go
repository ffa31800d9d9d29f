package teampolicy

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/operator/api/connection"
)

// A server keeps the password and the certificates that it started with, whatever its Secret says by now. So each pod is offered
// what is current for it, and else what it has accepted before. That is only in memory, and goes with the pod.

const (
	// turnEvery keeps a pod that accepts neither login from making its collector start over at each collection.
	turnEvery = 10 * time.Second
	// loginsLast is how long the logins of an application are kept after it was last asked.
	loginsLast = time.Hour
)

// asker is one collector of one application.
type asker struct{ application, collector string }

// logins are those of an asker's pods, by UID.
type logins struct {
	pods map[string]*podLogin
	used time.Time
}

type podLogin struct {
	revision [2]string
	// current is what the Secrets and the pod's spec say now. other is offered if the pod refuses that.
	current, other credentials.Login
	// accepted is nil until the pod has answered. It did so on ports.
	accepted *credentials.Login
	ports    map[string]string
	onOther  bool
	turned   time.Time
}

func (p *podLogin) offered() credentials.Login {
	if p.onOther {
		return p.other
	}
	return p.current
}

// offer returns the logins that differ from the application's common one, by IP address.
func (n *namespace) offer(to asker, pods *facts.Table[facts.Pod], common credentials.Login, current func(*facts.Pod) credentials.Login) map[string]credentials.Login {
	now := map[string]credentials.Login{}
	for _, p := range pods.All() {
		if p.Owned && p.IP != "" {
			now[p.UID] = current(p)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.logins[to].pods
	ofRevision := map[[2]string]*credentials.Login{}
	for _, l := range known {
		for _, key := range [][2]string{l.revision, {l.revision[0]}} { // most servers keep their password with their data, through all revisions
			if l.accepted != nil && *l.accepted != l.current || ofRevision[key] == nil {
				ofRevision[key] = l.accepted
			}
		}
	}
	next, except := logins{map[string]*podLogin{}, n.registry.o.Clock.Now()}, map[string]credentials.Login{}
	for _, p := range pods.All() {
		login, asked := now[p.UID]
		if !asked {
			continue
		}
		l := known[p.UID]
		if l == nil {
			l = &podLogin{revision: revisionOf(p)}
		}
		if next.pods[p.UID] = l; l.current != login {
			l.current, l.onOther, l.turned = login, false, time.Time{}
		}
		l.chooseOther(cmp.Or(ofRevision[l.revision], ofRevision[[2]string{p.Set}]), common)
		if l.offered() != common {
			except[p.IP] = l.offered()
		}
	}
	n.logins[to] = next
	return except
}

// chooseOther prefers what the pod has accepted, then what a pod like it has. It gives up TLS only for a pod that has answered without.
func (p *podLogin) chooseOther(ofRevision *credentials.Login, common credentials.Login) {
	switch {
	case p.accepted != nil && *p.accepted != p.current:
		p.other = p.accepted.Trusting(p.current)
	case ofRevision != nil && *ofRevision != p.current && (ofRevision.Encrypts() || !p.current.Encrypts()):
		p.other = ofRevision.Trusting(p.current)
	case common.Encrypts() || !p.current.Encrypts():
		p.other = common
	default:
		p.other = p.current
	}
	p.onOther = p.onOther && p.other != p.current
}

// Learn notes which pods have answered to what the folder showed them.
func (c access) Learn(a decision.ApplicationRef, collector string, shown credentials.Folder, pods *facts.Table[facts.Pod], found *facts.Facts) (again bool) {
	n, now := c.registry.namespace(a.Namespace), c.registry.o.Clock.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	common, err := shown.Whole()
	for name, p := range pods.All() {
		l, m := n.logins[asker{a.Name, collector}].pods[p.UID], found.Members[name]
		if err != nil || l == nil || m == nil || p.Unasked != "" {
			continue
		}
		login := shown.At(p.IP, common)
		switch why := silence(m); {
		case login != l.offered(): // another collection has turned meanwhile
			again = again || why != ""
		case why == "" && m.Healthy != nil && !*m.Healthy: // a server that starts may say so to anybody, or its peers have said it
		case why == "":
			l.accepted, l.ports = &login, maps.Clone(p.Annotations)
		case why == ask.NotRun, strings.HasPrefix(why, ask.NotListening), connection.TimedOut(why), facts.HasTooManyClients(why):
		case n.doubtTransport(asker{a.Name, collector}, p.UID, login.Encrypts(), why):
			again = true
		case l.other != l.current && now.Sub(l.turned) >= turnEvery:
			l.onOther, l.turned, again = !l.onOther, now, true
		}
	}
	return again
}

// provenPort is the port on which the pod has last answered, if a Policy gave it; else empty.
func (n *namespace) provenPort(p *facts.Pod, key string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, all := range n.logins {
		if l := all.pods[p.UID]; l != nil && l.ports[portAnnotation(key)] != "" {
			return l.ports[portAnnotation(key)]
		}
	}
	return ""
}
