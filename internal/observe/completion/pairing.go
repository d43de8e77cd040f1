package completion

import (
	"spillway/internal/validate/account"
	"spillway/internal/validate/effects"
)

// Pairing connects the effects of a run to those of the other runs of its drills.
type Pairing struct {
	Record func(*effects.Run) // of a run without faults

	// These are for a drill that is compared.
	Reference func() *effects.Reference
	Extend    func(*effects.Request) *effects.Reference // makes a further run; it counts as made even if it fails
}

// Known returns the reference so far, or nil. The pairing may be nil.
func (p *Pairing) Known() *effects.Reference {
	if p == nil || p.Reference == nil {
		return nil
	}
	return p.Reference()
}

// exchange records a reference run, or gives the evidence of a drill the runs that it needs. The pairing may be nil.
func (p *Pairing) exchange(e *effects.Evidence, truth *account.Truth, drillSeqOf func(seq int64) int64) {
	if p != nil && p.Record != nil {
		if run := e.AsReference(truth, drillSeqOf); run != nil {
			p.Record(run)
		}
	}
	e.Reference = p.Known()
	for needs := e.Needs(truth); needs != nil; needs = e.Needs(truth) {
		e.Reference = p.Extend(needs)
	}
}
