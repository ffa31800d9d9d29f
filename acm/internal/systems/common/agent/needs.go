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

// Prefix is the prefix of the annotations that the operator writes on a Pod.
const Prefix = "assent.dev/"

// Actions that the agents of several systems support.
const (
	// TransferLeader moves leadership away from the subject.
	TransferLeader = "leader.transfer"
	// RemoveMember removes the subject from its cluster permanently.
	RemoveMember = "member.remove"
)

// Need is an entry of the annotation assent.dev/needs. It names an action that would make a pod's step safe. P is the type of the
// parameters that the agent supports.
type Need[P any] struct {
	Operation  string `json:"operation"`
	Pod        string `json:"pod"`
	Action     string `json:"action"`
	Subject    string `json:"subject"`
	Parameters P      `json:"parameters"`
}

func (n Need[P]) String() string { return n.Action + " " + n.Subject }

// Annotations reads the operator's annotations from a downward API file (fieldPath metadata.annotations), and returns them without
// Prefix. The file has one annotation on each line, with the value quoted as in Go.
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
		all[name], err = strconv.Unquote(value)
		if err != nil {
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
