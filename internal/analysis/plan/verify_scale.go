package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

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
func checkScale(req *Request, planned *profile.Profile) float64 {
	t := &planned.Topology
	switch {
	case req.Outage == 0, req.Backlog > 0, planned.Service.Configured(), len(t.Tiers) == 0,
		slices.ContainsFunc([]string{"topology.time_scale", "faults", "load.duration"}, req.SetByUser),
		planned.Broker == profile.BrokerSQS,               // its delays are whole seconds
		planned.Retry.Tokens.Ratio > 0 || t.MaxLength > 0, // a shorter outage would not exhaust these limits
		t.Strategy == profile.StrategySleep,               // nor reach the consumer timeout
		slices.ContainsFunc(req.SLOs, func(slo profile.Threshold) bool { return !growsWithOutage(slo.Path) && !isRate(slo.Path) }):
		return 1
	}
	delay := max(minWorkerDelay.Seconds(), minDelayAttempts*meanWorkTime(planned))
	scale := max(minWorkerOutage.Seconds()/req.Outage.Seconds(), delay/t.Tiers[0].Seconds())
	if scale > maxCheckScale {
		return 1
	}
	return RoundedUp(scale)
}

// growsWithOutage reports whether the value of a shortened run stands for that value divided by the scale.
func growsWithOutage(path string) bool {
	return strings.HasPrefix(path, "messages.parked") || slices.Contains([]string{
		"oldest_age_seconds.unsettled.max", "latency_seconds.sojourn.max", "retry_storm.recovery_seconds", "retry_storm.debt_max", "messages.lost",
	}, path)
}

// isRate reports whether the value of a shortened run stands for itself.
func isRate(path string) bool {
	return strings.HasPrefix(path, "rates.") || strings.HasPrefix(path, "latency_seconds.confirm.") || path == "retry_storm.outcome"
}

// shorten sets the scale of the run, and returns the --set arguments for it and for the timers that
// topology.time_scale leaves as they are. If the user has set a scale, the request is in that time
// already, and so are the timers that the user or the plan has set.
func (ch *Check) shorten(planned *profile.Profile) (sets []string) {
	ch.scale = checkScale(&ch.req, planned)
	scale, given := ch.scale, planned.Topology.TimeScale < 1
	switch {
	case planned.Service.Configured() || ch.req.Outage == 0:
		return nil
	case given:
		scale = planned.Topology.TimeScale
	case scale == 1:
		return nil
	default:
		sets = append(sets, "topology.time_scale="+format.Exact(scale))
	}
	for _, t := range ch.timers(planned, scale) {
		inPlan := slices.ContainsFunc(ch.plan.Sets(), func(set string) bool { return strings.HasPrefix(set, t.Key+"=") })
		if !given || !inPlan && !ch.req.SetByUser(t.Key) {
			sets = append(sets, t.Set(scale))
		}
	}
	return sets
}

// timers returns the timers that can matter in the outage.
func (ch *Check) timers(planned *profile.Profile, scale float64) (timers []profile.Timer) {
	oldest := (ch.outage() + 2*seconds(ch.scale*planned.Topology.LongestDelay().Seconds())).Seconds() / scale // at full length
	if age := planned.Retry.MaxAge; age.Seconds() < oldest-1 {                                                // the plan's own max_age is just long enough
		timers = append(timers, profile.Timer{Key: "retry.max_age", Value: age})
	}
	if planned.Order.Policy == profile.OrderWaitForGap {
		timers = append(timers, profile.Timer{Key: "order.wait", Value: planned.Order.Wait})
	}
	if planned.Workers.Breaker.Enabled {
		loaded := *planned
		loaded.Load.Rate = ch.req.Rate / float64(ch.plan.Asked.Stacks*ch.plan.Asked.Queues)
		window, openFor := loaded.BreakerTimers()
		timers = append(timers, window, openFor)
	}
	return timers
}

// outage returns the length of the outage in the run.
func (ch *Check) outage() time.Duration {
	return seconds(ch.req.Outage.Seconds() * ch.scale).Round(time.Millisecond)
}

// objectives returns the request's objectives as thresholds of the run.
func (ch *Check) objectives() []profile.Threshold {
	all := slices.Clone(ch.req.SLOs)
	for i := range all {
		if t := &all[i]; ch.scale < 1 && growsWithOutage(t.Path) {
			t.Value = math.Round(t.Value*ch.scale*1e6) / 1e6
			t.Text = t.Path + t.Op + format.Exact(t.Value)
			if strings.Contains(t.Path, "_seconds") {
				t.Text += "s"
			}
		}
	}
	return all
}

// evaluate judges the request's objectives by the production values of the run.
func (ch *Check) evaluate(r *result.Result) []result.ThresholdOutcome {
	outcomes := result.Evaluate(ch.objectives(), r)
	for i, t := range ch.req.SLOs {
		outcomes[i].Expression, outcomes[i].Observed = t.Text, ch.inProduction(t.Path, outcomes[i].Observed)
	}
	return outcomes
}

func (ch *Check) inProduction(path string, x *float64) *float64 {
	if x == nil || !growsWithOutage(path) {
		return x
	}
	return result.Number(*x / ch.scale)
}

// scaleText says that the check has shortened its run, or returns "". The restart of the database adds to
// the outage, so the text has the length that was measured.
func (ch *Check) scaleText(r *result.Result) string {
	if ch.scale == 1 {
		return ""
	}
	length := ch.outage().Seconds()
	if len(r.Faults) > 0 {
		length = r.Faults[0].EndSeconds - r.Faults[0].StartSeconds
	}
	return fmt.Sprintf(", with an outage of %s shortened to %s; in production time", result.DurationText(length/ch.scale), result.DurationText(length))
}
