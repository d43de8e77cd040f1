package effects

import (
	"fmt"
	"iter"
	"slices"

	"spillway/internal/validate/account"
)

// This file allows for message.versions: a service may charge only for a payment, and mail only about a shipment.

// ExemptTypes returns a function that reports whether a message needs no effect in the source: no valid message of its
// type has an effect there, while another type does. If typeOf is nil, no message is exempt.
func (s *Source) ExemptTypes(typeOf func(seq int64) int, valid iter.Seq[int64]) func(seq int64) bool {
	hasEffects := map[int]bool{}
	for seq := range valid {
		if typeOf != nil && s.Count(seq).Effects > 0 {
			hasEffects[typeOf(seq)] = true
		}
	}
	return func(seq int64) bool { return len(hasEffects) > 0 && !hasEffects[typeOf(seq)] && !s.Count(seq).KeyTaken }
}

func (e *Evidence) validMessages(truth *account.Truth) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for seq := range truth.Span() {
			if !e.IsBad(seq) && !yield(seq) {
				return
			}
		}
	}
}

// excuseSilentType records that loss is unknown if an absent message is of a type that no source shows, and
// reports whether it did.
func (j *Judgement) excuseSilentType(absent []int64, truth *account.Truth) bool {
	for _, seq := range absent {
		mayShow := func(s *source) bool { return s.totals.Total > 0 && !s.isExempt(seq) }
		isExempt := func(s *source) bool { return s.isExempt(seq) }
		if slices.ContainsFunc(j.sources, isExempt) && !slices.ContainsFunc(j.sources, mayShow) {
			truth.Inconclusive(fmt.Sprintf("no message of message.versions.%d had an effect that the run can see; "+
				"set service.done.sql or service.done.command to tell which were handled", j.evidence.TypeOf(seq)))
			return true
		}
	}
	return false
}
