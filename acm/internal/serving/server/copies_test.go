package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestCopiesOf(t *testing.T) {
	statement := &decision.Copies{Proven: true, Groups: [][]string{{"db-1"}}, History: []string{"a"}, Ahead: true, Term: 2, Position: 3}
	want := &acmv1.Copies{Proven: true, Groups: []*acmv1.CopyGroup{{Pods: []string{"db-1"}}}, History: []string{"a"}, Ahead: true, Term: 2, Position: 3}
	require.EqualExportedValues(t, want, copiesOf(statement))
}
