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
	if req.Within > 0 && req.Outage > 0 && answer.Undecided != "" {
		check.StaysUndecided = "the verification run does not judge --within, and " + answer.Undecided
	}
	if err := check.Prepare(p, answer.Sets()); err != nil {
		return nil, err
	}
	check.TimeScale = checkScale(check, check.Profile)
	shortening := shorteningSets(check, check.Profile)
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
	switch outage := outageInRun(check); {
	case trafficVaries(&check.Request):
		replayHardestPart(check, planned, &load, length)
	case check.Request.Outage > 0:
		load.Fault = FaultItem(&check.Request, checkBeforeOutage, outage)
		after := max(loadAfterOutage(check), timeToJudgeRecovery(check)) + defaultLength
		load.Duration = (checkBeforeOutage + outage + cmp.Or(length, after)).Round(time.Second)
	}
	sets := append(load.Sets(), "seed=1") // a fixed seed gives the prediction the same messages as the run
	if size := check.Request.Size; size > 0 && size != planned.Load.Size {
		sets = append(sets, "load.size="+strconv.Itoa(size))
	}
	return check.Request.WithoutUserKeys(sets)
}

// loadAfterOutage returns how long the load continues after the outage. A run that is not shortened ends soon after
// its predicted recovery.
func loadAfterOutage(check *plan.Check) time.Duration {
	const reserve = 1.3
	after := plan.LoadAfterFactor * outageInRun(check)
	if drain := check.Plan.Simulated.DrainSeconds; drain != nil && check.TimeScale == 1 {
		return min(after, seconds(reserve**drain))
	}
	return after
}

// replayHardestPart changes a steady load to the hardest part of varying traffic, at its full rate. length, if not 0,
// is how long that goes on after an outage.
func replayHardestPart(check *plan.Check, planned *profile.Profile, load *plan.Load, length time.Duration) {
	scenario := check.Plan.Scenario
	start := scenario.OutageFromSeconds
	traffic := newPaddedTraffic(&check.Request, plan.WorkloadOf(&check.Request), planned, scenario.CapacityPerSecond)
	from, to := traffic.periodAround(*cmp.Or(start, &traffic.hardestMoments()[0]), load.Duration.Seconds())
	if start != nil {
		load.Fault = FaultItem(&check.Request, seconds(check.TimeScale*(*start-from)).Round(time.Millisecond), outageInRun(check))
		if length > 0 {
			to = min(to, *start+traffic.outage+length.Seconds()/check.TimeScale)
		}
	}
	load.Rate = traffic.workload.PeakRate / float64(check.Plan.Asked.Stacks*check.Plan.Asked.Queues)
	load.Levels = traffic.Levels(from, to, traffic.workload.PeakRate)
	load.Warmup = 0
	load.Duration = seconds(check.TimeScale * (to - from)).Round(time.Millisecond)
	load.DrainTimeout += seconds(check.TimeScale * *check.Plan.Simulated.OldestAgeMaxSeconds).Round(time.Second)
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
// outage, its varying traffic and its retry delays, or 1. planned has the plan's settings.
func checkScale(check *plan.Check, planned *profile.Profile) float64 {
	req := &check.Request
	topo := &planned.Topology
	switch {
	case req.Outage == 0 && !trafficVaries(req), req.Backlog > 0, holdsCalls(req), len(topo.Tiers) == 0,
		slices.ContainsFunc([]string{"topology.time_scale", "faults", "load.duration"}, req.SetByUser),
		planned.Broker == profile.BrokerSQS,                  // its delays are whole seconds
		planned.Retry.Tokens.Ratio > 0 || topo.MaxLength > 0, // a shorter outage would not exhaust these limits
		topo.Strategy == profile.StrategySleep,               // nor reach the consumer timeout
		slices.ContainsFunc(req.SLOs, needsFullLength):
		return 1
	}
	delay := max(minWorkerDelay.Seconds(), plan.MinDelayAttempts*meanWorkTime(planned))
	wait := cmp.Or(req.Outage.Seconds(), *check.Plan.Simulated.OldestAgeMaxSeconds) // in the outage, or behind the backlog of a peak
	scale := minWorkerOutage.Seconds() / wait
	if req.Outage > 0 || planned.Workers.Fail.Transient > 0 {
		scale = max(scale, delay/topo.Tiers[0].Seconds())
	}
	if scale > maxCheckScale {
		return 1
	}
	return plan.RoundedUp(scale)
}

// needsFullLength reports whether a shortened run cannot judge an objective, such as a percentile of the sojourn.
func needsFullLength(slo profile.Threshold) bool {
	return !plan.GrowsWithOutage(slo.Path) && !isScaleInvariant(slo.Path)
}

// isScaleInvariant reports whether a metric has the same value in a shortened run as at full length.
func isScaleInvariant(path string) bool {
	return strings.HasPrefix(path, "rates.") || strings.HasPrefix(path, "latency_seconds.confirm.") || path == "retry_storm.outcome"
}

// shorteningSets returns the --set arguments for check.TimeScale, and for the
// timers that topology.time_scale does not shorten by itself.
//
// If the user has set topology.time_scale, the request is in shortened time already. So are the
// timers that the user or the plan has set, which therefore stay as they are.
func shorteningSets(check *plan.Check, planned *profile.Profile) (sets []string) {
	scale := check.TimeScale
	userSetScale := planned.Topology.TimeScale < 1
	switch {
	case check.Request.Outage == 0 && scale == 1:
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
		isUnset := !inPlan && !check.Request.SetByUser(timer.Key)
		if !userSetScale || isUnset {
			sets = append(sets, timer.Set(scale))
		}
	}
	return sets
}

// outageTimers returns the timers that can expire during the outage, and so must be shortened with it.
func outageTimers(check *plan.Check, planned *profile.Profile, scale float64) (timers []profile.Timer) {
	longestDelayInRun := seconds(check.TimeScale * planned.Topology.LongestDelay().Seconds())
	oldest := (outageInRun(check) + 2*longestDelayInRun).Seconds() / scale // the oldest age at full length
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
	if check.Request.Outage == 0 {
		return ", shortened by a factor of " + format.Exact(check.TimeScale) + "; in production time"
	}
	length := outageInRun(check).Seconds()
	if len(r.Faults) > 0 {
		length = r.Faults[0].EndSeconds - r.Faults[0].StartSeconds
	}
	return fmt.Sprintf(", with an outage of %s shortened to %s; in production time",
		result.DurationText(length/check.TimeScale), result.DurationText(length))
}
