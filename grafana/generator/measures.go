package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// measure is a number of a run's result. Its gauge exists once the audit is done.
type measure struct{ title, metric, unit, description string }

// Gauges of the result.
const (
	finalAge             = "spillway_result_oldest_age_seconds"
	finalConfirm         = "spillway_result_confirm_latency_seconds"
	finalStorm           = "spillway_result_retry_storm_smoothed_per_second"
	finalUnsmoothedStorm = "spillway_result_retry_storm_per_second"
	finalThroughput      = "spillway_result_inbox_throughput_per_second"
	finalAcceptance      = "spillway_result_acceptance_latency_seconds"
	finalSojourn         = "spillway_result_sojourn_seconds"
	finalAmplification   = "spillway_result_amplification_ratio"
	finalProductionAge   = "spillway_result_production_oldest_age_seconds"
	finalTimeScale       = "spillway_result_time_scale_ratio"
	finishedAt           = "spillway_result_finished_timestamp_seconds"
)

// Gauges of the retry storm over time. A run that Prometheus has stored may have only the unsmoothed one.
const (
	stormGauge           = "spillway_retry_storm_smoothed_per_second"
	unsmoothedStormGauge = "spillway_retry_storm_per_second"
)

// stormSeries returns the line of the retry storm size, and the one that replaces it for a run of an
// earlier release.
func stormSeries(legend string) []series {
	smoothed := "max(" + peak(stormGauge+"{@}") + ")"
	return []series{
		{legend, smoothed},
		{legend + ", unsmoothed", "max(" + peak(unsmoothedStormGauge+"{@}") + ") unless on () " + finalValue(stormGauge+"{@}")},
	}
}

func measures() []measure {
	return []measure{
		{
			"Oldest-message age", finalAge, units.Seconds,
			"Highest age of an unsettled message, from the time it was due.",
		},
		{
			"Confirm latency", finalConfirm, units.Seconds,
			"99th percentile of the time from a publish to its confirm.",
		},
		{
			"Retry storm size", finalStorm, "suffix: returns/s",
			"Peak rate of messages returning from a retry, smoothed over 100 returns or a second.",
		},
		{
			"Inbox throughput", finalThroughput, "suffix: msg/s",
			"Mean rate of messages applied for the first time.",
		},
	}
}

// soFar returns the query that estimates one of the four measures while the run is in progress.
func soFar(m measure) string {
	rate := "sum(" + lastRate(`spillway_handled_total{@,result="applied"}`) + ")"
	underLoad := `max(last_over_time(spillway_phase{@,phase="load"}[5m])) == 1`
	return map[string]string{
		finalAge: highestOfRun(`spillway_oldest_age_seconds{@,place="unsettled"}`),
		// Without samples, as in the warm-up, a quantile is NaN.
		finalConfirm:    "(" + quantileOfRun(0.99, "spillway_confirm_latency_seconds") + ") >= 0",
		finalStorm:      highestOfRun(stormGauge + "{@}"),
		finalThroughput: "avg_over_time((" + rate + " and on () " + underLoad + ")[1h:" + minStep + "]) or " + rate,
	}[m.metric]
}

// resources are what the processes of a user's service used.
func resources() []measure {
	return []measure{
		{
			"Service CPU time per message", "spillway_result_service_cpu_seconds_per_message", units.Seconds,
			"CPU time of all processes of your service per finished message, without their start-up.",
		},
		{
			"Service CPU cores", "spillway_result_service_cpu_cores", units.Short,
			"Mean number of CPUs that your service kept busy during the load.",
		},
		{
			"Service peak memory", "spillway_result_service_memory_peak_bytes", units.BytesIEC,
			"Highest resident memory of all processes of your service together.",
		},
		{
			"Service memory growth per message", "spillway_result_service_memory_growth_bytes_per_message", units.BytesIEC,
			"Steady rise of your service's memory per finished message: a leak, or a heap that still warms up.",
		},
	}
}

// resultLine draws a gauge of the result for as long as the run has samples.
func resultLine(legend, metric string) series {
	return series{legend, "max(" + finalValue(metric+"{@}") + ") and on () " + peak("spillway_build_info{@}")}
}

// violation is an entry of the account that should be 0. It is absent if the run did not check it.
type violation struct{ title, entry, description string }

func violations() []violation {
	return []violation{
		{"Lost", "lost", "Confirmed messages that the audit found nowhere."},
		{"Duplicate effects", "duplicate_effects", "Effects beyond the first of each message."},
		{"Missing effects", "missing_effects", "Messages that were claimed in the inbox without an effect."},
	}
}

// zeroIsGood colours a count of messages that should be 0.
func zeroIsGood() []threshold { return []threshold{{"green", 0}, {"red", 1}} }
