package decision

import (
	"fmt"

	"assent.dev/assent/acm/internal/model/facts"
)

// LosesOnlyCopy returns the ACM's objection to a step that gives up the only copy of some data, or nil. No rule or threshold lifts it.
// It applies to a swap without a counterpart. The operator requests one for a rebuild, and for a guarded pod that leaves its local disk behind.
func (q *Question) LosesOnlyCopy() *SystemError {
	op := &q.Operation
	if op.Type != Swap || !op.Leaves || op.Counterpart != "" {
		return nil
	}
	loss := fmt.Sprintf("the local disk of %s goes for good with its node", op.Pod)
	if op.Cause == CauseRebuild {
		loss = fmt.Sprintf("a rebuild deletes the volumes of %s", op.Pod)
	}
	if q.checkOption("guard", "data") == "unreplicated" {
		return &SystemError{Code: CodeOnlyCopy, Message: loss + ", and its system replicates nothing"}
	}
	// The list has a shard of every size; see firstShardOfEachKind.
	for _, shard := range q.Target.Groups[facts.ByShard] {
		if shard.Size == 1 {
			return &SystemError{Code: CodeOnlyCopy, Message: fmt.Sprintf("%s, and no other pod has the shard %s", loss, shard.Name)}
		}
	}
	return nil
}
