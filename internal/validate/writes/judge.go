package writes

import (
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/validate/account"
)

// Evidence is what a run has learnt from a service's commits. No commit may have been missed.
type Evidence struct {
	Profile  *profile.Profile
	Rules    *Rules
	Messages account.Messages
	IsBad    func(seq int64) bool // whether load.bad made a message invalid

	// Named yields the messages that a commit names. It is nil unless the commits stand in for service.done.
	Named        iter.Seq[Progress]
	KnowsEffects bool     // Progress.HasEffect is evidence
	LastExposed  int64    // the last message that a fault may have reached
	Unlogged     []string // tables whose writes the commits do not show
	Interrupted  bool

	Tally      *Tally      // nil unless the run is a drill or a reference run
	References *References // nil unless its writes are to be compared
}

// References has the reference runs that were made so far, or the error of the next one.
type References struct {
	Forward, Reversed *Tally
	Err               error
}

// Need is a further run without which there is no judgement.
type Need uint8

// The needs. A reference run sends at least the Messages of the drill's tally.
const (
	NeedsNothing Need = iota
	NeedsReference
	NeedsReversed
)

// Judgement is what the commits show, besides what Judge adds to the truth.
type Judgement struct {
	Needs        Need
	IsReference  bool // the run's tally is complete, so that drills can be compared with it
	Compared     bool // all writes were compared with those of a reference run
	KnowsEffects bool // the messages without an effect are marked

	evidence        Evidence
	differences     []Difference
	notCompared     string // why Compared is false; "" if there is no reference run
	referenceFailed bool
	silent          []int64 // the messages that left the queues without a commit, if loss is unknown
}

// Judge completes truth, which must have the queues. If the judgement needs a further run, the caller adds
// that to e.References and calls Judge again.
func Judge(e Evidence, truth *account.Truth) Judgement {
	j := Judgement{evidence: e}
	if e.Named != nil {
		j.markPartial(truth)
	}
	a := e.Messages.Account(truth)
	absent, unfinished := e.notHandled(truth, a)
	lossKnown := false
	if e.Tally != nil && a.Confirmed == a.Offered && !e.Interrupted {
		e.Tally.End(a.Offered, func(seq int64) bool { return unfinished[seq] || e.IsBad(seq) })
		lossKnown = j.compare(absent, truth)
	}
	if j.Needs == NeedsNothing && !lossKnown && len(absent) > 0 {
		j.judgeSilent(absent, truth)
	}
	return j
}

// notHandled returns the messages that neither a commit names nor a queue holds, and for a tally the others
// that were not finished.
func (e *Evidence) notHandled(truth *account.Truth, a account.Account) (absent []int64, unfinished map[int64]bool) {
	const notFound = account.Lost | account.NotAudited
	unfinished = map[int64]bool{}
	for x := range e.Messages.Exceptions(truth, a) {
		if e.Named != nil && x.Problems&notFound != 0 {
			absent = append(absent, x.Seq)
		} else if e.Tally != nil && x.Problems&(notFound|account.Stuck|account.Parked) != 0 {
			unfinished[x.Seq] = true
		}
	}
	return absent, unfinished
}

// compare judges the tally. It reports whether the absent messages that it leaves unmarked are lost.
func (j *Judgement) compare(absent []int64, truth *account.Truth) (lossKnown bool) {
	switch runs := j.evidence.References; {
	case runs == nil:
		j.IsReference = truth.Complete()
	case runs.Err != nil && runs.Forward == nil:
		j.notCompared, j.referenceFailed = "the reference run failed: "+runs.Err.Error(), true
	case runs.Err != nil:
		j.notCompared, j.referenceFailed = "the reversed reference run failed: "+runs.Err.Error(), true
	case runs.Forward == nil:
		j.Needs = NeedsReference
	default:
		if v, decided := Compare(j.evidence.Tally, runs.Forward, runs.Reversed, absent); decided {
			j.apply(&v, truth)
			return v.LossKnown
		}
		j.Needs = NeedsReversed
	}
	return false
}

// markPartial adds the named messages that no queue holds to truth, and marks those without an effect.
func (j *Judgement) markPartial(truth *account.Truth) {
	j.KnowsEffects = j.evidence.KnowsEffects
	for p := range j.evidence.Named {
		if p.Partial && !truth.Found(p.Seq) {
			truth.Effects(p.Seq, 1, 0)
		}
		if j.KnowsEffects && !p.HasEffect && truth.Handled(p.Seq) {
			truth.NoEffect(p.Seq)
		}
	}
}

// apply adds the result of a comparison to truth.
func (j *Judgement) apply(v *Verdict, truth *account.Truth) {
	j.notCompared = v.Unknown
	if unseen := slices.DeleteFunc(slices.Clone(j.evidence.Unlogged), j.evidence.Rules.IgnoresTable); len(unseen) > 0 {
		j.notCompared = "the commits do not show the writes to unlogged tables; list " + strings.Join(unseen, ", ") + " in service.writes.ignore if no effect is there"
	}
	for _, seq := range v.Ignored {
		truth.Ignored(seq, 1)
	}
	for _, d := range v.Differences {
		if !d.More && !truth.Complete() {
			j.notCompared = "fewer writes than in a reference run prove nothing, since the broker may still hold messages"
			continue
		}
		j.differences = append(j.differences, d)
		mark(&d, truth)
	}
	j.Compared = j.notCompared == "" && !slices.ContainsFunc(j.differences, isDoubt)
}

func isDoubt(d Difference) bool {
	return d.Meaning == Unlisted || d.Meaning == Unstable
}

func mark(d *Difference, truth *account.Truth) {
	record := map[Meaning]func(int64){Duplicate: truth.Repeated, Missing: truth.Incomplete}[d.Meaning]
	if record == nil {
		record = truth.Differs
	}
	for _, seq := range d.Seqs {
		record(seq)
	}
	if n := max(1, d.Writes-d.ReferenceWrites, d.ReferenceWrites-d.Writes); d.Seqs == nil && d.Meaning == Duplicate {
		truth.Unattributed(n, 0)
	} else if d.Seqs == nil && d.Meaning == Missing {
		truth.Unattributed(0, n)
	}
}

// judgeSilent decides about messages that left the queues without a commit, when no reference run does. A service
// may well ignore some messages, so they are lost only with further evidence. Otherwise loss is unknown.
func (j *Judgement) judgeSilent(absent []int64, truth *account.Truth) {
	valid := slices.DeleteFunc(slices.Clone(absent), j.evidence.IsBad)
	switch allowed := j.evidence.Profile.Expect.WithoutEffect; {
	case allowed != nil && int64(len(absent)) <= *allowed:
		for _, seq := range absent {
			truth.Effects(seq, 1, 0)
			truth.NoEffect(seq)
		}
	case allowed != nil, len(valid) == 0:
	case j.evidence.Tally == nil && valid[len(valid)-1] <= j.evidence.LastExposed && isBurst(valid, truth.Span()):
	default:
		j.silent = absent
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

// Progress is how far the service is with a message that its commits name.
type Progress struct {
	Seq int64
	// Partial means that the message lacks a table that most messages wrote. The service may have
	// refused it, or only have noted its arrival.
	Partial   bool
	HasEffect bool      // it wrote a table with a listed effect
	Last      time.Time // its newest commit; set only for a message that is still open
}
