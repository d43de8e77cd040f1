package builtin

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// fillPlan fills in the predictions for the chosen settings.
func (pl *planner) fillPlan(bisections int) error {
	m := pl.model
	pl.req.ReportStep("the limits of the chosen settings")
	answer := pl.plan
	pl.writeQuestion()
	pl.writeSettings()
	if err := pl.writeVerdict(); err != nil {
		return err
	}
	pl.writeMissedThresholds()

	formulas, err := formulaFigures(m, pl.forecast)
	if err != nil {
		return err
	}
	answer.Simulated, answer.Least, answer.Greatest = m.figureRange(pl.forecast)
	answer.Formulas = formulas
	disagreements := addDisagreements(answer)
	if m.profile.NeedsDatabase() {
		answer.Connections = new(m.databaseConnections())
	}
	if answer.Pessimistic, err = pl.pessimisticFigures(); err != nil {
		return err
	}

	pl.addCertainty(pl.forecast, disagreements)
	pl.addAlarms()
	pl.noteOwnQueue()
	pl.addAlternative()
	pl.addVariants()
	return errors.Join(pl.addScenario(), pl.addLimits(bisections), pl.addDay(), pl.addDrainTable(), pl.addOffer(), pl.search.judge.err)
}

// writeMissedThresholds notes in the plan which of the profile's thresholds the forecast misses. It skips those that
// cannot be predicted for varying traffic, of which only the hardest part is simulated.
func (pl *planner) writeMissedThresholds() {
	var thresholds []profile.Threshold
	for _, t := range pl.req.Thresholds {
		trial := pl.req
		trial.SLOs = []profile.Threshold{t}
		if !trafficVaries(&trial) || trial.CheckTrafficObjectives() == nil {
			thresholds = append(thresholds, t)
		}
	}
	pl.plan.NoteMissedThresholds(evaluatePredicted(thresholds, withParkedOfADay(pl.model, pl.forecast.Result)))
}

// pessimisticFigures returns the figures with which the search has judged the chosen settings.
func (pl *planner) pessimisticFigures() (plan.Figures, error) {
	if v := pl.search.judge.judge(pl.chosen.candidate, withMargin); v.isSimulated {
		return v.figures, nil
	}

	slow := pl.model.pessimisticCase()
	f, err := simulateFor(slow, withMargin)
	if err != nil {
		return plan.Figures{}, err
	}
	return slow.simulatedFigures(f), nil
}

// diskBytes returns the disk space for one replica of a backlog: its messages, and each broker's write-ahead log. Those are
// known only for RabbitMQ.
func (m *model) diskBytes(backlog float64) *float64 {
	if m.profile.Broker != profile.BrokerRabbitMQ {
		return nil
	}
	return result.Number(backlog*float64(m.req.Size+plan.MessageOverheadBytes) + float64(m.stacks)*plan.BrokerLogBytes)
}

// figureRange returns the median figures, and their range if several runs were simulated.
func (m *model) figureRange(f *Forecast) (median, least, greatest plan.Figures) {
	figuresOf := func(r *result.Result) plan.Figures {
		if r == nil {
			return plan.Figures{}
		}
		other := *f
		other.Result = r
		return m.simulatedFigures(&other)
	}
	return figuresOf(f.Result), figuresOf(f.Min), figuresOf(f.Max)
}

// parkedByOutage returns the parked messages of all queues, less those that the load would park anyway.
func (m *model) parkedByOutage(f *Forecast) float64 {
	if m.req.Outage == 0 {
		return 0
	}

	fail := m.profile.WorstFail()
	messages := &f.Result.Messages
	parked := messages.Parked
	if fail.Permanent+fail.Unknown > 0 { // such errors park messages anyway, so count only those that ran out of retries
		parked = plan.Exhausted(f.Result)
	}

	chanceToFailEveryAttempt := meanOverClasses(m.profile, func(class *profile.Workers) float64 {
		return math.Pow(class.Fail.Transient, float64(m.profile.Retry.Attempts))
	})

	byChance := float64(messages.Offered-parked) * chanceToFailEveryAttempt
	return max(0, math.Round(m.totalQueues()*(float64(parked)-byChance)))
}

// outageDrain returns the seconds that the workers take to recover from the outage, or nil if they do not. Varying
// traffic has no steady baseline to return to. There, the workers have recovered once the work queue is empty and the
// oldest unfinished message is one that arrived after the outage.
func (m *model) outageDrain(f *Forecast) *float64 {
	if !trafficVaries(&m.req) {
		return f.Result.RetryStorm.RecoverySeconds
	}

	end := f.outageEnd()
	for _, step := range f.FirstRun.Steps {
		oldestArrival := step.At - step.Age
		if oldestArrival > end && step.Ready == 0 {
			return result.Seconds(step.At - end)
		}
	}
	return nil
}

// simulatedFigures extracts the plan's predictions from the forecast of one queue, and scales
// counts and rates to all queues.
func (m *model) simulatedFigures(f *Forecast) plan.Figures {
	figures := totalFigures(m, f)
	figures.Classes = classFigures(m, f.Result)
	if m.hasCampaign() { // a campaign takes all spare capacity, so the utilisation says nothing
		figures.Utilisation = nil
	}
	return figures
}

func totalFigures(m *model, f *Forecast) plan.Figures {
	r := f.Result
	queues := m.totalQueues()
	if m.req.Backlog > 0 {
		return m.backlogFigures(m.drainTime(f))
	}

	figures := plan.Figures{
		Utilisation:         result.Number(m.utilisationAt(m.highestRate() / queues)),
		OldestAgeMaxSeconds: &r.OldestAge.Unsettled.Max,
		Parked:              result.Number(float64(r.Messages.Parked) * queues),
	}

	if m.profile.WorstFail().Transient > 0 {
		figures.ParkedPerDay = result.Number(queues * parkedPerDay(m))
	}

	// Only the hardest part of varying traffic is simulated, so its percentiles would mislead.
	if r.Latency.Sojourn != nil && !trafficVaries(&m.req) {
		figures.SojournP99Seconds = &r.Latency.Sojourn.P99
	}

	if m.req.Outage == 0 {
		if trafficVaries(&m.req) {
			addPeakFigures(m, &figures, f)
		}
		return figures
	}

	figures.Parked = result.Number(m.parkedByOutage(f))
	if !m.hasCampaign() { // beside a campaign, the drain time is a figure of its class instead
		figures.DrainSeconds = m.outageDrain(f)
	}

	end := levelsAt(f.FirstRun, f.outageEnd())
	backlog := float64(end.Ready+end.Unacked+end.Waiting) * queues
	figures.BacklogMessages = &backlog
	figures.DiskBytes = m.diskBytes(backlog)

	if peak := r.RetryStorm.PeakReturnsPerSecond; peak != nil {
		figures.PeakReturnsPerSecond = result.Number(*peak * queues)
	}
	return figures
}

// addPeakFigures adds the largest backlog of varying traffic, and its drain time under the load that follows.
func addPeakFigures(m *model, figures *plan.Figures, f *Forecast) {
	steps := f.FirstRun.Steps
	steps = steps[:min(len(steps), int(f.loadEnd()/f.FirstRun.Step))]
	backlog := 0.0
	for _, step := range steps {
		backlog = max(backlog, m.totalQueues()*float64(step.Ready+step.Unacked+step.Waiting))
	}
	figures.BacklogMessages = &backlog
	figures.DiskBytes = m.diskBytes(backlog)
	figures.DrainSeconds = plan.DrainOfLongestQueue(steps)
}

// formulaFigures returns the figures predicted by queueing theory, if it applies to the forecast.
func formulaFigures(m *model, f *Forecast) (plan.Figures, error) {
	if m.req.Backlog > 0 {
		return m.backlogFigures(result.Number(m.fluidDrain(float64(m.req.Backlog) / m.totalQueues()))), nil
	}
	if !formulasApply(m, f) {
		return plan.Figures{}, nil
	}

	times, err := handlerTimes(m)
	if err != nil {
		return plan.Figures{}, err
	}
	if m.req.Outage > 0 {
		return outageFormulaFigures(m), nil
	}

	rate := m.profile.Load.Rate
	station := queueing.Station{
		Arrivals:         m.attemptRate(rate),
		Service:          m.handlerSeconds(),
		Handlers:         m.profile.TotalHandlers(),
		ServiceVariation: times.Variation(),
	}

	if m.profile.Load.Arrivals == "poisson" {
		station.ArrivalVariation = 1 // variance / mean^2 of the gaps between arrivals; 0 if they are evenly spaced
	}

	// The oldest message has three worst cases: a long wait in the queue, the slowest handler and the most retries.
	oldest := station.WaitQuantile(0.999) + slices.Max(times).Seconds() + longestRetryWait(m.profile).Seconds()
	return plan.Figures{Utilisation: result.Number(m.utilisationAt(rate)), OldestAgeMaxSeconds: result.Number(oldest)}, nil
}

// outageFormulaFigures returns the figures of an outage in which all arriving messages pile up, and after which the
// workers' spare capacity drains them.
func outageFormulaFigures(m *model) plan.Figures {
	rate := m.profile.Load.Rate
	figures := plan.Figures{Utilisation: result.Number(m.utilisationAt(rate))}
	backlog := rate * m.req.Outage.Seconds()
	drain := queueing.DrainTime(backlog, m.attemptCapacity(), m.attemptRate(rate))

	// Retries reorder the backlog, so the outage's first message may be handled last. New arrivals queue behind it, so it
	// waits for the outage, and then for the backlog at the workers' full capacity.
	oldest := m.req.Outage + seconds(backlog/m.attemptCapacity())
	if !m.profile.Workers.Breaker.Enabled {
		// Without a breaker, messages wait in the retry tiers, and a long delay may end after the queue has drained.
		pattern := retryPatternOf(m.profile, m.req.Outage)
		oldest = max(pattern.oldest, oldest)
		drain = max(drain, pattern.lastReturn.Seconds())
		// At the end of the outage, first retries return at the arrival rate, as do second retries, and so on. But they
		// cannot return faster than the handlers fail them.
		figures.PeakReturnsPerSecond = result.Number(m.totalQueues() * min(m.maxFailureRate(), rate*float64(pattern.retries)))
	}

	oldest = max(oldest, longestRetryWait(m.profile))
	figures.OldestAgeMaxSeconds = result.Seconds(oldest)
	figures.DrainSeconds = result.Number(drain)
	figures.BacklogMessages = result.Number(backlog * m.totalQueues())
	figures.DiskBytes = m.diskBytes(backlog * m.totalQueues())
	return figures
}

// formulasApply reports whether the formulas describe the request. They assume a constant rate of one kind of message,
// and handlers that take one at a time from one queue, without a quota, a lock or rounds.
// They also assume that an outage only delays messages: every call fails, none hangs, and no message is parked.
func formulasApply(m *model, f *Forecast) bool {
	workers := &m.profile.Workers
	hasOneQueue := !hasQueues(m.profile) && partitionsOf(m.profile) <= 1
	hasPlainWorkers := hasPlainCalls(workers) && !workers.Polls() && m.profile.JetStream.MaxAckPending == 0
	hasUniformLoad := !trafficVaries(&m.req) && len(m.profile.Load.Classes) == 0
	if !hasUniformLoad || !hasOneQueue || !hasPlainWorkers {
		return false
	}

	outageOnlyDelays := m.outageFailsEveryCall() && !holdsCalls(&m.req) && m.parkedByOutage(f) == 0
	return m.req.Outage == 0 || outageOnlyDelays
}

// maxFailureRate returns the maximum failed attempts per second of one queue in the outage. A failure occupies a
// handler for the call, and then until the broker has confirmed the message's copy in the retry tier.
func (m *model) maxFailureRate() float64 {
	return float64(m.profile.TotalHandlers()) * messagesPerCall(m.profile) / (m.callSecondsInOutage() + max(plan.MinCallTime, m.calibration.Confirm).Seconds())
}

// maxDeadLetterRate returns the maximum messages per second that one retry tier can dead-letter. Only at-least-once
// dead-lettering has a limit, since it waits for confirms.
func (m *model) maxDeadLetterRate() float64 {
	if m.profile.Broker != profile.BrokerRabbitMQ || m.profile.Topology.DeadLetterStrategy != "at-least-once" {
		return math.Inf(1)
	}
	queues := max(1, m.profile.Topology.Shards) * len(m.profile.Topology.Delays(0)) // one per shard and jittered delay
	return queueing.DeadLetterCeiling(queues, m.calibration.brokerLatency().Seconds())
}

// disagreementFactor is the factor above which simulation and formulas are reported to disagree. It
// exceeds the expected error of either.
const disagreementFactor = 1.3

// addDisagreements adds to p.Differences each figure whose formula is far outside the simulated range. The plan rests
// on the simulation, so only a formula that predicts something worse is a risk. Those are returned as caveats.
func addDisagreements(p *plan.Plan) (caveats []string) {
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
