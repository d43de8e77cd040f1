package builtin

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
)

// fillPlan fills in the predictions for the chosen settings.
func (pl *planner) fillPlan() error {
	pl.req.ReportStep("the limits of the chosen settings")
	answer := pl.plan
	answer.Objectives = pl.judgeObjectives(pl.forecast)
	if !answer.Met && len(answer.OtherMisses()) == 0 {
		answer.Misses = append(answer.Misses, pl.whyMissed())
	}
	formulas, err := pl.formulaFigures()
	if err != nil {
		return err
	}
	answer.Simulated, answer.Least, answer.Greatest = pl.figureRange(pl.forecast)
	answer.Formulas = formulas
	doubts := addDisagreements(answer)
	if pl.planned.NeedsDatabase() {
		answer.Connections = new(pl.databaseConnections())
	}
	slow := pl.pessimisticCase()
	worse, err := slow.simulate(plan.SearchEvents, minRuns) // a few runs suffice for the median
	if err != nil {
		return err
	}
	answer.Pessimistic = slow.simulatedFigures(worse)
	pl.addCertainty(pl.forecast, doubts)
	pl.addAlarms()
	return errors.Join(pl.addScenario(), pl.addLimits(), pl.addVariants(), pl.addDay(), pl.addDrainTable())
}

// diskBytes returns the bytes that a backlog occupies on one node, summed over all stacks (broker and
// database pairs).
func (pl *planner) diskBytes(backlog float64) *float64 {
	return result.Number(backlog*float64(pl.req.Size+plan.MessageOverheadBytes) + float64(pl.plan.Asked.Stacks)*plan.BrokerLogBytes)
}

// figureRange returns the median figures, and their range if several runs were simulated.
func (pl *planner) figureRange(f *Forecast) (median, least, greatest plan.Figures) {
	figuresOf := func(r *result.Result) plan.Figures {
		if r == nil {
			return plan.Figures{}
		}
		other := *f
		other.Result = r
		return pl.simulatedFigures(&other)
	}
	return figuresOf(f.Result), figuresOf(f.Min), figuresOf(f.Max)
}

// parkedByOutage returns the parked messages of all queues, less those that the load would park anyway.
func (pl *planner) parkedByOutage(f *Forecast) float64 {
	if pl.req.Outage == 0 {
		return 0
	}
	fail := &pl.planned.Workers.Fail
	messages := &f.Result.Messages
	parked := messages.Parked
	if fail.Permanent+fail.Unknown > 0 {
		parked = plan.Exhausted(f.Result)
	}
	byChance := float64(messages.Offered-parked) * math.Pow(fail.Transient, float64(pl.planned.Retry.Attempts))
	return max(0, math.Round(pl.totalQueues()*(float64(parked)-byChance)))
}

// outageDrain returns the seconds that the workers take to recover from the outage, or nil. In varying traffic,
// the time before it is no baseline, so they have recovered once its messages are finished and none is ready.
func (pl *planner) outageDrain(f *Forecast) *float64 {
	if !varies(&pl.req) {
		return f.Result.RetryStorm.RecoverySeconds
	}
	end := f.outageEnd()
	for _, step := range f.Outcome.Steps {
		if step.At-step.Age > end && step.Ready == 0 {
			return result.Seconds(step.At - end)
		}
	}
	return nil
}

// simulatedFigures extracts the plan's predictions from the forecast of one queue, and scales
// counts and rates to all queues.
func (pl *planner) simulatedFigures(f *Forecast) plan.Figures {
	r := f.Result
	queues := pl.totalQueues()
	if pl.req.Backlog > 0 {
		return pl.backlogFigures(pl.drainTime(f))
	}
	figures := plan.Figures{
		Utilisation:         result.Number(pl.utilisationAt(pl.highestRate() / queues)),
		OldestAgeMaxSeconds: &r.OldestAge.Unsettled.Max,
		Parked:              result.Number(float64(r.Messages.Parked) * queues),
	}
	if pl.planned.Workers.Fail.Transient > 0 {
		figures.ParkedPerDay = result.Number(queues * pl.parkedPerDay())
	}
	if r.Latency.Sojourn != nil && !varies(&pl.req) {
		figures.SojournP99Seconds = &r.Latency.Sojourn.P99
	}
	if pl.req.Outage == 0 {
		return figures
	}
	figures.Parked = result.Number(pl.parkedByOutage(f))
	figures.DrainSeconds = pl.outageDrain(f)
	end := levelsAt(f.Outcome, f.outageEnd())
	backlog := float64(end.Ready+end.Unacked+end.Waiting) * queues
	figures.BacklogMessages = &backlog
	figures.DiskBytes = pl.diskBytes(backlog)
	if peak := r.RetryStorm.PeakReturnsPerSecond; peak != nil {
		figures.PeakReturnsPerSecond = result.Number(*peak * queues)
	}
	return figures
}

// formulaFigures returns the figures predicted by queueing theory, without simulation.
func (pl *planner) formulaFigures() (plan.Figures, error) {
	if pl.req.Backlog > 0 {
		return pl.backlogFigures(result.Number(pl.fluidDrain(float64(pl.req.Backlog) / pl.totalQueues()))), nil
	}
	if !pl.formulasApply() {
		return plan.Figures{}, nil
	}
	rate := pl.planned.Load.Rate
	outage := pl.req.Outage.Seconds()
	times, err := pl.handlerTimes()
	if err != nil {
		return plan.Figures{}, err
	}
	station := queueing.Station{
		Arrivals:         pl.attemptRate(rate),
		Service:          pl.handlerSeconds(),
		Handlers:         pl.planned.Workers.Count * pl.planned.Workers.Concurrency,
		ServiceVariation: times.Variation(),
	}
	if pl.planned.Load.Arrivals == "poisson" {
		station.ArrivalVariation = 1
	}
	figures := plan.Figures{Utilisation: result.Number(pl.utilisationAt(rate))}
	if outage == 0 {
		figures.OldestAgeMaxSeconds = result.Number(station.WaitQuantile(0.999) + slices.Max(times).Seconds() + longestRetryWait(pl.planned).Seconds())
		return figures, nil
	}
	backlog := rate * outage
	drain := queueing.DrainTime(backlog, pl.attemptCapacity(), pl.attemptRate(rate))
	// Messages return from the retry tiers in any order, as do those that a breaker used as probes.
	// The oldest message may therefore be last in the outage's backlog, but new arrivals queue
	// behind it.
	oldest := pl.req.Outage + seconds(backlog/pl.attemptCapacity())
	if !pl.planned.Workers.Breaker.Enabled {
		pattern := retryPatternOf(pl.planned, pl.req.Outage)
		oldest = max(pattern.oldest, oldest)
		drain = max(drain, pattern.lastReturn.Seconds())
		figures.PeakReturnsPerSecond = result.Number(pl.totalQueues() * min(pl.maxFailureRate(), rate*float64(pattern.retries)))
	}
	oldest = max(oldest, longestRetryWait(pl.planned))
	figures.OldestAgeMaxSeconds = result.Seconds(oldest)
	figures.DrainSeconds = result.Number(drain)
	figures.BacklogMessages = result.Number(backlog * pl.totalQueues())
	figures.DiskBytes = pl.diskBytes(backlog * pl.totalQueues())
	return figures, nil
}

// formulasApply reports whether the rate is constant, and an outage delays every message, without holding
// its handler or parking it.
func (pl *planner) formulasApply() bool {
	if varies(&pl.req) || pl.req.Outage == 0 {
		return !varies(&pl.req)
	}
	return pl.outageFailsEveryCall() && !holdsCalls(&pl.req) && pl.parkedByOutage(pl.forecast) == 0
}

// handlerTimes returns the distribution of service times: handler work plus database time.
func (pl *planner) handlerTimes() (sim.Times, error) {
	times, err := workSamples(pl.planned, sim.TimesLevels)
	if times == nil {
		return pl.calibration.Database, err
	}
	for i := range times {
		times[i] += pl.calibration.Database[i*len(pl.calibration.Database)/len(times)]
	}
	return times, nil
}

// maxFailureRate returns the maximum failed attempts per second of one queue in the outage.
func (pl *planner) maxFailureRate() float64 {
	return float64(pl.handlerCount()) / (pl.callSecondsInOutage() + max(plan.MinCallTime, pl.calibration.Confirm).Seconds())
}

// maxDeadLetterRate returns the maximum messages per second that one retry tier can dead-letter.
func (pl *planner) maxDeadLetterRate() float64 {
	if pl.planned.Topology.DeadLetterStrategy != "at-least-once" {
		return math.Inf(1)
	}
	queues := max(1, pl.planned.Topology.Shards) * len(pl.planned.Topology.Delays(0))
	return queueing.DeadLetterCeiling(queues, pl.calibration.brokerLatency().Seconds())
}

// disagreementFactor is the factor above which simulation and formulas are reported to disagree. It
// exceeds the expected error of either.
const disagreementFactor = 1.3

// addDisagreements lists the figures for which the formulas disagree with the whole simulated
// range. It returns those in which the formulas are the worse, since the plan rests on the simulation.
func addDisagreements(p *plan.Plan) (doubts []string) {
	for _, row := range []struct {
		what  string
		value func(*plan.Figures) *float64
		show  func(float64) string
	}{
		{"oldest age", func(f *plan.Figures) *float64 { return f.OldestAgeMaxSeconds }, result.DurationText},
		{"backlog", func(f *plan.Figures) *float64 { return f.BacklogMessages }, format.Count[float64]},
		{"peak retry rate", func(f *plan.Figures) *float64 { return f.PeakReturnsPerSecond }, format.Count[float64]},
		{"drain time", func(f *plan.Figures) *float64 { return f.DrainSeconds }, result.DurationText},
	} {
		simulated := row.value(&p.Simulated)
		formula := row.value(&p.Formulas)
		if simulated == nil || formula == nil {
			continue
		}
		from, to := plan.ReportedRange(*simulated, row.value(&p.Least), row.value(&p.Greatest))
		text := fmt.Sprintf("%s is %s in the simulation and %s by queueing formulas", row.what, plan.RangeText(from, to, row.show), row.show(*formula))
		isWorse := *formula > disagreementFactor*to
		if isWorse || from > disagreementFactor**formula {
			p.Differences = append(p.Differences, text)
		}
		if isWorse && *formula-to > 1 { // less than a second or a message is no reason for doubt
			doubts = append(doubts, text)
		}
	}
	return doubts
}
