package sweep

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

const keyTiers = "topology.tiers"

// Retries holds a cell's retry metrics, as medians over its runs. They are shown but not scored.
type Retries struct {
	Recovery    *float64 `json:"recovery_seconds"`        // from the end of the fault; null without a fault, or if none was seen
	PeakReturns *float64 `json:"peak_returns_per_second"` // peak rate of messages that come back from the retry queues
	Parked      *float64 `json:"parked"`                  // number of parked messages

	Smoothed   *float64           `json:"smoothed_per_second"` // like PeakReturns, but averaged over a longer interval
	OldestAge  *float64           `json:"oldest_age_seconds"`
	Production *result.Production `json:"production"` // the figures in production time; null without a time scale
	// Scale is the time scale, if a time without a production value is at most this much too short.
	Scale *float64 `json:"time_scale,omitempty"`

	NotRecovered bool `json:"not_recovered,omitempty"` // Recovery is null because the load ended first
}

// Shortened reports whether some cell ran with topology.time_scale, and has production values.
func (r *Report) Shortened() bool {
	return slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Retries != nil && row.Retries.Production != nil })
}

// findUnscaledTimers sets UnscaledTimers. It omits those that never acted, which have their own remark.
func (r *Report) findUnscaledTimers() {
	if !slices.ContainsFunc(r.Results, isShortened) {
		return
	}
	for _, axis := range r.Axes {
		isIdle := slices.ContainsFunc(r.NeverActed, func(idle IdleKey) bool { return idle.Key == axis.Key })
		if isSetting(axis) && profile.IsUnscaledTimer(axis.Key) && !isIdle {
			r.UnscaledTimers = append(r.UnscaledTimers, axis.Key)
		}
	}
}

// aboutRetries reports whether a sweep varies how messages are retried, or has a fault that causes
// retries.
func aboutRetries(axes []profile.Axis, runs []*result.Result) bool {
	variesRetries := slices.ContainsFunc(axes, func(a profile.Axis) bool {
		return slices.Contains([]string{keyTiers, "topology.strategy", "topology.jitter"}, a.Key) || strings.HasPrefix(a.Key, "retry.")
	})
	return variesRetries || slices.ContainsFunc(runs, func(r *result.Result) bool {
		return r.HasDisruption() || r.RetryStorm.Outcome != "" || serviceRetried(r)
	})
}

// serviceRetried reports whether a user's service retried. The axes cannot show that its retries are varied,
// since any key under service.env may hold its delays.
func serviceRetried(r *result.Result) bool {
	return r.Service != nil && r.Messages.RetriesScheduled > 0
}

func retriesOf(runs []*result.Result) *Retries {
	var recovery, peak, parked []float64
	for _, r := range runs {
		storm := r.RetryStorm
		switch {
		case storm.RecoverySeconds != nil:
			recovery = append(recovery, *storm.RecoverySeconds)
		case storm.Outcome != "": // the run had a fault
			recovery = append(recovery, math.Inf(1)) // no recovery; omitting the run would flatter the cell
		}
		switch {
		case storm.PeakReturnsPerSecond != nil:
			peak = append(peak, *storm.PeakReturnsPerSecond)
		case storm.SizePerSecond != nil: // the same peak, for a run without a fault
			peak = append(peak, *storm.SizePerSecond)
		}
		if n, ok, _ := r.Lookup("messages.parked"); ok {
			parked = append(parked, n)
		}
	}
	return &Retries{
		Recovery:     medianOf(recovery),
		PeakReturns:  medianOf(peak),
		Parked:       medianOf(parked),
		Production:   productionOf(runs),
		Scale:        medianIfAll(runs, boundingScale),
		NotRecovered: len(recovery) > 0 && medianOf(recovery) == nil,
		Smoothed:     medianIfAll(runs, func(r *result.Result) *float64 { return r.RetryStorm.SmoothedPerSecond }),
		OldestAge: medianIfAll(runs, func(r *result.Result) *float64 {
			if age := r.OldestAge.Unsettled; age != nil {
				return &age.Max
			}
			return nil
		}),
	}
}

func isShortened(r *result.Result) bool {
	_, shortened := r.TimeScale()
	return shortened
}

func boundingScale(r *result.Result) *float64 {
	scale, shortened := r.TimeScale()
	if !shortened || r.HasFinding(result.CodeUnscaledTimer) || r.HasFinding(result.CodeNotDrained) {
		return nil
	}
	return &scale
}

func productionOf(runs []*result.Result) *result.Production {
	if !slices.ContainsFunc(runs, isShortened) {
		return nil
	}
	return &result.Production{
		OldestAge: medianIfAll(runs, func(r *result.Result) *float64 { return r.Production().OldestAge }),
		Recovery:  medianIfAll(runs, func(r *result.Result) *float64 { return r.Production().Recovery }),
		Parked:    medianIfAll(runs, func(r *result.Result) *float64 { return r.Production().Parked }),
	}
}

// medianIfAll returns the median of a value, or nil if a run lacks it.
func medianIfAll(runs []*result.Result, value func(*result.Result) *float64) *float64 {
	var values []float64
	for _, r := range runs {
		x := value(r)
		if x == nil {
			return nil
		}
		values = append(values, *x)
	}
	return medianOf(values)
}

// medianOf returns nil for no values, and for an infinite median.
func medianOf(values []float64) *float64 {
	if len(values) == 0 {
		return nil
	}
	return result.Number(stats.Median(values))
}

// realTimeText says what the shortened runs of a sweep stand for, given the profile of its best
// cell. It returns "" if none was shortened.
func (r *Report) realTimeText(p *profile.Profile) string {
	scale := p.Topology.TimeScale
	if p.Name == "tune-retry-tiers" && scale == 1 { // this built-in profile has shortened delays instead of a time scale
		return "The delays and the outage of this profile are a tenth of those in production. Multiply the tiers, the recovery and the retry waits by 10."
	}
	if !r.Shortened() {
		return scaleCaveat(r.Results)
	}
	text := "Production values are in parentheses."
	if scale > 0 && scale < 1 {
		text += fmt.Sprintf(" With topology.time_scale=%v, %s.", scale, scaledText(p))
	}
	return result.Joined(" ", scaleCaveat(r.Results), text)
}

// scaledText describes the delays and the first fault of a profile that scales time.
func scaledText(p *profile.Profile) string {
	scale := p.Topology.TimeScale
	text := fmt.Sprintf("the service's delays ran %.4g times faster", 1/scale)
	if !p.Service.Configured() {
		var nominal, scaled []string
		for _, tier := range p.Topology.Tiers {
			nominal = append(nominal, tier.String())
			scaled = append(scaled, time.Duration(float64(tier)*scale).Round(time.Millisecond).String())
		}
		text = fmt.Sprintf("the delays [%s] ran as [%s]", strings.Join(nominal, ", "), strings.Join(scaled, ", "))
	}
	if len(p.Faults) > 0 && p.Faults[0].For > 0 {
		outage := p.Faults[0].For
		text += fmt.Sprintf(", and the fault of %v stands for one of %v", outage, time.Duration(float64(outage)/scale).Round(time.Millisecond))
	}
	return text
}

// scaleCaveat says why a run with topology.time_scale has no production values, or returns "".
func scaleCaveat(runs []*result.Result) string {
	for _, run := range runs {
		if timers := describe.Findings(run, result.CodeUnscaledTimer); len(timers) > 0 {
			return "In some runs, " + timers[0] + "."
		}
		if run.Service == nil || !run.Measured() {
			continue
		}
		if askedToShorten := profile.Recorded(run.Profile).Topology.TimeScale < 1; askedToShorten && !isShortened(run) {
			return "Not every delay of the service was shortened, so some cells have no production values; see their runs."
		}
	}
	return ""
}
