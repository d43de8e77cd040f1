package process

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"spillway/internal/observe/standin"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate/account"
)

// This file judges the effects that the sources have counted. The polls have ended by then.

// verdicts is what the audit concludes of a source.
type verdicts struct {
	usualRepeats    int     // identical effects that every message has by design
	repeated, keyed []int64 // messages with a second effect; keyed has those whose repeat had a new idempotency key
	missing         []int64
}

// reconcile completes truth once it has the handled messages and the queues. leading means that
// Effects.Done has supplied the former.
func (e *Effects) reconcile(truth *account.Truth, leading bool) {
	if e == nil {
		return
	}
	var counted []*source
	for _, s := range e.sources {
		switch s.measure(truth, e.cfg.IsBad); {
		case s.err != nil && !(leading && s.leads): // Audit has reported the others
			truth.Unaudited(s.err.Error())
		case s.err == nil && s.Total > 0:
			counted = append(counted, s)
		}
		if s.err != nil || s.Uneven(s.perMessage) {
			e.doubtful.Store(true)
		}
	}
	if len(counted) == 0 {
		return
	}
	for seq := range truth.Span() {
		e.judge(seq, counted, truth)
	}
	for _, s := range counted {
		e.markMissing(s, truth)
	}
	if leading {
		e.judgeAbsent(truth)
	}
}

// number returns how many effects a message has. Identical ones count once, unless the profile has a number.
func (s *source) number(c standin.Count) int {
	if s.perMessage > 0 {
		return c.Effects
	}
	return c.Effects - c.Repeats
}

// isFinished reports whether a message should have all its effects. One that a queue holds may get them yet.
func isFinished(truth *account.Truth, seq int64) bool {
	return truth.TookEffect(seq) && !truth.Held(seq)
}

// measure counts the effects of all messages, and their range for valid ones.
func (s *source) measure(truth *account.Truth, isBad func(int64) bool) {
	fewest, repeats := math.MaxInt, math.MaxInt
	for seq := range truth.Span() {
		c := s.Count(seq)
		if s.Total += int64(c.Effects); isBad(seq) {
			continue
		}
		if s.Most = max(s.Most, s.number(c)); isFinished(truth, seq) {
			fewest = min(fewest, s.number(c))
		}
		if c.Effects >= s.perMessage {
			repeats = min(repeats, c.Repeats)
		}
	}
	if s.Fewest = min(fewest, s.Most); s.perMessage > 0 {
		s.usualRepeats = min(repeats, s.perMessage-1)
	}
}

// judge marks a message that has a second effect, or none in some source. An invalid message is without an
// effect only if it has none anywhere.
func (e *Effects) judge(seq int64, counted []*source, truth *account.Truth) {
	bad, finished, none := e.cfg.IsBad(seq), isFinished(truth, seq), 0
	for _, s := range counted {
		c := s.Count(seq)
		if s.hasSecond(c) {
			e.markRepeated(s, seq, c, truth)
		}
		if c.Effects == 0 {
			none++
		}
		if finished && !bad && s.lacks(c, &e.cfg.Profile.Expect) {
			s.missing = append(s.missing, seq)
		}
	}
	switch {
	case bad && none < len(counted):
		truth.HadEffect(seq)
	case bad && truth.TookEffect(seq) && !e.cfg.RowsCount(), !bad && finished && none > 0:
		truth.NoEffect(seq)
	}
}

func (s *source) hasSecond(c standin.Count) bool {
	return c.Repeats > s.usualRepeats || s.perMessage > 0 && c.Effects > s.perMessage
}

// lacks reports whether an effect is missing. A message without any is left to expect.without_effect, if
// that is set.
func (s *source) lacks(c standin.Count, expect *profile.Expect) bool {
	return c.Effects < s.perMessage && (c.Effects > 0 || expect.WithoutEffect == nil)
}

func (e *Effects) markRepeated(s *source, seq int64, c standin.Count, truth *account.Truth) {
	truth.Repeated(seq)
	e.explained[seq] |= account.Duplicated
	if c.Keyed && s.Source == profile.SourceHTTP {
		s.keyed = append(s.keyed, seq)
	} else {
		s.repeated = append(s.repeated, seq)
	}
}

// markMissing marks the messages that lack an effect, if that is proof.
func (e *Effects) markMissing(s *source, truth *account.Truth) {
	if doubt := e.doubt(s); doubt != "" && len(s.missing) > 0 {
		truth.Unaudited(doubt)
	}
	if !truth.Complete() {
		s.missing = nil
	}
	for _, seq := range s.missing {
		truth.Incomplete(seq)
		e.explained[seq] |= account.WithoutEffect
	}
}

// doubt returns why the absence of an effect proves nothing, or "".
func (e *Effects) doubt(s *source) string {
	if doubt := s.Doubt().Message(); doubt != "" || e.stoppedAt.Sub(s.changedAt) > time.Second {
		return doubt
	}
	return "effects still appeared in " + result.SourceText(s.Source) + " when the service was stopped; raise drain.timeout, or make the service flush its output"
}

// judgeAbsent decides about the messages that left the queues without any effect. Nobody has said that
// each message has a mail or a call, so the service may mean to ignore them.
func (e *Effects) judgeAbsent(truth *account.Truth) {
	var absent []int64
	for x := range e.cfg.Messages.Exceptions(truth, e.cfg.Messages.Account(truth)) {
		if x.Problems&account.Lost != 0 {
			absent = append(absent, x.Seq)
		}
	}
	p := e.cfg.Profile
	if allowed := p.Expect.WithoutEffect; allowed != nil && int64(len(absent)) <= *allowed {
		for _, seq := range absent {
			truth.Effects(seq, 1, 0)
			truth.NoEffect(seq)
		}
		return
	}
	for _, s := range e.sources {
		if doubt := e.doubt(s); doubt != "" && s.leads && len(absent) > 0 {
			truth.Inconclusive(doubt)
		}
	}
	if valid := slices.DeleteFunc(absent, e.cfg.IsBad); len(valid) > 0 && p.Expect.WithoutEffect == nil && p.Service.MayIgnore() {
		truth.Inconclusive(fmt.Sprintf("%s left the queues without an effect, which the service may intend; if each must have one, set service.done.per_message.%s, "+
			"or else allow a number in expect.without_effect", result.MessagesText(len(valid)), e.sources[0].Source))
	}
}

// Unexplained removes from the exceptions the problems that Diagnoses explains.
func (e *Effects) Unexplained(all iter.Seq[account.Exception]) iter.Seq[account.Exception] {
	if e == nil {
		return all
	}
	return func(yield func(account.Exception) bool) {
		for x := range all {
			if x.Problems &^= e.explained[x.Seq]; !yield(x) {
				return
			}
		}
	}
}

// remedies has the fix for a repeated effect, by source.
var remedies = map[string]string{
	profile.SourceEvent:   "derive the event's message_id from the id of its message",
	profile.SourceCommand: "store the message id under a unique key together with the effect, and skip the effect if it is there",
	profile.SourceHTTP:    "derive the idempotency key from the message id, and send it with every attempt where service.dependency.key says",
	profile.SourceMail:    "skip a message that was handled before, and derive the Message-ID of the mail from the message id",
}

// Diagnoses describes the repeated and the missing effects.
func (e *Effects) Diagnoses(o *lifecycle.Outcome) (all []result.Finding) {
	if e == nil {
		return nil
	}
	expect := &e.cfg.Profile.Expect
	add := func(seqs []int64, code string, severity result.Severity, what, why, fix string) {
		if len(seqs) > 0 {
			all = append(all, result.Finding{Severity: severity, Code: code, What: result.MessagesText(len(seqs)) + " " + what, Why: why, Fix: fix})
		}
	}
	ofRepeated := result.ErrorIf(o.Account.DuplicateEffects > expect.DuplicateEffects)
	ofMissing := result.ErrorIf(o.Account.MissingEffects > expect.MissingEffects)
	for _, s := range e.sources {
		repeated := "had a second effect in " + result.SourceText(s.Source)
		if s.Source == profile.SourceHTTP {
			add(s.repeated, result.CodeNoIdempotencyKey, ofRepeated, repeated, "the repeated call has no idempotency key", remedies[s.Source])
		} else {
			add(s.repeated, result.CodeNotIdempotent, ofRepeated, repeated, "the service is not idempotent", remedies[s.Source])
		}
		add(s.keyed, result.CodeKeyChangesOnRetry, ofRepeated, repeated, "the repeated call has a new idempotency key", remedies[s.Source])
		add(s.missing, result.CodeClaimedWithoutEffect, ofMissing, "lacked an effect in "+result.SourceText(s.Source),
			fmt.Sprintf("the service finished without it, and each should have %d", s.perMessage),
			"ack and record a message only after its effects, or commit them to an outbox")
	}
	return all
}
