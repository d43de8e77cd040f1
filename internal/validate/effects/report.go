package effects

import (
	"fmt"
	"iter"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Unexplained removes from the exceptions the problems that Diagnoses explains.
func (j *Judgement) Unexplained(all iter.Seq[account.Exception]) iter.Seq[account.Exception] {
	if len(j.sources) == 0 {
		return all
	}
	return func(yield func(account.Exception) bool) {
		for x := range all {
			x.Problems &^= j.explained[x.Seq]
			if !yield(x) {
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
func (j *Judgement) Diagnoses(a *account.Account) (all []result.Finding) {
	if len(j.sources) == 0 {
		return nil
	}
	expect := &j.evidence.Profile.Expect
	add := func(seqs []int64, code string, severity result.Severity, what, why, fix string) {
		if len(seqs) > 0 {
			all = append(all, result.Finding{Severity: severity, Code: code, What: result.Plural(len(seqs), "message") + " " + what, Why: why, Fix: fix})
		}
	}
	ofRepeated := result.ErrorIf(a.DuplicateEffects > expect.DuplicateEffects)
	ofMissing := result.ErrorIf(a.MissingEffects > expect.MissingEffects)
	for _, s := range j.sources {
		repeated := "had a second effect in " + result.SourceText(s.Name)
		if s.Name == profile.SourceHTTP {
			add(s.repeated, result.CodeNoIdempotencyKey, ofRepeated, repeated, "the repeated call has no idempotency key", remedies[s.Name])
		} else {
			add(s.repeated, result.CodeNotIdempotent, ofRepeated, repeated, "the service is not idempotent", remedies[s.Name])
		}
		add(s.keyed, result.CodeKeyChangesOnRetry, ofRepeated, repeated, "the repeated call has a new idempotency key", remedies[s.Name])
		add(s.keyTaken, result.CodeKeyShared, ofMissing, "lacked an effect in "+result.SourceText(s.Name),
			"another message had used the idempotency key of its call, which therefore got the first response",
			"derive the idempotency key from the message id")
		add(s.missing, result.CodeClaimedWithoutEffect, ofMissing, "lacked an effect in "+result.SourceText(s.Name),
			s.shortageText(), j.job.FixFor(s.missing, "ack and record a message only after its effects, or commit them to an outbox"))
	}
	return all
}

func (s *source) shortageText() string {
	switch {
	case len(s.missing) == 0:
		return ""
	case s.PerMessage > 0:
		return fmt.Sprintf("the service finished without it, and each should have %d", s.PerMessage)
	default:
		first := s.missing[0]
		return fmt.Sprintf("message %d had %d, and %d without a fault", first, s.Count(first).Effects, s.expect(first).Effects)
	}
}

// Doubts describes the differences that prove nothing yet. Each makes a drill inconclusive.
func (j *Judgement) Doubts() (all []result.Finding) {
	for _, s := range j.sources {
		if n := len(s.awaited); n > 0 {
			what := result.Plural(n, "message") + " lacked an effect in " + result.SourceText(s.Name) + result.ButAwaited
			all = append(all, result.Finding{What: what, Fix: result.FixAwaited})
		}
		if n := len(s.skipped); n > 0 && j.evidence.Profile.Service.LateEvents != profile.LateEventsSkip {
			what := result.Plural(n, "message") + " had no effect in " + result.SourceText(s.Name) + ", but " + result.DoubtSkipped
			all = append(all, result.Finding{What: what, Fix: result.FixSkipLate, OrFix: result.FixApplyLate})
		}
		if n := len(s.unconfirmed); n > 0 {
			what := result.Plural(n, "message") + " had an unusual number of effects in " + result.SourceText(s.Name) + ", but a reference run did not finish them"
			all = append(all, result.Finding{What: what, Fix: "if the number is fixed, set service.done.per_message." + s.Name})
		}
	}
	return all
}
