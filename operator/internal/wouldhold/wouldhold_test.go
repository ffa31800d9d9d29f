package wouldhold

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAdd(t *testing.T) {
	status := &v1alpha1.LiStatefulSetStatus{}
	for i := range maxLast + 1 {
		step := v1alpha1.ObservedStep{Pod: "db-0", PodUID: strconv.Itoa(i), Verdict: []string{"defer", "deny"}[i%2]}
		require.Len(t, add(status, []v1alpha1.ObservedStep{step, step}), 1, "a repeated try is no new step")
	}
	sum := status.WouldHold
	require.Equal(t, []int64{6, 5}, []int64{sum.Deferred, sum.Denied})
	require.Len(t, sum.Last, maxLast)
	require.Equal(t, []string{"10", "1"}, []string{sum.Last[0].PodUID, sum.Last[maxLast-1].PodUID})
}
