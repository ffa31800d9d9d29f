package evaluator

import (
	"cmp"
	"fmt"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
)

// needsRequest is a policy's defer with needs. Whether they are asked for is known only after all approvals of the request.
type needsRequest struct {
	entry contract.Entry
	// logged: the decision was given. withheld is why it had no needs then; empty if it had them.
	logged   bool
	withheld string
}

// candidate is a step with a needsRequest, and its place in the answer.
type candidate struct {
	instance *decision.Instance
	result   *cachedResult
	answer   *decision.Decision
}

// takesPlace says whether a step wants a place among the pods that prepare. Where several may, one whose needs are met keeps
// its place while it waits for its turn.
func takesPlace(i *decision.Instance, j decision.Judgement, o *decision.Options) bool {
	return j.Verdict == decision.Defer && i.PreparationCounts() && (len(j.Needs) > 0 || len(i.Needs) > 0 && o.MaxPreparing() > 1)
}

// mayPrepare says whether a step behind a full cap is evaluated for its needs.
func (b *batch) mayPrepare(i *decision.Instance) bool {
	if len(i.Needs) > 0 {
		return true
	}
	b.ahead--
	return b.ahead >= 0
}

// admitPreparations lets as many steps have their needs as the caps allow. Steps that wait for nothing else come first, and the
// others give way to them: a leader that goes last must not hold the place of the pods that it waits for.
func (b *batch) admitPreparations(all []candidate) {
	if len(all) == 0 {
		return
	}
	count := decision.NewPreparations(b.questions.State, b.cap)
	var hindered []candidate
	// refused is the first step that only has needs and finds no room. admitted are those that do, by pod.
	var refused *decision.Instance
	admitted := map[string]*decision.Instance{}
	for _, c := range all {
		if !c.result.needsRequest.entry.Decision.OnlyNeeds() {
			hindered = append(hindered, c)
			continue
		}
		why := count.Admit(c.instance, c.answer.MaxPreparing)
		if why == "" {
			admitted[c.instance.Pod] = c.instance
		} else if refused == nil {
			refused = c.instance
		}
		b.settle(c, why)
	}
	for _, c := range hindered {
		if first := cmp.Or(admitted[c.instance.Pod], refused); first != nil {
			b.settle(c, fmt.Sprintf("not asked to prepare yet: the %s of %s waits for nothing else, and prepares first", first.Type, first.Pod))
		} else {
			b.settle(c, count.Admit(c.instance, c.answer.MaxPreparing))
		}
	}
}

// settle gives the decision, with its needs unless they are withheld. An unchanged decision is logged once.
func (b *batch) settle(c candidate, withheld string) {
	w := c.result.needsRequest
	if w.logged && w.withheld == withheld {
		return
	}
	e := w.entry
	if w.logged {
		e.Decision.ID = b.NewID()
	}
	if withheld != "" {
		e.Decision.Judgement = e.Decision.Withheld(withheld)
	}
	w.logged, w.withheld = true, withheld
	c.result.decision, *c.answer = e.Decision, e.Decision
	b.log(c.instance, e)
}
