package team

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/acm/internal/bundle"
	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/ask"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/acm/internal/memory"
	"assent.dev/assent/operator/api/connection"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// mostOutside is how many members without a pod are named.
const mostOutside = 32

// Members get so long for an answer that people read. The operator waits 10 s for Members, and 4.5 s for Report.
const (
	patience       = 4 * time.Second
	reportPatience = 2 * time.Second
)

// aboutLogin finds the words in which the systems refuse a login.
var aboutLogin = regexp.MustCompile(`(?i)authentication[ _]?failed|unable to authenticate|WRONGPASS|NOAUTH|invalid password|access denied for user|answers 401`)

// aboutTLS finds a refused certificate, and the ways in which a server with TLS ends a plain connection.
var aboutTLS = regexp.MustCompile(`(?i)x509|tls|ssl|certificate|https|EOF|connection reset|malformed HTTP`)

// Members asks an application's members on connections of its own. Given a pod's spec, it only names the Secrets that it would read.
func (r *Registry) Members(ctx context.Context, a decision.ApplicationRef, podSpec []byte) (*acmv1.GetMembersResponse, error) {
	out := &acmv1.GetMembersResponse{}
	bound, fault := r.own(r.Resolve(a.Namespace, a.Policy))
	if fault != nil { // not an empty answer: the operator would take the grants back while a Policy loads
		return nil, fault
	}
	if !slices.ContainsFunc(sorted(bound.Manifest().Collectors), bundle.AsksMembers) {
		return out, nil
	}
	c, _ := bound.Team.(access)
	c.registry, out.Asks = r, true
	named, _ := c.named(ctx, a) //nolint:errcheck // each member's problem has it
	if podSpec != nil {
		spec := &corev1.PodSpec{}
		if err := json.Unmarshal(podSpec, spec); err != nil {
			return nil, fmt.Errorf("pod_spec: want a PodSpec as JSON: %w", err)
		}
		out.Secrets = connection.Secrets(c.wanted(named, c.hints.Find(spec)))
		return out, nil
	}
	ctx, end := memory.Replies.Allow(ctx, a.Namespace)
	defer end()
	pods := r.podsOf(a, c)
	found := c.find(ctx, a, named, pods)
	if c.spec != nil && c.spec.SecretRef != nil && named.Given.Items["password"] != "" {
		found.from = fmt.Sprintf("key %s of Secret %s", cmp.Or(c.spec.SecretRef.Keys["password"], "password"), c.spec.SecretRef.Name)
	}
	out.Secrets, out.Forbidden = found.secrets, apierrors.IsForbidden(found.problem)
	seen := collect.Once(ask.Patiently(ctx, patience), r.o.Kinds, r.o.Clock, a, bound.Manifest(), facts.Changes{Pods: r.o.Pods.Pods(a.Namespace, a.Name)})
	sets := map[string]string{}
	for _, p := range seen.Pods().All() {
		sets[p.Set] = a.Name
	}
	out.Members = slices.DeleteFunc(sights(seen, sets), func(m *acmv1.MemberSight) bool { return !seen.Pods().Get(m.GetPod()).Serves() })
	slices.SortFunc(out.Members, tellingFirst)
	if at := slices.IndexFunc(out.Members, func(m *acmv1.MemberSight) bool { return m.GetProblem() != "" }); at >= 0 {
		out.Advice = acmv1.CutBundleError(c.advice(a, found, seen.Pods().Get(out.Members[at].GetPod()), out.Members[at].GetProblem()))
	}
	out.Outside = outside(seen)
	return out, nil
}

// tellingFirst orders members by how much their problems tell. The operator shows the first.
func tellingFirst(a, b *acmv1.MemberSight) int {
	rank := func(problem string) int {
		switch {
		case problem == "":
			return 3
		case connection.TimedOut(problem):
			return 2
		case aboutLogin.MatchString(problem):
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(rank(a.GetProblem()), rank(b.GetProblem())), strings.Compare(a.GetPod(), b.GetPod()))
}

// advice says what to write, by the kind of the problem.
func (c access) advice(a decision.ApplicationRef, found finding, p *facts.Pod, problem string) string {
	write := "apply a Policy with extends: " + a.Policy + ", name it in the label, and give it"
	if c.limited {
		write = "give Policy " + a.Policy
	}
	switch refused := aboutLogin.MatchString(problem); {
	case problem == ask.NotListening:
		return fmt.Sprintf("if the port is another one, %s connection: {ports: {%s: PORT}}; the pod's ports are: %s", write,
			c.portKey(), cmp.Or(strings.Join(sorted(p.Ports), ", "), "not named"))
	case strings.HasSuffix(problem, ask.NoConnection):
		return "if a NetworkPolicy selects the pods, let it admit the ACM's namespace"
	case connection.TimedOut(problem):
		return "the member is slow or hangs, so check its load and its log"
	case refused && (found.from != "" || found.problem == nil): // else the password could not be read
		return "the login is refused; " + c.loginAdvice(a, found, write)
	case found.problem != nil:
		return found.problem.Error()
	case aboutTLS.MatchString(problem):
		return "if the members use TLS, " + write + " connection: {tls: {caSecretRef: {name: SECRET}, serverName: NAME}}"
	}
	return c.loginAdvice(a, found, write)
}

// loginAdvice says where the login is from, and how to give another.
func (c access) loginAdvice(a decision.ApplicationRef, found finding, write string) string {
	tried := "no password is found in the pod's spec"
	switch {
	case c.spec != nil && c.spec.SecretRef != nil && found.from != "":
		return "the password is from " + found.from + "; check it, and the connection of Policy " + a.Policy
	case c.spec != nil && c.spec.SecretRef != nil:
		return "check connection.username and connection.secretRef of Policy " + a.Policy
	case found.from != "":
		tried = "the password is from " + found.from
	case !c.registry.o.PodSecrets:
		tried = "the platform team has turned off passwords from pods"
	}
	return fmt.Sprintf("%s; for a login of your choice, %s connection: {username: USER, secretRef: {name: SECRET, keys: {password: KEY}}}", tried, write)
}

func (c access) portKey() string {
	if c.hints == nil || len(c.hints.Ports) == 0 {
		return "KEY"
	}
	return sorted(c.hints.Ports)[0]
}

// outside are the members that are up, and that no pod of the application runs.
func outside(seen *facts.Snapshot) (names []string) {
	members := maps.Collect(seen.Members().All())
	for _, name := range sorted(members) {
		if m := members[name]; seen.Pods().Get(name) == nil && (m.Healthy == nil || *m.Healthy) && len(names) < mostOutside {
			names = append(names, acmv1.CutText(name, mostSightMessage))
		}
	}
	return names
}
