package gate

import (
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

// outcomeShift is how an outcome has changed. The order matters to followsFrom, which selects the shifts
// from ignoredEarlier on, and from stopped on.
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
	regressed
)

func (o *outcomeChange) asDifference() *difference {
	d := &difference{harm: behaviour, evidence: suspected}
	switch o.how {
	case exempted:
		d.evidence = incomparable
	case stillListed: // the remedy is to edit the profile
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
	if worstStatus(judged(&trailers{}, checks...)) != Pass {
		return checks
	}
	if label := firstUncompared(c, all); label != "" {
		return append(checks, notChecked(checkOutcomes, "only one side has counted "+label))
	}
	return append(checks, Check{Name: checkOutcomes, Status: Pass, Conclusive: true})
}

func notChecked(name, why string) Check {
	return Check{Name: name, Status: Unknown, Reason: why, Conclusive: true}
}

func (s *outcomeSamples) findChange(c *compare.Comparison, all []*outcomeSamples) *outcomeChange {
	o := &outcomeChange{outcomeSamples: s, regression: s.findRegression()}
	switch {
	case s.isExempted(c):
		o.how = exempted
	case s.successor != "" && rulesOf(c.AllB[0]).Writes.HasEffectIn(s.name):
		o.how = stillListed
	case s.successor != "":
		o.how = renamed
	case s.isDropped && !s.listed:
		o.how = dropped
	case s.withSidesSwapped().isOnlyInBaseline():
		o.how = added
	case o.proven && s.kind == result.OutcomeVanished && keepsAllEffects(all):
		o.how = ignoredEarlier
	case o.proven, o.suspected, s.isOnlyInBaseline():
		o.how = regressed
	case s.stoppedShare() > 0:
		o.how = stopped
		o.share = s.stoppedShare()
	case s.withSidesSwapped().findRegression().proven:
		o.how = improved
	}
	return o
}

// keepsAllEffects reports whether the candidate still does all that counts for its messages: the runs have counted
// the effects, no effect, event or listed table may have regressed, and no fewer messages are parked.
func keepsAllEffects(all []*outcomeSamples) bool {
	knowsEffects := false
	for _, s := range all {
		knowsEffects = knowsEffects || s.kind == result.OutcomeEffect
		isEffect := s.listed || s.kind == result.OutcomeEffect || s.kind == result.OutcomeEvent
		found := s.findRegression()
		mayBeWorse := found.proven || found.suspected
		if isEffect && s.successor == "" && mayBeWorse {
			return false
		}
		if s.kind == result.OutcomeParked && shareWith(s.candidate) < shareWith(s.baseline) {
			return false
		}
	}
	return knowsEffects
}

// followsFrom reports whether o is only a consequence of other changes, and so needs no check of its own. If 10 %
// of the messages are now parked or vanish, then 10 % also write no table. Likewise, a message that no longer
// writes a listed table may also lack its effect.
func (o *outcomeChange) followsFrom(changes []*outcomeChange, all []*outcomeSamples) bool {
	var skipped, lostTables float64
	for _, other := range changes {
		switch {
		case other.isSkip() && other.how >= ignoredEarlier:
			skipped += other.share
		case other.listed && other.how >= stopped:
			lostTables = max(lostTables, other.share)
		}
	}
	const tolerance = 1.1 // the shares may be of slightly different messages
	switch {
	case o.isSkip() || o.how < stopped || o.share == 0:
		return false
	case o.kind == result.OutcomeEffect && o.share <= tolerance*lostTables:
		return true
	default: // the skipped messages must be enough, and no other message may have lost the outcome
		return o.share <= tolerance*skipped && !o.withoutSkipped(all).addMessageEvidence(regression{}).proven
	}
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

// skippedOnPurpose returns the share of the messages that are newly parked or vanish, if the gate lets that pass.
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
