package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// derivedGauge is a gauge whose value is not stored in result.json. It is computed by the same methods of
// result.Result that the terminal and the HTML report use.
type derivedGauge struct {
	desc    *prometheus.Desc
	collect func(r *result.Result, series seriesFunc)
}

// seriesFunc exports one series of a gauge.
type seriesFunc func(value float64, label ...string)

func derivedGauges() []derivedGauge {
	const absent = " Absent until the audit is done."
	return []derivedGauge{
		{
			newDesc("result_caveat", "1 for each caveat of the verdict, 0 for the others. unchecked means that a check could not be made."+absent, "caveat"),
			func(r *result.Result, series seriesFunc) {
				series(boolValue(r.FellBehind() || len(r.ClassesBehind()) > 0), "fell_behind")
				series(boolValue(describe.Noise(r) != ""), "noisy")
				series(boolValue(r.Interrupted()), "interrupted")
				series(boolValue(len(r.Checks.Unchecked()) > 0), "unchecked")
			},
		},
		{
			newDesc("result_time_scale_ratio", "Factor by which the run shortened its retry delays; 1 if it did not."+absent),
			func(r *result.Result, series seriesFunc) {
				scale, _ := r.TimeScale()
				series(scale)
			},
		},
		{
			newDesc("result_production_oldest_age_seconds", "Oldest-message age in production time. Only if it follows from shortened delays and faults."+absent),
			func(r *result.Result, series seriesFunc) { exportIfKnown(series, r.Production().OldestAge) },
		},
		{
			newDesc("result_backpressure_messages", "Publishes that were nacked, and messages that were blocked, held back by a full confirm window, or shed."+absent, "cause"),
			func(r *result.Result, series seriesFunc) {
				b := r.Backpressure()
				series(float64(b.Nacked), "nacked")
				exportIfKnown(series, b.Blocked, "blocked")
				exportIfKnown(series, b.HeldBack, "held_back")
				series(float64(b.Shed), "shed")
			},
		},
		{
			newDesc("result_blocked_seconds", "Time in which the broker blocked a publisher."+absent),
			func(r *result.Result, series seriesFunc) { exportIfKnown(series, r.Backpressure().BlockedSeconds) },
		},
		{
			newDesc("result_acceptance_latency_max_seconds", "Longest time from when a message was due to its confirm."+absent),
			func(r *result.Result, series seriesFunc) {
				if wait := r.Backpressure().Acceptance; wait != nil {
					series(wait.Max)
				}
			},
		},
	}
}

func exportIfKnown[T int64 | float64](series seriesFunc, value *T, label ...string) {
	if value != nil {
		series(float64(*value), label...)
	}
}
