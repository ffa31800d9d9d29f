package acm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/internal/model/copies"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestStatementOf(t *testing.T) {
	message := &acmv1.Copies{Proven: true, Groups: []*acmv1.CopyGroup{{Pods: []string{"db-1"}}}, History: []string{"a"}, Ahead: true, Term: 2, Position: 3}
	want := copies.Statement{Proven: true, Groups: [][]string{{"db-1"}}, History: []string{"a"}, Ahead: true, Term: 2, Position: 3}
	require.Equal(t, want, statementOf(message))
}
