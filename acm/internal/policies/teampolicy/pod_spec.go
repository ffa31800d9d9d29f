package teampolicy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/operator/api/connection"
)

// maxSpecs is how many revisions of an application's sets are looked at for a login.
const maxSpecs = 8

// finding is what the specs of an application's pods give.
type finding struct {
	// items are the first of all pods. byRevision has those for the pods of one set and revision.
	items      map[string]string
	byRevision map[[2]string]map[string]string
	// secrets are those that were tried, and from says where the password is.
	secrets []string
	from    string
	// password is its place, if that is a Secret.
	password connection.Value
	// stranger: a pod that no workload of the application owns keeps all from getting a login.
	stranger bool
	// problem is why something that a pod names cannot be had.
	problem error
	// mesh may be refusing the ACM. Only Members looks for one.
	mesh connection.Mesh
	// encryption is that of all collectors. Only Members fills it in.
	encryption encryption
}

// readsPodSecrets is false if the platform team has turned that off, or mounts the application's credentials itself.
func (c access) readsPodSecrets(named credentials.Folder) bool {
	_, err := os.Stat(named.Dir)
	return err != nil && c.registry.o.PodSecrets
}

// wanted says which of a pod's candidates count. What a Policy or --secrets gives comes first.
func (c access) wanted(named credentials.Folder, all []connection.Candidate) []connection.Candidate {
	if !c.readsPodSecrets(named) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(one connection.Candidate) bool {
		if isCA(one) {
			return named.TLS() != credentials.Files{}
		}
		return c.spec != nil && c.spec.SecretRef != nil
	})
}

// find reads the first login and the first certificates that can be had. The collectors go on without what cannot: the members may
// want nothing, and else say so.
func (c access) find(ctx context.Context, a decision.ApplicationRef, named credentials.Folder, pods *facts.Table[facts.Pod]) finding {
	f := finding{items: map[string]string{}}
	if c.hints == nil || !c.registry.o.PodSecrets {
		return f
	}
	n := c.registry.namespace(a.Namespace)
	specs, candidates := n.candidates(ctx, c.hints, pods), []connection.Candidate(nil)
	for i := range specs {
		specs[i].candidates = c.wanted(named, specs[i].candidates)
		candidates = append(candidates, specs[i].candidates...)
	}
	f.secrets = connection.Secrets(candidates)
	for name, p := range pods.All() {
		if len(candidates) > 0 && !p.Owned && p.IP != "" && p.Unasked == "" {
			f.problem = fmt.Errorf("pod %s has the application's labels, and workload %s does not own it, so no pod gets the password", name, p.Set)
			f.stranger = true
			return f
		}
	}
	f.take(ctx, n, candidates)
	f.byRevision = map[[2]string]map[string]string{}
	for _, spec := range specs {
		own := finding{items: map[string]string{}}
		own.take(ctx, n, ofRevision(spec, specs))
		f.byRevision[spec.revision] = own.items
	}
	return f
}

func (f *finding) take(ctx context.Context, n *namespace, candidates []connection.Candidate) {
	for _, one := range candidates {
		if f.items[one.Main] != "" {
			continue
		}
		items, err := n.itemsOf(ctx, one)
		if f.problem = cmp.Or(f.problem, err); err != nil || items[one.Main] == "" {
			continue
		}
		if maps.Copy(f.items, items); one.Main == "password" {
			f.from = "the pod's spec"
			if v := one.Items[one.Main]; v.Secret != "" {
				f.from, f.password = fmt.Sprintf("key %s of Secret %s", v.Key, v.Secret), v
			}
		}
	}
}

// podSpec is what the pods of one set and revision name.
type podSpec struct {
	revision   [2]string
	candidates []connection.Candidate
	tls        specTLS
}

func revisionOf(p *facts.Pod) [2]string { return [2]string{p.Set, p.Revision} }

// ofRevision are a spec's own candidates, and then those of other sets: Sentinels or arbiters may name no password. What another
// revision of its own set has is left out, since a rollout turns that on or off.
func ofRevision(spec podSpec, all []podSpec) []connection.Candidate {
	changing := map[string]bool{}
	var others []connection.Candidate
	for _, other := range all {
		for _, one := range other.candidates {
			if other.revision[0] == spec.revision[0] {
				changing[one.Main] = true
			} else {
				others = append(others, one)
			}
		}
	}
	return slices.Concat(spec.candidates, slices.DeleteFunc(others, func(one connection.Candidate) bool {
		return changing[one.Main] && !slices.ContainsFunc(spec.candidates, func(own connection.Candidate) bool { return own.Main == one.Main })
	}))
}

// candidates are those of one pod of each revision. The cache of pods has no variables and volumes: they would be most of its size.
func (n *namespace) candidates(ctx context.Context, hints *connection.Hints, pods *facts.Table[facts.Pod]) (all []podSpec) {
	rows, seen := maps.Collect(pods.All()), map[[2]string]bool{}
	tries := 2 * maxSpecs
	for _, name := range sorted(rows) {
		p := rows[name]
		revision := revisionOf(p)
		if !p.Owned || seen[revision] || len(seen) == maxSpecs || tries == 0 {
			continue
		}
		tries--
		// A pod's variables and volumes never change.
		found, err := read(ctx, n, fmt.Sprintf("pod %s %p", p.UID, hints), sweepEvery, func(ctx context.Context) (podSpec, error) {
			pod, err := n.registry.o.Client.CoreV1().Pods(n.name).Get(ctx, name, metav1.GetOptions{ResourceVersion: "0"})
			if err != nil {
				return podSpec{}, err
			}
			return podSpec{candidates: hints.Find(&pod.Spec), tls: specTLSOf(hints, &pod.Spec)}, nil
		})
		if err == nil {
			found.revision = revision
			seen[revision] = true
			all = append(all, found)
		}
	}
	return all
}

func (n *namespace) itemsOf(ctx context.Context, one connection.Candidate) (map[string]string, error) {
	items := map[string]string{}
	for item, v := range one.Items {
		text, err := n.key(ctx, v)
		if err != nil {
			return nil, err
		}
		if text = cmp.Or(text, v.Text); one.List {
			text, _, _ = strings.Cut(text, ",")
		}
		items[item] = text
	}
	return items, nil
}

// key is empty if the Secret lacks it. No other key is kept, and no error has a value.
func (n *namespace) key(ctx context.Context, v connection.Value) (string, error) {
	if v.Secret == "" {
		return "", nil
	}
	return read(ctx, n, fmt.Sprintf("key %q %q", v.Secret, v.Key), readFresh, func(ctx context.Context) (string, error) {
		secret, err := n.registry.o.Client.CoreV1().Secrets(n.name).Get(ctx, v.Secret, metav1.GetOptions{ResourceVersion: "0"})
		switch {
		case apierrors.IsForbidden(err):
			return "", fmt.Errorf("the operator has not let the ACM read Secret %s: %w", v.Secret, err)
		case err != nil:
			return "", err
		case len(secret.Data[v.Key]) > maxItemBytes:
			return "", mistake("", "key %s of Secret %s is larger than %d KiB", v.Key, v.Secret, maxItemBytes>>10)
		}
		return string(secret.Data[v.Key]), nil
	})
}
