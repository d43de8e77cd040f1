package writes

import (
	"errors"
	"maps"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/rows"
)

// This file judges late events, which arrive after a newer event of their aggregate. A reference
// run in the drill's order suffers the same harm from them as the drill, so the effects are also
// compared with those of a run in the published order.

const doubtReordered = "that may rightly depend on which event of an order comes first"

// judgeLateEvents adds the differences from the published order to the verdict of the drill's own order. A run without
// the late events shows the cause: where the drill equals that run, the service has skipped the late events.
func (c *comparison) judgeLateEvents(own verdict) (verdict, *Request, error) {
	if len(c.late) == 0 || slices.ContainsFunc(c.References.Runs, c.hasPublishedEffects) {
		return own, nil, nil
	}
	published, needs, err := c.runInSequence(c.AggregateOf.asPublished(c.applied))
	if needs != nil || err != nil {
		return verdict{}, needs, err
	}
	// A reversed run shows which values depend on the order among aggregates. Late events are not to blame for those.
	if c.References.reverseOf(published) == nil {
		return verdict{}, published.requestReversed(), nil
	}
	varies := c.References.variationOf(published)
	differences := c.stableEffects(c.compareWith(published, varies).Differences)
	if len(differences) == 0 {
		return own, nil, nil
	}
	withoutLate, needs, err := c.runInSequence(slices.DeleteFunc(slices.Clone(c.applied), func(m int64) bool { return c.late[m] }))
	if needs != nil || err != nil {
		return verdict{}, needs, err
	}
	notFromSkipping := c.stableEffects(rows.Compare(c.state, withoutLate.finalState(), c.Rules, varies.Variation).Differences)
	for _, d := range differences {
		d.Cause = rows.SkippedLate
		if slices.ContainsFunc(notFromSkipping, d.Overlaps) {
			d.Cause = rows.AppliedLate
		}
		if d.Cause == rows.SkippedLate && c.Profile.Service.LateEvents == profile.LateEventsSkip {
			own.Omitted = slices.Compact(append(own.Omitted, result.OmittedLateEvents))
			continue
		}
		if d.Doubt == "" && d.IsEffect {
			d.Doubt = c.doubtOfLate(&d, published)
		}
		d.Blame = d.AsMissing() // no event was repeated, so even a value that is too large is a missing effect
		own.Differences = append(own.Differences, d)
	}
	return own, nil, nil
}

// hasPublishedEffects reports whether a reference run has handled the events in published order, and still has the
// same effects as the drill. The late events have then done no harm.
func (c *comparison) hasPublishedEffects(reference *Tally) bool {
	isComparable := reference.isAsPublished() && c.isCoveredBy(reference) && !c.hasInseparableWrites(reference)
	// A run that was sent the events in sequence may still have handled them out of sequence.
	if !isComparable || !reference.keepsSequences(c.AggregateOf.asPublished(c.applied)) {
		return false
	}
	// A reversed run never has late events. If its original had some, their harm would pass for normal variation.
	varies := c.References.knownVariation((*Tally).isAsPublished)
	return len(c.stableEffects(c.compareWith(reference, varies).Differences)) == 0
}

// stableEffects keeps the differences in effects that do not depend on the order among aggregates. If the profile lists
// no effect, any row or updated column may be one.
func (c *comparison) stableEffects(differences []rows.Difference) []rows.Difference {
	return slices.DeleteFunc(differences, func(d rows.Difference) bool {
		isRowOrUpdate := d.Column == "" || d.InPlace
		isDefaultEffect := len(c.Rules.Effects) == 0 && isRowOrUpdate
		mayBeEffect := d.IsEffect || isDefaultEffect
		// The order of arrival may rightly decide the order within a list, and which event creates a row.
		followsArrival := d.IsLayout || d.OnlyWriters
		return !mayBeEffect || followsArrival || d.Stability != rows.Stable
	})
}

var errOutOfSequence = errors.New("it did not handle the events of each order as they were published")

// runInSequence returns a run of exactly these messages that has kept the sequence of each aggregate, or else
// a request for one.
func (c *comparison) runInSequence(order Order) (*Tally, *Request, error) {
	runs := c.References.runsInOrder(order, c.Tally.isInvalid)
	if len(runs) == 0 {
		return nil, c.Tally.requestRun(order), nil
	}
	isUnfinished := func(m messageStatus) bool { return m.unfinished }
	for _, run := range runs {
		if !run.keepsSequences(order) {
			continue
		}
		if run.Overflow || slices.ContainsFunc(slices.Collect(maps.Values(run.sent)), isUnfinished) {
			return nil, nil, whyIncomplete(run, order)
		}
		return run, nil, nil
	}
	// Concurrent handlers may have swapped the events, which they cannot do in a serial run.
	triedSerial := runs[0].Serial // serial runs come first
	if !triedSerial && c.canBeSerial() {
		return nil, c.Tally.requestSerial(order), nil
	}
	return nil, nil, errOutOfSequence
}

// doubtOfLate returns why a sound service could differ from the published order, or "".
func (c *comparison) doubtOfLate(d *rows.Difference, published *Tally) string {
	switch policy := c.Profile.Service.LateEvents; {
	case policy == profile.LateEventsApply, policy == profile.LateEventsSkip: // the user has said what is right
		return ""
	case d.Cause == rows.SkippedLate && !c.Tally.AddsAmounts(&published.Run, d.Table, d.Column):
		// A sound service may skip an outdated event, unless the column is a sum, which needs every event.
		return result.DoubtSkipped
	case d.Cause == rows.AppliedLate && !d.InPlace:
		// It overwrote nothing, but inserted other rows, as a sound service does that numbers events as they come.
		return doubtReordered
	default:
		return ""
	}
}
