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
	if published == nil {
		return verdict{}, needs, err
	}
	if c.References.reverseOf(published) == nil { // it shows what depends on the order among aggregates
		return verdict{}, published.requestReversed(), nil
	}
	varies := c.References.variationOf(published)
	differences := c.stableEffects(c.compareWith(published, varies).Differences)
	if len(differences) == 0 {
		return own, nil, nil
	}
	withoutLate, needs, err := c.runInSequence(slices.DeleteFunc(slices.Clone(c.applied), func(m int64) bool { return c.late[m] }))
	if withoutLate == nil {
		return verdict{}, needs, err
	}
	unexplained := c.stableEffects(rows.Compare(c.state, withoutLate.finalState(), c.Rules, varies.Variation).Differences)
	for _, d := range differences {
		d.Cause = rows.SkippedLate
		if slices.ContainsFunc(unexplained, d.Overlaps) {
			d.Cause = rows.AppliedLate
		}
		if d.Cause == rows.SkippedLate && c.Profile.Service.LateEvents == profile.LateEventsSkip {
			own.Omitted = slices.Compact(append(own.Omitted, result.OmittedLateEvents))
			continue
		}
		if d.Doubt == "" && d.IsEffect {
			d.Doubt = c.doubtOfLate(&d, published)
		}
		d.Blame = d.AsMissing()
		own.Differences = append(own.Differences, d)
	}
	return own, nil, nil
}

// hasPublishedEffects reports whether a reference run has handled the events in published order, and still has the
// same effects as the drill. The late events have then done no harm.
func (c *comparison) hasPublishedEffects(reference *Tally) bool {
	if !reference.isAsPublished() || !c.isCoveredBy(reference) || len(c.stateOfApplied(reference).Mixed) > 0 ||
		!reference.keepsSequences(c.AggregateOf.asPublished(c.applied)) {
		return false
	}
	varies := c.References.knownVariation((*Tally).isAsPublished) // any other run also differs from its reverse by its late events
	return len(c.stableEffects(c.compareWith(reference, varies).Differences)) == 0
}

// stableEffects keeps the differences in effects that do not depend on the order among aggregates.
// It drops differences in the order of a list's items, which may be the order of arrival, and in
// the event that created a row. If the profile lists no effect, any row or updated column may be one.
func (c *comparison) stableEffects(differences []rows.Difference) []rows.Difference {
	return slices.DeleteFunc(differences, func(d rows.Difference) bool {
		isRowOrUpdate := d.Column == "" || d.InPlace
		isDefaultEffect := len(c.Rules.Effects) == 0 && isRowOrUpdate
		mayBeEffect := d.IsEffect || isDefaultEffect
		return !mayBeEffect || d.IsLayout || d.OnlyWriters || d.Stability != rows.Stable
	})
}

var errOutOfSequence = errors.New("it did not handle the events of each order as they were published")

// runInSequence returns a run of exactly these messages that has kept the sequence of each aggregate, or else
// a request for one.
func (c *comparison) runInSequence(order Order) (*Tally, *Request, error) {
	runs := c.References.runsInOrder(order, c.Tally.isInvalid)
	i := slices.IndexFunc(runs, func(t *Tally) bool { return t.keepsSequences(order) })
	switch {
	case len(runs) == 0:
		return nil, c.Tally.requestRun(order), nil
	case i < 0 && !runs[0].Serial && c.canBeSerial():
		return nil, c.Tally.requestSerial(order), nil
	case i < 0:
		return nil, nil, errOutOfSequence
	case runs[i].Overflow || slices.ContainsFunc(slices.Collect(maps.Values(runs[i].sent)), func(m messageStatus) bool { return m.unfinished }):
		return nil, nil, whyIncomplete(runs[i], order)
	default:
		return runs[i], nil, nil
	}
}

// doubtOfLate returns why a sound service could differ from the published order, or "".
func (c *comparison) doubtOfLate(d *rows.Difference, published *Tally) string {
	switch policy := c.Profile.Service.LateEvents; {
	case policy == profile.LateEventsApply, policy == profile.LateEventsSkip:
		return ""
	case d.Cause == rows.SkippedLate && !c.Tally.AddsAmounts(&published.Run, d.Table, d.Column): // a sum needs every event
		return result.DoubtSkipped
	case d.Cause == rows.AppliedLate && !d.InPlace: // the service may number the events as they come
		return doubtReordered
	default:
		return ""
	}
}
