package gate

import (
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file finds the differences in what became of the messages: how many write each table, have an effect, publish
// an event, are parked or vanish.

const (
	// checkOutcomes names the single check that is reported if no outcome is worse.
	checkOutcomes = "outcomes"
	// outcomePrefix starts the name of the check of an outcome that has changed.
	outcomePrefix = "outcome "
)

// outcomeChange is an outcome in which the sides differ.
type outcomeChange struct {
	*outcomeSamples
	regression
	how outcomeShift
}

// outcomeShift is how an outcome has changed.
type outcomeShift uint8

const (
	unchanged outcomeShift = iota
	added
	improved
	renamed        // a table has a new name, under which it is compared
	dropped        // a table is gone from the schema, and no profile lists it
	ignoredEarlier // messages that had no effect now have no commit either
	exempted       // the profile of one side excludes the table or the route
	stillListed    // a renamed table is listed by its old name
	stopped        // the last messages of every run lack the outcome
	regressed      // the candidate affects more messages than the baseline, or other ones
)

func (s outcomeShift) isWorse() bool { return s == stopped || s == regressed }

func (o *outcomeChange) asDifference() *difference {
	d := &difference{harm: behaviour, evidence: suspected}
	switch o.how {
	case exempted:
		d.evidence = incomparable
	case stillListed: // it gets no label for a trailer to accept, since the remedy is to edit the profile
	case stopped, regressed:
		d.label = o.outcomeLabel()
		d.share = o.share
		if o.proven {
			d.evidence = proven
		}
	default:
		d.harm = harmless
	}
	return d
}

// outcomeChecks returns a check for each outcome that has changed, and that no earlier one explains.
func outcomeChecks(c *compare.Comparison) (checks []Check) {
	all := collectOutcomes(c.AllA, c.AllB)
	if len(all) == 0 || whyIncomparable(c) != "" { // outcomes of different workloads cannot be compared
		return nil
	}
	var changes []*outcomeChange
	for _, s := range all {
		changes = append(changes, s.findChange(c, all))
	}
	for _, o := range changes {
		if o.how != unchanged && !o.followsFrom(changes, all) {
			checks = append(checks, o.asCheck())
		}
	}
	// An outcome that is worse rules out the summary check below, even if a trailer will accept it.
	noTrailers := &trailers{}
	if worstStatus(judged(noTrailers, checks...)) != Pass {
		return checks
	}
	if label := firstUncompared(c, all); label != "" {
		return append(checks, notChecked(checkOutcomes, "only one side has counted "+label))
	}
	return append(checks, Check{Name: checkOutcomes, Status: Pass, Final: true})
}

func notChecked(name, why string) Check {
	return Check{Name: name, Status: Unknown, Reason: why, Final: true}
}

// findChange classifies how an outcome has changed. Edits of the profile or the schema come first, since they would
// otherwise look like regressions.
func (s *outcomeSamples) findChange(c *compare.Comparison, all []*outcomeSamples) *outcomeChange {
	o := &outcomeChange{outcomeSamples: s, regression: s.findRegression()}
	reversed := s.withSidesSwapped() // its losses are the candidate's gains
	switch {
	case s.isExempted(c):
		o.how = exempted
	case s.isRenamed() && rulesOf(c.AllB[0]).Writes.HasEffectIn(s.name):
		o.how = stillListed
	case s.isRenamed():
		o.how = renamed
	case s.isDropped && !s.listed:
		o.how = dropped
	case reversed.isOnlyInBaseline():
		o.how = added
	case o.proven && s.kind == result.OutcomeVanished && keepsAllEffects(all):
		o.how = ignoredEarlier
	case o.proven, o.suspected, s.isOnlyInBaseline():
		o.how = regressed
	case s.stoppedShare() > 0:
		o.how = stopped
		o.share = s.stoppedShare()
	case reversed.findRegression().proven:
		o.how = improved
	}
	return o
}

// keepsAllEffects reports whether the messages that now vanish had no effect in the baseline either. That holds if
// the runs have counted the effects, no effect, event or listed table may have regressed, and no fewer are parked.
func keepsAllEffects(all []*outcomeSamples) bool {
	for _, s := range all {
		isEffect := s.listed || s.kind == result.OutcomeEffect || s.kind == result.OutcomeEvent
		found := s.findRegression()
		mayBeWorse := found.proven || found.suspected
		if isEffect && mayBeWorse && !s.isRenamed() { // a renamed table is judged under its new name
			return false
		}
		if s.kind == result.OutcomeParked && shareWith(s.candidate) < shareWith(s.baseline) {
			return false // messages that were parked may now be lost
		}
	}
	return slices.ContainsFunc(all, func(s *outcomeSamples) bool { return s.kind == result.OutcomeEffect })
}

// followsFrom reports whether o is only a consequence of other changes, and so needs no check of its own. If 10 %
// of the messages are now parked or vanish, then 10 % also write no table. Likewise, a message that no longer
// writes a listed table may also lack its effect.
func (o *outcomeChange) followsFrom(changes []*outcomeChange, all []*outcomeSamples) bool {
	if o.isSkip() { // skipped messages are a cause, never a consequence
		return false
	}
	if !o.how.isWorse() || o.share == 0 { // there is no loss to explain
		return false
	}
	skipped, lostTable := causeShares(changes)
	const tolerance = 1.1 // the shares may be of slightly different messages
	if o.kind == result.OutcomeEffect && o.share <= tolerance*lostTable {
		return true
	}
	return o.share <= tolerance*skipped && !o.affectsUnskipped(all)
}

// causeShares returns the share of the messages that are newly skipped, and the largest share that no longer writes
// a listed table.
func causeShares(changes []*outcomeChange) (skipped, lostTable float64) {
	for _, o := range changes {
		affectsMore := o.how.isWorse() || o.how == ignoredEarlier
		switch {
		case o.isSkip() && affectsMore:
			skipped += o.share
		case o.listed && o.how.isWorse():
			lostTable = max(lostTable, o.share)
		}
	}
	return skipped, lostTable
}

// affectsUnskipped reports whether a comparison message by message proves that some have lost the outcome although
// they were not skipped.
func (o *outcomeChange) affectsUnskipped(all []*outcomeSamples) bool {
	var noOtherEvidence regression
	return o.withoutSkipped(all).addMessageEvidence(noOtherEvidence).proven
}

// outcomeCheck returns the check of parked or vanished messages, or the zero value if those are no more than before.
func outcomeCheck(checks []Check, kind result.OutcomeKind) Check {
	for _, c := range checks {
		if c.outcome != nil && c.outcome.kind == kind && c.outcome.how != improved {
			return c
		}
	}
	return Check{}
}

// skippedOnPurpose returns the share of the messages that are newly parked or vanish, if the gate lets that pass:
// a trailer accepts it (Accepted), or those messages had no effect anyway (Info).
func skippedOnPurpose(checks []Check, kind result.OutcomeKind) float64 {
	if c := outcomeCheck(checks, kind); c.Status == Accepted || c.Status == Info {
		return c.outcome.share
	}
	return 0
}

// decidesParking reports whether the outcome "parked" has failed or was accepted. The runs' own check of parked
// messages is then redundant.
func decidesParking(checks []Check) bool {
	status := outcomeCheck(checks, result.OutcomeParked).Status
	return status == Accepted || status == Fail
}

// parkedOnPurpose returns the share of the messages that a trailer allows the candidate to park.
func (r *Report) parkedOnPurpose() float64 {
	if c := outcomeCheck(r.Checks, result.OutcomeParked); c.Status == Accepted {
		return r.trailers.allowanceFor(c.difference).bound
	}
	return 0
}
