package operation

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// slowStatuses runs meanwhile in the middle of each status update.
type slowStatuses struct {
	client.Client
	meanwhile func()
}

type slowStatus struct {
	client.SubResourceWriter
	meanwhile func()
}

func (s slowStatuses) Status() client.SubResourceWriter {
	return slowStatus{s.Client.Status(), s.meanwhile}
}

func (s slowStatus) Update(ctx context.Context, o client.Object, options ...client.SubResourceUpdateOption) error {
	s.meanwhile()
	return s.SubResourceWriter.Update(ctx, o, options...)
}

func TestStatusRateLimit(t *testing.T) {
	b := newBench(t)
	op := &v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "op"}}
	require.NoError(t, b.Create(t.Context(), op))
	p := plan.Plan{Statuses: []plan.StatusWrite{{Operation: op}}}
	var stillDue []int
	b.c.deps.Writer = slowStatuses{b.Client, func() {
		due, _ := b.c.dueStatuses(p)
		stillDue = append(stillDue, len(due))
	}}
	_, err := b.c.writeStatuses(t.Context(), p)
	require.NoError(t, err)
	require.Equal(t, []int{0}, stillDue)
}
