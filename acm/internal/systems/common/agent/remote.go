package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"time"

	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/operator/api/v1alpha1"
)

// Remote is a need that the ACM meets over the network, with the code of the system's agent.
type Remote struct {
	Application decision.ApplicationRef
	Need        v1alpha1.Need
	// Undo asks for the opposite.
	Undo    bool
	Pods    *facts.Table[facts.Pod]
	Secrets credentials.Folder
	// Settings are the collector's.
	Settings map[string]any
	Clock    clock.Clock
}

// Act meets a need of one system. Doing so twice is harmless.
type Act func(context.Context, Remote) error

// Run acts, and reaches only the application's own pods. Agents dial what the servers name, and a server may name anything.
func (r Remote) Run(ctx context.Context, act Act) (err error) {
	defer recovery.Catch(func(p *recovery.Panic) { err = fmt.Errorf("a fault of this ACM: %w", p) })
	ctx, cancel := context.WithTimeout(ctx, v1alpha1.MaxCallSeconds*time.Second)
	defer cancel()
	given := ptr.Deref(r.Secrets.Given, credentials.Given{})
	given.Route, given.Foreign = r.route, nil
	r.Secrets.Given = &given
	if err := act(ctx, r); err != nil {
		return errors.New(bound.Reason(err))
	}
	return nil
}

func (r Remote) route(_ context.Context, address string) (string, error) {
	_, port, err := net.SplitHostPort(address)
	if p := r.Pods.Get(match.Pod(r.Pods, address)); err == nil && reachable(p) {
		return net.JoinHostPort(p.IP, port), nil
	}
	return "", fmt.Errorf("%.100s is no running pod of %s", address, r.Application.Name)
}

func reachable(p *facts.Pod) bool {
	return p != nil && p.Owned && p.Phase == "Running" && p.IP != "" && p.Unasked == ""
}

// Port is that of the manifest, or the given one.
func (r Remote) Port(otherwise int) int { return collectorapi.Port(r.Settings, otherwise) }

// Addresses are those of all running pods, the subject's first.
func (r Remote) Addresses(annotation string, port int) (all []string) {
	pods := maps.Collect(r.Pods.All())
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		switch p := pods[name]; {
		case !reachable(p):
		case name == r.Need.Subject:
			all = slices.Insert(all, 0, ask.Address(p, annotation, port))
		default:
			all = append(all, ask.Address(p, annotation, port))
		}
	}
	return all
}

// PodsByAddress names the running pod at each of Addresses.
func (r Remote) PodsByAddress(annotation string, port int) map[string]string {
	all := map[string]string{}
	for name, p := range r.Pods.All() {
		if reachable(p) {
			all[ask.Address(p, annotation, port)] = name
		}
	}
	return all
}

// Beside is what an agent in the subject's pod would know. Server is empty if that pod does not run.
func (r Remote) Beside(annotation string, port int) Sidecar {
	s := Sidecar{
		Loop: Loop{Clock: r.Clock, Log: slog.New(slog.DiscardHandler)}, Pod: r.Need.Subject, Secrets: r.Secrets, Namespace: r.Application.Namespace,
	}
	if p := r.Pods.Get(s.Pod); reachable(p) {
		s.Server = ask.Address(p, annotation, port)
	}
	return s
}

// Parameter is a text among the need's parameters; empty without it.
func (r Remote) Parameter(name string) string {
	var all map[string]any
	if r.Need.Parameters == nil || json.Unmarshal(r.Need.Parameters.Raw, &all) != nil {
		return ""
	}
	text, _ := all[name].(string)
	return text
}

// Do runs the need's action on the subject's own server.
func (r Remote) Do(ctx context.Context, s Sidecar, actions Actions) error {
	switch {
	case actions[r.Need.Action] == nil || r.Undo:
		return r.Unknown()
	case s.Server == "":
		return fmt.Errorf("%.80s is no running pod of %s", s.Pod, r.Application.Name)
	}
	_, err := actions[r.Need.Action](ctx)
	return err
}

// Unknown is the result of a need that the system has no action for. There is nothing to undo then.
func (r Remote) Unknown() error {
	if r.Undo {
		return nil
	}
	return fmt.Errorf("the ACM has no action %.80s for this system; declare one in a Policy's spec.actions", r.Need.Action)
}
