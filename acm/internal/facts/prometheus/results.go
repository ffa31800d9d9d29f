package prometheus

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"

	"assent.dev/assent/acm/internal/model/facts"
)

// result is the result of one query.
type result struct {
	samples []sample
	err     error
}

// sample is one value with its labels.
type sample struct {
	Labels map[string]string `json:"metric"`
	// Value is nil for a native histogram, which comes under "histogram" instead (Prometheus' HTTP API, "Native
	// histograms").
	Value *sampleValue `json:"value"`
}

// finiteValue returns the sample's value. It fails for a native histogram, NaN or an infinity, which rules cannot compare.
func (s sample) finiteValue() (float64, error) {
	if s.Value == nil {
		return 0, errors.New("the value is a native histogram; write for example histogram_quantile(0.99, ...) or histogram_count(...)")
	}
	return float64(*s.Value), s.Value.checkFinite()
}

// sampleValue is a number that the API sends as [time, "text"].
type sampleValue float64

// UnmarshalJSON reads the pair.
func (v *sampleValue) UnmarshalJSON(text []byte) error {
	var pair [2]any
	if err := json.Unmarshal(text, &pair); err != nil {
		return err
	}
	number, err := strconv.ParseFloat(fmt.Sprint(pair[1]), 64)
	*v = sampleValue(number)
	return err
}

func (v sampleValue) checkFinite() error {
	if math.IsNaN(float64(v)) || math.IsInf(float64(v), 0) {
		return fmt.Errorf("the value is %v", float64(v))
	}
	return nil
}

// valueForPod returns the value of the one sample whose label pod names the pod.
func (r *result) valueForPod(pod string) (float64, error) {
	if r.err != nil {
		return 0, r.err
	}
	var found []sample
	for _, s := range r.samples {
		if s.Labels["pod"] == pod {
			found = append(found, s)
		}
	}
	switch len(found) {
	case 0:
		return 0, errors.New("the query gives no value whose label pod names this pod")
	case 1:
		return found[0].finiteValue()
	}
	return 0, fmt.Errorf("the query gives %d values for this pod; write sum by (pod) (...)", len(found))
}

// rawOf returns the raw facts by name, with the reasons for failed queries under "unknown".
// It fails if those reasons would replace a query of that name, since a rule would read them as the query's value.
// Parse cannot reject the name, because a stored Policy may have it.
func rawOf(results map[string]*result) (map[string]any, error) {
	raw, unknown := map[string]any{}, map[string]any{}
	for name, r := range results {
		fact, err := r.rawFact()
		if err != nil {
			unknown[name] = err.Error()
			continue
		}
		raw[name] = fact
	}
	if len(unknown) == 0 {
		return raw, nil
	}
	if results["unknown"] != nil {
		return nil, fmt.Errorf("rename the query raw.unknown, since that key holds the reasons of failed queries, such as %s", facts.Cause{Value: unknown})
	}
	raw["unknown"] = unknown
	return raw, nil
}

// rawFact returns a number if the result is one value without labels, and otherwise a list of rows. An empty result is an error.
func (r *result) rawFact() (any, error) {
	if r.err != nil {
		return nil, r.err
	}
	rows := []any{}
	for _, s := range r.samples {
		number, err := s.finiteValue()
		if err != nil {
			return nil, err
		}
		rows = append(rows, rowOf(s.Labels, number))
	}
	switch {
	case len(rows) == 0:
		return nil, errors.New("the query gives nothing")
	case len(rows) == 1 && len(r.samples[0].Labels) == 0:
		return float64(*r.samples[0].Value), nil
	}
	return rows, nil
}

func rowOf(labels map[string]string, number float64) map[string]any {
	texts := map[string]any{}
	for name, text := range labels {
		texts[name] = text
	}
	return map[string]any{"labels": texts, "value": number}
}
