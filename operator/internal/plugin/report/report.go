// Package report answers the questions of the kubectl plugin: what goes on, why does it wait, what would happen. Its types are
// what -o json prints.
package report

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Outcome sums a report up for scripts.
type Outcome string

// Outcomes, from good to bad.
const (
	// Done: nothing waits, or nothing would.
	Done Outcome = "Done"
	// Waits: something is under way, or waits for what may come by itself.
	Waits Outcome = "Waits"
	// NeedsPerson: nothing helps but a person.
	NeedsPerson Outcome = "NeedsPerson"
)

// ExitCode leaves 1 to errors.
func (o Outcome) ExitCode() int { return map[Outcome]int{Waits: 2, NeedsPerson: 3}[o] }

func worse(a, b Outcome) Outcome {
	if b.ExitCode() > a.ExitCode() {
		return b
	}
	return a
}

// Reporter makes one report.
type Reporter struct {
	*snapshot.Cluster
	// ACM may be nil: then the objects alone are read.
	ACM *inspect.Client
	// Namespace of the names that are asked about; empty for all.
	Namespace string
	Shell     cause.Shell
	Now       time.Time
	// Reviews creates SelfSubjectAccessReviews. If it is nil, every command is offered.
	Reviews client.Writer
	rights  map[cause.Right]bool
	// silent are the ACMs that have failed, by name. Each further call would cost another timeout.
	silent map[string]bool
	// operatorDown is nil until the operator has been asked.
	operatorDown *bool
}

// ask makes a call that a report can do without. It says whether there is an answer; else one line tells what is lacking.
func (r *Reporter) ask(set *snapshot.Set, what string, call func() error) (answered, unknown bool) {
	if r.ACM == nil || r.silent[set.ACMName()] {
		return false, false
	}
	err := call()
	if err == nil || errors.Is(err, inspect.ErrUnknown) {
		return err == nil, err != nil
	}
	if r.silent == nil {
		r.silent = map[string]bool{}
	}
	r.silent[set.ACMName()] = !errors.Is(err, inspect.ErrTooLarge)
	r.Lack("%s: %v", what, err)
	return false, false
}

// members are empty when the ACM does not tell.
func (r *Reporter) members(ctx context.Context, set *snapshot.Set) (members map[string]inspect.Member, unknown bool) {
	_, unknown = r.ask(set, "roles", func() (err error) {
		members, err = r.ACM.Members(ctx, set.LiStatefulSet)
		return err
	})
	return members, unknown
}
