// Package agent has what all agents share: the needs in the pod's annotations, the loop that handles them, and a log
// without repetitions.
package agent

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Prefix precedes what the operator writes on a Pod.
const Prefix = "assent.dev/"

// Needs that agents of several systems know.
const (
	// TransferLeader is that leadership moves away from the subject.
	TransferLeader = "leader.transfer"
	// RemoveMember is that the subject leaves the other members for good.
	RemoveMember = "member.remove"
)

// Need is an entry of the annotation assent.dev/needs: what would make a pod's step safe. P are the parameters that the
// agent knows.
type Need[P any] struct {
	Operation  string `json:"operation"`
	Pod        string `json:"pod"`
	Action     string `json:"action"`
	Subject    string `json:"subject"`
	Parameters P      `json:"parameters"`
}

func (n Need[P]) String() string { return n.Action + " " + n.Subject }

// Annotations reads those of the operator from a downward API file (fieldPath metadata.annotations): one line each, the
// value quoted as in Go. Keys come without their prefix.
func Annotations(file string) (map[string]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("reading the pod's annotations: %w", err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(text)) {
		key, value, found := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		name, ours := strings.CutPrefix(key, Prefix)
		if !found || !ours {
			continue
		}
		if all[name], err = strconv.Unquote(value); err != nil {
			return nil, fmt.Errorf("reading the pod's annotation %s: %w", key, err)
		}
	}
	return all, nil
}

// Needs returns the open needs. After an error the needs are unknown, not canceled.
func Needs[P any](file string) ([]Need[P], error) {
	all, err := Annotations(file)
	if err != nil || all["needs"] == "" {
		return nil, err
	}
	var needs []Need[P]
	if err := json.Unmarshal([]byte(all["needs"]), &needs); err != nil {
		return nil, fmt.Errorf("reading the pod's annotation %sneeds: %w", Prefix, err)
	}
	return needs, nil
}
