package instances

import "time"

// offsetBounds is an interval that contains the offset of the lead's clock from an instance's,
// positive if the lead is ahead. Neither clock has to be accurate.
type offsetBounds struct{ lo, hi time.Duration }

// boundsFromExchange returns the bounds of the offset that follow from one round trip. The lead
// read its clock as leadTime at some moment between sent and received, which are times on the
// instance's clock.
func boundsFromExchange(sent, leadTime, received time.Duration) offsetBounds {
	return offsetBounds{leadTime - received, leadTime - sent}
}

// driftDivisor bounds the drift between two machines' clocks to 1/10,000 of the elapsed time.
// Quartz clocks stay within a tenth of this bound.
const driftDivisor = 10_000

// widen returns the bounds that still hold after some time has passed.
func (b offsetBounds) widen(passed time.Duration) offsetBounds {
	drift := passed / driftDivisor
	return offsetBounds{b.lo - drift, b.hi + drift}
}

// intersect returns the intersection of two bounds. If they are disjoint, one of the clocks has
// jumped, and the later bounds win.
func (b offsetBounds) intersect(later offsetBounds) offsetBounds {
	both := offsetBounds{max(b.lo, later.lo), min(b.hi, later.hi)}
	if both.lo > both.hi {
		return later
	}
	return both
}

func (b offsetBounds) middle() time.Duration { return b.lo + (b.hi-b.lo)/2 }

// maxError returns the largest possible error of an estimate of the offset.
func (b offsetBounds) maxError(value time.Duration) time.Duration {
	return max(b.hi-value, value-b.lo)
}
