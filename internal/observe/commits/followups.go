package commits

import (
	"slices"

	"spillway/internal/validate/followups"
)

// This file has what the judgement of a consumer's events needs of the commits. The observer may be nil.

// HasCommit reports whether a commit names a message.
func (o *Observer) HasCommit(seq int64) bool {
	if !o.Names() {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.Names(seq)
}

// ShareRows adds the rows to what the run has published, and keeps that with the tally for later drills. Call it
// after Reconcile.
func (o *Observer) ShareRows(published *followups.Run) {
	if !o.Names() || o.tally == nil || o.tally.Overflow {
		return
	}
	defer o.cfg.Pairing.lock()()
	published.AddRows(&o.tally.Run, &o.rules)
	o.tally.Published = published
}

// Published returns what the reference runs so far have published. The pairing may be nil.
func (p *Pairing) Published() (runs []*followups.Run) {
	if p == nil || p.References == nil {
		return nil
	}
	defer p.lock()()
	for _, t := range p.References.Runs {
		runs = append(runs, t.Published)
	}
	return slices.DeleteFunc(runs, func(run *followups.Run) bool { return run == nil })
}

// lock takes p.Lock, if there is one. The pairing may be nil.
func (p *Pairing) lock() (unlock func()) {
	if p == nil || p.Lock == nil {
		return func() {}
	}
	p.Lock.Lock()
	return p.Lock.Unlock
}
