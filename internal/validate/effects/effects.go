// Package effects judges what a user's service did outside PostgreSQL: its HTTP calls, mails and events, and
// what service.done.command lists. Each source is judged by itself: a message must not repeat an effect in
// any, and a handled one must have its effects in all.
//
// [Judge] adds what it proves to the truth, the audit's record of each message (see account.Truth).
//
// Terms:
//   - A source leads if an effect in it shows that the message was handled. Evidence is leading if nothing else does.
//   - A message is bad, or invalid, if load.bad made it so on purpose.
//   - A message is exempt in a source if only other types of message (see message.versions) have effects there.
//   - A job is the background work of a service that stores a message, and finishes it after the ack.
//   - A doubt is a reason why a missing or further effect proves nothing.
package effects

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Evidence is what the sources have counted, after the service has exited.
type Evidence struct {
	Profile   *profile.Profile
	Sources   []Source
	Messages  account.Messages
	IsBad     func(seq int64) bool // whether load.bad made a message invalid
	TypeOf    func(seq int64) int  // a message's place in message.versions; nil if all have one type
	Reference *Reference           // nil unless the run is a drill that is compared
	// Leading means that effects are the only evidence of which messages were handled; see Source.Leads.
	Leading bool
	// RowsCount means that the audit has marked the messages whose rows show no effect.
	RowsCount bool
}

// Source is one place in which effects were counted.
type Source struct {
	Name       string // one of profile.Sources
	Count      func(seq int64) Count
	PerMessage int           // the effects that each message must have; 0 if the profile has no number
	Leads      bool          // an effect here means that its message was handled
	Err        error         // of the last poll
	Doubt      string        // why an effect may have been missed, or ""
	Quiet      time.Duration // how long it had shown no new effect when the service was stopped
}

// hasFixedNumber reports whether the profile says how many effects each message must have.
func (s *Source) hasFixedNumber() bool { return s.PerMessage > 0 }

// Count is what a message has caused in a source.
type Count struct {
	Effects int
	Repeats int  // effects that were identical to an earlier one
	Keyed   bool // the first repeat, or else the last effect, had an idempotency key
	// KeyTaken means that a call had no effect, since another message had used its idempotency key.
	KeyTaken bool
}

// Judgement is what the sources show, besides what Judge adds to the truth. The zero value has no sources.
type Judgement struct {
	Doubtful bool // a second effect may hide in some source

	evidence  Evidence
	job       account.Job
	late      map[int64]bool
	sources   []*source
	explained map[int64]account.Problem // the problems of each message that Diagnoses explains
}

// source is what the judgement concludes of a Source.
type source struct {
	Source
	totals   result.Effects
	isExempt func(seq int64) bool // see ExemptTypes
	expect   func(seq int64) Expectation

	usualRepeats    int     // identical effects that every message has by design
	repeated, keyed []int64 // messages with a second effect; keyed has those whose repeat had a new idempotency key
	missing         []int64
	awaited         []int64 // messages that lack an effect, which a job may yet bring
	skipped         []int64 // late events without an effect
	unconfirmed     []int64 // messages that differ from a number which no further run has confirmed
	keyTaken        []int64 // messages that lack an effect because of Count.KeyTaken
}

// Judge marks repeated and missing effects in truth, where the audit must already have recorded the handled messages
// and the contents of the queues.
func Judge(e Evidence, truth *account.Truth) Judgement {
	j := Judgement{evidence: e, job: truth.Job, late: truth.Late, explained: map[int64]account.Problem{}}
	var counted []*source
	for _, from := range e.Sources {
		s := &source{Source: from, totals: result.Effects{Source: from.Name}}
		j.sources = append(j.sources, s)
		s.isExempt = s.ExemptTypes(e.TypeOf, e.validMessages(truth))
		s.expect = e.Expectations(&s.Source, s.isExempt)
		s.countTotals(truth, e.IsBad)
		s.noteCompared(&e, truth)
		if s.Err != nil {
			j.Doubtful = true
			auditReportsErr := e.Leading && s.Leads // it has read this source to find the handled messages
			if !auditReportsErr {
				truth.Unaudited(s.Err.Error())
			}
			continue
		}
		if e.isUsed(s) || s.hasFixedNumber() {
			counted = append(counted, s)
		}
		if s.totals.Uneven(s.PerMessage) { // messages differ in their number of effects, so one more can hide
			j.Doubtful = true
		}
	}
	if len(counted) == 0 || (e.Leading && !slices.ContainsFunc(counted, e.isUsed)) { // in the latter case, nothing shows that a message was handled
		return j
	}
	for seq := range truth.Span() {
		j.judgeMessage(seq, counted, truth)
	}
	for _, s := range counted {
		j.markMissing(s, truth)
	}
	if e.Leading {
		j.judgeAbsent(truth)
	}
	return j
}

// isUsed reports whether the service has had an effect in a source, in this run or in a reference run.
func (e *Evidence) isUsed(s *source) bool {
	return s.totals.Total > 0 || e.Reference.hasEffectsIn(s.Name)
}

// Totals returns the counts of the i-th source.
func (j *Judgement) Totals(i int) result.Effects { return j.sources[i].totals }

// Number returns how many effects a message has. Identical ones count once, unless the profile has a number.
func (s *Source) Number(c Count) int {
	if s.hasFixedNumber() {
		return c.Effects
	}
	return c.Effects - c.Repeats
}

// isFinished reports whether a message should have all its effects. One that a queue holds may get them yet.
func isFinished(truth *account.Truth, seq int64) bool {
	return truth.TookEffect(seq) && !truth.Held(seq)
}

// countTotals counts the effects of all messages, and their range for valid ones. It also learns usualRepeats: if the
// profile asks for 2 calls, and they are identical for every message, then 1 repeat is by design.
func (s *source) countTotals(truth *account.Truth, isBad func(int64) bool) {
	fewest := math.MaxInt
	repeats := math.MaxInt
	for seq := range truth.Span() {
		c := s.Count(seq)
		s.totals.Total += int64(c.Effects)
		if isBad(seq) {
			continue
		}
		if s.isExempt(seq) {
			s.totals.HasExemptType = s.totals.HasExemptType || isFinished(truth, seq)
			continue
		}
		s.totals.Most = max(s.totals.Most, s.Number(c))
		if isFinished(truth, seq) {
			fewest = min(fewest, s.Number(c))
		}
		if c.Effects >= s.PerMessage {
			repeats = min(repeats, c.Repeats)
		}
	}
	s.totals.Fewest = min(fewest, s.totals.Most)
	if s.hasFixedNumber() {
		s.usualRepeats = min(repeats, s.PerMessage-1)
	}
}

// judgeMessage marks a message that has a second effect, or lacks one.
func (j *Judgement) judgeMessage(seq int64, counted []*source, truth *account.Truth) {
	if j.evidence.IsBad(seq) {
		j.judgeInvalid(seq, counted, truth)
		return
	}
	finished := isFinished(truth, seq)
	lacksEffect := false
	for _, s := range counted {
		c := s.Count(seq)
		if s.hasSecondEffect(seq, c) {
			j.markRepeated(s, seq, c, truth)
		}
		switch {
		case s.isExempt(seq) && s.expect(seq).Effects == 0: // it needs no effect here
		case j.wasSkippedAsLate(s, seq, c, truth):
			if s.expect(seq).Effects > 0 {
				s.skipped = append(s.skipped, seq)
			}
		default:
			lacksEffect = lacksEffect || c.Effects == 0
			j.findMissing(s, seq, c, finished, truth)
		}
	}
	if finished && lacksEffect && !truth.Job.Awaits(seq) {
		truth.NoEffect(seq)
	}
}

// judgeInvalid is judgeMessage for an invalid message, which is without an effect only if it has none anywhere.
func (j *Judgement) judgeInvalid(seq int64, counted []*source, truth *account.Truth) {
	hasEffect := false
	for _, s := range counted {
		c := s.Count(seq)
		if s.hasSecondEffect(seq, c) {
			j.markRepeated(s, seq, c, truth)
		}
		hasEffect = hasEffect || c.Effects != 0
	}
	switch {
	case hasEffect:
		truth.HadEffect(seq)
	case j.evidence.RowsCount: // the audit has already decided by the message's rows
	case truth.TookEffect(seq): // so far it counts as applied
		truth.NoEffect(seq)
	}
}

// wasSkippedAsLate reports whether the service has finished a late event without attempting an effect, and may do so.
func (j *Judgement) wasSkippedAsLate(s *source, seq int64, c Count, truth *account.Truth) bool {
	wasAttempted := c.Effects > 0 || c.KeyTaken
	if wasAttempted || s.hasFixedNumber() {
		return false
	}
	return j.maySkip(seq) && isFinished(truth, seq) && !truth.Job.Unfinished[seq]
}

// maySkip reports whether a message is a late event of a drill, and the profile does not require those to be applied.
func (j *Judgement) maySkip(seq int64) bool {
	return j.late[seq] && j.evidence.Reference != nil && j.evidence.Profile.Service.LateEvents != profile.LateEventsApply
}

func (s *source) hasSecondEffect(seq int64, c Count) bool {
	want := s.expect(seq)
	exceedsExpected := want.Certainty == Certain && want.Effects > 0 && c.Effects > want.Effects
	return c.Repeats > s.usualRepeats || exceedsExpected
}

func (j *Judgement) markRepeated(s *source, seq int64, c Count, truth *account.Truth) {
	truth.Repeated(seq)
	j.explained[seq] |= account.Duplicated
	if c.Keyed && s.Name == profile.SourceHTTP {
		s.keyed = append(s.keyed, seq)
	} else {
		s.repeated = append(s.repeated, seq)
	}
}

// findMissing notes a valid message that lacks an effect. If its call was ignored because another
// message had used its idempotency key, the effect is missing for certain, and the call shows that
// the message was handled.
func (j *Judgement) findMissing(s *source, seq int64, c Count, finished bool, truth *account.Truth) {
	switch {
	case c.KeyTaken && c.Effects < max(s.PerMessage, s.totals.Most):
		if j.evidence.Leading && !truth.Handled(seq) {
			truth.Effects(seq, 1, 0) // count it as applied
		}
		truth.Incomplete(seq)
		j.explained[seq] |= account.WithoutEffect
		s.keyTaken = append(s.keyTaken, seq)
	case !finished || c.Effects >= s.expect(seq).Effects: // nothing is missing so far
	case truth.Job.Awaits(seq):
		s.awaited = append(s.awaited, seq)
	case c.Effects == 0 && j.evidence.Profile.Expect.WithoutEffect != nil: // expect.without_effect decides
	case s.expect(seq).Certainty == Certain:
		s.missing = append(s.missing, seq)
	}
}

// markMissing marks the messages that lack an effect in a source, unless the evidence is
// incomplete.
func (j *Judgement) markMissing(s *source, truth *account.Truth) {
	if doubt := s.whyUnproven(); doubt != "" && len(s.missing) > 0 {
		truth.Unaudited(doubt)
	}
	if !truth.Complete() {
		s.missing = nil
	}
	for _, seq := range s.missing {
		truth.Incomplete(seq)
		j.explained[seq] |= account.WithoutEffect
	}
}

// whyUnproven returns why the absence of an effect proves nothing, or "".
func (s *Source) whyUnproven() string {
	if s.Doubt != "" {
		return s.Doubt
	}
	if s.Quiet > time.Second {
		return ""
	}
	return "effects still appeared in " + result.SourceText(s.Name) + " when the service was stopped; raise drain.timeout, or make the service flush its output"
}

// judgeAbsent decides about the messages that left the queues without any effect. Nobody has said that
// each message has a mail or a call, so the service may mean to ignore them.
func (j *Judgement) judgeAbsent(truth *account.Truth) {
	var absent []int64
	for x := range j.evidence.Messages.Exceptions(truth, j.evidence.Messages.Account(truth)) {
		if x.Problems&account.Lost != 0 && !truth.WasDropped(x.Seq) {
			absent = append(absent, x.Seq)
		}
	}
	p := j.evidence.Profile
	if allowed := p.Expect.WithoutEffect; allowed != nil && int64(len(absent)) <= *allowed {
		allowWithoutEffect(absent, truth)
		return
	}
	for _, s := range j.sources {
		if doubt := s.whyUnproven(); doubt != "" && s.Leads && len(absent) > 0 {
			truth.Inconclusive(doubt)
		}
	}
	// The excuses below cover neither an invalid message, nor one that has an effect in the reference runs.
	excusable := slices.DeleteFunc(absent, j.evidence.IsBad)
	excusable = slices.DeleteFunc(excusable, j.mustHaveEffect)
	if j.excuseSilentType(excusable, truth) {
		return
	}
	if len(excusable) > 0 && p.Expect.WithoutEffect == nil && p.Service.MayIgnore() {
		truth.Inconclusive(fmt.Sprintf("%s left the queues without an effect, which the service may intend; if each must have one, set service.done.per_message.%s, "+
			"or else allow a number in expect.without_effect", result.Plural(len(excusable), "message"), j.sources[0].Name))
	}
}

// allowWithoutEffect counts messages as applied without an effect, instead of lost. That holds only if the service got them.
func allowWithoutEffect(absent []int64, truth *account.Truth) {
	if truth.MayHideDrops() {
		truth.Inconclusive("messages left the queues without an effect, and a limit of the queue may have dropped them; run without that limit to tell")
		return
	}
	for _, seq := range absent {
		truth.Effects(seq, 1, 0)
		truth.NoEffect(seq)
	}
}

// mustHaveEffect reports whether the reference runs prove that a message has an effect.
func (j *Judgement) mustHaveEffect(seq int64) bool {
	return !j.maySkip(seq) && slices.ContainsFunc(j.sources, func(s *source) bool {
		want := s.expect(seq)
		isProvenByReference := !s.hasFixedNumber() && want.Certainty == Certain
		return s.Leads && isProvenByReference && want.Effects > 0
	})
}
