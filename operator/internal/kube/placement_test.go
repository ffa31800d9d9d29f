package kube

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

func TestWhyUnplaceable(t *testing.T) {
	cpus := func(n string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(n)}
	}
	pod := func(namespace, name, n string) *corev1.Pod {
		containers := []corev1.Container{{Resources: corev1.ResourceRequirements{Requests: cpus(n)}}}
		return &corev1.Pod{Namespace: namespace, Name: name, Spec: corev1.PodSpec{NodeName: "a", Containers: containers}}
	}
	for name, c := range map[string]struct {
		requests, class string
		// isConfined: the reader may list only the pods of one namespace.
		isConfined, isUnknown bool
		want                  string
	}{
		"there is room":            {requests: "14"},
		"all neighbors count":      {requests: "15", want: "other pods leave 14"},
		"a new class preempts":     {requests: "15", class: "high"},
		"a new class does not":     {requests: "15", class: "low", want: "other pods leave 14"},
		"unseen pods may be there": {requests: "15", isConfined: true, isUnknown: true},
		"the seen pods suffice":    {requests: "55", isConfined: true, want: "other pods leave 54"},
		"it needs no further room": {requests: "1", isConfined: true},
	} {
		t.Run(name, func(t *testing.T) {
			present := pod("shop", "db-0", "1")
			list := func(ctx context.Context, all client.WithWatch, into client.ObjectList, options ...client.ListOption) error {
				_, listsPods := into.(*corev1.PodList)
				if c.isConfined && listsPods && (&client.ListOptions{}).ApplyOptions(options).Namespace == "" {
					return apierrors.NewForbidden(corev1.Resource("pods"), "", nil)
				}
				return all.List(ctx, into, options...)
			}
			live := fake.NewClientBuilder().
				WithObjects(present, pod("shop", "web", "10"), pod("other", "batch", "40")).
				WithObjects(&schedulingv1.PriorityClass{Name: "high", Value: 1}, &schedulingv1.PriorityClass{Name: "low", Value: -1}).
				WithIndex(present, "spec.nodeName", func(o client.Object) []string { return []string{o.(*corev1.Pod).Spec.NodeName} }).
				WithInterceptorFuncs(interceptor.Funcs{List: list}).Build()
			s := Successor{Pod: pod("shop", "db-0", c.requests), Node: "a", Neighbors: []corev1.Pod{*present}}
			s.Pod.Spec.PriorityClassName = c.class
			s.Nodes = []corev1.Node{{Name: "a", Status: corev1.NodeStatus{Allocatable: cpus("64")}}}
			why, err := s.WhyUnplaceable(t.Context(), live)
			require.Equal(t, c.isUnknown, apierrors.IsForbidden(err), err)
			require.Equal(t, c.want == "", why.Code == "", why.Message)
			require.Contains(t, why.Message, c.want)
		})
	}
}
