// Package action makes the calls that a Policy declares for the needs of its rules. It keeps no state: the operator decides which
// call is due, and sends the undo that it has recorded.
package action

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"strconv"
	"time"

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/web"
	"assent.dev/assent/operator/api/v1alpha1"
)

const defaultTimeoutSeconds = 10

// Target is an application with its Policy's credentials, which also limit the addresses that a call may reach.
type Target struct {
	Application decision.ApplicationRef
	Credentials credentials.Folder
	Pods        map[string]*facts.Pod
}

// Run makes the record's call, or its undo. An undo runs even if the Policy has changed since. It returns the request and the beginning
// of the response, for display.
func Run(ctx context.Context, spec *v1alpha1.PolicySpec, t Target, r *v1alpha1.ActionRecord) (answer string, _ error) {
	declared := spec.ActionFor(r.Need.Action)
	switch {
	case r.UndoingSince != nil:
		return t.runUndo(ctx, r, declared)
	case spec.Mode == v1alpha1.PolicyObserve:
		return "", errors.New("the Policy's mode is Observe")
	case declared == nil || declared.Digest() != r.Digest:
		return "", errors.New("the ACM has another version of the Policy's actions")
	}
	// A call is only made if its undo can be built.
	if declared.Undo != nil {
		if err := t.checkPlaceholders(ctx, declared.Undo, r.Need); err != nil {
			return "", fmt.Errorf("the call is not made, since its undo is invalid: %w", err)
		}
	}
	return t.sendCall(ctx, &declared.Call, r.Need)
}

// runUndo makes the recorded undo. If that fails, it tries the Policy's current undo, so that a team can correct a wrong one.
func (t Target) runUndo(ctx context.Context, r *v1alpha1.ActionRecord, declared *v1alpha1.Action) (string, error) {
	if r.Undo == nil || t.checkPlaceholders(ctx, r.Undo, r.Need) != nil {
		return "", nil // nothing to undo: the action has no undo, or Run has refused the call because of its invalid undo
	}
	answer, err := t.sendCall(ctx, r.Undo, r.Need)
	undoWasEdited := declared != nil && declared.Undo != nil && !reflect.DeepEqual(declared.Undo, r.Undo)
	if err == nil || !undoWasEdited {
		return answer, err
	}
	return t.sendCall(ctx, declared.Undo, r.Need)
}

// checkPlaceholders returns an error if no request can be built from the call and the need. The result does not depend on the pods.
func (t Target) checkPlaceholders(ctx context.Context, c *v1alpha1.Call, need v1alpha1.Need) error {
	v, err := valuesOf(t.Application, need)
	if err == nil {
		_, err = newRequest(ctx, c, v, dummyOrigin)
	}
	return err
}

// sendCall builds the request, sends it, and checks the response.
func (t Target) sendCall(ctx context.Context, c *v1alpha1.Call, need v1alpha1.Need) (string, error) {
	v, err := valuesOf(t.Application, need)
	if err != nil {
		return "", err
	}
	timeout := time.Duration(min(cmp.Or(c.TimeoutSeconds, defaultTimeoutSeconds), v1alpha1.MaxCallSeconds)) * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client := web.New(t.Credentials, t.Application.Namespace)
	defer client.Close()
	request, err := newRequest(ctx, c, v, func() (string, error) {
		address, err := t.addressOf(need.Subject, c)
		return client.URL(address, ""), err
	})
	if err != nil {
		return "", err
	}
	secretHeaders := maps.Clone(c.Headers)
	maps.DeleteFunc(secretHeaders, func(_, value string) bool { return !web.HasSecret(value) })
	answer, err := client.With(secretHeaders).Call(request, c.Accept)
	if err == nil {
		err = t.checkBody(ctx, c, answer)
	}
	if err == nil {
		return fmt.Sprintf("%s %.150s: %s", request.Method, request.URL, answer), nil
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("no answer within %s", timeout)
	}
	return "", fmt.Errorf("%s %.150s: %w", request.Method, request.URL, err)
}

// checkBody returns an error unless the call's successWhen holds for the answer.
func (t Target) checkBody(ctx context.Context, c *v1alpha1.Call, answer *web.Status) error {
	if c.SuccessWhen == "" {
		return nil
	}
	holds, err := httpjson.EvaluateCondition(ctx, t.Application.Namespace, c.SuccessWhen, answer.Body)
	switch {
	case err != nil: // jq's error may quote the body, and with it a credential
		return fmt.Errorf("successWhen cannot be evaluated; it %w", answer)
	case !holds:
		return fmt.Errorf("successWhen is not true; it %w", answer)
	}
	return nil
}

// addressOf returns the IP:PORT of the call's port on one of the application's pods.
func (t Target) addressOf(pod string, c *v1alpha1.Call) (string, error) {
	p := t.Pods[pod]
	switch {
	case p == nil || p.IP == "":
		return "", fmt.Errorf("the need's subject %.80q is not a running pod of %s", pod, t.Application.Name)
	case p.Unasked != "":
		return "", errors.New(p.Unasked)
	}
	port := cmp.Or(c.Port.IntValue(), p.Ports[c.Port.StrVal])
	if port == 0 {
		return "", fmt.Errorf("pod %s has no port named %q", pod, c.Port.StrVal)
	}
	return net.JoinHostPort(p.IP, strconv.Itoa(port)), nil
}
