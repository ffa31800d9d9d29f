package change

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestFreeNodeSaysWhatItDeletedThoughOneDeleteFails(t *testing.T) {
	pod := func(name string) *corev1.Pod {
		labels := map[string]string{v1alpha1.LabelSet: name, v1alpha1.LabelApplication: name}
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: labels}, Spec: corev1.PodSpec{NodeName: "n1"}}
	}
	c := fake.NewClientBuilder().WithObjects(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}, pod("cache"), pod("db")).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, options ...client.CreateOption) error {
			if review, is := o.(*authenticationv1.SelfSubjectReview); is {
				review.Status.UserInfo.Username = "ann"
				return nil
			}
			return c.Create(ctx, o, options...)
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, options ...client.DeleteOption) error {
			if o.GetName() == "cache" {
				return errors.New("refused")
			}
			return c.Delete(ctx, o, options...)
		},
	}).Build()

	said, err := Editor{Client: c}.FreeNode(t.Context(), "n1", "the rack loses power")
	require.EqualError(t, err, "deleting pod shop/cache: refused")
	require.Regexp(t, "Deleted without approval, .*: shop/db$", said)
}

func TestFreeNode(t *testing.T) {
	t.Run("the pods cannot be listed", func(t *testing.T) {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}
		c := fake.NewClientBuilder().WithObjects(node).WithInterceptorFuncs(interceptor.Funcs{
			Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
				o.(*authenticationv1.SelfSubjectReview).Status.UserInfo.Username = "ann"
				return nil
			},
			List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
				return errors.New("refused")
			},
		}).Build()

		message, err := Editor{Client: c}.FreeNode(t.Context(), "n1", "the rack loses power")
		require.EqualError(t, err, "listing the pods on node n1: refused")
		require.Equal(t, "node n1 is cordoned, and no pod is deleted", message)
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(node), node))
		require.True(t, node.Spec.Unschedulable)
	})
}
