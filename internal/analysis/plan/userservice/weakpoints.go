package userservice

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
)

// This file finds where the capacity curve may be too low, so that a plan is not missed because of one slow run.

// weakPoint is a part of the curve that a further run may raise.
type weakPoint struct {
	why        string
	countToRun int
	raised     *Model // the model if that run turns out faster; nil if no other run suggests how much faster
}

// cannotChangeMiss reports whether a request is missed whatever a further run shows.
func (w *weakPoint) cannotChangeMiss(req plan.Request) bool {
	if w.raised == nil {
		return false
	}
	a, err := planWith(req, w.raised)
	return err == nil && len(a.Misses) > 0
}

// weakPoints returns up to three weak points: the last outlier, a limit that only one run has reached, and the user's
// service.count if no run has tried to saturate it. given is that count, or 0 if the user has not set one.
func (m *Model) weakPoints(given int) (all []weakPoint) {
	const mayBeNoise = "; a single run may have been disturbed"
	c := &m.curve
	if len(c.outliers) > 0 {
		last := c.outliers[len(c.outliers)-1]
		all = append(all, weakPoint{outlierText(last) + mayBeNoise, last.Count, m.withoutRateOf(runOf(m.runs, last))})
	}

	if atLimit := c.saturatedRuns(m.runs, c.ceiling.count, maxInstances); len(atLimit) == 1 {
		count := atLimit[0].Profile.Service.Count
		why := cmp.Or(c.ceiling.text, "the service reached "+format.Rate(atLimit[0].Rate)+" with "+plan.InstancesText(count))
		all = append(all, weakPoint{why + mayBeNoise, c.busyInstances(secondCount(count)), m.withoutRateOf(&atLimit[0])})
	}

	if given > 0 && given <= MaxRunInstances() && !m.triedToSaturate(given) {
		all = append(all, weakPoint{"no run shows the capacity of " + plan.InstancesText(given), c.busyInstances(given), m.withLinearGainUpTo(given)})
	}
	return all
}

// withoutRateOf returns the model with a curve that ignores a run, or nil if there is no other.
func (m *Model) withoutRateOf(run *plan.Throughput) *Model {
	others := slices.DeleteFunc(slices.Clone(m.runs), func(t plan.Throughput) bool { return t.Result == run.Result })
	if len(others) == 0 {
		return nil
	}
	without := *m
	without.curve = calibrateCurve(m.profile, others, run.Rate)
	without.curve.measured = m.curve.measured
	return &without
}

// withLinearGainUpTo returns a model with an optimistic point for n instances: each is as fast as an instance of the
// next smaller run, but together they do not exceed the ceiling.
func (m *Model) withLinearGainUpTo(n int) *Model {
	c := m.curve
	row := c.rows[0]
	for _, smaller := range c.rows {
		if smaller.Count < c.busyInstances(n) {
			row = smaller
		}
	}

	row.RatePerSecond = ratePerInstance(row) * float64(c.busyInstances(n))
	row.RatePerSecond = min(row.RatePerSecond, cmp.Or(c.ceiling.rate, row.RatePerSecond))
	row.Count = c.busyInstances(n)
	raised := *m
	raised.curve.rows = withRow(slices.Clone(c.rows), row)
	return &raised
}

func outlierText(row plan.InstanceRow) string {
	return fmt.Sprintf("the only run of %s was clearly slower per instance than another", plan.InstancesText(row.Count))
}
