package kube

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
)

// suspensionPoll is longer than the second in which the API server takes up a changed binding (policyRefreshInterval in
// k8s.io/apiserver). It is no watch, since a stuck watch must not hide a suspension.
const suspensionPoll = 2 * time.Second

// SuspensionState is what the bindings say.
type SuspensionState struct {
	Suspended bool
	// Bindings changes with each suspension and each installation. It is empty without such bindings.
	Bindings string
	// Installation is the zero value without them.
	Installation workload.Installation
}

// Suspension tracks whether Assent is suspended, in every replica. A nil Suspension never is.
type Suspension struct {
	// Read asks the API server.
	Read func(context.Context) (SuspensionState, error)

	state atomic.Pointer[SuspensionState]
	// wasSuspended is the result of the last successful read, and failing is true if the last read failed. Only Poll uses them.
	wasSuspended, failing bool
}

// State returns the state of the last poll, except that a suspension lasts one poll longer. By then the API server holds pods again, so the
// guard's probes do not find the admission policies missing.
func (s *Suspension) State() SuspensionState {
	if s == nil {
		return SuspensionState{}
	}
	return ptr.Deref(s.state.Load(), SuspensionState{})
}

// Active reports whether State is suspended.
func (s *Suspension) Active() bool { return s.State().Suspended }

// ReadLive reports whether Assent is suspended now.
func (s *Suspension) ReadLive(ctx context.Context) (bool, error) {
	if s == nil {
		return false, nil
	}
	state, err := s.Read(ctx)
	return state.Suspended, err
}

// Poll updates State. An error changes nothing, and is logged once.
func (s *Suspension) Poll(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, 5*suspensionPoll)
	defer cancel()
	read, err := s.Read(limited)
	if err != nil && !s.failing && ctx.Err() == nil {
		log.FromContext(ctx).Error(err, "cannot tell whether Assent is suspended")
	}
	s.failing = err != nil
	if s.failing {
		return
	}
	next := read
	next.Suspended = read.Suspended || s.wasSuspended
	s.wasSuspended = read.Suspended
	if next.Suspended != s.Active() {
		log.FromContext(ctx).Info("the suspension has changed", "suspended", next.Suspended)
	}
	s.state.Store(&next)
}

// Start polls until the context ends.
func (s *Suspension) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, s.Poll, suspensionPoll)
	return nil
}

// NeedLeaderElection is false, since every replica answers evictions.
func (*Suspension) NeedLeaderElection() bool { return false }

// SuspendableBindings lists the bindings that a suspension patches.
func SuspendableBindings(ctx context.Context, r client.Reader) ([]admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
	list := &admissionregistrationv1.ValidatingAdmissionPolicyBindingList{}
	if err := r.List(ctx, list, client.HasLabels{v1alpha1.LabelSuspendable}); err != nil {
		return nil, fmt.Errorf("listing the bindings of Assent's admission policies: %w", err)
	}
	return list.Items, nil
}

// AnswersSuspensionProbe reports whether the binding is one of config/guards/suspension.yaml. An overlay may add a prefix or a suffix.
func AnswersSuspensionProbe(b *admissionregistrationv1.ValidatingAdmissionPolicyBinding) bool {
	return strings.Contains(b.Spec.PolicyName, "assent-suspension")
}

// SuspendedByManifests reports whether the binding matches no request, as after config/components/suspended or the Helm value suspended.
func SuspendedByManifests(b *admissionregistrationv1.ValidatingAdmissionPolicyBinding) bool {
	excludesAll := func(rule admissionregistrationv1.NamedRuleWithOperations) bool {
		return slices.Contains(rule.Resources, "*/*")
	}
	return b.Spec.MatchResources != nil && slices.ContainsFunc(b.Spec.MatchResources.ExcludeResourceRules, excludesAll)
}

// ReadSuspension counts Assent as suspended if any of those bindings denies nothing. So the operator stops with the first patch of a
// suspension, and goes on after the last patch of its end. It also stops when an uninstall has deleted them.
func ReadSuspension(ctx context.Context, r client.Reader) (SuspensionState, error) {
	bindings, err := SuspendableBindings(ctx, r)
	if err != nil {
		return SuspensionState{}, err
	}
	if len(bindings) == 0 { // the admission policies may also be missing
		probeBindings := &admissionregistrationv1.ValidatingAdmissionPolicyBindingList{}
		err := r.List(ctx, probeBindings, client.HasLabels{v1alpha1.LabelProbe})
		return SuspensionState{Suspended: len(probeBindings.Items) > 0}, err
	}
	var state SuspensionState
	var versions []string
	for i := range bindings {
		b := &bindings[i]
		state.Suspended = state.Suspended || SuspendedByManifests(b) || !slices.Contains(b.Spec.ValidationActions, admissionregistrationv1.Deny)
		if AnswersSuspensionProbe(b) {
			state.Installation = workload.Installation{Binding: b.Name, UID: b.UID}
		}
		versions = append(versions, fmt.Sprintf("%s/%d", b.UID, b.Generation))
	}
	slices.Sort(versions)
	hash := sha256.Sum256([]byte(strings.Join(versions, " ")))
	state.Bindings = hex.EncodeToString(hash[:8])
	return state, nil
}

// Probes returns a function that makes the dry runs for the admission policies through the client.
func Probes(c client.Writer) probe.DryRun {
	return func(ctx context.Context, i *v1alpha1.Inspection) error { return c.Create(ctx, i, client.DryRunAll) }
}
