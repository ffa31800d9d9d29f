package prometheus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// series is a parsed selector, such as redis_up{role="master"}. Labels that it does not name may have any value.
type series struct {
	selector, name string
	labels         map[string]string
}

// seriesOf parses a selector. It appends a value, so that the parser of the text format can read it as one line.
func seriesOf(selector string) (*series, error) {
	families, err := parseTextFormat(strings.NewReader(selector+" 1\n"), model.LegacyValidation)
	if err == nil && !strings.Contains(selector, "\n") {
		for name, family := range families {
			// Reject two forms that the parser accepts: a quoted name, and a number after the selector, which makes the appended 1 a timestamp.
			m := family.GetMetric()[0]
			if m.TimestampMs == nil && strings.HasPrefix(selector, name) {
				return &series{selector: selector, name: name, labels: labelsOf(m)}, nil
			}
		}
	}
	return nil, errors.New(`an exporter is asked for one series as it is: want a selector such as redis_up or redis_up{role="master"}; ` +
		`for rate() and other expressions ask a Prometheus server, with "url" in the settings instead of the port`)
}

// metricFamilies are an exporter's metrics by name. Only those that the settings select are parsed.
type metricFamilies map[string]*dto.MetricFamily

// lineFilterFor returns a filter for the lines of the wanted metrics, since some exporters give tens of thousands.
// It drops the TYPE lines, so the parser keeps buckets, sums and counts as plain series.
func lineFilterFor(wanted map[string]*series) func(line []byte) bool {
	names := map[string]bool{}
	for _, s := range wanted {
		names[s.name] = true
	}
	return func(line []byte) bool {
		line = bytes.TrimLeft(line, " \t")
		end := bytes.IndexAny(line, "{ \t")
		return end >= 0 && names[string(line[:end])]
	}
}

func parseTextFormat(text io.Reader, names model.ValidationScheme) (metricFamilies, error) {
	parser := expfmt.NewTextParser(names)
	return parser.TextToMetricFamilies(text)
}

func labelsOf(m *dto.Metric) map[string]string {
	labels := map[string]string{}
	for _, l := range m.GetLabel() {
		labels[l.GetName()] = l.GetValue()
	}
	return labels
}

func (p metricFamilies) findMatching(s *series) (found []*dto.Metric) {
	for _, m := range p[s.name].GetMetric() {
		if s.matchesLabels(labelsOf(m)) {
			found = append(found, m)
		}
	}
	return found
}

// selectValue returns the value of the one series that the selector matches. It fails for none, and for several.
func (p metricFamilies) selectValue(s *series, now time.Time) (float64, error) {
	found := p.findMatching(s)
	switch len(found) {
	case 0:
		return 0, fmt.Errorf("the exporter gives no %s", s.selector)
	case 1:
		return numberOf(found[0], now)
	}
	return 0, fmt.Errorf("the exporter gives %d series %s; name more of their labels", len(found), s.selector)
}

// selectList returns a row for each series that the selector matches. The list may be empty, as for a primary without replicas.
func (p metricFamilies) selectList(s *series, now time.Time) ([]any, error) {
	rows := []any{}
	for _, m := range p.findMatching(s) {
		number, err := numberOf(m, now)
		if err != nil {
			return nil, err
		}
		rows = append(rows, rowOf(labelsOf(m), number))
	}
	return rows, nil
}

// numberOf returns an untyped metric's value. It fails if the value is older than lookback, or not finite.
// A metric that was parsed with its TYPE line reads as 0; lineFilterFor drops those lines.
func numberOf(m *dto.Metric, now time.Time) (float64, error) {
	at := time.UnixMilli(m.GetTimestampMs())
	if m.TimestampMs != nil && now.Sub(at) > lookback {
		return 0, fmt.Errorf("the value is too old: its timestamp is %s", at.UTC().Format(time.RFC3339))
	}
	number := m.GetUntyped().GetValue()
	return number, sampleValue(number).checkFinite()
}

func (s *series) matchesLabels(labels map[string]string) bool {
	for name, text := range s.labels {
		if labels[name] != text {
			return false
		}
	}
	return true
}
