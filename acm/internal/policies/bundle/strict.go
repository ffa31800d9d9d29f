package bundle

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"

	"github.com/open-policy-agent/opa/v1/util"
	"go.yaml.in/yaml/v3"
)

// readData reads a data file and refuses what is ambiguous. OPA reads broken JSON as YAML, and takes the last value of a repeated key, so
// a check could be off unnoticed. The error is a Problems.
func readData(file string, raw []byte) (any, error) {
	raw = WithoutBOM(raw)
	notJSON := json.Unmarshal(raw, new(any))
	if notJSON != nil && path.Ext(file) == ".json" {
		if err := RefuseUTF16(file, raw); err != nil {
			return nil, err
		}
		return nil, Problems{SyntaxProblem(file, raw, notJSON)}
	}
	ps := repeatedKeys(file, raw)
	if line := SecondDocument(raw); line > 0 {
		ps = append(ps, Problem{File: file, Line: line, Message: "a second document, which would not be read; remove the --- before it"})
	}
	if len(ps) > 0 {
		return nil, ps
	}
	var doc any
	if err := util.Unmarshal(raw, &doc); err != nil {
		return nil, problemsIn(file, "%v", err)
	}
	return doc, nil
}

// repeatedKeys returns a problem for each key that occurs twice in one object.
func repeatedKeys(file string, raw []byte) (ps Problems) {
	// open has the lines of the keys so far, for each object around the current key.
	var open []map[string]int
	eachKey(raw, func(at []string, line int) {
		if len(open) < len(at) {
			open = append(open, map[string]int{})
		}
		open = open[:len(at)]
		siblings := open[len(at)-1]
		key := at[len(at)-1]
		if first, twice := siblings[key]; twice {
			ps = append(ps, Problem{File: file, Line: line, Message: fmt.Sprintf(
				"%s: given twice, first in line %d, and only one of them would count; write one with all that both say", Dotted(at), first)})
		}
		siblings[key] = line
	})
	return ps
}

// SecondDocument returns the line where a second YAML document begins, or 0. Decoders silently stop before that line.
func SecondDocument(raw []byte) int {
	if json.Valid(raw) {
		return 0
	}
	var first, second yaml.Node
	d := yaml.NewDecoder(bytes.NewReader(raw))
	if d.Decode(&first) != nil || d.Decode(&second) != nil {
		return 0
	}
	if len(second.Content) == 0 || second.Content[0].Tag == "!!null" {
		return 0
	}
	return second.Content[0].Line
}
