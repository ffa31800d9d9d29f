package kube

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"assent.dev/assent/operator/internal/model/unknownfields"
)

// Create creates an object of one of Kubernetes' kinds with the fields that its Go type lacks. After a nil error, o is as answered.
//
// With such fields the request is JSON and strict: the API server refuses a field that it does not know either, with
// 400 Bad Request and the field's path. By default it would drop the field (Kubernetes API concepts, field validation).
func Create(ctx context.Context, c client.Writer, o client.Object, fields unknownfields.Fields, options ...client.CreateOption) error {
	if fields.None() {
		return c.Create(ctx, o, options...)
	}
	object, err := fields.AddTo(o)
	if err != nil {
		return err
	}
	kind, err := apiutil.GVKForObject(o, scheme.Scheme)
	if err != nil {
		return fmt.Errorf("finding the kind of %T: %w", o, err)
	}
	whole := &unstructured.Unstructured{Object: object}
	whole.SetGroupVersionKind(kind)
	if err := c.Create(ctx, whole, append(options, client.FieldValidation(metav1.FieldValidationStrict))...); err != nil {
		return err
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(whole.Object, o); err != nil {
		return fmt.Errorf("reading the API server's answer: %w", err)
	}
	return nil
}
