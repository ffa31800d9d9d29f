package maintain

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// leasePrefix begins the name of an upgrade's Lease, and a digest of the selector ends it. The Lease is in Assent's namespace.
// A run needs the verbs get, list, create, update and delete.
const leasePrefix = "assent-maintain-"

var errLeaseLost = errors.New("this run has lost its Lease, and starts nothing more")

func holderOf(l *coordinationv1.Lease) string { return ptr.Deref(l.Spec.HolderIdentity, "") }

func digestOf(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func (u *Upgrade) leaseKey() client.ObjectKey {
	return client.ObjectKey{Namespace: u.Namespace, Name: leasePrefix + digestOf(u.choice().String())}
}

// lease is an upgrade's Lease while this run holds it. It is safe for concurrent use.
type lease struct {
	*Upgrade
	holder string

	mu      sync.Mutex
	object  *coordinationv1.Lease
	content leaseContent
	// text is the encoded content, which a renewal writes again.
	text string
}

// acquireLease creates or takes the selector's Lease. If the Lease has a holder, it waits for the expiry, and fails if the holder renews it.
func (u *Upgrade) acquireLease(ctx context.Context, out *progress) (*lease, error) {
	l := &lease{Upgrade: u, holder: newHolderIdentity(u.Clock.Now())}
	key := u.leaseKey()
	l.object = &coordinationv1.Lease{}
	err := u.Client.Get(ctx, key, l.object)
	switch {
	case apierrors.IsNotFound(err):
		l.object.ObjectMeta = metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name, Labels: map[string]string{v1alpha1.AnnotationMaintain: ""}}
		l.content.Selector = u.Selector.String()
		l.content.Names = u.Names
		err = nil
	case err == nil:
		err = l.awaitExpiry(ctx, out)
	}
	if err == nil {
		err = l.writeLease(ctx, l.content, l.holder)
	}
	switch {
	case apierrors.IsAlreadyExists(err), apierrors.IsConflict(err):
		return nil, fmt.Errorf("another run of maintain has just taken the Lease %s; wait until it ends", key)
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("taking the Lease %s: %w; --acm-namespace must name Assent's namespace", key, err)
	case err != nil:
		return nil, fmt.Errorf("taking the Lease %s: %w", key, err)
	}
	return l, nil
}

// awaitExpiry waits until the Lease may be taken over. It fails if the holder renews the Lease meanwhile.
func (l *lease) awaitExpiry(ctx context.Context, out *progress) (err error) {
	l.content, err = contentOf(l.object)
	holder := holderOf(l.object)
	if err != nil || holder == "" {
		return err
	}
	held := upgrade.ForeignLease{
		Renewed:  ptr.Deref(l.object.Spec.RenewTime, metav1.MicroTime{}).Time,
		Duration: time.Duration(ptr.Deref(l.object.Spec.LeaseDurationSeconds, 0)) * time.Second,
	}
	began := l.Clock.Now()
	for {
		held.UnchangedFor = l.Clock.Since(began)
		held.HolderEnded = holderEnded(holder)
		left := held.TakeOverIn(l.Clock.Now())
		if left <= 0 {
			return nil
		}
		out.reportEvent(upgrade.Event{Kind: upgrade.EventWaiting, Text: "the Lease is held by " + holder + "; waiting until it is renewed or expires", Left: left})
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-l.Clock.After(reconcileEvery):
		}
		current := &coordinationv1.Lease{}
		if err := l.Client.Get(ctx, l.leaseKey(), current); client.IgnoreNotFound(err) != nil {
			return err
		}
		if current.ResourceVersion != l.object.ResourceVersion {
			return fmt.Errorf("another run of maintain (%s) is working on these nodes; wait until it ends, or interrupt it", holder)
		}
	}
}

// writeLease creates or updates the Lease. It fails with a conflict if the Lease has changed since it was last read or written.
func (l *lease) writeLease(ctx context.Context, content leaseContent, holder string) (err error) {
	text := l.text
	if text == "" || content.State != l.content.State {
		text, err = content.encode()
	}
	if err != nil {
		return err
	}
	next := l.object.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationMaintain, text)
	next.Spec.HolderIdentity = &holder
	next.Spec.RenewTime = ptr.To(metav1.NewMicroTime(l.Clock.Now()))
	next.Spec.LeaseDurationSeconds = ptr.To(int32(ptr.Deref(content.State, upgrade.State{}).LeaseDuration().Seconds()))
	if next.ResourceVersion == "" {
		err = l.Client.Create(ctx, next)
	} else {
		err = l.Client.Update(ctx, next)
	}
	if err == nil {
		l.object = next
		l.content = content
		l.text = text
	}
	return err
}

// writeWhileHeld calls write, and retries after a conflict. It returns errLeaseLost if the Lease is gone, or has another holder.
func (l *lease) writeWhileHeld(ctx context.Context, write func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		err := write()
		if !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			return err
		}
		// A write of this run whose answer was lost causes a conflict too.
		current := &coordinationv1.Lease{}
		if err := l.Client.Get(ctx, l.leaseKey(), current); client.IgnoreNotFound(err) != nil {
			return err
		}
		if holderOf(current) != l.holder {
			return errLeaseLost
		}
		l.object = current
		return err
	})
}

// createdAt returns when the upgrade has begun, by the API server's clock.
func (l *lease) createdAt() metav1.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.object.CreationTimestamp
}

func (l *lease) storedState() *upgrade.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.content.State
}

// storeState writes the state to the Lease, which also proves that this run still holds it.
func (l *lease) storeState(ctx context.Context, state upgrade.State) error {
	return l.writeWhileHeld(ctx, func() error {
		return l.writeLease(ctx, leaseContent{Selector: l.content.Selector, Names: l.content.Names, State: &state}, l.holder)
	})
}

func (l *lease) renewLease(ctx context.Context) error {
	return l.writeWhileHeld(ctx, func() error { return l.writeLease(ctx, l.content, l.holder) })
}

// keepRenewed renews the Lease until ctx ends. It returns why the run has to stop.
func (l *lease) keepRenewed(ctx context.Context) error {
	renewed := l.Clock.Now()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-l.Clock.After(upgrade.RenewEvery):
		}
		began := l.Clock.Now()
		attempt, cancel := context.WithTimeout(ctx, leaseTimeout)
		err := l.renewLease(attempt)
		cancel()
		switch {
		case err == nil:
			renewed = began
		case errors.Is(err, errLeaseLost):
			return err
		case l.Clock.Since(renewed) > upgrade.MaxOutage:
			return fmt.Errorf("the Lease could not be renewed for %s: %w", upgrade.MaxOutage, err)
		}
	}
}

// releaseLease lets the next run start at once. It deletes the Lease if there is nothing to resume. All jobs must have ended.
func (l *lease) releaseLease(ctx context.Context, finished bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseTimeout)
	defer cancel()
	err := l.writeWhileHeld(ctx, func() error {
		if finished || l.content.State == nil {
			return l.Client.Delete(ctx, l.object, client.Preconditions{ResourceVersion: &l.object.ResourceVersion})
		}
		return l.writeLease(ctx, l.content, "")
	})
	if err != nil && !errors.Is(err, errLeaseLost) {
		return fmt.Errorf("releasing the Lease %s: %w", l.leaseKey(), err)
	}
	return nil
}

// refuseOverlap fails if an upgrade with another selector is at work on one of the nodes.
// Each run takes its own Lease first, so of two that start together at least one sees the other.
func (l *lease) refuseOverlap(ctx context.Context, nodes []corev1.Node) error {
	all := &coordinationv1.LeaseList{}
	if err := l.Client.List(ctx, all, client.InNamespace(l.Namespace), client.HasLabels{v1alpha1.AnnotationMaintain}); err != nil {
		return fmt.Errorf("listing the Leases of other upgrades: %w", err)
	}
	for i := range all.Items {
		other := &all.Items[i]
		if other.Name == l.leaseKey().Name || !strings.HasPrefix(other.Name, leasePrefix) {
			continue
		}
		content, err := contentOf(other)
		if err != nil {
			return err
		}
		state := ptr.Deref(content.State, upgrade.State{})
		if holderOf(other) == "" && len(state.TakenNodes()) == 0 {
			continue
		}
		selector, err := labels.Parse(content.Selector)
		if err != nil {
			return fmt.Errorf("the selector in the Lease %s/%s: %w", other.Namespace, other.Name, err)
		}
		for _, n := range nodes {
			isMember := slices.ContainsFunc(state.Members, func(m upgrade.Member) bool { return m.UID == n.UID })
			switch {
			case !isMember && !(nodeChoice{selector, content.Names}).includes(&n):
			case len(content.Names) > 0:
				return fmt.Errorf("node %s is in the upgrade of %s; let that end, or end it with those names and --cancel", n.Name, strings.Join(content.Names, " "))
			default:
				return fmt.Errorf("node %s is in the upgrade with -l %q; let that end, or end it with that selector and --cancel", n.Name, content.Selector)
			}
		}
	}
	return nil
}
