package commits

import (
	"slices"
	"sync"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// MarkHandled marks a message as applied if a row names it, and it wrote all tables that most messages of its type
// write. Whether any other message was handled depends on the queues, so Reconcile decides that.
func (o *Observer) MarkHandled(truth *account.Truth) {
	for p := range o.log.Named() {
		if !p.Partial && !o.wasOnlyInHand(p.Seq) {
			truth.Effects(p.Seq, 1, 0) // applied once, never refused
		}
	}
}

// Reconcile has the commits judged. Call it after the audit has added the contents of the queues to truth. The reader
// has stopped by then, so o.mu is not needed.
func (o *Observer) Reconcile(outcome *lifecycle.Facts, truth *account.Truth) {
	if o.mayHaveMissedCommits() {
		return
	}
	e := o.evidence(outcome)
	if commitsShowHandled := e.Named != nil; commitsShowHandled {
		o.markInHand(truth)
	}
	pairing := o.cfg.Pairing
	if pairing == nil {
		o.judge(e, truth)
		return
	}
	unlock := pairing.lock()
	defer unlock()
	if pairing.Inspect != nil && !e.Tally.Overflow {
		pairing.Inspect(e.Tally)
	}
	o.judge(e, truth)
	pairing.Diff = o.judgement.Diff()
	pairing.Unlisted = o.judgement.Unlisted()
	if o.judgement.IsReference && pairing.Record != nil {
		pairing.Record(e.Tally)
	}
}

// judge sets o.judgement. In a drill, which always has a pairing, a judgement may ask for a further reference run.
// judge then has that run made, and tries again with the new run, or with the error that prevented it.
func (o *Observer) judge(e writes.Evidence, truth *account.Truth) {
	pairing := o.cfg.Pairing
	o.judgement = writes.Judge(e, truth)
	for o.judgement.Needs != nil {
		made, err := pairing.Make(o.judgement.Needs)
		if made != nil { // nil after an error, or if Make has waited for another drill, which adds its run itself
			made.Serial = o.judgement.Needs.Serial
			pairing.References.Runs = append(pairing.References.Runs, made)
		}
		e.ReferenceErr = err
		o.judgement = writes.Judge(e, truth)
	}
	o.compared.Store(o.judgement.Compared)
}

// reliesOnCommits reports whether the commits tell which messages were handled, in place of service.done. The observer
// may be nil.
func (o *Observer) reliesOnCommits() bool { return o.Names() && o.cfg.Profile.Unchecked() }

// unnamedTypes returns the types of message that no row ever names, as indexes into message.versions.
func (o *Observer) unnamedTypes() (unnamed []int) {
	isNamed := map[int]bool{}
	for seq := range o.wiring.Messages.Span() {
		drillSeq := o.tally.Order.DrillSeq(seq) // a tally numbers the messages as the drill does
		if o.wiring.TypeOf != nil && o.tally.Named[drillSeq] != nil {
			isNamed[o.wiring.TypeOf(seq)] = true
		}
	}
	for i := range o.cfg.Profile.Message.Versions {
		if !isNamed[i] {
			unnamed = append(unnamed, i)
		}
	}
	return unnamed
}

// HasUnnamedType reports whether a drill relies on commits that do not name every type of message. Call it after
// Reconcile. The observer may be nil.
func (o *Observer) HasUnnamedType() bool {
	return o.reliesOnCommits() && o.tally != nil && len(o.tally.UnnamedTypes) > 0
}

func (o *Observer) evidence(outcome *lifecycle.Facts) writes.Evidence {
	e := writes.Evidence{
		Profile: o.cfg.Profile, Rules: &o.rules, Messages: o.wiring.Messages, IsBad: o.wiring.IsBad, Rejected: o.wiring.Rejected,
		MayDiscard: o.wiring.MayDiscard, LastExposed: o.lastExposed.Load(), Unlogged: o.unlogged, Interrupted: outcome.Interrupted, Asynchronous: o.asynchronous.Load(),
	}
	if o.reliesOnCommits() {
		e.Named = o.log.Named()
		e.KnowsEffects = o.log.KnowsEffects()
		e.HasJob = o.wiring.HasJob != nil && o.wiring.HasJob()
	}
	if o.tally != nil {
		e.Tally = o.tally.Tally
		e.Tally.UnnamedTypes = o.unnamedTypes()
		e.AggregateOf = o.wiring.AggregateOf
	}
	if o.wiring.Turns != nil {
		e.Turns = o.wiring.Turns()
	}
	if p := o.cfg.Pairing; p != nil {
		e.References = p.References
		e.IsSteady = p.IsSteady
		e.JobEndings = p.JobEndings
		// An unfinished job is overdue once the user's limit has passed. That holds only after a complete drain:
		// otherwise the service was still handling messages, and may have stored the job's row a moment ago.
		e.TimeIsUp = o.cfg.JobLimit > 0 && outcome.Drained && o.waited >= o.cfg.JobLimit
	}
	return e
}

// Report implements lifecycle.Part. res.Service must be set.
func (o *Observer) Report(outcome *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	if err := o.gap.Load(); err != nil {
		report := f.Info
		if o.cfg.Profile.ComparesWrites() {
			report = f.Warn
		}
		report(result.CodeCommitsUnread, "not all commits of the service were read, so none counts as evidence: %v", *err)
		return
	}
	res.Service.Commits = &result.Commits{Count: o.log.Commits(), Tables: append([]string{}, o.log.Tables()...), Schema: o.schema}
	o.judgement.Report(&outcome.Account, res, f)
}

// Diagnoses describes the repeated and the missing effects. The observer may be nil.
func (o *Observer) Diagnoses(outcome *lifecycle.Facts) []result.Finding {
	if o == nil {
		return nil
	}
	return o.judgement.Diagnoses(&outcome.Account)
}

// exposedUntil returns the due time of the last message that a fault may reach, or -1 without faults.
func exposedUntil(p *profile.Profile) time.Duration {
	const aftermath = 5 * time.Second // broken connections still fail for a while after a fault
	until := time.Duration(-1)
	for _, f := range p.Faults {
		until = max(until, lifecycle.LeadTime+p.Load.Warmup+f.From+f.For+aftermath)
	}
	return until
}

// FirstWrites returns what the first commits wrote, and whether all commits were read. The observer may be nil.
func (o *Observer) FirstWrites() (written []validate.TableWrite, read bool) {
	if o == nil || o.mayHaveMissedCommits() {
		return nil, false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sample.Writes(), true
}

// MayHaveWritten reports whether a commit has changed a table, or that is unknown. The observer may be nil.
func (o *Observer) MayHaveWritten(table string) bool {
	if o == nil || o.mayHaveMissedCommits() {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	mayBeUnrecorded := len(o.written) == writes.MaxTables
	return o.written[table] || mayBeUnrecorded || slices.Contains(o.unlogged, table)
}

// HasUnlogged reports whether the database has tables whose writes no commit shows. Call it after Finish.
func (o *Observer) HasUnlogged() bool { return len(o.unlogged) > 0 }

// Compared reports whether the audit has compared all writes with those of a reference run. The observer may be
// nil.
func (o *Observer) Compared() bool { return o != nil && o.compared.Load() }

// KnowsEffects reports whether the audit has marked the messages without an effect. The observer may be nil.
func (o *Observer) KnowsEffects() bool { return o != nil && o.judgement.KnowsEffects }

// Pairing connects a run to the other drills and reference runs of the same service.
type Pairing struct {
	Order   writes.Order        // the messages of a reference run; nil for a drill
	Serial  *Serial             // nil unless the reference run has one message in flight at a time
	Record  func(*writes.Tally) // receives a complete tally that drills can be compared with; may be nil
	Inspect func(*writes.Tally) // receives the tally whenever all commits were read; may be nil

	// The remaining fields are for a drill.
	Lock       sync.Locker                                  // guards References and their tallies; Reconcile holds it, and Make may release it meanwhile
	References *writes.References                           // Reconcile adds the runs that it has made
	Make       func(*writes.Request) (*writes.Tally, error) // makes a reference run, or waits for that of another drill and returns nil
	IsSteady   bool                                         // the drill is steady-load, which has no fault
	Refuses    bool                                         // under steady load, the service left some messages without an effect
	Diff       []string                                     // the rows that differ from a reference run; set by Reconcile
	Unlisted   []string                                     // see writes.Judgement.Unlisted; set by Reconcile

	JobEndings   rows.Endings // how the service's job marked rows as finished in steady-load
	UnnamedTypes []int        // the types of message that no row named in steady-load
}

// Serial describes a serial reference run.
type Serial struct {
	Committed map[int64]*writes.Span // the messages whose commit the run awaits before it sends the next
	GaveUp    bool                   // set by the run if the service was too slow
}

// MessageOrder returns Order. The pairing may be nil.
func (p *Pairing) MessageOrder() writes.Order {
	if p == nil {
		return nil
	}
	return p.Order
}
