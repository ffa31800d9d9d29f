package httpjson

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/itchyny/gojq"

	"assent.dev/assent/acm/internal/process/sandbox"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// MappingHandler is the name of ServeMapping in a sandbox.
const MappingHandler = "mapping"

// teamKey has the namespace in the context of a collection whose mappings a team may have written.
type teamKey struct{}

type mappingJob struct {
	// Program is a JSON string, as in the settings.
	Program json.RawMessage
	Answer  json.RawMessage
	Knows   variables
	// ByField asks for runFields.
	ByField bool
}

type mappingResult struct {
	Value json.RawMessage
	// Failed are the errors of single fields.
	Failed map[string]string
}

// inSandbox is run or runFields for a team's mapping.
func (m Mapping) inSandbox(ctx context.Context, namespace string, answer any, v variables, byField bool) (value any, err error) {
	if !bytes.Contains(m.source, []byte("$pods")) { // else each of n pods would cost n
		v.Pods = nil
	}
	job := mappingJob{Program: m.source, Knows: v, ByField: byField}
	if job.Answer, err = json.Marshal(answer); err != nil {
		return nil, err
	}
	if len(job.Answer) > maxMapped {
		return nil, bound.Size(maxMapped)
	}
	raw, err := sandbox.Run(ctx, namespace, sandbox.Job{Handler: MappingHandler, Request: job})
	if err != nil {
		return nil, err
	}
	var out mappingResult
	if err := web.AffordReply(ctx, raw); err != nil {
		return nil, fmt.Errorf("the mapping %w", err)
	}
	if err := json.Unmarshal(raw, &out); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out.Value, &value); err != nil {
		return nil, err
	}
	for name, why := range out.Failed {
		value.(map[string]any)[name] = errors.New(why)
	}
	return value, nil
}

// maxMapped bounds an answer that a sandbox maps.
const maxMapped = 4 << 20

// ServeMapping runs one mapping.
func ServeMapping(_ *sandbox.Call, request json.RawMessage) (any, error) {
	var job mappingJob
	var m Mapping
	var answer any
	if err := json.Unmarshal(request, &job); err != nil {
		return nil, err
	}
	if err := errors.Join(m.UnmarshalJSON(job.Program), json.Unmarshal(job.Answer, &answer)); err != nil {
		return nil, err
	}
	run := m.run
	if job.ByField {
		run = m.runFields
	}
	value, err := run(context.Background(), answer, job.Knows)
	if err != nil {
		return nil, errors.New(bound.Reason(err))
	}
	out := mappingResult{Failed: map[string]string{}}
	fields, _ := value.(map[string]any)
	for name, field := range fields {
		if err, failed := field.(error); failed {
			out.Failed[name], fields[name] = bound.Reason(err), nil
		}
	}
	out.Value, err = gojq.Marshal(value)
	return out, err
}
