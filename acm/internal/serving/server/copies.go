package server

import (
	"crypto/sha256"
	"fmt"

	"assent.dev/assent/acm/internal/model/decision"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxCopiesProblem bounds Copies.problem, which may quote the name of a shard.
const maxCopiesProblem = 256

// CopiesResponseOf converts the statements about all pods of an application to the protocol.
func CopiesResponseOf(byPod map[string]*decision.Copies) *acmv1.GetMembersResponse {
	out := &acmv1.GetMembersResponse{Copies: make(map[string]*acmv1.Copies, len(byPod))}
	for pod, c := range byPod {
		out.Copies[pod] = copiesOf(c)
	}
	return out
}

// copiesOf converts a statement to the protocol. It returns nil for nil.
func copiesOf(c *decision.Copies) *acmv1.Copies {
	if c == nil {
		return nil
	}
	out := &acmv1.Copies{
		Proven: c.Proven, Ahead: c.Ahead, Term: c.Term, Position: c.Position, Problem: acmv1.OneLine(toValidUTF8(c.Problem), maxCopiesProblem),
	}
	for _, pods := range c.Groups {
		out.Groups = append(out.Groups, &acmv1.CopyGroup{Pods: pods})
	}
	for _, id := range c.History[:min(len(c.History), acmv1.MaxHistoryIDs)] {
		if id != acmv1.OneLine(toValidUTF8(id), acmv1.MaxHistoryID) { // two IDs that are cut could become equal
			id = fmt.Sprintf("%x", sha256.Sum256([]byte(id)))
		}
		out.History = append(out.History, id)
	}
	return out
}
