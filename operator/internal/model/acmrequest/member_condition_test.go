package acmrequest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/structpb"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestConditionOf(t *testing.T) {
	read := func(condition map[string]any) *v1alpha1.MemberCondition {
		member, err := structpb.NewStruct(map[string]any{"condition": condition})
		require.NoError(t, err)
		return ConditionOf("db-1", member.GetFields())
	}
	t.Run("a whole one", func(t *testing.T) {
		c := read(map[string]any{"name": "sealed", "message": "is sealed", "ends": "command", "command": []any{"vault", "operator", "unseal"}})
		require.Equal(t, "db-1 is sealed", c.Sentence())
		require.Equal(t, v1alpha1.ConditionEndsWithCommand, c.Ends)
		require.Equal(t, []string{"vault", "operator", "unseal"}, c.Command)
	})
	t.Run("another ACM sends none", func(t *testing.T) {
		require.Nil(t, ConditionOf("db-1", nil))
	})
	t.Run("another ACM's texts are bounded", func(t *testing.T) {
		c := read(map[string]any{"name": "n", "message": "a\n\x1bb", "detail": strings.Repeat("x", 9999), "ends": "later", "command": []any{"a\nb"}})
		require.Equal(t, "a b", c.Message)
		require.Len(t, c.Detail, acmv1.MaxConditionText)
		require.Empty(t, c.Ends)
		require.Nil(t, c.Command)
	})
}
