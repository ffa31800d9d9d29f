package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/chain"
)

// callWebhook lets a mutating webhook change or refuse the object. Its failurePolicy is Ignore.
func (w *World) callWebhook(ctx context.Context, hook func(chain.Options) http.Handler, o client.Object) error {
	var answer *admissionv1.AdmissionResponse
	if w.operator != nil && !w.chance(w.faults.Drop) {
		answer = w.operator.review(ctx, hook, o)
	}
	if answer != nil && !answer.Allowed {
		return &apierrors.StatusError{ErrStatus: *answer.Result}
	}
	if answer != nil && answer.Patch != nil {
		w.nodes.must(patch(o, answer.Patch))
	}
	return nil
}

// patch applies a webhook's answer.
func patch(o client.Object, operations []byte) error {
	p, err := jsonpatch.DecodePatch(operations)
	if err != nil {
		return err
	}
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	if text, err = p.Apply(text); err != nil {
		return err
	}
	return json.Unmarshal(text, o)
}

// review calls the process's webhook; nil if the process crashes in it. The call has no time to wait in, since nothing else
// moves meanwhile.
func (p *process) review(ctx context.Context, hook func(chain.Options) http.Handler, o client.Object) *admissionv1.AdmissionResponse {
	defer p.endOnCrash()
	review := admissionv1.AdmissionReview{Request: &admissionv1.AdmissionRequest{Namespace: o.GetNamespace(), Name: o.GetName()}}
	review.SetGroupVersionKind(admissionv1.SchemeGroupVersion.WithKind("AdmissionReview"))
	review.Request.UserInfo.Username, review.Request.Object.Object = "drainer", o
	body, err := json.Marshal(review)
	p.w.nodes.must(err)
	over, cancel := context.WithCancel(ctx)
	cancel()
	request, response := httptest.NewRequestWithContext(over, http.MethodPost, "/", bytes.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	hook(p.options).ServeHTTP(response, request)
	p.w.nodes.must(json.Unmarshal(response.Body.Bytes(), &review))
	return review.Response
}
