package client

import (
	"testing"

	goredis "github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/operator/api/connection"
)

// refusal is the answer of a server to a login without the right. As a Limiter, it answers each command before the client connects.
type refusal struct{}

func (refusal) Error() string {
	return "NOPERM this user has no permissions to run the 'config' command"
}
func (refusal) RedisError()        {}
func (refusal) Allow() error       { return refusal{} }
func (refusal) ReportResult(error) {}

func TestTheSpecCountsWhereConfigIsRefused(t *testing.T) {
	c := goredis.NewClient(&goredis.Options{Limiter: refusal{}})
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	for _, ignoresLog := range []bool{false, true} {
		pod := &facts.Pod{}
		pod.Storage = connection.Storage{Mounts: map[string]connection.VolumeKind{"/data": connection.Lasting}, IgnoresLog: ignoresLog}
		isEmptied, _, err := EmptiedByRestart(t.Context(), c, pod)
		require.NoError(t, err)
		require.Equal(t, ignoresLog, isEmptied)
	}
}
