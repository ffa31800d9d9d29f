package prometheus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/common/model"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/web"
)

const portAnnotation = "assent.dev/prometheus-port"

// askPods reads the exporter of every pod.
func (c *Collector) askPods(ctx context.Context, s *facts.Snapshot, now time.Time) *facts.Facts {
	wanted := linesOf(c.settings.series)
	answers := ask.Pods(ctx, s, func(ctx context.Context, p *facts.Pod) (*page, error) {
		address := c.web.URL(ask.Address(p, portAnnotation, c.settings.port), c.settings.Path)
		text, err := c.web.Metrics(ctx, address, wanted)
		if err != nil {
			return nil, web.Failed(address, err)
		}
		told, err := parse(bytes.NewReader(text), model.UTF8Validation)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", c.settings.Path, err)
		}
		return &told, nil
	})
	f := &facts.Facts{Replace: true}
	if len(c.settings.Members) > 0 {
		f.Members = map[string]*facts.Member{}
	}
	raw, unknown := map[string]any{}, map[string]any{}
	for pod, a := range answers {
		e := exporter{a, c.settings, now}
		if f.Members != nil {
			f.Members[pod] = memberOf(c.settings.Members, e.field)
		}
		told, untold := e.raw()
		if len(told) > 0 {
			raw[pod] = told
		}
		if len(untold) > 0 {
			unknown[pod] = untold
		}
	}
	if len(unknown) > 0 {
		raw["unknown"] = unknown
	}
	f.Raw = raw
	return f
}

// exporter is the result of asking one.
type exporter struct {
	ask.Answer[page]
	settings *Settings
	now      time.Time
}

func (e exporter) value(selector string) (float64, error) {
	if e.Value == nil {
		return 0, errors.New(e.Refused + e.Failure)
	}
	return e.Value.value(e.settings.series[selector], e.now)
}

func (e exporter) list(selector string) ([]any, error) {
	if e.Value == nil {
		return nil, errors.New(e.Refused + e.Failure)
	}
	return e.Value.list(e.settings.series[selector], e.now)
}

// field returns the value of a member's field. A pod that does not run is unhealthy. A refused connection proves
// nothing, since the exporter is often a separate process.
func (e exporter) field(name string) (float64, error) {
	if e.Refused == ask.NotRun && (name == "healthy" || name == "caught_up") {
		return 0, nil
	}
	return e.value(e.settings.Members[name])
}

// raw gives values by name, and why others are unknown.
func (e exporter) raw() (told, unknown map[string]any) {
	told, unknown = map[string]any{}, map[string]any{}
	for name, selector := range e.settings.Raw {
		if number, err := e.value(selector); err != nil {
			unknown[name] = err.Error()
		} else {
			told[name] = number
		}
	}
	for name, selector := range e.settings.Lists {
		if rows, err := e.list(selector); err != nil {
			unknown[name] = err.Error()
		} else {
			told[name] = rows
		}
	}
	return told, unknown
}
