// Package writes judges a user's service by its commits: which messages it handled, and in a drill whether
// it repeated or missed an effect.
//
// [Judge] compares the [Tally] of a drill with that of a reference run, which sends the messages that the drill
// applied to one instance, without faults. Package rows compares the rows; this one chooses the runs, and
// decides what a difference proves.
//
// Terms:
//   - A tally is all that one run has written.
//   - A message's turn lasts from its delivery to its ack or reject. Turns show which messages the
//     service handled at the same time.
//   - A difference is a proof if it is in an effect and only a defect explains it, and otherwise a
//     doubt. Package rows defines blame and unowned changes.
//   - A listed effect is one in service.writes.effects. A gap is a reason why some writes were not compared.
//   - An aggregate is the events of one customer order, and its sequence is the order among those events.
//   - A drill's own order is that of its commits. The published order has each aggregate in its original sequence.
//   - The steady drill, steady-load, comes first and has no fault.
//   - An unfinished message was not applied: it is parked or still queued, for example.
//   - An absent message has left the queues without a commit that names it. It was either ignored or lost.
//   - A job is background work of the service that finishes stored messages later.
//   - The truth is what the audit knows of each message; see account.Truth.
//
// Invariants: only Judgement.Diff has the values of rows, and what the evidence does not decide is unknown.
package writes

import (
	"iter"
	"maps"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
)

// Evidence is what a run has learnt from a service's commits. No commit may have been missed.
type Evidence struct {
	Profile  *profile.Profile
	Rules    *rows.Rules
	Messages account.Messages
	IsBad    func(seq int64) bool // whether load.bad made a message invalid
	Rejected func(seq int64) bool // whether the service was seen to reject a message for good
	// MayDiscard is validate.Discards.Allows. If it is nil, no message may be discarded.
	MayDiscard func(seq int64) bool

	// Named yields the messages that a commit names. It is nil unless the commits stand in for service.done.
	Named        iter.Seq[Progress]
	KnowsEffects bool     // Progress.HasEffect is evidence
	LastExposed  int64    // the last message that a fault may have reached
	Unlogged     []string // tables whose writes the commits do not show
	Interrupted  bool
	HasJob       bool         // the service was seen to store messages, and to finish them later
	JobEndings   rows.Endings // learnt in steady-load, and set only in the drills after it
	TimeIsUp     bool         // the drain has waited for the job as long as the user allows
	Asynchronous bool         // a commit of a message did not wait for the disk

	Tally        *Tally // nil unless the run is a drill or a reference run
	Turns        *Turns // nil unless there is a tally, and a proxy has seen every delivery
	AggregateOf  AggregateOf
	References   *References // nil unless its writes are to be compared
	ReferenceErr error       // why the last requested run is missing
	// IsSteady means that the drill has no fault, like a reference run. It can differ from one by a race, but
	// equality shows nothing about the effects.
	IsSteady bool
}

// Judgement is what the commits show, besides what Judge adds to the truth.
type Judgement struct {
	Needs        *Request // a further run without which there is no judgement, or nil
	IsReference  bool     // the run's tally is complete, so that drills can be compared with it
	Compared     bool     // all writes were compared with those of a reference run
	KnowsEffects bool     // the messages without an effect are marked

	evidence         Evidence
	equal            *rows.Comparison // nil unless all rows are equal
	equalsOwnOrder   bool             // the rows equal those of the reference run, apart from what late events did
	proofs, doubts   []rows.Difference
	gap              gap // why Compared is false, if not for doubts
	referenceFailed  bool
	job              account.Job
	mayBeOverwritten bool    // later messages may have overwritten the only trace of a loss
	silent           []int64 // the messages that left the queues without a commit, if loss is unknown
}

// Judge adds what the commits show to truth, which must already know the messages in the queues. If the judgement needs
// a further run, the caller adds that to e.References and calls Judge again.
func Judge(e Evidence, truth *account.Truth) Judgement {
	j := Judgement{evidence: e}
	j.markUnfinished(truth)
	if e.Named != nil {
		j.markPartial(truth)
	}
	a := e.Messages.Account(truth)
	absent, unfinished := e.notHandled(truth, a)
	lossKnown := false
	sentEveryMessage := a.Confirmed == a.Offered && !e.Interrupted
	if e.Tally != nil && sentEveryMessage {
		e.endTally(a.Offered, unfinished)
		handled, _ := e.Tally.handledOrder(e.Tally.Order)
		maps.Copy(truth.Late, e.AggregateOf.lateEvents(handled))
		isCompared := e.References != nil
		mayBeReference := !isCompared || e.IsSteady
		j.IsReference = truth.Complete() && mayBeReference
		if isCompared {
			lossKnown = j.judgeTally(absent, truth)
		}
	}
	if j.Needs == nil && !lossKnown && len(absent) > 0 {
		j.judgeSilent(absent, a.Offered, truth) // decides without a reference run
	}
	return j
}

// notHandled returns the messages that were not applied: the absent ones, which no commit names, and the rest, such as
// parked or stuck messages. unfinished is filled only if there is a tally.
func (e *Evidence) notHandled(truth *account.Truth, a account.Account) (absent []int64, unfinished map[int64]bool) {
	const notFound = account.Lost | account.NotAudited
	unfinished = map[int64]bool{}
	for exception := range e.Messages.Exceptions(truth, a) {
		mayBeDiscarded := e.MayDiscard != nil && e.MayDiscard(exception.Seq)
		leftWithoutCommit := e.Named != nil && exception.Problems&notFound != 0
		// A message is not absent if its end is explained: the service may discard it, or the broker dropped it.
		if leftWithoutCommit && !mayBeDiscarded && !truth.WasDropped(exception.Seq) {
			absent = append(absent, exception.Seq)
		} else if e.Tally != nil && exception.Problems&(notFound|account.Stuck|account.Parked) != 0 {
			unfinished[exception.Seq] = true
		}
	}
	return absent, unfinished
}

// judgeTally compares the drill's tally with reference runs, and marks the absent messages that the
// service means to ignore. It reports whether the remaining absent messages are known to be lost.
func (j *Judgement) judgeTally(absent []int64, truth *account.Truth) (lossKnown bool) {
	e := &j.evidence
	if e.ReferenceErr != nil {
		j.failReference(e.ReferenceErr)
		return false
	}
	c := newComparison(e)
	judged, needs := c.judgeAbsent(absent)
	if needs != nil {
		j.Needs = needs
		return false
	}
	if len(judged.lost) > 0 {
		j.gap = gap{why: "the rows were not compared, since messages are missing"}
	} else {
		reference := j.compareRows(c, truth)
		// The undecided messages were ignored if a run with equal rows has ignored all of them too.
		writesInReference := func(seq int64) bool { return !reference.ignoresMessage(seq) }
		if j.equalsOwnOrder && !slices.ContainsFunc(judged.undecided, writesInReference) {
			judged.ignored = append(judged.ignored, judged.undecided...)
			judged.undecided = nil
		}
		isLostAfterAll := c.lostInHand(reference, j.doubts)
		judged.ignored = slices.DeleteFunc(judged.ignored, isLostAfterAll)
	}
	// The steady drill is just another run without faults, so its agreement with a reference run proves nothing.
	isSteadyWithoutLoss := e.IsSteady && len(judged.lost) == 0
	if j.Needs != nil || isSteadyWithoutLoss || j.mayBeOverwritten {
		return false
	}
	for _, seq := range judged.ignored {
		truth.Ignored(seq, 1)
	}
	return len(judged.undecided) == 0
}

func (j *Judgement) failReference(err error) {
	j.gap = gap{why: "the reference run failed: " + err.Error()}
	j.referenceFailed = true
}

// compareRows adds the differences from a reference run to truth, and returns that run. If it returns nil, j.gap or
// j.Needs says why.
func (j *Judgement) compareRows(c *comparison, truth *account.Truth) *Tally {
	j.gap = c.gapBeforeComparing()
	if j.gap.exists() {
		return nil
	}
	v, needs, err := c.compareOrRequest()
	if err != nil {
		j.failReference(err)
	}
	j.Needs = needs
	if v.reference == nil {
		return nil
	}
	j.gap = c.gapAfterComparing(&v)
	for i := range v.Differences {
		j.recordDifference(&v.Differences[i], truth)
	}
	if unnamed := c.gapOfUnnamedType(&v); unnamed.exists() {
		j.gap = unnamed
		j.mayBeOverwritten = true
	}
	differsInOwnOrder := slices.ContainsFunc(v.Differences, func(d rows.Difference) bool { return !d.Cause.IsLate() })
	j.equalsOwnOrder = !j.gap.exists() && !differsInOwnOrder
	complete := !j.gap.exists() && len(j.doubts) == 0
	if complete && len(j.proofs) == 0 {
		j.equal = &v.Comparison
	}
	isSteadyWithoutDefect := c.IsSteady && len(j.proofs) == 0 // equal rows prove nothing there; see IsSteady
	j.Compared = complete && !isSteadyWithoutDefect
	return v.reference
}

// Unlisted returns the tables and columns that differ, if service.writes lists none of them. Otherwise it returns nil.
func (j *Judgement) Unlisted() (names []string) {
	for i := range j.doubts {
		if j.doubts[i].IsEffect {
			return nil
		}
		names = append(names, j.doubts[i].Name())
	}
	return names
}

// recordDifference files a difference as a proof, a gap or a doubt, and marks in truth the messages that it blames.
func (j *Judgement) recordDifference(d *rows.Difference, truth *account.Truth) {
	j.blameUnfinished(d)
	if d.Doubt == "" && d.HasMissing() && !truth.Complete() {
		d.Doubt = doubtHeld
	}
	if j.awaitsJob(d) {
		j.gap = gapOfJob(d)
		return
	}
	mayBeUnfinished := d.Doubt == doubtUnfinished || d.Doubt == doubtHeld
	switch {
	case d.IsEffect && d.Doubt == "":
		j.proofs = append(j.proofs, *d)
		for _, seq := range d.Repeated {
			truth.Repeated(seq)
		}
		for _, seq := range d.Missing {
			truth.Incomplete(seq)
		}
		truth.Unattributed(d.UnnamedRepeats, d.UnnamedMissing)
	case !d.IsEffect && mayBeUnfinished: // a doubt would ask the user to list it, which would not decide it
		if !j.gap.exists() {
			j.gap.why = d.Name() + " was not compared: " + d.Doubt
		}
	default:
		j.doubts = append(j.doubts, *d)
		for _, seq := range slices.Concat(d.Repeated, d.Missing) {
			truth.Differs(seq)
		}
	}
}

const doubtHeld = "fewer writes prove nothing, since the broker may still hold messages"

// markPartial judges the messages that are Partial and in no queue, and marks the handled messages
// that have no effect.
func (j *Judgement) markPartial(truth *account.Truth) {
	j.KnowsEffects = j.evidence.KnowsEffects
	for p := range j.evidence.Named {
		if p.Partial && !truth.Found(p.Seq) {
			j.judgePartial(p.Seq, truth)
		}
		if j.KnowsEffects && !p.HasEffect && truth.Handled(p.Seq) {
			truth.NoEffect(p.Seq)
		}
	}
}

// Progress is how far the service is with a message that its commits name.
type Progress struct {
	Seq int64
	// Partial means that the message lacks a table that most messages of its type wrote. The service may have
	// refused it, or only have noted its arrival.
	Partial   bool
	HasEffect bool      // it wrote a table with a listed effect
	Last      time.Time // its newest commit; set only for a message that is still open
}
