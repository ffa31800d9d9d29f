package facts

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAMissingIdentityHasTheNameThatTheOperatorGivesIt(t *testing.T) {
	s := NewStore(nil)
	one := []Range{{First: 0, Last: 0}}
	snapshot := s.Apply(Changes{Expect: map[string]Expectation{"db": {Wanted: one, EverAvailable: one}}})
	require.True(t, snapshot.Pods().Get("db-0").Missing())
	snapshot = s.Apply(Changes{Expect: map[string]Expectation{"db": {Wanted: one, EverAvailable: one, Names: map[int]string{0: "db-0-i2"}}}})
	require.Nil(t, snapshot.Pods().Get("db-0"))
	require.True(t, snapshot.Pods().Get("db-0-i2").Missing())
	require.Equal(t, 1, snapshot.Index().Pods)
}
