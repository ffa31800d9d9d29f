package maintain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readOnly refuses one kind of list, and panics on a write.
type readOnly struct {
	client.Client
	from      client.Reader
	installed bool
	// forbidden is a type such as NodeList. ownNamespace is true if that list is allowed in one namespace.
	forbidden    string
	ownNamespace bool
}

func (r readOnly) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	return r.from.Get(ctx, key, o, options...)
}

func (r readOnly) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	kind := fmt.Sprintf("%T", list)
	inNamespace := (&client.ListOptions{}).ApplyOptions(options).Namespace != ""
	switch {
	case !r.installed && strings.Contains(kind, "v1alpha1"):
		return &meta.NoKindMatchError{}
	case strings.HasSuffix(kind, "."+r.forbidden) && (!r.ownNamespace || !inNamespace):
		return apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no rights"))
	}
	return r.from.List(ctx, list, options...)
}

func TestForecastWithFewRights(t *testing.T) {
	// The drain of a1 takes longer than the deadline, and needs room on a2.
	upgradeAs := func(t *testing.T, user readOnly) *Upgrade {
		c := surveyedNodes("a1 a2")
		c.Nodes[0].UID = "a1"
		c.addPair("web", 1)
		c.addVolumes(c.addPods("queue", 1, "a2"), "")
		c.volumes[0].Spec.NodeAffinity = nil
		u := c.upgrade(t)
		user.from = u.Client
		u.Client = user
		return u
	}
	forecast := func(t *testing.T, user readOnly, pod time.Duration) string {
		var out strings.Builder
		u := upgradeAs(t, user)
		u.Out = &out
		verdict, err := u.Forecast(t.Context(), DryRun{Times: Times{Pod: pod}, OwnNamespace: "shop"}) // there is nobody to ask for blockers
		require.NoError(t, err)
		require.NotEqual(t, Blocks, verdict, out.String())
		return out.String()
	}
	t.Run("without Assent", func(t *testing.T) {
		text := forecast(t, readOnly{}, time.Hour)
		require.Contains(t, text, "Nothing stands in the way.")
		require.Contains(t, text, "\nAssent is not installed, so this is the forecast for kubectl drain")
		require.NotRegexp(t, `(?i)\bsets?\b|polic|deadline`, text)
	})
	for name, c := range map[string]struct {
		user readOnly
		want string
	}{
		"Nodes":                 {readOnly{forbidden: "NodeList"}, "you may not list Nodes"},
		"PVs":                   {readOnly{forbidden: "PersistentVolumeList"}, "you may not list PersistentVolumes"},
		"DaemonSets":            {readOnly{forbidden: "DaemonSetList"}, "you may not list DaemonSets"},
		"PDBs":                  {readOnly{forbidden: "PodDisruptionBudgetList"}, "2 of 2 nodes may block"},
		"other namespaces' pod": {readOnly{forbidden: "PodList", ownNamespace: true}, "Only the pods of namespace shop are checked"},
		"Assent's sets":         {readOnly{forbidden: "LiStatefulSetList", installed: true}, "The policies are not asked"},
	} {
		t.Run("no all-clear without "+name, func(t *testing.T) {
			text := forecast(t, c.user, time.Second)
			require.Contains(t, text, c.want)
			require.Contains(t, text, "Ask for the ClusterRoles view and assent-forecast")
			require.NotContains(t, text, "Nothing stands in the way")
		})
	}
	t.Run("the real run does without nothing", func(t *testing.T) {
		_, err := upgradeAs(t, readOnly{}).Obstacles(t.Context(), "a1")
		require.ErrorIs(t, err, ErrNotInstalled)
		_, err = upgradeAs(t, readOnly{forbidden: "PodDisruptionBudgetList", installed: true}).Obstacles(t.Context(), "a1")
		require.True(t, apierrors.IsForbidden(err), err)
	})
}
