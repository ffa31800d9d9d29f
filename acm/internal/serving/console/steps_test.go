package console

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/server"
	"assent.dev/assent/acm/internal/serving/server/servertest"
)

func TestAPodThatStaysDownForItsNodeWaitsAndIsNotUnderWay(t *testing.T) {
	c := serve(t, servertest.Options{}).console
	for state, want := range map[decision.InstanceState]string{decision.Holds: stateWaiting, decision.Verifying: stateRunning} {
		steps := c.openSteps(server.Seen{State: &decision.State{Instances: []decision.Instance{{State: state}}}})
		require.Equal(t, want, steps[0].State, state)
	}
}
