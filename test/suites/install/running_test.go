//go:build integration

package install_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
)

// Both programs run with the arguments of their Deployments, the bundles as their ConfigMaps give them and the
// tokens of their service accounts, and take a set through its whole life. Whatever they need that no role
// grants shows here: a step does not happen, or a log says "forbidden".
func TestTheProgramsTakeASetThroughItsLifeWithTheirOwnAccountsOnly(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	acm, operator := startPrograms(t, cp, "default")
	takeThroughLife(t, c)
	requireNothingForbidden(t, acm, operator)
}

func TestRemovingAndReinstallingTheOperatorKeepsSetsPodsAndVolumes(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	addNodesAndVolumes(t, c)
	key := client.ObjectKey{Namespace: "default", Name: "kept"}
	runPrograms := func(t *testing.T) {
		t.Helper()
		startPrograms(t, cp, "default")
	}
	t.Run("installed", func(t *testing.T) {
		runPrograms(t)
		require.NoError(t, c.Create(t.Context(), lifeSet(key)))
		reaches(t, c, key, "two pods are made", func(s *v1alpha1.LiStatefulSet) bool { return s.Status.AvailableReplicas == 2 })
	})
	before := identities(t, c, key)
	require.Len(t, before, 5, "a set, two pods, two claims: %v", before)

	def := filepath.Join(configDir, "default")
	require.NoError(t, install.Delete(t.Context(), cp.Config(), def))
	wait.For(t, "the namespace goes", func() bool {
		return apierrors.IsNotFound(c.Get(t.Context(), client.ObjectKey{Name: namespace}, &corev1.Namespace{}))
	})
	require.Equal(t, before, identities(t, c, key), "after the removal")

	apply(t, cp, "default", nowhere)
	t.Run("installed again", func(t *testing.T) {
		runPrograms(t)
		edit(t, c, key, func(s *v1alpha1.LiStatefulSet) { three := int32(3); s.Spec.Replicas = &three })
		reaches(t, c, key, "a third pod is made", func(s *v1alpha1.LiStatefulSet) bool { return s.Status.AvailableReplicas == 3 })
	})
	require.Subset(t, identities(t, c, key), before, "what there was is what there is")
}

// identities gives the UIDs of a set, its pods and its claims by kind and name.
func identities(t *testing.T, c client.Client, key client.ObjectKey) map[string]types.UID {
	t.Helper()
	found := map[string]types.UID{}
	var set v1alpha1.LiStatefulSet
	require.NoError(t, c.Get(t.Context(), key, &set))
	found["set"] = set.UID
	of := []client.ListOption{client.InNamespace(key.Namespace), client.MatchingLabels{v1alpha1.LabelSet: key.Name}}
	var pods corev1.PodList
	require.NoError(t, c.List(t.Context(), &pods, of...))
	for _, p := range pods.Items {
		found["pod "+p.Name] = p.UID
	}
	var claims corev1.PersistentVolumeClaimList
	require.NoError(t, c.List(t.Context(), &claims, of...))
	for _, p := range claims.Items {
		found["claim "+p.Name] = p.UID
	}
	return found
}

// takeThroughLife makes a set, updates it, loses one of its pods, shrinks it and deletes it.
func takeThroughLife(t *testing.T, c client.Client) {
	t.Helper()
	addNodesAndVolumes(t, c)
	key := client.ObjectKey{Namespace: "default", Name: "life"}
	require.NoError(t, c.Create(t.Context(), lifeSet(key)))
	reaches(t, c, key, "two pods are made", func(s *v1alpha1.LiStatefulSet) bool { return s.Status.AvailableReplicas == 2 })

	edit(t, c, key, func(s *v1alpha1.LiStatefulSet) { s.Spec.Template.Raw = template("two") })
	reaches(t, c, key, "both are replaced", func(s *v1alpha1.LiStatefulSet) bool {
		return s.Status.UpdatedReplicas == 2 && s.Status.ObservedGeneration == s.Generation
	})

	restored(t, c, client.ObjectKey{Namespace: "default", Name: "life-0"})

	edit(t, c, key, func(s *v1alpha1.LiStatefulSet) { one := int32(1); s.Spec.Replicas = &one })
	reaches(t, c, key, "the highest is removed", func(s *v1alpha1.LiStatefulSet) bool { return s.Status.Replicas == 1 })
	var claim corev1.PersistentVolumeClaim
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "data-life-1"}, &claim), "its claim is kept")

	require.NoError(t, c.Delete(t.Context(), &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "life"}}))
	wait.For(t, "a deleted set's pods go", func() bool {
		var pods corev1.PodList
		require.NoError(t, c.List(t.Context(), &pods, client.InNamespace("default"), client.MatchingLabels{v1alpha1.LabelSet: "life"}))
		return len(pods.Items) == 0
	})
}

// The ACM is ready only when every bundle passed its gate. A file that is missing would make it run the tests. So this
// holds the mounted ConfigMaps to be complete as well as the account to be enough.
func TestTheACMServesTheMountedBundlesUnderItsOwnAccount(t *testing.T) {
	t.Parallel()
	cp, _ := cluster(t)
	acm, _ := startPrograms(t, cp)
	told := wait.Value(t, "every bundle to be tried", func() string { return get(t.Context(), acm.health+"/readyz") },
		func(text string) bool { return !strings.Contains(text, "bundles: loading") })
	require.Equal(t, "ok\n", told, "what is wrong with bundles follows the ok")
	metrics := get(t.Context(), acm.metrics+"/metrics")
	for _, bundle := range []string{"default", "etcd"} {
		require.Regexp(t, `assent_acm_bundle_info\{policy="`+bundle+`",revision="[^"]+"\} 1`, metrics)
	}
	requireNothingForbidden(t, acm)
}

// The set rests all the while, so the operator asks nothing.
func TestAnEditOfThePolicyThatIsRefusedIsReadOnTheSet(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	acm, _ := startPrograms(t, cp, "default")
	addNodesAndVolumes(t, c)
	set := wrap.LiStatefulSet("default", "reader").Replicas(1).Obj()
	require.NoError(t, c.Create(t.Context(), set))
	key := client.ObjectKeyFromObject(set)
	said := func(s *v1alpha1.LiStatefulSet) string {
		if found := meta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionPolicyAccepted); found != nil {
			return found.Message
		}
		return ""
	}
	reaches(t, c, key, "it rests", func(s *v1alpha1.LiStatefulSet) bool {
		return meta.IsStatusConditionTrue(s.Status.Conditions, v1alpha1.ConditionReady) && said(s) == ""
	})

	file := filepath.Join(acm.bundles, "default", "..data", "policy.rego")
	good, err := os.ReadFile(file)
	require.NoError(t, err)
	// As a whole, as the kubelet does: what is wrong with half a file is something else.
	replace := func(text []byte) {
		whole := filepath.Join(t.TempDir(), "policy.rego")
		require.NoError(t, os.WriteFile(whole, text, 0o600))
		require.NoError(t, os.Rename(whole, file))
	}
	replace(append(slices.Clone(good), "\ndefer contains r if some r in acm.defre\n"...))
	problem := ""
	reaches(t, c, key, "it says what is wrong", func(s *v1alpha1.LiStatefulSet) bool {
		problem = said(s)
		return problem != ""
	})
	require.Regexp(t, `default/policy\.rego:\d+: .*data\.acm has no "defre"`, problem)
	var told []string
	wait.For(t, "the event PolicyRefused", func() bool {
		list := &eventsv1.EventList{}
		require.NoError(t, c.List(t.Context(), list, client.InNamespace("default")))
		told = nil
		for _, e := range list.Items {
			if e.Regarding.Name == set.Name && e.Reason == "PolicyRefused" {
				told = append(told, e.Type+" "+e.Note)
			}
		}
		return len(told) > 0
	})
	require.Equal(t, []string{"Warning " + problem}, told)

	replace(good)
	reaches(t, c, key, "it is mended", func(s *v1alpha1.LiStatefulSet) bool { return said(s) == "" })
}
