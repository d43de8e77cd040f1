package completion

import (
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/effects"
)

// Counter counts the effects of each message in one place outside PostgreSQL. It is not safe for
// concurrent use.
type Counter interface {
	// Poll returns a Row (a message and a time) for each new effect. The last poll comes after the service has exited.
	Poll(ctx context.Context, last bool) ([]Row, error)
	// Count returns the effects of a message, as of the last poll or later.
	Count(seq int64) effects.Count
	// Doubt returns why an effect may have been missed, or the zero value.
	Doubt() result.Finding
	Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings)
	Close()
}

// Effects combines the counters of a run. Package effects judges what they have counted.
// A run without another Done uses Effects.Done: a message is then handled once a leading source has an effect of it.
// The methods that a run always calls accept a nil receiver.
type Effects struct {
	cfg      EffectsConfig
	failing  atomic.Bool  // a leading source keeps failing
	changes  atomic.Int64 // polls of a source that found a new effect
	doubtful atomic.Bool  // the audit cannot tell whether an effect was repeated

	mu        sync.Mutex // guards all below, and the counters
	sources   []*source
	rows      []Row         // what the last poll found in the leading sources
	took      time.Duration // duration of the last poll
	handled   sparse.Table[bool]
	stoppedAt time.Time
	judgement effects.Judgement // set by reconcile
}

// EffectsConfig configures Effects.
type EffectsConfig struct {
	Profile  *profile.Profile
	Counters map[string]Counter // by the names in profile.Sources
	Messages account.Messages
	IsBad    func(seq int64) bool // whether load.bad made a message invalid
	TypeOf   func(seq int64) int  // a message's type under message.versions
	// RowsCount reports whether the audit has marked the messages whose rows show no effect.
	RowsCount  func() bool
	Pairing    *Pairing              // connects a drill to its reference runs; nil outside drills
	DrillSeqOf func(seq int64) int64 // maps a message of a reference run to the same one in the drill
}

// source is a counter, and what the run knows of it.
type source struct {
	Counter
	evidence  effects.Source
	failures  int // consecutive failed polls
	changedAt time.Time
}

func (s *source) hasOnlyReads() bool {
	standIn, ok := s.Counter.(StandIn)
	return ok && standIn.Totals().HasOnlyReads()
}

// NewEffects returns nil if there is no counter.
func NewEffects(cfg EffectsConfig) *Effects {
	if len(cfg.Counters) == 0 {
		return nil
	}
	e := &Effects{cfg: cfg}
	done := &cfg.Profile.Service.Done
	for _, name := range profile.Sources {
		if c := cfg.Counters[name]; c != nil {
			// service.done.command is there to list the handled messages. Other sources lead only without service.done.
			leads := name == profile.SourceCommand || !done.Configured()
			e.sources = append(e.sources, &source{Counter: c, evidence: effects.Source{Name: name, Count: c.Count, PerMessage: done.PerMessage.Of(name), Leads: leads}})
		}
	}
	return e
}

// Names reports whether a stand-in has received an effect of a message.
func (e *Effects) Names() bool {
	return e != nil && slices.ContainsFunc(e.sources, func(s *source) bool {
		standIn, ok := s.Counter.(StandIn)
		return ok && standIn.Totals().Named > 0
	})
}

// maxFailures is the number of failed polls after which a drain stops waiting for what a source would show.
const maxFailures = 3

// poll polls every source.
func (e *Effects) poll(ctx context.Context, last bool) {
	if e == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rows = nil
	defer func(start time.Time) { e.took = time.Since(start) }(time.Now())
	for _, s := range e.sources {
		var rows []Row
		rows, s.evidence.Err = s.Poll(ctx, last)
		if len(rows) > 0 {
			s.changedAt = time.Now()
			e.changes.Add(1)
		}
		s.failures++
		if s.evidence.Err == nil {
			s.failures = 0
		}
		if s.evidence.Leads {
			e.rows = append(e.rows, rows...)
			e.failing.Store(s.failing())
		}
	}
}

func (e *Effects) changeCount() int64 {
	if e == nil {
		return 0
	}
	return e.changes.Load()
}

// pause returns the least pause after a poll. Unlike a query, a slow command may have used a CPU all the
// time, so it runs for a fifth of the time at most.
func (e *Effects) pause() time.Duration {
	if e == nil || e.cfg.Counters[profile.SourceCommand] == nil {
		return 0
	}
	return 4 * e.took
}

func (s *source) failing() bool { return s.failures >= maxFailures || IsPermanent(s.evidence.Err) }

// Failing reports whether the polls of Effects.Done keep failing.
func (e *Effects) Failing() bool { return e != nil && e.failing.Load() }

// expect records that a message was handled, so that its effects are due.
func (e *Effects) expect(seq int64) {
	if e == nil || e.cfg.IsBad(seq) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handled.Set(seq, true)
}

// Await waits for the effects that follow an ack, as from an outbox. Call it before the service is
// stopped. ctx must have a deadline, since a missing effect may never come. A run that has not drained does not wait.
func (e *Effects) Await(ctx context.Context, drained bool) {
	if e == nil {
		return
	}
	start := time.Now()
	broker.Until(ctx, pollInterval, func() bool { return !drained || !e.awaits(start) })
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stoppedAt = time.Now()
}

// awaits reports whether some source is still worth waiting for, in a wait that began at start.
func (e *Effects) awaits(start time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	known := effects.Evidence{TypeOf: e.cfg.TypeOf, Reference: e.cfg.Pairing.Known()}
	return slices.ContainsFunc(e.sources, func(s *source) bool {
		isMissing, mayBeMissing := e.missingEffects(s, &known)
		switch {
		case s.failing():
			return false
		case isMissing && e.cfg.Profile.Expect.WithoutEffect == nil: // the profile makes no allowance for that
			return true
		case isMissing || (mayBeMissing && !s.hasOnlyReads()):
			quietFor := min(time.Since(start), time.Since(s.changedAt))
			return quietFor < result.StallTime
		default:
			return false
		}
	})
}

// missingEffects checks the handled messages in one source. An effect is missing if a message has fewer than the
// profile or the reference runs expect. Where those give no reliable number, one may be missing if the message has
// none, or fewer than another: 1 mail, say, while another message has 2. The caller holds e.mu.
func (e *Effects) missingEffects(s *source, known *effects.Evidence) (isMissing, mayBeMissing bool) {
	fewest := math.MaxInt // among the messages without a reliable number
	most := 1
	needsNoEffect := s.evidence.ExemptTypes(e.cfg.TypeOf, e.handledMessages()) // only other message types have any
	expect := known.Expectations(&s.evidence, needsNoEffect)
	for seq := range e.handledMessages() {
		n := s.evidence.Number(s.Count(seq))
		want := expect(seq)
		isMissing = isMissing || n < want.Effects
		most = max(most, n)
		if want.Certainty < effects.Likely && !needsNoEffect(seq) {
			fewest = min(fewest, n)
		}
	}
	return isMissing, fewest < most
}

// handledMessages yields the valid messages that were handled. The caller holds e.mu.
func (e *Effects) handledMessages() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for seq := range e.handled.All() {
			if !yield(seq) {
				return
			}
		}
	}
}

// Counted reports whether some source has shown an effect, so that it would show a second one too.
func (e *Effects) Counted() bool { return e != nil && e.changes.Load() > 0 }

// Doubtful reports whether the audit has found that a second effect may hide in some source.
func (e *Effects) Doubtful() bool { return e != nil && e.doubtful.Load() }

// reconcile has the effects judged, after the last poll. leading means that Effects.Done has supplied the
// handled messages.
func (e *Effects) reconcile(truth *account.Truth, leading bool) {
	if e == nil {
		return
	}
	evidence := effects.Evidence{Profile: e.cfg.Profile, Messages: e.cfg.Messages, IsBad: e.cfg.IsBad, TypeOf: e.cfg.TypeOf, Leading: leading, RowsCount: e.cfg.RowsCount()}
	for _, s := range e.sources {
		s.evidence.Doubt = s.Doubt().Message()
		s.evidence.Quiet = e.stoppedAt.Sub(s.changedAt)
		evidence.Sources = append(evidence.Sources, s.evidence)
	}
	e.cfg.Pairing.exchange(&evidence, truth, e.cfg.DrillSeqOf)
	e.judgement = effects.Judge(evidence, truth)
	e.doubtful.Store(e.judgement.Doubtful)
}

// Judgement returns what the audit has concluded.
func (e *Effects) Judgement() *effects.Judgement {
	if e == nil {
		return &effects.Judgement{}
	}
	return &e.judgement
}

// report adds the counts and the findings of the sources. res.Service must be set.
func (e *Effects) report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	if e == nil {
		return
	}
	for _, doubt := range e.judgement.Doubts() {
		f.WarnOf(result.CodeEffectNotCompared, doubt)
	}
	for i, s := range e.sources {
		s.Report(facts, res, f)
		totals := e.judgement.Totals(i)
		if standIn, ok := s.Counter.(StandIn); ok {
			totals.Unnamed = standIn.Totals().Unnamed
			totals.Absorbed = standIn.Totals().Absorbed
		}
		res.Service.Effects = append(res.Service.Effects, totals)
		if totals.Total > 0 && s.evidence.Err == nil { // the count stays null unless a source can show an effect
			res.Messages.WithoutEffect = &facts.Account.WithoutEffect
		}
	}
}

func (e *Effects) close() {
	if e == nil {
		return
	}
	for _, s := range e.sources {
		s.Close()
	}
}

// Done returns the Done of a run without service.done.sql, service.done.event or commits that name its
// messages. A message is then handled if it has an effect of service.done.command or, without that, at
// any stand-in.
func (e *Effects) Done() Done { return fromEffects{e} }

// fromEffects implements Done. The Watcher polls, reports and closes the Effects in any case.
type fromEffects struct{ *Effects }

func (e fromEffects) Poll(context.Context, bool) ([]Row, error) { return e.rows, e.leadingErr() }

func (e fromEffects) Audit(_ context.Context, truth *account.Truth) error {
	for seq := range truth.Span() {
		if slices.ContainsFunc(e.sources, func(s *source) bool { return s.evidence.Leads && s.Count(seq).Effects > 0 }) {
			truth.Effects(seq, 1, 0) // applied once; reconcile looks for repeats
		}
	}
	return e.leadingErr()
}

// leadingErr returns the first error of a leading source in the last poll.
func (e fromEffects) leadingErr() error {
	for _, s := range e.sources {
		if s.evidence.Leads && s.evidence.Err != nil {
			return s.evidence.Err
		}
	}
	return nil
}

func (fromEffects) Report(*lifecycle.Facts, *result.Result, *validate.Findings) {}
func (fromEffects) Close()                                                      {}

type permanentError struct{ error }

// Permanent marks the error of a Counter that a further attempt would only repeat.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether Permanent has marked an error.
func IsPermanent(err error) bool { return errors.As(err, &permanentError{}) }
