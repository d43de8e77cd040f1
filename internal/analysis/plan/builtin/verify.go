package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// The load lasts at least checkHandlerTimes times the handlers' mean work time. An outage begins
// after checkBeforeOutage.
const (
	checkHandlerTimes = 10
	checkBeforeOutage = 10 * time.Second
)

// NewCheck prepares and predicts a run of one of the plan's work queues. req, p and c are as for
// Build. length is how long the load lasts, or 0 for a default. With an outage it counts from the
// end of the outage. With a backlog it is the intended drain time.
func NewCheck(made *plan.Plan, req plan.Request, p *profile.Profile, c *Calibration, length time.Duration) (*plan.Check, error) {
	if !made.Verifiable() {
		return nil, fmt.Errorf("%w: there are no settings to verify", plan.ErrRequest)
	}
	ch := &plan.Check{Plan: made, Request: req}
	if err := ch.Prepare(p, made.Sets()); err != nil {
		return nil, err
	}
	shortening := shorten(ch, ch.Profile)
	if err := ch.Prepare(p, slices.Concat(made.Sets(), shortening, loadSets(ch, ch.Profile, length))); err != nil {
		return nil, err
	}
	forecast, err := Predict(ch.Profile, c, plan.FinalEvents)
	ch.Compare = func(r *result.Result) (string, []plan.Comparison, error) {
		rows := ch.MeasuredRows(r)
		for i, row := range rows {
			rows[i].Predicted = plan.NumberAt(forecast.Result, row.Path)
			rows[i].Unsure = forecast.uncertain[row.Path]
		}
		return ch.DescribeLoad() + scaleText(ch, r), rows, nil
	}
	return ch, err
}

// loadSets returns the --set arguments for the load, omitting keys that the user has set.
func loadSets(ch *plan.Check, planned *profile.Profile, length time.Duration) []string {
	defaultLength := max(plan.CheckDuration, seconds(checkHandlerTimes*meanWorkTime(planned)))
	load := ch.SteadyLoad(planned, length, defaultLength)
	if outage := outageInRun(ch); ch.Request.Outage > 0 {
		load.Fault = fmt.Sprintf("{kind: %s, from: %s, for: %s}", profile.FaultPostgresStop, checkBeforeOutage, outage)
		load.Duration = (checkBeforeOutage + outage + cmp.Or(length, plan.LoadAfterFactor*outage+defaultLength)).Round(time.Second)
	}
	sets := append(load.Sets(), "seed=1") // a fixed seed gives the prediction the same messages as the run
	if size := ch.Request.Size; size > 0 && size != planned.Load.Size {
		sets = append(sets, "load.size="+strconv.Itoa(size))
	}
	return ch.Request.WithoutUserKeys(sets)
}

// Limits of a shortened verification run of the built-in workers.
const (
	// minWorkerOutage is long next to the restart of the database, which is not shortened.
	minWorkerOutage = 30 * time.Second
	// minWorkerDelay allows for the broker's timers, and for a failed attempt.
	minWorkerDelay = 100 * time.Millisecond
	// maxCheckScale is the scale above which shortening saves too little.
	maxCheckScale = 0.2
)

// checkScale returns the factor by which the run of a plan for the built-in workers shortens its outage and
// its retry delays, or 1. planned has the plan's settings.
func checkScale(req *plan.Request, planned *profile.Profile) float64 {
	t := &planned.Topology
	switch {
	case req.Outage == 0, req.Backlog > 0, len(t.Tiers) == 0,
		slices.ContainsFunc([]string{"topology.time_scale", "faults", "load.duration"}, req.SetByUser),
		planned.Broker == profile.BrokerSQS,               // its delays are whole seconds
		planned.Retry.Tokens.Ratio > 0 || t.MaxLength > 0, // a shorter outage would not exhaust these limits
		t.Strategy == profile.StrategySleep,               // nor reach the consumer timeout
		slices.ContainsFunc(req.SLOs, func(slo profile.Threshold) bool { return !plan.GrowsWithOutage(slo.Path) && !isRate(slo.Path) }):
		return 1
	}
	delay := max(minWorkerDelay.Seconds(), plan.MinDelayAttempts*meanWorkTime(planned))
	scale := max(minWorkerOutage.Seconds()/req.Outage.Seconds(), delay/t.Tiers[0].Seconds())
	if scale > maxCheckScale {
		return 1
	}
	return plan.RoundedUp(scale)
}

// isRate reports whether the value of a shortened run stands for itself.
func isRate(path string) bool {
	return strings.HasPrefix(path, "rates.") || strings.HasPrefix(path, "latency_seconds.confirm.") || path == "retry_storm.outcome"
}

// shorten sets the scale of the run, and returns the --set arguments for it and for the timers that
// topology.time_scale leaves as they are. If the user has set a scale, the request is in that time
// already, and so are the timers that the user or the plan has set.
func shorten(ch *plan.Check, planned *profile.Profile) (sets []string) {
	ch.TimeScale = checkScale(&ch.Request, planned)
	scale := ch.TimeScale
	given := planned.Topology.TimeScale < 1
	switch {
	case ch.Request.Outage == 0:
		return nil
	case given:
		scale = planned.Topology.TimeScale
	case scale == 1:
		return nil
	default:
		sets = append(sets, "topology.time_scale="+format.Exact(scale))
	}
	for _, t := range outageTimers(ch, planned, scale) {
		inPlan := slices.ContainsFunc(ch.Plan.Sets(), func(set string) bool { return strings.HasPrefix(set, t.Key+"=") })
		if !given || !inPlan && !ch.Request.SetByUser(t.Key) {
			sets = append(sets, t.Set(scale))
		}
	}
	return sets
}

// outageTimers returns the timers that can matter in the outage.
func outageTimers(ch *plan.Check, planned *profile.Profile, scale float64) (timers []profile.Timer) {
	oldest := (outageInRun(ch) + 2*seconds(ch.TimeScale*planned.Topology.LongestDelay().Seconds())).Seconds() / scale // at full length
	if age := planned.Retry.MaxAge; age.Seconds() < oldest-1 {                                                        // the plan's own max_age is just long enough
		timers = append(timers, profile.Timer{Key: "retry.max_age", Value: age})
	}
	if planned.Order.Policy == profile.OrderWaitForGap {
		timers = append(timers, profile.Timer{Key: "order.wait", Value: planned.Order.Wait})
	}
	if planned.Workers.Breaker.Enabled {
		loaded := *planned
		loaded.Load.Rate = ch.Request.Rate / float64(ch.Plan.Asked.Stacks*ch.Plan.Asked.Queues)
		window, openFor := loaded.BreakerTimers()
		timers = append(timers, window, openFor)
	}
	return timers
}

// outageInRun returns the length of the outage in the run.
func outageInRun(ch *plan.Check) time.Duration {
	return seconds(ch.Request.Outage.Seconds() * ch.TimeScale).Round(time.Millisecond)
}

// scaleText says that the check has shortened its run, or returns "". The restart of the database adds to
// the outage, so the text has the length that was measured.
func scaleText(ch *plan.Check, r *result.Result) string {
	if ch.TimeScale == 1 {
		return ""
	}
	length := outageInRun(ch).Seconds()
	if len(r.Faults) > 0 {
		length = r.Faults[0].EndSeconds - r.Faults[0].StartSeconds
	}
	return fmt.Sprintf(", with an outage of %s shortened to %s; in production time", result.DurationText(length/ch.TimeScale), result.DurationText(length))
}
