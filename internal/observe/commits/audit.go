package commits

import (
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/writes"
)

// MarkHandled adds the messages that wrote all that most do to truth. For the others, that depends on the
// queues; see Reconcile.
func (o *Observer) MarkHandled(truth *account.Truth) {
	for p := range o.log.Named() {
		if !p.Partial {
			truth.Effects(p.Seq, 1, 0)
		}
	}
}

// Reconcile has the commits judged, once truth has the queues. It makes the reference runs that the
// judgement needs. The reader has stopped by then.
func (o *Observer) Reconcile(outcome *lifecycle.Outcome, truth *account.Truth) {
	if o.gap.Load() != nil {
		return
	}
	e, pairing := o.evidence(outcome), o.cfg.Pairing
	o.judgement = writes.Judge(e, truth)
	for o.judgement.Needs != writes.NeedsNothing {
		if runs := e.References; o.judgement.Needs == writes.NeedsReference {
			runs.Forward, runs.Err = pairing.References.Reference(e.Tally.Messages)
		} else {
			runs.Reversed, runs.Err = pairing.References.Reversed(runs.Forward)
		}
		o.judgement = writes.Judge(e, truth)
	}
	o.compared.Store(o.judgement.Compared)
	if o.judgement.IsReference && pairing.Record != nil {
		pairing.Record(e.Tally)
	}
}

func (o *Observer) evidence(outcome *lifecycle.Outcome) writes.Evidence {
	e := writes.Evidence{
		Profile: o.cfg.Profile, Rules: &o.rules, Messages: o.wiring.Messages, IsBad: o.wiring.IsBad,
		LastExposed: o.lastExposed.Load(), Unlogged: o.unlogged, Interrupted: outcome.Interrupted,
	}
	if o.cfg.Profile.Unchecked() && o.Names() {
		e.Named, e.KnowsEffects = o.log.Named(), o.log.KnowsEffects()
	}
	if o.tally != nil {
		e.Tally = o.tally.Tally
	}
	if o.cfg.Pairing != nil && o.cfg.Pairing.References != nil {
		e.References = &writes.References{}
	}
	return e
}

// Report implements lifecycle.Part. res.Service must be set.
func (o *Observer) Report(outcome *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	if err := o.gap.Load(); err != nil {
		report := f.Info
		if o.cfg.Profile.ComparesWrites() {
			report = f.Warn
		}
		report(result.CodeCommitsUnread, "not all commits of the service were read, so none counts as evidence: %v", *err)
		return
	}
	res.Service.Commits = &result.Commits{Count: o.log.Commits(), Tables: append([]string{}, o.log.Tables()...)}
	o.judgement.Report(&outcome.Account, res, f)
}

// Diagnoses describes the repeated and the missing effects. The observer may be nil.
func (o *Observer) Diagnoses(outcome *lifecycle.Outcome) []result.Finding {
	if o == nil {
		return nil
	}
	return o.judgement.Diagnoses(&outcome.Account)
}

// exposedUntil returns the due time of the last message that a fault may reach, or -1 without faults.
// Broken connections still fail for a while after it.
func exposedUntil(p *profile.Profile) time.Duration {
	const aftermath = 5 * time.Second
	until := time.Duration(-1)
	for _, f := range p.Faults {
		until = max(until, lifecycle.LeadTime+p.Load.Warmup+f.From+f.For+aftermath)
	}
	return until
}

// Compared reports whether the audit has compared all writes with those of a reference run. The observer may be
// nil.
func (o *Observer) Compared() bool { return o != nil && o.compared.Load() }

// KnowsEffects reports whether the audit has marked the messages without an effect. The observer may be nil.
func (o *Observer) KnowsEffects() bool { return o != nil && o.judgement.KnowsEffects }

// References provides the reference runs that a drill is compared with.
type References interface {
	// Reference returns the tally of a reference run of the first n messages, or of more if it is AllOwned.
	Reference(n int64) (*writes.Tally, error)
	// Reversed returns the tally of the reference run's messages in reverse order.
	Reversed(reference *writes.Tally) (*writes.Tally, error)
}

// Pairing connects a run to the others of its drills.
type Pairing struct {
	References References          // nil for a reference run
	Record     func(*writes.Tally) // receives the tally of a reference run if all its commits were read; may be nil
	Reversed   int64               // see writes.Content
	Refuses    bool                // under steady load, the service left some messages without an effect
}
