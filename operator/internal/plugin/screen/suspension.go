package screen

import "assent.dev/assent/operator/internal/plan/guard"

// writeSuspension writes the banner that starts a report while Assent is suspended.
func (p *page) writeSuspension(suspended bool) {
	if suspended {
		p.writeLine(span{guard.SuspendedText + ".", red})
		p.writeLine(plainSpan("A cluster admin ends that with: kubectl assent resume. After an uninstall, only a new installation ends it"))
	}
}
