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
	answer := pl.plan
	answer.Objectives = pl.judgeObjectives(pl.forecast)
	formulas, err := pl.formulaFigures()
	if err != nil {
		return err
	}
	answer.Simulated = pl.simulatedFigures(pl.forecast)
	answer.Formulas = formulas
	if f := pl.forecast; f.Min != nil {
		answer.Least = pl.simulatedFigures(&Forecast{Result: f.Min, Outcome: f.Outcome})
		answer.Greatest = pl.simulatedFigures(&Forecast{Result: f.Max, Outcome: f.Outcome})
	}
	answer.Differences = formulaDisagreements(answer)
	if pl.planned.NeedsDatabase() {
		answer.Connections = new(pl.databaseConnections())
	}
	slow := pl.pessimisticCase()
	worse, err := simulateRuns(slow.planned, slow.calibration, plan.SearchEvents, minRuns) // a few runs suffice for the median
	if err != nil {
		return err
	}
	answer.Pessimistic = slow.simulatedFigures(worse)
	pl.addCertainty(pl.forecast)
	pl.addAlarms()
	return errors.Join(pl.addLimits(), pl.addVariants(), pl.addDay(), pl.addDrainTable())
}

// diskBytes returns the bytes that a backlog occupies on one node, summed over all stacks (broker and
// database pairs).
func (pl *planner) diskBytes(backlog float64) *float64 {
	return result.Number(backlog*float64(pl.req.Size+plan.MessageOverheadBytes) + float64(pl.plan.Asked.Stacks)*plan.BrokerLogBytes)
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
		Utilisation:         result.Number(pl.utilisationAt(pl.planned.Load.Rate)),
		OldestAgeMaxSeconds: &r.OldestAge.Unsettled.Max,
		Parked:              result.Number(float64(r.Messages.Parked) * queues),
		DrainSeconds:        r.RetryStorm.RecoverySeconds,
	}
	if pl.planned.Workers.Fail.Transient > 0 {
		figures.ParkedPerDay = result.Number(queues * pl.parkedPerDay())
	}
	if r.Latency.Sojourn != nil {
		figures.SojournP99Seconds = &r.Latency.Sojourn.P99
	}
	if pl.req.Outage == 0 {
		return figures
	}
	end := levelsAt(f.Outcome, pl.planned.Load.Warmup+plan.BeforeOutage+pl.req.Outage)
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

// maxFailureRate returns the maximum failed attempts per second of one queue while the database is
// down.
func (pl *planner) maxFailureRate() float64 {
	return float64(pl.handlerCount()) / (meanWorkTime(pl.planned) + max(plan.MinCallTime, pl.calibration.Confirm).Seconds())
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

// formulaDisagreements lists the figures for which the formulas disagree with the whole simulated
// range.
func formulaDisagreements(p *plan.Plan) []string {
	out := []string{}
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
		if *formula > disagreementFactor*to || from > disagreementFactor**formula {
			out = append(out, fmt.Sprintf("%s is %s in the simulation and %s by queueing formulas",
				row.what, plan.RangeText(from, to, row.show), row.show(*formula)))
		}
	}
	return out
}
