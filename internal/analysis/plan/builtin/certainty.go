package builtin

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says how sure a plan is.

// addCertainty collects the plan's caveats and sets its confidence. disagreements are the caveats
// that the formulas raise.
func (pl *planner) addCertainty(disagreements []string) {
	c := pl.planned.Calibration
	certainty := plan.Certainty{
		Margin:      c.SafetyMargin(),
		Reasons:     append([]string{}, pl.plan.Certainty.Reasons...),
		Calibration: c.Used,
		Excluded:    append([]string{}, c.Excluded...),
		Hardware:    c.Hardware,
		Bottlenecks: plan.Bottlenecks(c.Throughputs),
		Ignored:     append([]string{}, workermodel.Ignored(pl.planned, pl.forecast)...),
	}

	certainty.Reasons = append(certainty.Reasons, disagreements...)
	addRunCaveats(&certainty, c.Throughputs)

	// Even a large spread of the database time is harmless if a handler spends nearly all its time on its work.
	spreadSeconds := c.Spread * c.Database.Mean().Seconds()
	spreadAffectsHandlers := spreadSeconds > model.MinMargin*workermodel.MeanWorkTime(pl.planned.Profile)
	if c.Spread > workermodel.MaxMargin && spreadAffectsHandlers {
		certainty.AddCaveat("database time differs by %s between the runs: some ran near saturation or on a busy machine", format.Percent(c.Spread))
	}

	requested := float64(pl.req.Size)
	measured := float64(c.Size)
	if requested > 0 && max(requested, measured) > sizeTolerance*min(requested, measured) {
		certainty.AddCaveat("the runs used bodies of %d bytes: the requested %d bytes affect only the disk estimate, not the speed of handlers and servers",
			c.Size, pl.req.Size)
	}

	for _, objective := range pl.forecast.BorderlineObjectives(pl.req.SLOs) {
		certainty.AddCaveat("%s holds in some simulated runs and not in others", profile.WithShortNames(objective))
	}

	certainty.SetLevel()
	pl.plan.Certainty = certainty
}

// sizeTolerance is the factor by which the body size may differ from the measured one without a
// caveat.
const sizeTolerance = 1.5

// addRunCaveats adds the caveats that follow from the calibration runs.
func addRunCaveats(c *plan.Certainty, runs []model.Throughput) {
	if len(runs) == 1 {
		c.AddCaveat("there is only one run, so the variation between runs is unknown")
	}

	anyRun := func(matches func(*result.Bottleneck) bool) bool {
		return slices.ContainsFunc(runs, func(t model.Throughput) bool { return matches(t.Result.Bottleneck) })
	}

	if anyRun(func(b *result.Bottleneck) bool { return b == nil }) {
		c.AddCaveat("the results have no stages, so it is unknown whether a client or a server limited them")
	}
	if anyRun(func(b *result.Bottleneck) bool { return b != nil && b.Name == result.BottleneckUnclear }) {
		c.AddCaveat("the bottleneck of a run is unclear, so the model may miss it")
	}
	c.NoteMachine(runs)
	if slices.ContainsFunc(runs, func(t model.Throughput) bool { return t.Result.HasFinding(result.CodeStandIn) }) {
		c.AddCaveat("the runs were on an emulator, whose latencies are not those of the real service")
	}

	if slices.ContainsFunc(runs, func(t model.Throughput) bool {
		b := t.Result.Bottleneck
		return b.Identified() && b.Name == result.BottleneckRowLock && !t.Profile.Workers.Service.InTransaction
	}) {
		c.AddCaveat("a run waited for row locks, which are not modelled: more handlers may not help")
	}
}

// disagreementFactor is the factor above which simulation and formulas are reported to disagree. It
// exceeds the expected error of either.
const disagreementFactor = 1.3

// addDisagreements adds to p.Differences each figure whose formula is far outside the simulated range. The plan rests
// on the simulation, so only a formula that predicts something worse is a risk. Those are returned as caveats.
func addDisagreements(p *plan.Plan) (caveats []string) {
	for _, row := range []struct {
		what  string
		value func(*model.Figures) *float64
		show  func(float64) string
	}{
		{"oldest age", func(f *model.Figures) *float64 { return f.OldestAgeMaxSeconds }, result.DurationText},
		{"backlog", func(f *model.Figures) *float64 { return f.BacklogMessages }, format.Count[float64]},
		{"peak retry rate", func(f *model.Figures) *float64 { return f.PeakReturnsPerSecond }, format.Count[float64]},
		{"drain time", func(f *model.Figures) *float64 { return f.DrainSeconds }, result.DurationText},
	} {
		simulated := row.value(&p.Simulated)
		formula := row.value(&p.Formulas)
		if simulated == nil || formula == nil {
			continue
		}

		from, to := model.ReportedRange(*simulated, row.value(&p.Least), row.value(&p.Greatest))
		text := fmt.Sprintf("%s is %s in the simulation and %s by queueing formulas", row.what, model.RangeText(from, to, row.show), row.show(*formula))
		isWorse := *formula > disagreementFactor*to
		isBetter := *formula*disagreementFactor < from
		if isWorse || isBetter {
			p.Differences = append(p.Differences, text)
		}
		if isWorse && *formula-to > 1 { // less than a second or a message is not worth a caveat
			caveats = append(caveats, text)
		}
	}

	return caveats
}
