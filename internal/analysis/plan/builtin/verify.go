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
func NewCheck(answer *plan.Plan, req plan.Request, p *profile.Profile, c *Calibration, length time.Duration) (*plan.Check, error) {
	if !answer.Verifiable() {
		return nil, fmt.Errorf("%w: there are no settings to verify", plan.ErrRequest)
	}
	check := &plan.Check{Plan: answer, Request: req}
	if err := check.Prepare(p, answer.Sets()); err != nil {
		return nil, err
	}
	shortening := shortenCheck(check, check.Profile)
	if err := check.Prepare(p, slices.Concat(answer.Sets(), shortening, loadSets(check, check.Profile, length))); err != nil {
		return nil, err
	}
	forecast, err := Predict(check.Profile, c, plan.FinalEvents)
	check.Compare = func(r *result.Result) (string, []plan.Comparison, error) {
		rows := check.MeasuredRows(r)
		for i, row := range rows {
			rows[i].Predicted = plan.NumberAt(forecast.Result, row.Path)
			rows[i].Unsure = forecast.uncertain[row.Path]
		}
		return check.DescribeLoad() + scaleText(check, r), rows, nil
	}
	return check, err
}

// loadSets returns the --set arguments for the load, omitting keys that the user has set.
func loadSets(check *plan.Check, planned *profile.Profile, length time.Duration) []string {
	defaultLength := max(plan.CheckDuration, seconds(checkHandlerTimes*meanWorkTime(planned)))
	load := check.SteadyLoad(planned, length, defaultLength)
	if outage := outageInRun(check); check.Request.Outage > 0 {
		load.Fault = fmt.Sprintf("{kind: %s, from: %s, for: %s}", profile.FaultPostgresStop, checkBeforeOutage, outage)
		after := max(plan.LoadAfterFactor*outage, timeToJudgeRecovery(check)) + defaultLength
		load.Duration = (checkBeforeOutage + outage + cmp.Or(length, after)).Round(time.Second)
	}
	sets := append(load.Sets(), "seed=1") // a fixed seed gives the prediction the same messages as the run
	if size := check.Request.Size; size > 0 && size != planned.Load.Size {
		sets = append(sets, "load.size="+strconv.Itoa(size))
	}
	return check.Request.WithoutUserKeys(sets)
}

// timeToJudgeRecovery returns the predicted recovery time of the run if an objective is about the
// recovery, which only a load of that length decides. Otherwise it returns 0.
func timeToJudgeRecovery(check *plan.Check) time.Duration {
	if !slices.ContainsFunc(check.Request.SLOs, func(slo profile.Threshold) bool { return result.IsRecoveryPath(slo.Path) }) {
		return 0
	}
	return seconds(check.TimeScale * result.OrZero(check.Plan.Simulated.DrainSeconds))
}

// Limits of a shortened verification run of the built-in workers.
const (
	// minWorkerOutage keeps the outage much longer than the restart of the database, which cannot
	// be shortened.
	minWorkerOutage = 30 * time.Second
	// minWorkerDelay allows for the broker's timers, and for a failed attempt.
	minWorkerDelay = 100 * time.Millisecond
	// maxCheckScale is the scale above which shortening saves too little.
	maxCheckScale = 0.2
)

// checkScale returns the factor by which the run of a plan for the built-in workers shortens its
// outage and its retry delays, or 1. planned has the plan's settings.
func checkScale(req *plan.Request, planned *profile.Profile) float64 {
	topo := &planned.Topology
	switch {
	case req.Outage == 0, req.Backlog > 0, len(topo.Tiers) == 0,
		slices.ContainsFunc([]string{"topology.time_scale", "faults", "load.duration"}, req.SetByUser),
		planned.Broker == profile.BrokerSQS,                  // its delays are whole seconds
		planned.Retry.Tokens.Ratio > 0 || topo.MaxLength > 0, // a shorter outage would not exhaust these limits
		topo.Strategy == profile.StrategySleep,               // nor reach the consumer timeout
		slices.ContainsFunc(req.SLOs, func(slo profile.Threshold) bool { return !plan.GrowsWithOutage(slo.Path) && !isRate(slo.Path) }):
		return 1
	}
	delay := max(minWorkerDelay.Seconds(), plan.MinDelayAttempts*meanWorkTime(planned))
	scale := max(minWorkerOutage.Seconds()/req.Outage.Seconds(), delay/topo.Tiers[0].Seconds())
	if scale > maxCheckScale {
		return 1
	}
	return plan.RoundedUp(scale)
}

// isRate reports whether a metric has the same value in a shortened run as at full length.
func isRate(path string) bool {
	return strings.HasPrefix(path, "rates.") || strings.HasPrefix(path, "latency_seconds.confirm.") || path == "retry_storm.outcome"
}

// shortenCheck sets check.TimeScale. It returns the --set arguments for that scale, and for the
// timers that topology.time_scale does not shorten by itself.
//
// If the user has set topology.time_scale, the request is in shortened time already. So are the
// timers that the user or the plan has set, which therefore stay as they are.
func shortenCheck(check *plan.Check, planned *profile.Profile) (sets []string) {
	check.TimeScale = checkScale(&check.Request, planned)
	scale := check.TimeScale
	userSetScale := planned.Topology.TimeScale < 1
	switch {
	case check.Request.Outage == 0:
		return nil
	case userSetScale:
		scale = planned.Topology.TimeScale
	case scale == 1:
		return nil
	default:
		sets = append(sets, "topology.time_scale="+format.Exact(scale))
	}
	for _, timer := range outageTimers(check, planned, scale) {
		inPlan := slices.ContainsFunc(check.Plan.Sets(), func(set string) bool { return strings.HasPrefix(set, timer.Key+"=") })
		if !userSetScale || !inPlan && !check.Request.SetByUser(timer.Key) {
			sets = append(sets, timer.Set(scale))
		}
	}
	return sets
}

// outageTimers returns the timers that can matter in the outage.
func outageTimers(check *plan.Check, planned *profile.Profile, scale float64) (timers []profile.Timer) {
	oldest := (outageInRun(check) + 2*seconds(check.TimeScale*planned.Topology.LongestDelay().Seconds())).Seconds() / scale // the oldest age at full length
	// The max_age that a plan recommends is just long enough, so it is not among these timers.
	if age := planned.Retry.MaxAge; age.Seconds() < oldest-1 {
		timers = append(timers, profile.Timer{Key: "retry.max_age", Value: age})
	}
	if planned.Order.Policy == profile.OrderWaitForGap {
		timers = append(timers, profile.Timer{Key: "order.wait", Value: planned.Order.Wait})
	}
	if planned.Workers.Breaker.Enabled {
		loaded := *planned
		loaded.Load.Rate = check.Request.Rate / float64(check.Plan.Asked.Stacks*check.Plan.Asked.Queues)
		window, openFor := loaded.BreakerTimers()
		timers = append(timers, window, openFor)
	}
	return timers
}

// outageInRun returns the length of the outage in the run.
func outageInRun(check *plan.Check) time.Duration {
	return seconds(check.Request.Outage.Seconds() * check.TimeScale).Round(time.Millisecond)
}

// scaleText returns a clause that says how the outage was shortened, or "" if it was not. It gives
// the measured length, since the restart of the database adds to the outage.
func scaleText(check *plan.Check, r *result.Result) string {
	if check.TimeScale == 1 {
		return ""
	}
	length := outageInRun(check).Seconds()
	if len(r.Faults) > 0 {
		length = r.Faults[0].EndSeconds - r.Faults[0].StartSeconds
	}
	return fmt.Sprintf(", with an outage of %s shortened to %s; in production time",
		result.DurationText(length/check.TimeScale), result.DurationText(length))
}
