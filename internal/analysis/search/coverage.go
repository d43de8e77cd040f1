package search

import (
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says which messages a sustained rate covers.

// judgeCoverage records what a run that holds has left unjudged. It fails the probe, or returns an error that wraps
// ErrUndecided, if that is all messages.
func (p *Probe) judgeCoverage(r *result.Result, of *profile.Profile, s *result.Series) error {
	if _, isCurrentFormat := s.Numbers[result.UnfinishedColumn]; !p.Holds || !isCurrentFormat {
		return nil
	}

	seesEffects := r.Rates.Applied != nil
	switch {
	case !seesEffects && r.HasFinding(result.CodeSetupSuspect):
		return fmt.Errorf("run %s %w: the service took the messages, but committed nothing; "+
			"check message.body, or set service.done if its effects are elsewhere", r.Run.ID, ErrUndecided)
	case !seesEffects && r.HasFinding(result.CodeAutoAck):
		return fmt.Errorf("run %s %w: the service takes messages under auto-ack, and the run saw none take effect, so its backlog is unknown; "+
			"turn on manual acks, or set service.done", r.Run.ID, ErrUndecided)
	}
	if p.Goodput != nil && *p.Goodput == 0 && of.Service.Configured() {
		p.markFailed(Failure{Code: NothingFinished})
	}

	p.sawOnlyAcks = !seesEffects && !r.EndsAtQueue()
	if m := &r.Messages; seesEffects && m.Offered > 0 {
		p.ignoredShare = float64(m.Settled) / float64(m.Offered)
	}
	return nil
}

// NotJudged names the messages that the highest sustained rate does not cover.
func (s *Search) NotJudged() (parts []string) {
	low, _ := s.Answer()
	held := slices.DeleteFunc(s.probesAt(low), func(p Probe) bool { return !p.Holds })
	if len(held) == 0 {
		return nil
	}

	last := held[len(held)-1] // runs only get longer
	for _, class := range last.rareClasses {
		parts = append(parts, fmt.Sprintf("the class %s, which needs --set load.duration=%v", class.Name, timeFor(messagesFor(class), low)))
	}
	if last.sawOnlyAcks {
		parts = append(parts, "any work after the acks, since no effect was seen")
	}
	if last.ignoredShare > 0 {
		parts = append(parts, result.PercentText(last.ignoredShare)+" of the messages, which the service took without a visible effect")
	}
	return parts
}
