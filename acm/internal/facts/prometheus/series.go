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

// series is what a selector such as redis_up{role="master"} names. Other labels may be anything.
type series struct {
	selector, name string
	labels         map[string]string
}

// seriesOf reads a selector. With a value behind it, it is a line of the text format.
func seriesOf(selector string) (*series, error) {
	families, err := parse(strings.NewReader(selector+" 1\n"), model.LegacyValidation)
	if err == nil && !strings.Contains(selector, "\n") {
		for name, family := range families {
			// The parser also takes quoted names, and for a number at the end the value is a timestamp.
			if m := family.GetMetric()[0]; m.TimestampMs == nil && strings.HasPrefix(selector, name) {
				return &series{selector: selector, name: name, labels: labelsOf(m)}, nil
			}
		}
	}
	return nil, errors.New(`an exporter is asked for one series as it is: want a selector such as redis_up or redis_up{role="master"}; ` +
		`for rate() and other expressions ask a Prometheus server, with "url" in the settings instead of the port`)
}

// page is what an exporter tells of the wanted names.
type page map[string]*dto.MetricFamily

// linesOf picks the lines that are wanted, since some exporters give tens of thousands. Without the types the
// parser leaves buckets, sums and counts the series that they are.
func linesOf(wanted map[string]*series) func(line []byte) bool {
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

func parse(text io.Reader, names model.ValidationScheme) (page, error) {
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

func (p page) find(s *series) (found []*dto.Metric) {
	for _, m := range p[s.name].GetMetric() {
		if s.fits(labelsOf(m)) {
			found = append(found, m)
		}
	}
	return found
}

// value is the one that the series has.
func (p page) value(s *series, now time.Time) (float64, error) {
	found := p.find(s)
	switch len(found) {
	case 0:
		return 0, fmt.Errorf("the exporter gives no %s", s.selector)
	case 1:
		return numberOf(found[0], now)
	}
	return 0, fmt.Errorf("the exporter gives %d series %s; name more of their labels", len(found), s.selector)
}

// list has a row for each series that fits. It may be empty, as for a primary without replicas.
func (p page) list(s *series, now time.Time) ([]any, error) {
	rows := []any{}
	for _, m := range p.find(s) {
		number, err := numberOf(m, now)
		if err != nil {
			return nil, err
		}
		rows = append(rows, rowOf(labelsOf(m), number))
	}
	return rows, nil
}

func numberOf(m *dto.Metric, now time.Time) (float64, error) {
	if at := time.UnixMilli(m.GetTimestampMs()); m.TimestampMs != nil && now.Sub(at) > lookback {
		return 0, fmt.Errorf("the value is of %s", at.UTC().Format(time.RFC3339))
	}
	number := m.GetUntyped().GetValue()
	return number, value(number).usable()
}

func (s *series) fits(labels map[string]string) bool {
	for name, text := range s.labels {
		if labels[name] != text {
			return false
		}
	}
	return true
}
