//go:build integration

package chain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wrap"
)

func TestAScaleInIsNotGrantedOnAStaleCache(t *testing.T) {
	w := three(t)
	w.edit("db", replicas(2))
	w.until("the claim", func() bool { return w.openOperations() == 1 })
	stale, err := wrap.NewStale(t.Context(), w.Client, w.ns, &v1alpha1.LiStatefulSetList{}, &v1alpha1.PodIndexList{}, &v1alpha1.OperationList{})
	require.NoError(t, err)
	w.edit("db", replicas(3))
	restaged := false
	for range 8 {
		links, err := New(Options{
			Cached: stale, Live: w.Client, Writer: w.faults, Clock: w.clock, Session: w.session, Term: w.term, Asker: w.acm, Timeout: 2 * time.Second,
		})
		require.NoError(t, err)
		// The first look of a leadership term is live; a second one is not, and sees the smaller set.
		w.drive(links[2])
		for range 3 {
			w.drive(links[2])
			w.acm.deliver()
		}
		w.drive(links[3])
		require.Nil(t, openGrant(w.statefulPod("db-2")))
		if !restaged {
			w.drive(w.links[0])
			restaged = true
		}
	}
	approved := slices.ContainsFunc(w.acm.questions, func(q acmrequest.Question) bool {
		return slices.ContainsFunc(q.State.Instances, func(i *acmv1.Instance) bool { return i.Type == acmv1.OperationType_OPERATION_TYPE_SCALE_IN })
	})
	require.True(t, approved, "the ACM was asked, and approves everything")
	require.Empty(t, w.deleted)
	w.restart()
	w.rest()
	require.Empty(t, w.deleted)
	require.Equal(t, []string{"db-0=app:1", "db-1=app:1", "db-2=app:1"}, w.images())
}

func TestAScaleInWhoseIndexIsWantedAgainIsNotCarriedOut(t *testing.T) {
	w := newSmallWorld(t).threeUp()
	w.edit("db", replicas(2))
	w.until("an answer", func() bool { return w.acm.answer != nil && len(w.acm.answer.Decisions) == 1 })
	w.drive(w.links[2])
	require.NotNil(t, openGrant(w.statefulPod("db-2")))
	w.edit("db", replicas(3))
	w.drive(w.links[0])
	w.drive(w.links[3])
	require.Empty(t, w.deleted)
	w.rest()
	require.Empty(t, w.deleted)
	require.Contains(t, w.instances(), "db-0-in-2 db-2 Withdrawn")
	require.Equal(t, []string{"db-0=app:1", "db-1=app:1", "db-2=app:1"}, w.images())
}

func TestAScaleInGoesOneByOneAndKeepsTheClaims(t *testing.T) {
	w := newSmallWorld(t)
	w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(3).Edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{claimTemplate("data")}
	}))
	w.rest()
	w.edit("db", replicas(1))
	w.rest()
	require.Equal(t, []string{"db-2", "db-1"}, w.deleted)
	require.Equal(t, []string{"db-0=app:1"}, w.images())
	require.Len(t, w.statefulPods(), 1)
	for i := range 3 {
		require.True(t, w.get(fmt.Sprintf("data-db-%d", i), &corev1.PersistentVolumeClaim{}))
	}
	w.edit("db", replicas(2))
	w.rest()
	require.Equal(t, []string{"db-0=app:1", "db-1=app:1"}, w.images())
}
