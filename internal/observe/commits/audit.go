package commits

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/profile"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate/account"
	"spillway/internal/validate/writes"
)

// judgement is what the audit concludes. The reader has stopped by then.
type judgement struct {
	differences  []writes.Difference
	compared     atomic.Bool // with a twin, completely; a scrape reads it
	notCompared  string      // otherwise why not; "" if there is no twin
	twinFailed   bool
	knowsEffects bool    // the messages without an effect are marked
	silent       []int64 // the messages that left the queues without a commit, if loss is unknown
}

// isDone reports whether the commits stand in for service.done.
func (o *Observer) isDone() bool { return o.cfg.Profile.Unchecked() && o.Names() }

// MarkHandled adds the messages that wrote all that most do to truth. For the others, that depends on the
// queues; see Reconcile.
func (o *Observer) MarkHandled(truth *account.Truth) {
	for p := range o.log.Named() {
		if !p.Partial {
			truth.Effects(p.Seq, 1, 0)
		}
	}
}

// Reconcile completes truth once the queues are read. In a drill it has the calm runs made that it needs.
func (o *Observer) Reconcile(outcome *lifecycle.Outcome, truth *account.Truth) {
	if o.gap.Load() != nil {
		return
	}
	if o.isDone() {
		o.markPartial(truth)
	}
	sum := o.wiring.Messages.Account(truth)
	var absent []int64
	unfinished := map[int64]bool{}
	for e := range o.wiring.Messages.Exceptions(truth, sum) {
		if o.isDone() && e.Problems&(account.Lost|account.NotAudited) != 0 {
			absent = append(absent, e.Seq)
		} else if o.tally != nil && e.Problems&(account.Lost|account.NotAudited|account.Stuck|account.Parked) != 0 {
			unfinished[e.Seq] = true
		}
	}
	lossKnown := false
	if o.tally != nil && sum.Confirmed == sum.Offered && !outcome.Interrupted {
		o.tally.End(sum.Offered, func(seq int64) bool { return unfinished[seq] || o.wiring.IsBad(seq) })
		lossKnown = o.pair(absent, truth)
	}
	if !lossKnown && len(absent) > 0 {
		o.judgeSilent(absent, truth)
	}
}

// markPartial adds the named messages that no queue holds to truth, and marks those without an effect.
func (o *Observer) markPartial(truth *account.Truth) {
	o.knowsEffects = o.log.KnowsEffects()
	for p := range o.log.Named() {
		if p.Partial && !truth.Found(p.Seq) {
			truth.Effects(p.Seq, 1, 0)
		}
		if o.knowsEffects && !p.HasEffect && truth.Handled(p.Seq) {
			truth.NoEffect(p.Seq)
		}
	}
}

// pair records the tally of a calm run, or compares that of a drill. It reports whether the absent messages
// that it leaves unmarked are lost.
func (o *Observer) pair(absent []int64, truth *account.Truth) (lossKnown bool) {
	pairing := o.cfg.Pairing
	if pairing.Twins == nil {
		if pairing.Record != nil && truth.Complete() {
			pairing.Record(o.tally)
		}
		return false
	}
	v, err := writes.Compare(o.tally, absent, pairing.Twins)
	if err != nil {
		o.notCompared, o.twinFailed = err.Error(), true
		return false
	}
	o.notCompared = v.Unknown
	if unseen := slices.DeleteFunc(slices.Clone(o.unlogged), o.rules.IgnoresTable); len(unseen) > 0 {
		o.notCompared = "the commits do not show the writes to unlogged tables; list " + strings.Join(unseen, ", ") + " in service.writes.ignore if no effect is there"
	}
	for _, seq := range v.Ignored {
		truth.Ignored(seq, 1)
	}
	for _, d := range v.Differences {
		if !d.More && !truth.Complete() {
			o.notCompared = "fewer writes than in a calm run prove nothing, since the broker may still hold messages"
			continue
		}
		o.differences = append(o.differences, d)
		mark(&d, truth)
	}
	o.compared.Store(o.notCompared == "" && !slices.ContainsFunc(o.differences, isDoubt))
	return v.LossKnown
}

func isDoubt(d writes.Difference) bool {
	return d.Outcome == writes.Unlisted || d.Outcome == writes.Unstable
}

func mark(d *writes.Difference, truth *account.Truth) {
	record := map[writes.Outcome]func(int64){writes.Duplicate: truth.Repeated, writes.Missing: truth.Incomplete}[d.Outcome]
	if record == nil {
		record = truth.Differs
	}
	for _, seq := range d.Seqs {
		record(seq)
	}
	if n := max(1, d.Writes-d.CalmWrites, d.CalmWrites-d.Writes); d.Seqs == nil && d.Outcome == writes.Duplicate {
		truth.Unattributed(n, 0)
	} else if d.Seqs == nil && d.Outcome == writes.Missing {
		truth.Unattributed(0, n)
	}
}

// judgeSilent decides about messages that left the queues without a commit, when no twin does. A service
// may well ignore some messages, so they are lost only with further evidence. Otherwise loss is unknown.
func (o *Observer) judgeSilent(absent []int64, truth *account.Truth) {
	valid := slices.DeleteFunc(slices.Clone(absent), o.wiring.IsBad)
	switch allowed := o.cfg.Profile.Expect.WithoutEffect; {
	case allowed != nil && int64(len(absent)) <= *allowed:
		for _, seq := range absent {
			truth.Effects(seq, 1, 0)
			truth.NoEffect(seq)
		}
	case allowed != nil, len(valid) == 0:
	case o.tally == nil && valid[len(valid)-1] <= o.lastExposed.Load() && isBurst(valid, truth.Span()):
	default:
		o.silent = absent
		truth.Unchecked()
	}
}

// isBurst reports whether some of n messages are too close together for a service that ignores messages at
// a steady rate. At their rate, the gaps before and after them would each be all but impossible.
func isBurst(seqs []int64, n int64) bool {
	const chance = 1e-6
	first, last := seqs[0], seqs[len(seqs)-1]
	rate := float64(len(seqs)-1) / float64(last-first+1)
	return math.Pow(1-rate, float64(min(first, n-1-last))) < chance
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

// Compared reports whether the audit has compared all writes with those of a calm run. The observer may be
// nil.
func (o *Observer) Compared() bool { return o != nil && o.compared.Load() }

// KnowsEffects reports whether the audit has marked the messages without an effect. The observer may be nil.
func (o *Observer) KnowsEffects() bool { return o != nil && o.knowsEffects }
