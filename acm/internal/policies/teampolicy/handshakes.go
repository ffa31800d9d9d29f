package teampolicy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net"
	"regexp"
	"sync"
	"time"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// A server may turn TLS on in a file that the ACM cannot read. The ACM then finds out with a handshake, in which it sends no credentials.

const (
	// handshakeTimeout bounds the handshakes that run together.
	handshakeTimeout = time.Second
	// handshakeEvery is the minimum time between two handshakes with one pod.
	handshakeEvery = 30 * time.Second
)

var (
	// likeATLSServer matches the errors with which a server with TLS ends a plain connection.
	likeATLSServer = regexp.MustCompile(`(?i)\bEOF\b|connection reset|broken pipe|malformed HTTP|HTTP request (was sent )?to (an )?HTTPS|requires TLS|TLS handshake|Bad TLS header`)
	// likeAPlainServer matches Go's errors for an answer to a handshake that is not TLS.
	likeAPlainServer = regexp.MustCompile(`does not look like a TLS handshake|HTTP response to HTTPS client`)
)

// transport is what a port speaks.
type transport int

const (
	transportUnknown transport = iota
	transportPlain
	transportTLS
)

// transports is what the handshakes with one collector's pods have shown. The namespace's lock guards it.
type transports struct {
	// pods are by UID.
	pods map[string]*podTransport
	// sawTLS is true once any pod has answered in TLS. It stays when the pods are gone, so that their successors get no password before
	// a handshake.
	sawTLS bool
	used   time.Time
}

type podTransport struct {
	revision [2]string
	speaks   transport
	// doubted is true if the pod's last answer did not fit what the ACM spoke.
	doubted bool
	// tried is when the last handshake began, and wasReady whether the pod was Ready then.
	tried    time.Time
	wasReady bool
}

// endpoint is the port of one pod that a collector dials.
type endpoint struct {
	pod     *facts.Pod
	address string
	// suggestsTLS is true if the pod's spec points to TLS, and does not prove it.
	suggestsTLS bool
}

// speakingTLS reports by UID whether each pod answers in TLS. A pod that may do so counts as such until a handshake shows otherwise.
func (n *namespace) speakingTLS(ctx context.Context, to collectorKey, route credentials.Folder, endpoints []endpoint) map[string]bool {
	n.shakeHandsWhereDue(ctx, to, route, endpoints)
	n.shakeHandsWhereDue(ctx, to, route, endpoints) // if one pod has answered in TLS, more handshakes are due now

	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.transportsOf(to)
	ofRevision := known.byRevision()
	speaking := map[string]bool{}
	for _, e := range endpoints {
		speaks, assumed := known.transportOf(e, ofRevision)
		speaking[e.pod.UID] = speaks == transportTLS || assumed
	}
	return speaking
}

// shakeHandsWhereDue runs the handshakes that are due, in parallel, and records their results.
func (n *namespace) shakeHandsWhereDue(ctx context.Context, to collectorKey, route credentials.Folder, endpoints []endpoint) {
	ctx, cancel := ask.Within(ctx, handshakeTimeout)
	defer cancel()
	var running sync.WaitGroup
	for _, e := range n.dueForHandshake(to, endpoints) {
		running.Go(func() { n.recordHandshake(to, e.pod, shakeHands(ctx, route, e.address)) })
	}
	running.Wait()
}

// transportsOf returns a collector's record, and creates it if there is none. The caller holds n.mu.
func (n *namespace) transportsOf(to collectorKey) *transports {
	if n.transports[to] == nil {
		n.transports[to] = &transports{pods: map[string]*podTransport{}}
	}
	n.transports[to].used = n.registry.o.Clock.Now()
	return n.transports[to]
}

// byRevision returns the transport of each revision. Where the pods of a revision differ, TLS wins.
func (t *transports) byRevision() map[[2]string]transport {
	all := map[[2]string]transport{}
	for _, p := range t.pods {
		all[p.revision] = max(all[p.revision], p.speaks)
	}
	return all
}

// transportOf returns what a handshake with the pod has shown. If that is unknown, it reports whether the pod is treated as one with TLS.
func (t *transports) transportOf(e endpoint, ofRevision map[[2]string]transport) (speaks transport, assumesTLS bool) {
	if own := t.pods[e.pod.UID]; own != nil && own.speaks != transportUnknown {
		return own.speaks, false
	}
	if like := ofRevision[revisionOf(e.pod)]; like != transportUnknown {
		return transportUnknown, like == transportTLS
	}
	return transportUnknown, e.suggestsTLS || t.sawTLS
}

// dueForHandshake returns the pods whose TLS is only assumed, or whose answers raise doubts. It forgets pods that are gone.
func (n *namespace) dueForHandshake(to collectorKey, endpoints []endpoint) (due []endpoint) {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.transportsOf(to)
	now := n.registry.o.Clock.Now()
	ofRevision := known.byRevision()
	present := map[string]bool{}
	for _, e := range endpoints {
		present[e.pod.UID] = true
		if known.pods[e.pod.UID] == nil {
			known.pods[e.pod.UID] = &podTransport{revision: revisionOf(e.pod)}
		}
		own := known.pods[e.pod.UID]
		_, assumed := known.transportOf(e, ofRevision)
		wanted := assumed || own.doubted
		allowed := now.Sub(own.tried) >= handshakeEvery || (e.pod.Ready && !own.wasReady)
		if wanted && allowed && e.pod.Phase == "Running" {
			own.tried = now
			own.wasReady = e.pod.Ready
			own.doubted = false
			due = append(due, e)
		}
	}
	maps.DeleteFunc(known.pods, func(uid string, _ *podTransport) bool { return !present[uid] })
	return due
}

// handshakeResult is what one handshake has shown.
type handshakeResult int

const (
	refused handshakeResult = iota
	unreachable
	// unanswered is the result of most plain servers, which hang up, and of Redis, which waits for more. A server with TLS does the same
	// while it starts or stops.
	unanswered
	answeredPlain
	answeredTLS
)

func (n *namespace) recordHandshake(to collectorKey, p *facts.Pod, result handshakeResult) {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.transportsOf(to)
	own := known.pods[p.UID]
	if own == nil {
		return
	}
	switch result {
	case answeredTLS:
		own.speaks = transportTLS
		known.sawTLS = true
	case answeredPlain:
		own.speaks = transportPlain
	case unanswered:
		if p.Ready && known.byRevision()[own.revision] != transportTLS {
			own.speaks = transportPlain
		}
	case refused: // the server is starting, and a retry is cheap, so it need not wait for handshakeEvery
		own.tried = time.Time{}
	case unreachable:
	}
}

// doubtTransport marks a pod for a new handshake if its error does not fit whether the login used TLS, and reports whether it did. The
// caller holds n.mu.
func (n *namespace) doubtTransport(to collectorKey, uid string, encrypted bool, problem string) bool {
	known := n.transports[to]
	if known == nil || known.pods[uid] == nil {
		return false
	}
	misfit := likeATLSServer
	if encrypted {
		misfit = likeAPlainServer
	}
	own := known.pods[uid]
	if !misfit.MatchString(problem) || n.registry.o.Clock.Since(own.tried) < handshakeEvery {
		return false
	}
	own.doubted = true
	return true
}

// shakeHands tries a TLS handshake, and returns how the server reacted. It trusts no CA, so the handshake ends at the server's
// certificate.
func shakeHands(ctx context.Context, route credentials.Folder, address string) handshakeResult {
	conn, err := route.DialPlain(ctx, "tcp", address)
	if timeout, is := errors.AsType[net.Error](err); is && timeout.Timeout() {
		return unreachable
	}
	if err != nil {
		return refused
	}
	defer conn.Close()
	host, _, _ := net.SplitHostPort(address) //nolint:errcheck // it was dialed
	err = tls.Client(conn, &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host, RootCAs: x509.NewCertPool()}).HandshakeContext(ctx)
	alert, isNetworkError := errors.AsType[*net.OpError](err)
	sentAlert := isNetworkError && alert.Op == "remote error"
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)), sentAlert:
		return answeredTLS
	case errors.As(err, new(tls.RecordHeaderError)):
		return answeredPlain
	}
	return unanswered
}
