package builtin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// findMisses returns the reasons why the settings are insufficient. Besides the explicit objectives,
// they must keep up with the load, recover from the outage, and park no message for lack of
// retries.
func (m *model) findMisses(f *Forecast) []string {
	misses := append(m.missesByFormula(), plan.MissedObjectives(m.judgeObjectives(f), "expected")...)
	overloaded := m.utilisationAt(m.profile.Load.Rate) >= 1
	if m.req.Backlog > 0 && !overloaded {
		misses = append(misses, plan.MissedDrain(m.drainTime(f), m.req.Within)...)
	}
	if m.req.Within > 0 && m.req.Outage > 0 {
		misses = append(misses, plan.MissedDrain(m.outageDrain(f), m.req.Within)...)
	}
	if m.req.WronglyParked(f.Result) > 0 {
		misses = append(misses, m.parkedText(f))
	} else if perDay := m.innocentParkedPerDay(f); perDay >= 1 {
		misses = append(misses, fmt.Sprintf("about %s valid messages a day are parked after their last retry: %s", format.Count(perDay), poisonCause))
	}
	end := levelsAt(f.FirstRun, f.loadEnd())
	switch {
	case overloaded: // missesByFormula has reported that, and the cases below would only be its symptoms
	case f.Result.Messages.QueuedAtEnd > 0:
		misses = append(misses, fmt.Sprintf("messages are still queued %s after the load has ended",
			result.DurationText(m.profile.Drain.Timeout.Seconds())))
	// With few messages, a low goodput may be noise, so there must be a backlog too.
	case f.Result.RetryStorm.Outcome == result.StormMetastable && end.Ready+end.Unacked > int64(m.handlerCount()):
		misses = append(misses, "goodput does not recover after the outage while the load lasts")
	}
	return misses
}

// judgeObjectives evaluates the objectives against a forecast, with the parked messages of a day.
func (m *model) judgeObjectives(f *Forecast) []result.ThresholdOutcome {
	outcomes := evaluatePredicted(m.req.SLOs, m.withParkedOfADay(f.Result))
	plan.SpareAbsentClasses(outcomes, f.Result)
	return outcomes
}

// parkedPerDay returns how many messages of one queue fail every attempt by chance in a day.
func (m *model) parkedPerDay() float64 {
	return meanOverClasses(m.profile, func(class *profile.Workers) float64 {
		return plan.ParkedIn(plan.Day, m.req.Rate/m.totalQueues(), class.Fail.Transient, m.profile.Retry.Attempts)
	})
}

// missesByFormula returns the misses that need no simulation.
func (m *model) missesByFormula() []string {
	misses := []string{}
	if b := m.tightestBound(); m.attemptRate(m.profile.Load.Rate) >= b.rate {
		how := "without bound"
		if trafficVaries(&m.req) {
			how = "too fast in the peak"
		}
		misses = append(misses, fmt.Sprintf("the queue grows %s: the limit of %s is %s",
			how, b.name, format.Rate(m.totalQueues()*b.rate/m.attemptRate(1))))
	}
	if limit := m.calibration.maxPublishRate(m.profile); m.profile.Load.Rate >= limit {
		misses = append(misses, fmt.Sprintf("the publishers fall behind: the limit of load.confirm_window=%d is %s; raise it, or load.publishers",
			m.profile.Load.ConfirmWindow, format.Rate(m.totalQueues()*limit)))
	}
	timeout := cmp.Or(m.profile.Topology.ConsumerTimeout, defaultConsumerTimeout)
	for i, q := range m.byQueue() {
		if held := q.longestUnacked(); held >= timeout.Seconds() {
			misses = append(misses, fmt.Sprintf("a delivery can stay unacked for %s with %s=%d, and the consumer timeout is %s",
				result.DurationText(held), workersKey(m.profile, i, "prefetch"), q.profile.Workers.Prefetch, result.DurationText(timeout.Seconds())))
		}
	}
	if free := m.calibration.freeConnections(); m.profile.NeedsDatabase() && free > 0 && m.databaseConnections() > free {
		misses = append(misses, fmt.Sprintf("handlers open %d database connections, too many for max_connections=%d: lower workers.pool_size",
			m.databaseConnections(), m.calibration.maxConnections))
	}
	return misses
}

// defaultConsumerTimeout is RabbitMQ's default consumer_timeout.
const defaultConsumerTimeout = 30 * time.Minute

// longestUnacked estimates how many seconds a delivery stays unacked when the prefetch buffer is
// full: the wait in the buffer plus a slow handler.
func (m *model) longestUnacked() float64 {
	workers := &m.profile.Workers
	times, err := m.handlerTimes()
	if err != nil {
		return 0 // the simulation reports the error
	}
	waiting := max(0, float64(workers.Count*workers.Prefetch)/m.attemptCapacity()-m.handlerSeconds())
	return waiting + min(slices.Max(times), workers.HandlerTimeout).Seconds()
}

// validationErrors returns the reasons why `spillway run` would reject the plan's settings.
func validationErrors(p *profile.Profile, answer *plan.Plan) (out []string) {
	_, err := plan.WithSets(p, answer.Sets())
	if problems, ok := errors.AsType[profile.Problems](err); ok {
		for _, problem := range problems {
			out = append(out, fmt.Sprintf("a run would reject these settings: %s: %s", problem.Path, problem.Message))
		}
	}
	return out
}

// fewEvents is the number of simulation events below which random variation matters, so that the
// median of several runs is used.
const fewEvents = 30_000

// simulateMisses simulates the settings and returns the reasons why they are insufficient.
func (m *model) simulateMisses(events float64) ([]string, error) {
	if u := m.attemptRate(m.profile.Load.Rate) / m.workerBound().rate; u > plan.MaxUtilisation {
		return []string{fmt.Sprintf("utilization is %s, above %s", format.Percent(u), format.Percent(plan.MaxUtilisation))}, nil
	}
	if misses := m.missesByFormula(); len(misses) > 0 {
		return misses, nil
	}
	f, err := m.simulate(events, 1)
	if err != nil {
		return nil, err
	}
	if f.FirstRun.Events < fewEvents && len(m.req.SLOs) > 0 {
		if f, err = m.simulate(events, minRuns); err != nil {
			return nil, err
		}
	}
	return m.findMisses(f), nil
}
