package builtin

import (
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Safety margins. A single run gets a wider margin because its variation is unknown.
const (
	singleRunMargin = 0.2
	maxMargin       = 0.5 // runs that differ by more than this also get a caveat
)

// sizeTolerance is the factor by which the body size may differ from the measured one without a
// caveat.
const sizeTolerance = 1.5

// safetyMargin returns the fraction by which handlers and servers may be slower than measured.
//
// It follows from how much the runs differ. Mean database times of 4 ms and 8 ms are a Calibration.Spread of 100 %. If
// a handler also does 6 ms of work, which is the same in every run, its whole time differs by 40 %. Only the slower
// half of that range is a risk, so the margin is 20 %.
func (c *Calibration) safetyMargin() float64 {
	if len(c.Used) == 1 {
		return singleRunMargin
	}
	spread := c.Spread
	if c.measuredProfile != nil { // the profile of the fastest run, from which c.Database comes
		database := (c.Database.Mean() - c.databaseDelay).Seconds() // without the injected network delay
		spread *= database / (database + meanWorkTime(c.measuredProfile))
	}
	return math.Min(maxMargin, math.Max(plan.MinMargin, spread/2))
}

// addCertainty collects the plan's caveats and sets its confidence. disagreements are the caveats
// that the formulas raise.
func (pl *planner) addCertainty(f *Forecast, disagreements []string) {
	c := pl.model.calibration
	certainty := plan.Certainty{
		Margin:      c.safetyMargin(),
		Reasons:     append([]string{}, pl.plan.Certainty.Reasons...),
		Calibration: c.Used,
		Excluded:    append([]string{}, c.Excluded...),
		Hardware:    c.Hardware,
		Bottlenecks: plan.Bottlenecks(c.throughputs),
		Ignored:     append(append([]string{}, f.Missing...), plan.IgnoredKeys(pl.model.profile, c.measuredProfile)...),
	}

	certainty.Reasons = append(certainty.Reasons, disagreements...)
	addRunCaveats(&certainty, c.throughputs)

	// Even a large spread of the database time is harmless if a handler spends nearly all its time on its work.
	spreadSeconds := c.Spread * c.Database.Mean().Seconds()
	spreadAffectsHandlers := spreadSeconds > plan.MinMargin*meanWorkTime(pl.model.profile)
	if c.Spread > maxMargin && spreadAffectsHandlers {
		certainty.AddCaveat("database time differs by %s between the runs: some ran near saturation or on a busy machine", format.Percent(c.Spread))
	}

	requested := float64(pl.req.Size)
	measured := float64(c.Size)
	if requested > 0 && max(requested, measured) > sizeTolerance*min(requested, measured) {
		certainty.AddCaveat("the runs used bodies of %d bytes: the requested %d bytes affect only the disk estimate, not the speed of handlers and servers",
			c.Size, pl.req.Size)
	}

	for _, objective := range f.borderlineObjectives(pl.req.SLOs) {
		certainty.AddCaveat("%s holds in some simulated runs and not in others", objective)
	}

	certainty.SetLevel()
	pl.plan.Certainty = certainty
}

// addRunCaveats adds the caveats that follow from the calibration runs.
func addRunCaveats(c *plan.Certainty, runs []plan.Throughput) {
	if len(runs) == 1 {
		c.AddCaveat("there is only one run, so the variation between runs is unknown")
	}

	anyRun := func(matches func(*result.Bottleneck) bool) bool {
		return slices.ContainsFunc(runs, func(t plan.Throughput) bool { return matches(t.Result.Bottleneck) })
	}

	if anyRun(func(b *result.Bottleneck) bool { return b == nil }) {
		c.AddCaveat("the results have no stages, so it is unknown whether a client or a server limited them")
	}
	if anyRun(func(b *result.Bottleneck) bool { return b != nil && b.Name == result.BottleneckUnclear }) {
		c.AddCaveat("the bottleneck of a run is unclear, so the model may miss it")
	}
	c.NoteMachine(runs)

	if slices.ContainsFunc(runs, func(t plan.Throughput) bool {
		b := t.Result.Bottleneck
		return b.Identified() && b.Name == result.BottleneckRowLock && !t.Profile.Workers.Service.InTransaction
	}) {
		c.AddCaveat("a run waited for row locks, which are not modelled: more handlers may not help")
	}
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
	slow, err := simulator{}.repeat(slowerWork(p, workDrift), c.withDrift(p), events, minRuns)
	if err != nil {
		return err
	}

	commonReason := "" // a reason to doubt every metric, if there is one
	switch applied := f.Result.Rates.Applied; {
	case len(f.Missing) > 0:
		commonReason = "the model ignores " + strings.Join(f.Missing, ", ")
	case applied != nil && c.MaxRate > 0 && c.isUntestedRate(*applied):
		commonReason = "no run reached more than " + format.Rate(c.MaxRate)
	case p.Load.Rate > c.maxPublishRate(p) && f.Result.OldestAge.Unsettled.Max > p.Load.ShedAfter.Seconds():
		commonReason = "a run sheds the messages that wait for the confirm window beyond load.shed_after"
	}

	f.uncertain = map[string]string{}
	for _, m := range f.Measures() {
		from, to := m.Range() // equal unless the simulated runs vary by more than 15 %
		whenSlow := plan.NumberAt(slow.Result, m.Path)
		switch {
		case commonReason != "":
			f.uncertain[m.Path] = commonReason
		case from != to:
			f.uncertain[m.Path] = "it varies from run to run"
		case whenSlow == nil || math.Abs(*whenSlow-m.Value) > plan.PredictionTolerance*m.Value:
			f.uncertain[m.Path] = "it is sensitive to small changes in the speed of handlers or servers"
		}
	}

	return nil
}

// borderlineObjectives returns the objectives that hold in only some of the simulated runs.
func (f *Forecast) borderlineObjectives(slos []profile.Threshold) (objectives []string) {
	if f.Min == nil { // only one run was simulated
		return nil
	}

	low := evaluatePredicted(slos, f.Min)
	high := evaluatePredicted(slos, f.Max)
	for i := range slos {
		if low[i].OK != high[i].OK {
			objectives = append(objectives, low[i].Expression)
		}
	}
	return objectives
}
