package client

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

// replayReads returns a function that gives one answer after the other, and fails when they are used up.
func replayReads(answers ...[]Member) func() ([]Member, error) {
	return func() ([]Member, error) {
		if len(answers) == 0 {
			return nil, errors.New("the connection is closed")
		}
		next := answers[0]
		answers = answers[1:]
		return next, nil
	}
}

func TestReadUntilSettled(t *testing.T) {
	groupOfOne := []Member{{UUID: "a", State: Online, Primary: true}}
	outside := []Member{{UUID: "a", State: Offline}}

	t.Run("an answer that a STOP cut short is dropped", func(t *testing.T) {
		members, err := readUntilSettled(replayReads(groupOfOne, outside, outside))
		require.NoError(t, err)
		require.Equal(t, outside, members)
	})
	t.Run("the STOP may begin in the second read", func(t *testing.T) {
		groupOfTwo := []Member{groupOfOne[0], {UUID: "b", State: Online}}
		members, err := readUntilSettled(replayReads(groupOfTwo, groupOfOne, outside, outside))
		require.NoError(t, err)
		require.Equal(t, outside, members)
	})
	t.Run("a queue may grow, and the later one counts", func(t *testing.T) {
		behind := []Member{{UUID: "a", State: Online, Primary: true, Queue: 7}}
		members, err := readUntilSettled(replayReads(groupOfOne, behind))
		require.NoError(t, err)
		require.Equal(t, behind, members)
	})
	t.Run("one answer is not enough", func(t *testing.T) {
		_, err := readUntilSettled(replayReads(groupOfOne))
		require.EqualError(t, err, "the connection is closed")
	})
	t.Run("answers that never agree", func(t *testing.T) {
		_, err := readUntilSettled(replayReads(groupOfOne, outside, groupOfOne, outside, groupOfOne))
		require.EqualError(t, err, "no two of 5 answers in a row agree")
	})
}
