package teampolicy

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/operator/api/v1alpha1"
)

// stored are the last good rules as the operator keeps them in a ControllerRevision. Later releases must be able to read this.
type stored struct {
	Rules v1alpha1.PolicyRules `json:"rules"`
	// Files are those of the team's whole bundle, from whichever source.
	Files map[string][]byte `json:"files,omitempty"`
}

// encodeStored returns the rules as they are stored, and their digest.
func (r *rules) encodeStored() ([]byte, string, error) {
	s := stored{Rules: *r.spec.DeepCopy()}
	if r.own != nil {
		s.Files = r.own.Content.All()
		s.Rules.Bundle.Files = nil
	}
	raw, err := json.Marshal(s)
	sum := sha256.Sum256(raw)
	return raw, fmt.Sprintf("%x", sum[:6]), err
}

// restoreLastGood loads the stored rules that were last good in any replica, if the worker has no rules yet.
func (w *worker) restoreLastGood(ctx context.Context, p *v1alpha1.Policy) {
	was := *w.state.Load()
	n := w.namespace
	if was.good != nil || p.Status.LastGood == "" {
		return
	}
	good, err := withToken(ctx, n.loading, func() (*rules, error) { return n.readStored(ctx, p) })
	if err != nil {
		n.registry.o.Log.Info("the last good rules of a Policy cannot be restored", "namespace", n.name, "policy", p.Name, "problem", err.Error())
		return
	}
	was.good = good
	was.since = n.registry.o.Clock.Now()
	w.state.Store(&was)
	n.registry.o.Changed(n.name, p.Name)
}

// readStored loads the rules from the ControllerRevision that the Policy's status names.
func (n *namespace) readStored(ctx context.Context, p *v1alpha1.Policy) (*rules, error) {
	inTime, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	revision, err := n.registry.o.Client.AppsV1().ControllerRevisions(n.name).Get(inTime, p.Status.LastGood, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	var s stored
	if err := json.Unmarshal(revision.Data.Raw, &s); err != nil {
		return nil, err
	}
	if !metav1.IsControlledBy(revision, p) {
		return nil, errors.New("the ControllerRevision belongs to another Policy")
	}
	var content *bundle.Content
	if s.Rules.Bundle != nil {
		content, err = bundle.ContentOf(sourceField, s.Files)
		if err != nil {
			return nil, err
		}
		content.PassedBefore = true
	}
	return n.loadRules(ctx, p.Name, s.Rules, content, nil, true)
}
