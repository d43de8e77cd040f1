package userservice

import (
	"cmp"
	"fmt"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
)

// This file finds where the capacity curve may be too low, so that a plan is not missed because of one slow run.

// weakPoint is a part of the curve that a further run may raise.
type weakPoint struct {
	why        string
	countToRun int
	raised     *servicemodel.Model // the model if that run turns out faster; nil if no other run suggests how much faster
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
func weakPoints(m *servicemodel.Model, given int) (all []weakPoint) {
	const mayBeNoise = "; a single run may have been disturbed"
	c := &m.Curve
	if len(c.Outliers) > 0 {
		last := c.Outliers[len(c.Outliers)-1]
		all = append(all, weakPoint{outlierText(last) + mayBeNoise, last.Count, m.WithoutRateOf(servicemodel.RunOf(m.Runs, last))})
	}

	if atLimit := c.SaturatedRuns(m.Runs, c.Ceiling.Count, servicemodel.MaxInstances); len(atLimit) == 1 {
		count := atLimit[0].Profile.Service.Count
		why := cmp.Or(c.Ceiling.Text, "the service reached "+format.Rate(atLimit[0].Rate)+" with "+model.InstancesText(count))
		all = append(all, weakPoint{why + mayBeNoise, c.BusyInstances(secondCount(count)), m.WithoutRateOf(&atLimit[0])})
	}

	if given > 0 && given <= MaxRunInstances() && !triedToSaturate(m, given) {
		all = append(all, weakPoint{"no run shows the capacity of " + model.InstancesText(given), c.BusyInstances(given), m.WithLinearGainUpTo(given)})
	}
	return all
}

func outlierText(row model.InstanceRow) string {
	return fmt.Sprintf("the only run of %s was clearly slower per instance than another", model.InstancesText(row.Count))
}
