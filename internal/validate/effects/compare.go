package effects

import (
	"iter"
	"slices"

	"spillway/internal/validate/account"
)

// Expectations returns how many effects each message should have in a source: as many as the profile says, or else
// as in the reference runs. isExempt is from ExemptTypes.
func (e *Evidence) Expectations(s *Source, isExempt func(seq int64) bool) func(seq int64) Expectation {
	return func(seq int64) Expectation {
		switch {
		case !s.hasFixedNumber():
			return e.Reference.expect(s.Name, seq, e.typeOf(seq))
		case isExempt(seq):
			return Expectation{0, Certain}
		default:
			return Expectation{s.PerMessage, Certain}
		}
	}
}

func (e *Evidence) typeOf(seq int64) int {
	if e.TypeOf == nil {
		return 0
	}
	return e.TypeOf(seq)
}

// finishedMessages yields the valid messages with which the service has finished, also those without any effect.
func (e *Evidence) finishedMessages(truth *account.Truth) iter.Seq[int64] {
	offered := e.Messages.Account(truth).Offered
	return func(yield func(int64) bool) {
		for seq := range offered {
			mayBeHandled := e.Leading || truth.TookEffect(seq) // leading evidence misses those without an effect
			isFinished := mayBeHandled && !truth.Held(seq)     // no queue has a copy
			if isFinished && !e.IsBad(seq) && !yield(seq) {
				return
			}
		}
	}
}

// Needs returns a further reference run without which some message cannot be judged, or nil. Call it before Judge.
func (e *Evidence) Needs(truth *account.Truth) *Request {
	if e.Reference == nil {
		return nil
	}
	offered := e.Messages.Account(truth).Offered
	for seq := range e.finishedMessages(truth) {
		isOpen := func(s Source) bool {
			want := e.Reference.expect(s.Name, seq, e.typeOf(seq))
			usesReference := !s.hasFixedNumber() && s.Err == nil
			return usesReference && want.isOpen(s.Number(s.Count(seq)))
		}
		if next := e.Reference.nextRun(seq, offered); next != nil && slices.ContainsFunc(e.Sources, isOpen) {
			return next
		}
	}
	return nil
}

// isOpen reports whether the expectation neither confirms nor refutes a number, and a further run might.
func (want Expectation) isOpen(got int) bool {
	isUnexpected := want.Certainty == Likely && got != want.Effects
	return want.Certainty == Unknown || isUnexpected
}

// AsReference returns the records of a run without faults, or nil if a source failed. Call it before Judge.
// drillSeqOf returns the sequence number that a message has in the drill, which differs if this run is reversed.
func (e *Evidence) AsReference(truth *account.Truth, drillSeqOf func(seq int64) int64) *Run {
	if slices.ContainsFunc(e.Sources, func(s Source) bool { return s.Err != nil }) {
		return nil
	}
	run := &Run{Records: map[int64]Record{}}
	for seq := range e.finishedMessages(truth) {
		record := Record{Type: e.typeOf(seq), Effects: map[string]int{}}
		for _, s := range e.Sources {
			record.Effects[s.Name] = s.Number(s.Count(seq))
		}
		run.Records[drillSeqOf(seq)] = record
	}
	offered := e.Messages.Account(truth).Offered
	// Count the messages at the start of the run that have the same numbers as in the drill.
	for run.Sent < offered && drillSeqOf(run.Sent) == run.Sent {
		run.Sent++
	}
	return run
}

// noteCompared records in s.totals whether the reference runs tell how many effects each message should have. If they
// do not, NotCompared has the reason for the last such message.
func (s *source) noteCompared(e *Evidence, truth *account.Truth) {
	if e.Reference == nil || s.hasFixedNumber() {
		return
	}
	for seq := range e.finishedMessages(truth) {
		got := s.Number(s.Count(seq))
		switch want := s.expect(seq); {
		case want.Certainty == Varying:
			s.totals.NotCompared = "their number for one message varies without a fault"
		case want.isOpen(got):
			if want.Certainty == Likely {
				s.unconfirmed = append(s.unconfirmed, seq)
			}
			s.totals.NotCompared = "the reference runs did not finish every message"
		case want.Effects == 0 && got > 0:
			s.totals.NotCompared = "some messages have none without a fault"
		}
	}
	s.totals.Compared = s.totals.NotCompared == ""
}
