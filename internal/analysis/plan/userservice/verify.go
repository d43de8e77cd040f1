package userservice

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// This file prepares the run that verifies an answer, and predicts it. plan.Check judges it.

// Limits of a shortened run, in seconds.
const (
	outageCheckLength = 45.0  // of an outage at a constant rate, with its drain
	minFleetCheck     = 60.0  // shortest replay of varying traffic
	maxFleetCheck     = 150.0 // longest replay of varying traffic
	minCheckOutage    = 15.0  // a shorter outage cannot be measured
)

// ExceedsRun reports whether the plan has more instances than a run can start.
func (a *Answer) ExceedsRun() bool { return a.plannedCount > MaxRunInstances() }

// WhyNotRun says why no run can verify the plan, or returns "".
func (a *Answer) WhyNotRun() string {
	const needs = "the %s would not reach the service without {{%s}} in service.env or service.files"
	chosen := a.chosenPrediction.Episode.Retries
	current := a.model.Retries.Current

	// This has only the settings that reach the service through a placeholder.
	passed := servicemodel.PassedRetries(a.model.Profile)
	changesAttempts := current.Attempts > 0 && chosen.Attempts != current.Attempts // 0 is an unknown limit
	switch {
	case !a.Verifiable():
		return a.Plan.WhyNotRun()
	case a.IsMissed():
		return "the runs have shown that it is missed"
	case a.IsForFleet() && a.model.HasNewRetries:
		return "the run of a fleet keeps the current retries"
	case a.IsForFleet(): // its run is scaled down, and keeps the retry settings
		return ""
	case a.ExceedsRun():
		return fmt.Sprintf("a run starts at most %d instances", MaxRunInstances())
	case len(a.Retries) == 0: // the plan changes only the count
		return ""
	case passed.Delays == nil && !slices.Equal(chosen.Delays, current.Delays):
		return fmt.Sprintf(needs, "delays", profile.PlaceholderDelays)
	case passed.Attempts == 0 && changesAttempts:
		return fmt.Sprintf(needs, "attempts", profile.PlaceholderAttempts)
	default:
		return ""
	}
}

// NewCheck prepares the run that verifies the answer. length is how long its load lasts, or 0 for a
// default. For an outage at a constant rate, length counts from the end of the outage.
func (a *Answer) NewCheck(length time.Duration) (*plan.Check, error) {
	if why := a.WhyNotRun(); why != "" {
		return nil, fmt.Errorf("%w: %s", model.ErrRequest, why)
	}

	check := &plan.Check{Plan: a.Plan, Request: a.req, TimeScale: 1, StaysUndecided: a.lastingDoubt}
	v := verifier{model: a.model, req: &a.req.Scenario, chosen: &a.chosenPrediction}
	var sets []string
	switch {
	case a.IsForFleet():
		sets = v.scaleDownFleet(check, length)
	case len(a.Retries) > 0:
		sets = v.shortenOutage(check, length)
	default:
		load := check.SteadyLoad(a.model.Profile, length, plan.CheckDuration)
		if load.Backlog == 0 && a.plannedCount > 0 {
			load.Warmup = warmupOf(a.model, a.plannedCount, a.req.Rate)
		}
		sets = append([]string{fmt.Sprint(model.InstancesKey, "=", a.plannedCount)}, a.req.WithoutUserKeys(load.Sets())...)

		check.Compare = func(r *result.Result) (string, []plan.Comparison, error) {
			// A percentile is proven only if its whole confidence interval meets the objective. Without that proof
			// from this run or an earlier load test, the plan stays undecided even if the figures agree.
			sampled := sampleAll(a.model, &a.req.Scenario, model.Run{Result: r, Profile: check.Profile})
			wasProvenEarlier := model.AllMet(a.Objectives)
			if !sampled.Holds && !wasProvenEarlier {
				check.StaysUndecided = cmp.Or(check.StaysUndecided, "in the verification run, "+tooCloseText(sampled.Needs))
			}
			return check.DescribeLoad(), steadyRows(check, r), nil
		}
	}

	if err := check.Prepare(a.model.Profile, sets); err != nil {
		return nil, err
	}
	return check, nil
}

// steadyRows returns the figures to compare for a constant rate. Only the first has a prediction:
// the drain time of a backlog, or else a goodput equal to the offered rate.
func steadyRows(check *plan.Check, r *result.Result) []plan.Comparison {
	rows := check.MeasuredRows(r)
	if check.Request.Backlog > 0 {
		rows[0].Predicted = result.Number(check.BacklogShare * *check.Plan.Simulated.DrainSeconds)
		return rows
	}
	rows[0].Predicted = r.Rates.Offered
	rows[0].Measured = r.Handled()
	return rows
}

// verifier scales the chosen episode down to a run, and compares that run with its prediction.
type verifier struct {
	model  *servicemodel.Model
	req    *model.Scenario
	chosen *servicemodel.Prediction
}

// shortenOutage returns the settings of a run with the full rate and fleet, in which the outage and
// the delays are shortened alike. after is how long the load goes on after the outage, or 0 for the predicted drain.
func (v *verifier) shortenOutage(check *plan.Check, after time.Duration) []string {
	m := v.model
	episode := v.chosen.Episode
	drain := model.LoadAfterFactor * episode.Outage.For // stands in for a drain that did not end in the simulation
	if v.chosen.DrainSeconds != nil {
		drain = *v.chosen.DrainSeconds
	}

	wantedScale := outageCheckLength / (episode.Outage.For + drain)
	lowestScale := max(minCheckOutage/episode.Outage.For, minTimeScale(m, episode.Retries))
	scale := min(1, model.RoundedUp(max(wantedScale, lowestScale)))
	if v.req.SetByUser("topology.time_scale") {
		scale = m.Profile.Topology.TimeScale
	}

	outage := model.Seconds(scale * episode.Outage.For)
	load := plan.Load{
		Rate:         v.req.Rate,
		Arrivals:     episode.Arrivals,
		Warmup:       plan.CheckWarmup,
		Fault:        outageFault(v.req, plan.CheckWarmup, outage),
		Duration:     (plan.CheckWarmup + outage + cmp.Or(after, model.Seconds(scale*drain)+plan.CheckWarmup)).Round(time.Second),
		DrainTimeout: max(m.Profile.Drain.Timeout, model.Seconds(scale*episode.Retries.LongestSurvivedOutage().Seconds())+plan.CheckDuration).Round(time.Second),
	}

	check.TimeScale = scale
	check.Compare = func(r *result.Result) (string, []plan.Comparison, error) {
		return v.compareOutage(model.Run{Result: r, Profile: check.Profile}, scale)
	}
	return runSets(episode.Instances, load, append([]string{timeScaleSet(scale)}, retrySets(episode.Retries, m.Profile)...)...)
}

// minTimeScale returns the lowest time scale at which the shortest delay is still much longer than
// an attempt, and than the broker's lag in returning a retry.
func minTimeScale(m *servicemodel.Model, r model.Retries) float64 {
	const minDelay = 10 * servicemodel.ReturnTime
	if len(r.Delays) == 0 {
		return 0
	}
	return max(minDelay, plan.MinDelayAttempts*m.Attempts.SuccessTime).Seconds() / slices.Min(r.Delays).Seconds()
}

// compareOutage compares the shortened run with a prediction made for that very run. The plan's own
// prediction would not fit: a shorter outage has fewer messages, and so fewer that fail again by
// chance.
func (v *verifier) compareOutage(run model.Run, scale float64) (description string, rows []plan.Comparison, err error) {
	r := run.Result
	if ranAt, _ := r.TimeScale(); servicemodel.OutageOf(run) == "" || ranAt != scale {
		return "", nil, errors.New("the verification run could not shorten the service's delays; add --set topology.time_scale=1")
	}

	episode := v.model.EpisodeOfRun(run, v.chosen.Episode.Retries)
	description = fmt.Sprintf("%s with an outage of %s", format.Rate(episode.Peak), result.DurationText(episode.Outage.For/scale))
	if scale < 1 {
		description += fmt.Sprintf(", shortened to %s; in production time", result.DurationText(episode.Outage.For))
	}

	rows = []plan.Comparison{
		{Name: "oldest message", Path: model.OldestPath, Measured: model.NumberAt(r, model.OldestPath)},
		{Name: "storm peak", Path: model.StormPath, Measured: model.NumberAt(r, model.StormPath)},
		{Name: "parked", Path: model.ParkedPath, Measured: result.Number(float64(model.ParkedValid(r)))},
	}
	return description, rows, predictRows(v.model, episode, rows)
}

// predictRows fills in the predictions for a run's episode, and flags those with a wide range.
func predictRows(m *servicemodel.Model, s servicemodel.Episode, rows []plan.Comparison) error {
	predicted, err := servicemodel.PredictRange(m, s)
	unsure := fmt.Sprintf("a change of %s in the capacity moves it by more than %s",
		format.Percent(m.Curve.Noise), format.Percent(model.PredictionTolerance))
	if m.FollowsEachMessage(s) {
		unsure = "it varies from run to run"
	}

	for i := range rows {
		row := &rows[i]
		figure := func(p *servicemodel.Prediction) *float64 {
			return map[string]*float64{
				model.OldestPath: p.OldestAgeMaxSeconds, model.StormPath: p.PeakReturnsPerSecond, model.ParkedPath: p.Parked, model.DrainPath: p.DrainSeconds,
			}[row.Path]
		}

		row.Predicted = figure(&predicted.Median)
		row.Greatest = figure(&predicted.Greatest)
		if from, to := model.ReportedRange(result.OrZero(row.Predicted), figure(&predicted.Least), figure(&predicted.Greatest)); from != to {
			row.Unsure = unsure
		}
	}

	return err
}

// scaleDownFleet returns the settings of a run that replays the part of the episode around its
// oldest message. The run has fewer instances and less time, but the same utilization.
func (v *verifier) scaleDownFleet(check *plan.Check, length time.Duration) []string {
	m := v.model
	full := v.chosen.Episode
	n := min(full.Instances, verificationCount(m))
	from, to := backlogSpan(v.chosen)
	scale := replayScale(length, to-from, full.Outage.For)
	load := plan.Load{
		Rate:         m.Curve.CapacityOf(n) / full.Capacity * full.Peak,
		Arrivals:     arrival.Constant,
		Warmup:       plan.CheckWarmup,
		Duration:     model.Seconds(scale * (to - from)).Round(time.Millisecond),
		DrainTimeout: max(m.Profile.Drain.Timeout, plan.CheckDuration),
	}

	load.Levels = full.Traffic.Levels(from, to, full.Peak)
	if full.Outage.For > 0 {
		load.Fault = outageFault(v.req, model.Seconds(scale*(full.Outage.From-from)), model.Seconds(scale*full.Outage.For))
	}

	sets := runSets(n, load, "expect.queued=any")
	if m.Outage.Behaviour == servicemodel.ReturnsAfterDelays && len(full.Retries.Delays) > 0 {
		sets = append(sets, timeScaleSet(min(1, model.RoundedUp(max(scale, minTimeScale(m, full.Retries))))))
	}
	check.OnlyRefutes = true // a smaller fleet cannot prove that the full one works

	check.Compare = func(r *result.Result) (string, []plan.Comparison, error) {
		return compareFleet(m, model.Run{Result: r, Profile: check.Profile}, load)
	}
	return append(sets, retrySets(m.Retries.Current, m.Profile)...)
}

// replayScale returns the factor that shortens a span of traffic to length. With a length of 0, the replay is as short
// as minCheckOutage allows, within minFleetCheck and maxFleetCheck.
func replayScale(length time.Duration, spanSeconds, outageSeconds float64) float64 {
	if length != 0 {
		return length.Seconds() / spanSeconds
	}
	var forOutage float64
	if outageSeconds > 0 {
		forOutage = min(maxFleetCheck/spanSeconds, minCheckOutage/outageSeconds)
	}
	return min(1, max(forOutage, minFleetCheck/spanSeconds))
}

// verificationCount returns the instances of a scaled-down run: the largest measured count that leaves
// this machine CPUs to spare, or else the smallest. Two instances are taken to fit on any machine.
func verificationCount(m *servicemodel.Model) int {
	count := m.Curve.Rows[0].Count
	for _, row := range m.Curve.Rows {
		if row.Count <= max(2, maxCountOnThisMachine(m)) {
			count = row.Count
		}
	}
	return count
}

// backlogSpan returns the period, in seconds, of the backlog that holds a prediction's oldest
// message. The period begins a little before that backlog and ends some time after it. Without a backlog, it is the
// whole episode. The simulation moves messages in bundles, so a single waiting bundle is no backlog.
func backlogSpan(p *servicemodel.Prediction) (from, to float64) {
	episode := p.Episode
	hasBacklog := func(i int) bool { return p.BacklogAt(p.Samples[i]) > p.BundleSize }
	oldest := sim.OldestAge(p.Samples)
	first := slices.IndexFunc(p.Samples, func(sample sim.Step) bool { return sample.Age == oldest })
	if !hasBacklog(first) {
		return 0, episode.Until
	}

	last := first
	for first > 0 && hasBacklog(first) {
		first--
	}

	for last < len(p.Samples)-1 && hasBacklog(last) {
		last++
	}

	from = p.Samples[first].At.Seconds()
	to = p.Samples[last].At.Seconds()
	if episode.Outage.For > 0 {
		from = min(from, episode.Outage.From)
		to = max(to, episode.Outage.End())
	}

	const shareBefore, shareAfter = 0.03, 0.25
	return max(0, from-shareBefore*(to-from)), min(episode.Traffic.End(), to+shareAfter*(to-from))
}

// drainedShare ends the drain of a scaled-down run, and that of its prediction, once the oldest age
// is down to a twentieth of its peak.
const drainedShare = 0.05

// compareFleet compares the oldest age and the drain time of a scaled-down run with their prediction.
func compareFleet(m *servicemodel.Model, run model.Run, load plan.Load) (description string, rows []plan.Comparison, err error) {
	r := run.Result
	var traffic model.Traffic
	for _, level := range load.Levels {
		traffic.Add(level*load.Rate, load.Duration.Seconds()/float64(len(load.Levels)))
	}

	episode := m.NewEpisode(run.Profile.Service.Count, traffic, load.Arrivals)
	episode.DrainedShare = drainedShare
	if scale, _ := r.TimeScale(); m.Outage.Behaviour == servicemodel.ReturnsAfterDelays {
		episode.Retries = episode.Retries.ScaledBy(scale)
	}

	oldest := model.NumberAt(r, model.OldestPath)
	rows = []plan.Comparison{{Name: "oldest age", Path: model.OldestPath, Measured: oldest}}
	if len(r.Faults) == 1 {
		episode.Outage = servicemodel.Outage{From: run.Profile.Faults[0].From.Seconds(), For: r.Faults[0].EndSeconds - r.Faults[0].StartSeconds}
		// Even without a backlog, a message gets as old as its handling takes.
		drainedAge := drainedShare*result.OrZero(oldest) + cmp.Or(m.Attempts.SuccessTime.Seconds(), m.Attempts.Latency)
		rows = append(rows, plan.Comparison{
			Name:     "drain time",
			Path:     model.DrainPath,
			Measured: measuredDrain(r, drainedAge),
		})
	}

	description = fmt.Sprintf("the scenario scaled down to %s, %s and %s",
		model.InstancesText(episode.Instances), format.Rate(load.Rate), result.DurationText(load.Duration.Seconds()))
	return description, rows, predictRows(m, episode, rows)
}

// measuredDrain returns the seconds from the end of a run's fault until no message was older than
// maxAge, or nil.
func measuredDrain(r *result.Result, maxAge float64) *float64 {
	series, err := result.ReadSeries(r.Dir)
	if err != nil {
		return nil
	}

	end := r.Faults[0].EndSeconds
	times := series.Numbers[result.ElapsedColumn]
	ages := series.Numbers["oldest_unsettled_seconds"]
	for i := 1; i < len(ages); i++ {
		if times[i] > end && ages[i] <= maxAge {
			return result.Number(max(0, (times[i-1]+times[i])/2-end))
		}
	}
	return nil
}
