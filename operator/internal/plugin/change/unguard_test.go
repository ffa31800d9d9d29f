package change

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

func TestUnguardAfterATrial(t *testing.T) {
	byName := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: v1alpha1.LabelStatefulSet, Operator: metav1.LabelSelectorOpIn, Values: []string{"a", "b"}},
	}}
	byLabel := &metav1.LabelSelector{MatchLabels: map[string]string{"cluster": "db"}}
	set := func(name string) *appsv1.StatefulSet {
		return &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: byLabel.MatchLabels}}
	}
	policyFor := func(targets *metav1.LabelSelector) *v1alpha1.Policy {
		p := &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-guard"}}
		p.Spec.Extends = "redis"
		p.Spec.Targets = targets
		Enforce(p)
		return p
	}
	editorWith := func(p *v1alpha1.Policy) Editor {
		scheme := runtime.NewScheme()
		require.NoError(t, appsv1.AddToScheme(scheme))
		require.NoError(t, v1alpha1.AddToScheme(scheme))
		return Editor{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(p, set("a"), set("b")).Build()}
	}
	unguard := func(e Editor, name string) (*v1alpha1.Policy, error) {
		_, err := e.Unguard(t.Context(), client.ObjectKey{Namespace: "shop", Name: name})
		require.NoError(t, err)
		stored := &v1alpha1.Policy{}
		return stored, e.Client.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "db-guard"}, stored)
	}

	for name, targets := range map[string]*metav1.LabelSelector{"by name": byName, "by label": byLabel} {
		t.Run("the Policy goes with its last set, "+name, func(t *testing.T) {
			e := editorWith(policyFor(targets))
			stored, err := unguard(e, "a")
			require.NoError(t, err)
			require.False(t, guard.Policies{*stored}.Select(set("a")))
			require.True(t, guard.Policies{*stored}.Select(set("b")))
			_, err = unguard(e, "b")
			require.True(t, apierrors.IsNotFound(err), err)
		})
	}
	t.Run("a team's additions stay", func(t *testing.T) {
		p := policyFor(byName)
		p.Spec.Rego = "# ours"
		e := editorWith(p)
		_, err := unguard(e, "a")
		require.NoError(t, err)
		stored, err := unguard(e, "b")
		require.NoError(t, err)
		require.Equal(t, "# ours", stored.Spec.Rego)
		require.Nil(t, stored.Spec.Targets)
	})
	t.Run("a team's own Policy is not edited", func(t *testing.T) {
		p := policyFor(byName)
		p.Labels = nil
		_, err := editorWith(p).Unguard(t.Context(), client.ObjectKey{Namespace: "shop", Name: "a"})
		require.ErrorContains(t, err, "kubectl edit policies.assent.dev db-guard")
	})
}
