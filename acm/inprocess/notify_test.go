package inprocess

import (
	"testing"

	"github.com/stretchr/testify/require"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestNotify(t *testing.T) {
	var notified []string
	c := newCluster(t, 3)
	c.acm = c.acm.Sibling(Options{Clock: c.clock, Notify: func(_, _, cause string) { notified = append(notified, cause) }})
	c.behind[1] = true
	c.collect()
	c.wait(2, acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT)
	c.ask(3)
	c.behind[1] = false
	c.collect()
	require.NotEmpty(t, notified, "the member that the step waits for has caught up")
}
