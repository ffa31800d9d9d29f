package screen

import "assent.dev/assent/operator/internal/plan/guard"

// suspension comes before all else in a report.
func (p *page) suspension(suspended bool) {
	if suspended {
		p.line(span{guard.SuspendedText + ".", red})
		p.line(text("A cluster admin ends that with: kubectl assent resume. After an uninstall, only a new installation ends it"))
	}
}
