package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
	var answer *admissionv1.AdmissionResponse
	if w.operator != nil && !w.chance(w.faults.Drop) {
		answer = w.operator.review(ctx, eviction)
	}
	if answer != nil && !answer.Allowed {
		return &apierrors.StatusError{ErrStatus: *answer.Result}
	}
	if answer != nil && answer.Patch != nil {
		w.nodes.must(patch(eviction, answer.Patch))
	}
	if err := (kubernetes.Admission{API: w.API}).AdmitEviction(eviction); err != nil {
		return err
	}
	if o := eviction.DeleteOptions; o != nil && len(o.DryRun) > 0 {
		return nil // the webhook leaves the delete to the operator
	}
	return kubernetes.Evict(ctx, w.API.Client(evictionAPI), client.ObjectKeyFromObject(pod))
}

// patch applies a webhook's answer.
func patch(eviction *policyv1.Eviction, operations []byte) error {
	p, err := jsonpatch.DecodePatch(operations)
	if err != nil {
		return err
	}
	text, err := json.Marshal(eviction)
	if err != nil {
		return err
	}
	if text, err = p.Apply(text); err != nil {
		return err
	}
	return json.Unmarshal(text, eviction)
}

// review calls the process's webhook; nil if the process crashes in it. The call has no time to wait in, since nothing else
// moves meanwhile.
func (p *process) review(ctx context.Context, eviction *policyv1.Eviction) *admissionv1.AdmissionResponse {
	defer p.endOnCrash()
	review := admissionv1.AdmissionReview{Request: &admissionv1.AdmissionRequest{Namespace: eviction.Namespace, Name: eviction.Name}}
	review.SetGroupVersionKind(admissionv1.SchemeGroupVersion.WithKind("AdmissionReview"))
	review.Request.UserInfo.Username, review.Request.Object.Object = "drainer", eviction
	body, err := json.Marshal(review)
	p.w.nodes.must(err)
	over, cancel := context.WithCancel(ctx)
	cancel()
	request, response := httptest.NewRequestWithContext(over, http.MethodPost, "/", bytes.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	chain.Evictions(p.options).ServeHTTP(response, request)
	p.w.nodes.must(json.Unmarshal(response.Body.Bytes(), &review))
	return review.Response
}
