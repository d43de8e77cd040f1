package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// overview is the board to watch during a run.
func overview() board {
	return board{
		file: "run-overview", title: "Run overview",
		description:  "One spillway run: its verdict and four measures, then its time series. Red marks are faults. In a long range, each point is the peak of its step.",
		hasInstances: true,
		rows: []row{
			{"Result", append(headline(), detailStats()...)},
			{"Backpressure", backpressure()},
			{"Settings", settings()},
			{"The four measures over time", []panel{ages(), latencies(), stormSize(), inboxThroughput()}},
			{"Load", []panel{
				throughput(),
				latencyHeatmap{
					title: "Confirm latency distribution", metric: "spillway_confirm_latency_seconds",
					description: "The time from a publish to its confirm. A second band indicates a slower path, such as a disk write or a queue leader on another node.",
				},
			}},
			{"Where the time went", []panel{stageMeans(), stageShares()}},
			{"Failures and retries", []panel{messageRetries(), parkingRate()}},
			{"Account", []panel{account(), parkingAge()}},
		},
		collapsedRows: []row{
			{"Message classes", byMessageClass()},
			{"Work queues", byWorkQueue()},
			{"Built-in workers: errors and circuit breaker", []panel{errorShare(), breakerState()}},
			{"Your service: CPU time and memory", resourceStats()},
			{"Instances of a run on several machines", byInstance()},
		},
	}
}

// amplification returns the query for deliveries per distinct message. read is lastOfRun or peak.
func amplification(read func(selector string) string) string {
	return "sum(" + read("spillway_deliveries_total{@}") + ") / (sum(" + read("spillway_distinct_deliveries_total{@}") + ") > 0)"
}

func latencies() panel {
	return graph{
		title: "Confirm latency over time", axis: "latency, seconds", unit: units.Seconds,
		description: "Percentiles of each step, which lie above and below the dashed p99 of the entire run. Confirm latency starts at the send time, and the others at the due time. If only confirm latency is low, messages waited before they were sent.",
		series: []series{
			{"confirm p50 of each step", quantile(0.5, "spillway_confirm_latency_seconds")},
			{"confirm p99 of each step", quantile(0.99, "spillway_confirm_latency_seconds")},
			{"acceptance p99 of each step", quantile(0.99, "spillway_acceptance_latency_seconds")},
			{"latency p99 of each step", quantile(0.99, "spillway_sojourn_seconds")},
		},
		result: resultLine("confirm p99 of the run", finalConfirm),
	}
}

// Selectors of series that stay 0 for a user's own service, whose handlers spillway cannot observe,
// and the text that a graph shows when it is empty for that reason.
const (
	handlerErrors   = `spillway_handled_total{@,result=~"transient|permanent|unknown"}`
	noHandlerErrors = "no handler has failed; the run tests your own service; " + observersOff + "; " + notPushed
	retryReturns    = "spillway_retry_returns_total{@}"
)

func throughput() panel {
	return graph{
		title: "Offered, confirmed and throughput", axis: "messages per second", unit: units.Short,
		description: "Target is the rate of the load shape, and offered is the rate of messages that became due. Throughput counts first-time effects; if it is lower, messages are queueing or being retried.",
		series: []series{
			{"target", "sum(max_over_time(spillway_offered_messages_per_second{@}[$__interval]))"},
			{"offered", peakRate("spillway_arrivals_total{@}")},
			{"confirmed", peakRate(`spillway_publish_outcomes_total{@,outcome="confirmed"}`)},
			{"throughput", peakRate(`spillway_handled_total{@,result="applied"}`)},
			{"shed", peakRate("spillway_shed_total{@}")},
		},
	}
}

const (
	stageSeconds = "spillway_stage_seconds_total{@}"
	noStages     = "no message has finished; the run does not see the stages of its messages; " + notPushed
)

func stageMeans() panel {
	return graph{
		title: "Time from due to done by stage", axis: "mean time, seconds", unit: units.Seconds, stacked: true, emptyIf: noStages,
		description: "Mean time per stage of the messages applied in each step. The stages add up to the mean latency. Time inside your own service is shown as unseen.",
		series:      []series{{"{{stage}}", meanRate(stageSeconds, "stage") + " / on () group_left () (" + countRate("spillway_sojourn_seconds") + " > 0)"}},
	}
}

func stageShares() panel {
	return graph{
		title: "Share of each stage", axis: "share of the time from due to done", unit: units.PercentUnit, stacked: true, emptyIf: noStages,
		description: "Messages queue in front of the bottleneck: a growing share of ready or prefetch means that the consumers are falling behind.",
		series:      []series{{"{{stage}}", meanRate(stageSeconds, "stage") + " / on () group_left () (" + meanRate(stageSeconds) + " > 0)"}},
	}
}

// ages caps its lines at the result's maximum. Until the audit, the ages of a user's service are
// estimates: a message may be done before spillway learns of it, and from outside a lost one looks
// like one that waits.
func ages() panel {
	live := "max by (place) (" + peak(`spillway_oldest_age_seconds{@,place=~"work|retry|unsettled"}`) + ")"
	return graph{
		title: "Oldest-message age over time", axis: "age, seconds", unit: units.Seconds,
		description: "An age that grows by 1 s per second means that the queue is stuck. Unsettled covers all queues, and starts at the message's due time. " +
			"The ages of your own service are estimates, capped at the maximum that the audit found.",
		series: []series{{"{{place}}", "clamp_max(" + live + ", scalar(max(" + finalValue(finalAge+"{@}") + ") or vector(+Inf)))"}},
		result: resultLine("maximum of the run", finalAge),
	}
}

func parkingAge() panel {
	return graph{
		title: "Oldest parked message", axis: "age, seconds", unit: units.Seconds,
		description: "The time since the oldest message in the parking queue was parked. A parked message is settled, so it is not part of the oldest-message age.",
		series:      []series{{"parking", "max(" + peak(`spillway_oldest_age_seconds{@,place="parking"}`) + ")"}},
	}
}

func errorShare() panel {
	return graph{
		title: "Error ratio", axis: "share of handler calls", unit: units.PercentUnit, requiredSeries: handlerErrors, emptyIf: noHandlerErrors,
		description: "The share of completed handler calls that failed. Transient and unknown errors are retried; permanent ones are parked.",
		series: []series{{"{{result}}", meanRate(handlerErrors, "result") +
			" / on () group_left () (" + meanRate("spillway_handled_total{@}") + " > 0)"}},
	}
}

func messageRetries() panel {
	return graph{
		title: "Retries per message", axis: "retries", unit: units.Short,
		requiredSeries: retryReturns, emptyIf: "no retry has returned; the deliveries of your service are not observed; " + observersOff,
		description: "Retries of the messages completed in each step. A message is parked when it reaches the attempt limit.",
		series: []series{
			{"mean", mean("spillway_message_retries")},
			{"p99", quantile(0.99, "spillway_message_retries")},
		},
	}
}

func parkingRate() panel {
	return graph{
		title: "Parking rate", axis: "messages per second", unit: units.Short, stacked: true,
		description: "Messages that workers gave up on, by reason. They need manual review.",
		series:      []series{{"{{reason}}", peakRate(`spillway_parked_total{@,reason!="other"}`, "reason")}},
	}
}

func stormSize() panel {
	return graph{
		title: "Retry storm size over time", axis: "messages, and messages per second", unit: units.Short,
		description: "Messages in retry tiers will return regardless of any action taken. A return rate above the arrival rate is a retry storm.",
		series: append(stormSeries("returns per second"),
			series{"waiting in tiers", "sum(max_over_time(spillway_retry_debt_messages{@}[$__interval]))"},
			series{"arrivals per second", peakRate("spillway_arrivals_total{@}")},
		),
		result: resultLine("peak returns of the run", finalStorm),
	}
}

func inboxThroughput() panel {
	return graph{
		title: "Inbox throughput over time", axis: "messages per second", unit: units.Short, stacked: true,
		description: "Handler results. Applied and refused are final, duplicates are skipped, and the others are retried or parked. " +
			"The dashed line is the mean rate of applied messages during the load.",
		series: []series{
			{"{{result}}", peakRate(`spillway_handled_total{@,result!="other"}`, "result")},
		},
		result: resultLine("applied, mean of the load", finalThroughput),
	}
}

func breakerState() panel {
	return graph{
		title: "Circuit breaker", axis: "1 while in the state", unit: units.Short, stacked: true,
		requiredSeries: "spillway_breaker_opens_total{@}", emptyIf: "the breaker has not opened, or is off; the run tests your own service; " + notPushed,
		description: "While the breaker is open, no handler starts, and the work queue grows instead of the retry tiers.",
		series: []series{
			{"{{state}}", `max by (state) (max_over_time(spillway_breaker_state{@,state!="other"}[$__interval]))`},
		},
	}
}

func account() panel {
	return table{
		title: "Message account", width: graphWidth, sortBy: "Messages",
		description: "As in result.json. docs/reference/measurement.md explains how the entries add up. " + whyEmpty("the audit has not ended; "+observersOff),
		labels:      []labelColumn{{label: "entry", title: "Entry"}},
		columns: []column{{
			title: "Messages", unit: allDigits,
			expr: "max by (entry) (" + lastOfRun(`spillway_account_messages{@,entry!="other"}`) + ") and on () " + audited,
		}},
	}
}

// byInstance shows the selected instances. It has no data for a single-instance run.
func byInstance() []panel {
	return []panel{
		graph{
			title: "Messages by instance", axis: "messages per second", unit: units.Short,
			description: "Arrivals at publishing instances, and deliveries to worker instances. Instances with the same role should have similar rates.",
			series:      []series{{"{{instance}}", peakRate(`spillway_instance_messages_total{@,instance=~"$instance"}`, "instance")}},
		},
		graph{
			title: "CPU usage", axis: "CPU cores", unit: units.Short,
			description: "CPU cores used by each instance, excluding the lead.",
			series:      []series{{"{{instance}}", peakRate(`spillway_instance_cpu_seconds_total{@,instance=~"$instance"}`, "instance")}},
		},
		graph{
			title: "Mean schedule lag by instance", axis: "lag, seconds", unit: units.Seconds,
			description: "The delay from a message's due time to its first send. An instance that lags more than the others is short of resources.",
			series: []series{{"{{instance}}", meanRate(`spillway_instance_schedule_lag_seconds_total{@,instance=~"$instance",role="load"}`, "instance") +
				" / (" + meanRate(`spillway_instance_messages_total{@,instance=~"$instance",role="load"}`, "instance") + " > 0)"}},
		},
		graph{
			title: "Clock error and event delay", axis: "time, seconds", unit: units.Seconds,
			description: "The upper bound of each instance's clock error, and the age of its events when the lead counted them. A run is invalid if the clock error exceeds both 1 ms and a tenth of the median latency, or the delay exceeds 100 ms.",
			series: []series{
				{"{{instance}}, clock", `max by (instance) (max_over_time(spillway_instance_clock_error_seconds{@,instance=~"$instance"}[$__interval]))`},
				{"{{instance}}, events", `max by (instance) (max_over_time(spillway_instance_event_delay_seconds{@,instance=~"$instance"}[$__interval]))`},
			},
		},
	}
}
