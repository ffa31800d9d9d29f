package simulation

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/chain"
	"assent.dev/assent/test/simulation/kubernetes"
)

const (
	// evictionAPI is the actor of the deletes that an eviction causes.
	evictionAPI = "eviction-api"
	// evictEvery is how often kubectl drain asks.
	evictEvery = 5 * time.Second
)

// evictor is a client that wants one Pod gone.
type evictor struct {
	pod   *corev1.Pod
	tries int
	next  time.Time
}

// evict starts a client that asks until the Pod is gone, at most so many times.
func (g *guarded) evict(pod *corev1.Pod, tries int) {
	g.evictors = append(g.evictors, &evictor{pod: pod, tries: tries})
}

func (g *guarded) ask(ctx context.Context, e *evictor) {
	e.tries, e.next = e.tries-1, g.w.Clock.Now().Add(evictEvery)
	if !slices.ContainsFunc(g.pods(), func(p *corev1.Pod) bool { return p.UID == e.pod.UID }) {
		e.tries = 0
	} else if err := g.w.callEviction(ctx, e.pod); err != nil {
		g.w.note("the eviction of %s is refused: %v", e.pod.Name, err)
	}
	g.evictors = slices.DeleteFunc(g.evictors, func(e *evictor) bool { return e.tries == 0 })
}

// callEviction is the API server's path: the webhook, whose failurePolicy is Ignore, the admission policy, and the Eviction API.
func (w *World) callEviction(ctx context.Context, pod *corev1.Pod) error {
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}}
	if err := w.callWebhook(ctx, chain.Evictions, eviction); err != nil {
		return err
	}
	if err := (kubernetes.Admission{API: w.API}).AdmitEviction(eviction); err != nil {
		return err
	}
	if o := eviction.DeleteOptions; o != nil && len(o.DryRun) > 0 {
		return nil // the webhook leaves the delete to the operator
	}
	return kubernetes.Evict(ctx, w.API.Client(evictionAPI), client.ObjectKeyFromObject(pod))
}

// askPDBs is the Eviction API for the operator, whose evictions skip the webhook.
func (w *World) askPDBs(pod *corev1.Pod) error {
	return kubernetes.SpendPDB(context.Background(), w.API.Client(evictionAPI), pod)
}
