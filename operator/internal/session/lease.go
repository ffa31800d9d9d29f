package session

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
)

// AnnotationHandedOver on the Lease has a value such as "3/2h5m0s". It means that term 3 has stopped acting, and that every leader that
// ended in the 2h5m before had handed over or was fenced. Only term 4 uses the value.
const AnnotationHandedOver = "assent.dev/handed-over"

// LabelFenced on the Lease has a value such as "3_2h5m0s". It means that term 3 begins no act unless it is certain to hold the Lease,
// and that no leader that ended in the 2h5m before its last renewal could still act. Only term 4 uses the value, and only if it has
// waited for the Lease to run out. Earlier releases do not set the label, so their successors wait for their approvals to expire.
// It is a label because client-go's lock writes labels with each renewal.
const LabelFenced = "assent.dev/fenced"

// safetyMargin is how much sooner a leader stops trusting its Lease than a candidate may take it. client-go's candidates compare records
// in whole seconds, so they can miss a renewal within the same second. And two machines' clocks do not run at quite the same rate.
const safetyMargin = 2 * time.Second

// Lease is the lock of the leader election. It adds two things to Kubernetes' own, so that an ACM need not remember its approvals.
// A leader knows until when nobody else can lead. And it says on the Lease that it acts no longer than that, so that the next
// leader need not wait.
type Lease struct {
	resourcelock.LeaseLock
	clock clock.PassiveClock
	// heldUntil is a time before which no other process may take the Lease.
	heldUntil atomic.Pointer[time.Time]
	// orderlySince is when the last leader ended that had neither handed over nor was fenced; nil before Begin.
	orderlySince atomic.Pointer[time.Time]
	// waited is true if another process held the Lease at the last read, so client-go takes it only after it has run out. A Lease whose holder
	// was removed by hand is taken at once, while that holder may still trust it.
	waited atomic.Bool
}

// NewLease returns the lock. Identity must be new for each process.
func NewLease(client coordination.LeasesGetter, namespace, name, identity string, c clock.PassiveClock) *Lease {
	return &Lease{clock: c, LeaseLock: resourcelock.LeaseLock{
		Client: client, LeaseMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, LockConfig: resourcelock.ResourceLockConfig{Identity: identity},
	}}
}

// Get reads the Lease. client-go calls it before each try to take it.
func (l *Lease) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	r, raw, err := l.LeaseLock.Get(ctx)
	if err == nil && r.HolderIdentity != l.Identity() {
		l.waited.Store(r.HolderIdentity != "")
	}
	return r, raw, err
}

// Create takes a Lease that did not exist.
func (l *Lease) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.writeAndNoteExpiry(ctx, r, l.LeaseLock.Create)
}

// Update takes or renews the Lease.
func (l *Lease) Update(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.writeAndNoteExpiry(ctx, r, l.LeaseLock.Update)
}

// writeAndNoteExpiry writes the Lease, and notes until when this process holds it. It counts from before the write. client-go lets a
// candidate count the duration from when it saw the write, which is later.
func (l *Lease) writeAndNoteExpiry(ctx context.Context, r resourcelock.LeaderElectionRecord, write func(context.Context, resourcelock.LeaderElectionRecord) error) error {
	until := l.clock.Now().Add(time.Duration(r.LeaseDurationSeconds)*time.Second - safetyMargin)
	if since := l.orderlySince.Load(); since != nil { // until then the label stays the previous leader's, for Begin to read
		l.Labels = map[string]string{LabelFenced: fmt.Sprintf("%d_%s", r.LeaderTransitions+1, l.clock.Since(*since).Truncate(time.Second))}
	}
	if err := write(ctx, r); err != nil {
		return err
	}
	l.heldUntil.Store(&until)
	return nil
}

// Held reports whether it is certain that no other process leads. client-go does not fence: a process that was frozen goes on
// for some seconds after it wakes, until its renewals have failed.
func (l *Lease) Held() bool {
	until := l.heldUntil.Load()
	return until != nil && l.clock.Now().Before(*until)
}

// Begin is called once this process leads. It returns the number of its term, and for how long all earlier leaders have
// handed over or were fenced.
func (l *Lease) Begin(ctx context.Context) (term int64, inherited time.Duration, err error) {
	lease, err := l.Client.Leases(l.LeaseMeta.Namespace).Get(ctx, l.LeaseMeta.Name, metav1.GetOptions{})
	if err != nil {
		return 0, 0, fmt.Errorf("reading the leader's Lease: %w", err)
	}
	previous := int64(ptr.Deref(lease.Spec.LeaseTransitions, 0))
	text, found := strings.CutPrefix(lease.Annotations[AnnotationHandedOver], fmt.Sprintf("%d/", previous))
	if !found && l.waited.Load() {
		text, found = strings.CutPrefix(lease.Labels[LabelFenced], fmt.Sprintf("%d_", previous))
	}
	d, err := time.ParseDuration(text)
	if found && err == nil { // an unreadable value promises nothing
		inherited = max(0, d)
	}
	l.orderlySince.Store(new(l.clock.Now().Add(-inherited)))
	return previous + 1, inherited, nil
}

// HandOver frees the Lease, if this process has it, and records on it that the process acts no more. Call it only when that is true.
func (l *Lease) HandOver(ctx context.Context) error {
	if l.heldUntil.Swap(nil) == nil {
		return nil
	}
	leases := l.Client.Leases(l.LeaseMeta.Namespace)
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		lease, err := leases.Get(ctx, l.LeaseMeta.Name, metav1.GetOptions{})
		if err != nil || ptr.Deref(lease.Spec.HolderIdentity, "") != l.Identity() {
			return err
		}
		if since := l.orderlySince.Load(); since != nil {
			term := ptr.Deref(lease.Spec.LeaseTransitions, 0) + 1
			metav1.SetMetaDataAnnotation(&lease.ObjectMeta, AnnotationHandedOver, fmt.Sprintf("%d/%s", term, l.clock.Since(*since).Truncate(time.Millisecond)))
		}
		lease.Spec.HolderIdentity = new("") // client-go takes a Lease without a holder at once
		_, err = leases.Update(ctx, lease, metav1.UpdateOptions{})
		return err
	})
}
