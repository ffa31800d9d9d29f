package teampolicy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/operator/api/connection"
)

// negotiatesTLS has the port keys of protocols that begin without TLS and then agree on it. A handshake shows nothing about those.
var negotiatesTLS = []string{"postgresql", "mysql", "galera"}

// specTLS is what a pod's spec says about TLS, besides the hints' candidates.
type specTLS struct {
	// ports certainly speak TLS. suggested is true if the hints' switch is on, or the image has certificates of its own.
	ports     []int
	suggested bool
	// meshed is true if a sidecar would answer a handshake in the server's place.
	meshed bool
	cas    []connection.Value
}

func specTLSOf(hints *connection.Hints, spec *corev1.PodSpec) specTLS {
	hasCA := slices.ContainsFunc(hints.Find(spec), isCA)
	return specTLS{
		ports: connection.TLSPorts(spec), suggested: hasCA || hints.LooseCA(spec) != nil,
		meshed: connection.MeshOf(spec) != "", cas: hints.MountedCAs(spec),
	}
}

func isCA(c connection.Candidate) bool { return c.Main == "ca.crt" }

// encryption is what is known of the pods that speak TLS although neither a Policy nor the hints give their CA.
type encryption struct {
	// pods reports by UID whether a pod is one of them. byRevision has the mounted CAs of their revisions, or an empty text.
	pods       map[string]bool
	byRevision map[[2]string]string
	// common are the CAs of the first of those pods.
	common string
	// secrets are those that were tried, and problem is why one could not be read.
	secrets []string
	problem error
}

// portKeyOf returns the key of a collector's port in the hints, or "" if the ACM does not detect TLS on that port.
func (c access) portKeyOf(collector string) string {
	key, _, _ := strings.Cut(collector, "-") // redis-cluster has the port of redis
	if c.hints == nil || c.portGiven || len(c.hints.Ports[key]) == 0 || slices.Contains(negotiatesTLS, key) {
		return ""
	}
	return key
}

// findEncryption finds the pods whose port for a collector speaks TLS, and reads the CAs that they have mounted.
func (c access) findEncryption(ctx context.Context, a decision.ApplicationRef, collector string, named credentials.Folder, pods *facts.Table[facts.Pod], found podCredentials) encryption {
	key := c.portKeyOf(collector)
	if key == "" || named.TLS() != (credentials.Files{}) {
		return encryption{}
	}
	n := c.registry.namespaceOf(a.Namespace)
	specs := map[[2]string]specTLS{}
	for _, spec := range n.readPodSpecs(ctx, c.hints, pods) {
		if found.byRevision[spec.revision]["ca.crt"] == "" {
			specs[spec.revision] = spec.tls
		}
	}
	e := encryption{pods: map[string]bool{}, byRevision: map[[2]string]string{}}
	var undecided []endpoint
	rows := maps.Collect(pods.All())
	for _, p := range rows {
		spec, read := specs[revisionOf(p)]
		if !read || !p.Owned || p.IP == "" || p.Unasked != "" {
			continue
		}
		address := ask.Address(p, portAnnotation(key), c.hints.Ports[key][0].IntValue())
		isTLSPort := func(port int) bool { return strings.HasSuffix(address, fmt.Sprint(":", port)) }
		switch {
		case slices.ContainsFunc(spec.ports, isTLSPort):
			e.pods[p.UID] = true
		case !spec.meshed:
			undecided = append(undecided, endpoint{pod: p, address: address, suggestsTLS: spec.suggested})
		}
	}
	maps.Copy(e.pods, n.speakingTLS(ctx, collectorKey{a.Name, collector}, named, undecided))
	for _, name := range sortedKeys(rows) {
		revision := revisionOf(rows[name])
		if _, done := e.byRevision[revision]; done || !e.pods[rows[name].UID] {
			continue
		}
		e.byRevision[revision] = ""
		if c.readsPodSecrets(named) {
			e.byRevision[revision] = e.readCAs(ctx, n, specs[revision].cas)
		}
		e.common = cmp.Or(e.common, e.byRevision[revision])
	}
	return e
}

// readCAs joins the certificates at the places that have one. A server's certificate must still name the pod or a Service of its namespace.
func (e *encryption) readCAs(ctx context.Context, n *namespace, places []connection.Value) string {
	var all []string
	for _, place := range places {
		if !slices.Contains(e.secrets, place.Secret) {
			e.secrets = append(e.secrets, place.Secret)
		}
		text, err := n.readSecretKey(ctx, place)
		e.problem = cmp.Or(e.problem, err)
		if strings.Contains(text, "-----BEGIN CERTIFICATE-----") && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return strings.Join(all, "\n")
}

// trustingCA returns a copy of the folder that speaks only TLS. Without a CA it trusts those of the system.
func trustingCA(folder credentials.Folder, ca string) credentials.Folder {
	given := *cmp.Or(folder.Given, &credentials.Given{})
	items := map[string]string{}
	maps.Copy(items, given.Items)
	if ca != "" && items["ca.crt"] == "" {
		items["ca.crt"] = ca
	}
	given.Items = items
	given.TLS = true
	folder.Given = &given
	return folder
}

// announcedCAs returns the Secrets in which the ACM will look for the CA of pods whose spec proves TLS on one of the system's ports.
func (c access) announcedCAs(named credentials.Folder, spec *corev1.PodSpec) (secrets []string) {
	if c.hints == nil || !c.readsPodSecrets(named) || named.TLS() != (credentials.Files{}) || !c.hints.SpeaksTLS(spec) {
		return nil
	}
	for _, ca := range c.hints.MountedCAs(spec) {
		secrets = append(secrets, ca.Secret)
	}
	return secrets
}

// untrustedAdvice returns the advice for a pod that answers in TLS with a certificate that the ACM does not accept. write begins the
// instruction to set a Policy's connection.
func (e encryption) untrustedAdvice(write string) string {
	searched := "the pod mounts no Secret with a CA that the ACM may use"
	if len(e.secrets) > 0 {
		searched = "the ACM looked for its CA in Secret " + strings.Join(e.secrets, ", ")
	}
	return "the member answers in TLS, and " + searched + "; " + write + " connection: {tls: {caSecretRef: {name: SECRET}, serverName: NAME}}"
}
