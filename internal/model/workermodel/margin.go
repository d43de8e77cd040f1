package workermodel

import (
	"math"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
)

// Safety margins. A single run gets a wider margin because its variation is unknown.
const (
	singleRunMargin = 0.2
	MaxMargin       = 0.5 // runs that differ by more than this also get a caveat
)

// SafetyMargin returns the fraction by which handlers and servers may be slower than measured.
//
// It follows from how much the runs differ. Mean database times of 4 ms and 8 ms are a Calibration.Spread of 100 %. If
// a handler also does 6 ms of work, which is the same in every run, its whole time differs by 40 %. Only the slower
// half of that range is a risk, so the margin is 20 %.
func (c *Calibration) SafetyMargin() float64 {
	if len(c.Used) == 1 {
		return singleRunMargin
	}
	spread := c.Spread
	if c.MeasuredProfile != nil { // the profile of the fastest run, from which c.Database comes
		database := (c.Database.Mean() - c.databaseDelay).Seconds() // without the injected network delay
		spread *= database / (database + MeanWorkTime(c.MeasuredProfile))
	}
	return math.Min(MaxMargin, math.Max(model.MinMargin, spread/2))
}

// Factors by which the servers and the handlers' work may be slower in a run than in the
// calibration, on the same machine. Servers respond more slowly when nearly idle or busy, and a
// sleeping handler wakes late.
const (
	serverDrift = 1.5
	workDrift   = 1.02
)

// withDrift returns the calibration with the longer server times that another run of p may have.
func (c *Calibration) withDrift(p *profile.Profile) *Calibration {
	drifted := c.slowedBy(serverDrift)
	// slowedBy also lowers the measured limits of throughput. Restore them, since only the times drift.
	drifted.Ceiling = c.Ceiling
	drifted.Curve = c.Curve

	if p.Network.DatabaseDelay > 0 {
		// A timer injects this delay into each round trip, and fires up to one tick late. The calibration includes the
		// mean of half a tick, so the worst case adds the other half.
		late := time.Duration(roundTrips(p)) * timerResolution / 2
		drifted.Database = shiftTimes(drifted.Database, late)
		drifted.unstalled = shiftTimes(drifted.unstalled, late) // the same times, without those of server pauses
	}
	return drifted
}

// findUncertain records which predictions may be off by more than 15 %, and why.
// It tests their sensitivity by simulating again with servers and handlers slowed by serverDrift and workDrift.
func (f *Forecast) findUncertain(p *profile.Profile, c *Calibration, events float64) error {
	slow, err := simulator{}.repeat(p.Slowed(workDrift, ""), c.withDrift(p), events, minRuns)
	if err != nil {
		return err
	}

	commonReason := "" // a reason to doubt every metric, if there is one
	switch applied := f.Result.Rates.Applied; {
	case len(f.Missing) > 0:
		commonReason = "the model ignores " + strings.Join(f.Missing, ", ")
	case applied != nil && c.MaxRate > 0 && c.IsUntestedRate(*applied):
		commonReason = "no run reached more than " + format.Rate(c.MaxRate)
	case p.Load.Rate > c.maxPublishRate(p) && f.Result.OldestAge.Unsettled.Max > p.Load.ShedAfter.Seconds():
		commonReason = "a run sheds the messages that wait for the confirm window beyond load.shed_after"
	}

	f.Uncertain = map[string]string{}
	for _, m := range f.Measures() {
		from, to := m.Range() // equal unless the simulated runs vary by more than 15 %
		whenSlow := model.NumberAt(slow.Result, m.Path)
		switch {
		case commonReason != "":
			f.Uncertain[m.Path] = commonReason
		case from != to:
			f.Uncertain[m.Path] = "it varies from run to run"
		case whenSlow == nil || math.Abs(*whenSlow-m.Value) > model.PredictionTolerance*m.Value:
			f.Uncertain[m.Path] = "it is sensitive to small changes in the speed of handlers or servers"
		}
	}

	return nil
}

// BorderlineObjectives returns the objectives that hold in only some of the simulated runs.
func (f *Forecast) BorderlineObjectives(slos []profile.Threshold) (objectives []string) {
	if f.Min == nil { // only one run was simulated
		return nil
	}

	low := model.Evaluate(slos, f.Min)
	high := model.Evaluate(slos, f.Max)
	for i := range slos {
		if low[i].OK != high[i].OK {
			objectives = append(objectives, low[i].Expression)
		}
	}
	return objectives
}
