package decision

import "maps"

// stopCheck names the check whose option "ignores" lists what does not count while an application is stopped.
const stopCheck = "stop"

// Who and why, as notes tell it of a reason that did not count.
const (
	stoppedBy  = "spec.replicas"
	stoppedWhy = "the whole application is scaled to 0 and keeps its PVCs"
)

// restartBy is who answers for what checks.restart lets go of.
const restartBy = "checks." + restartCheck

// Take gives the question the thresholds of a policy, and switches off what that lets go of while the whole application is stopped, or
// where waiting cannot make a restart safer. What a person has switched off stays that person's.
func (q *Question) Take(o *Options) {
	persons := map[string]*Disabled{}
	maps.Copy(persons, q.Disabled)
	maps.DeleteFunc(persons, func(_ string, d *Disabled) bool { return d.byPolicy() })
	q.Options, q.Disabled = o, persons
	if q.stopsAll() {
		q.ignore(q.option(stopCheck, "ignores"), stoppedBy, stoppedWhy)
	} else if list, why := q.restartExcuse(); list != "" {
		q.ignore(q.option(restartCheck, list), restartBy, why)
	}
}

func (q *Question) ignore(list any, by, why string) {
	names, _ := list.([]any)
	for _, n := range names {
		if name, ok := n.(string); ok && q.Disabled[name] == nil {
			q.Disabled[name] = &Disabled{By: by, Why: why}
		}
	}
}

func (q *Question) has(check string) bool { return q.Options != nil && q.Options.Checks[check] != nil }

// option is nil unless the policy sets it.
func (q *Question) option(check, name string) any {
	if q.Options == nil {
		return nil
	}
	options, _ := q.Options.Checks[check].(map[string]any)
	return options[name]
}

// stopsAll says whether the step is part of stopping the whole application: no set wants a pod anymore, and all claims stay, so that the
// same pods come back with what they had. Then there is nothing left to keep serving, and nobody leaves the others for good.
func (q *Question) stopsAll() bool {
	for _, set := range q.Application.Sets {
		if set.Replicas > 0 {
			return false
		}
	}
	return q.Application.Sets[q.Operation.Set] != nil && q.Operation.Type == ScaleIn && q.Operation.TakesDown && !q.Operation.DeletesData
}

// stops says whether it is no person's, but holds while the application is stopped.
func (d *Disabled) stops() bool { return d.Until == 0 && d.By == stoppedBy }

// byPolicy says whether it is no person's.
func (d *Disabled) byPolicy() bool { return d.stops() || d.Until == 0 && d.By == restartBy }
