package credentials

import (
	"context"
	"maps"
	"net"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Team is what a Policy and the pods' specs say about reaching the members. It goes with the Policy's manifest, so that no collector with a team's
// settings can run without the team's limits. Each edit of the connection makes another Team.
type Team interface {
	// Folder has the credentials that a collector may show to these pods now.
	Folder(ctx context.Context, a decision.ApplicationRef, collector string, pods *facts.Table[facts.Pod]) (Folder, error)
	// Admit gives a pod its ports, or says in Unasked why it is not asked.
	Admit(*facts.Pod)
}

// Learner is a Team that remembers what each pod has accepted. Team cannot gain methods, since acm/inprocess exposes it.
type Learner interface {
	// AdmitTo is Admit for a pod of that application.
	AdmitTo(a decision.ApplicationRef, p *facts.Pod)
	// Learn takes what a collection with that folder has found. With again, a pod that has refused gets another login next time.
	Learn(a decision.ApplicationRef, collector string, shown Folder, pods *facts.Table[facts.Pod], found *facts.Facts) (again bool)
}

// Route gives the address to dial, or refuses.
type Route func(ctx context.Context, address string) (string, error)

// Given are credentials that are in no file, with the limits on where they go.
type Given struct {
	// Items come before the files of the folder.
	Items map[string]string
	// Alone: no file is read.
	Alone bool
	// Found: the login is from a pod's spec, so nobody has chosen it.
	Found bool
	// TLS is on even without a CA or a certificate.
	TLS        bool
	ServerName string
	// Except has the pods that get another login, by IP address. Clients find it with Folder.To.
	Except map[string]Login
	// Servers have the items that are for one address alone, by HOST:PORT in lower case.
	Servers map[string]map[string]string
	// Route is nil where every address may be reached.
	Route Route
	// Foreign says whether an address is one that gets no credentials.
	Foreign func(address string) bool
}

// Same says whether two readings of one Team have the same credentials.
func (f Folder) Same(other Folder) bool {
	return f.Given == other.Given || f.Given != nil && other.Given != nil && f.Given.TLS == other.Given.TLS &&
		maps.Equal(f.Given.Items, other.Given.Items) && maps.Equal(f.Given.Except, other.Given.Except) &&
		maps.EqualFunc(f.Given.Servers, other.Given.Servers, maps.Equal)
}

// Anonymous has none of the members' credentials, and the same limits.
func (f Folder) Anonymous() Folder {
	if f.Given == nil {
		return Folder{}
	}
	return Folder{Given: &Given{Route: f.Given.Route, Foreign: f.Given.Foreign, Servers: f.Given.Servers}}
}

// To is what may be shown at an address.
func (f Folder) To(address string) Folder {
	switch {
	case f.Given == nil:
		return f
	case f.Given.Servers[strings.ToLower(address)] != nil:
		return Folder{Given: &Given{Items: f.Given.Servers[strings.ToLower(address)], Alone: true, Route: f.Given.Route}}
	case f.Given.Foreign != nil && f.Given.Foreign(address):
		return f.Anonymous()
	}
	return f.exceptAt(address)
}

// DialPlain connects without TLS, if the address may be reached.
func (f Folder) DialPlain(ctx context.Context, network, address string) (net.Conn, error) {
	address, err := f.route(ctx, address)
	if err != nil {
		return nil, err
	}
	return (&net.Dialer{}).DialContext(ctx, network, address)
}

func (f Folder) route(ctx context.Context, address string) (string, error) {
	if f.Given == nil || f.Given.Route == nil {
		return address, nil
	}
	return f.Given.Route(ctx, address)
}

// text is an item, if it is given.
func (g *Given) text(key string) (string, bool) {
	if g == nil {
		return "", false
	}
	text, given := g.Items[key]
	return text, given || g.Alone
}
