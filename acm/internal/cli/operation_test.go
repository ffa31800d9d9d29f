package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestSplitPodName(t *testing.T) {
	for pod, want := range map[string]struct {
		set                string
		index, incarnation int
	}{
		"etcd-2":       {"etcd", 2, 0},
		"etcd-2-i1":    {"etcd", 2, 1},
		"db-1-i2-3":    {"db-1-i2", 3, 0},
		"etcd-1000000": {"etcd", 1000000, 0},
		"etcd-i1":      {"etcd-i1", 0, 0},
		"web-5xk2p":    {"web-5xk2p", 0, 0},
	} {
		t.Run(pod, func(t *testing.T) {
			o := &operationFile{step: step{Type: "swap", Pod: pod}}
			got := o.toState("etcd", facts.NewStore(nil).Snapshot(), time.Unix(1e9, 0)).Instances[0]
			require.Equal(t, want.set, got.Set)
			require.Equal(t, want.index, got.Index)
			require.Equal(t, want.incarnation, got.Incarnation)
			require.Equal(t, want.set, decisionFromProto(&acmv1.Decision{Pod: pod}, "swap").Set)
		})
	}
}
