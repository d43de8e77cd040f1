package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// retryStorm shows the retry traffic that a fault causes.
func retryStorm() board {
	return board{
		file: "retry-storm", title: "Retry storm",
		description: "The backlog in the retry tiers, its return rate, and the deliveries per message.",
		rows: []row{
			{"Size", stormSizes()},
			{"Delays and causes", delaysAndCauses()},
		},
		collapsedRows: []row{{"Built-in workers: delay error and failures", workerRetries()}},
	}
}

func stormSizes() []panel {
	return []panel{
		graph{
			title: "Ready by tier", axis: "messages", unit: units.Short, stacked: true,
			description: "Queue depths reported by the broker. A shift towards the longer tiers indicates a persistent fault.",
			series:      []series{{"{{queue}}", `max by (queue) (max_over_time(spillway_queue_ready_messages{@,queue!~"work|parking|other"}[$__interval]))`}},
		},
		graph{
			title: "Retry returns and arrivals", axis: "messages per second", unit: units.Short,
			description: "A return rate above the arrival rate is a retry storm. If it persists after the fault, it is self-sustaining.",
			series: append(stormSeries("returns"),
				series{"arrivals", peakRate("spillway_arrivals_total{@}")},
				series{"throughput", peakRate(`spillway_handled_total{@,result="applied"}`)},
			),
		},
		graph{
			title: "Retry debt", axis: "messages", unit: units.Short,
			description: "Messages waiting in retry tiers. The storm is over when this is back at its level before the fault.",
			series:      []series{{"debt", "sum(max_over_time(spillway_retry_debt_messages{@}[$__interval]))"}},
		},
		graph{
			title: "Amplification", axis: "deliveries per message", unit: units.Short, criticalLevel: 3, cumulative: true,
			description: "Deliveries per distinct message and publishes per arrival, over the run so far.",
			series: []series{
				{"deliveries", "max(" + peak(finalAmplification+"{@}") + ") or " + amplification(peak)},
				{"publishes", "sum(max_over_time(spillway_publishes_total{@}[$__interval])) / (sum(max_over_time(spillway_arrivals_total{@}[$__interval])) > 0)"},
			},
		},
	}
}

func delaysAndCauses() []panel {
	return []panel{
		graph{
			title: "Oldest message by tier", axis: "age, seconds", unit: units.Seconds,
			description: "An age above the tier's delay means that the tier is stuck: its policy is missing, or its target queue rejects messages.",
			series:      []series{{"{{place}}", `max by (place) (max_over_time(spillway_oldest_age_seconds{@,place!~"work|retry|parking|unsettled|other"}[$__interval]))`}},
		},
		graph{
			title: "Retries scheduled by tier", axis: "messages per second", unit: units.Short, stacked: true,
			description: "Retry publishes that the broker has confirmed.",
			series:      []series{{"{{tier}}", peakRate(`spillway_retries_total{@,tier!="other"}`, "tier")}},
		},
		graph{
			title: "Parked, by reason", axis: "messages parked", unit: units.Short, stacked: true, criticalLevel: 1,
			description: "An exhausted retry budget points to the consumer, and bad data to the producer. A message that is parked again counts again.",
			series:      []series{{"{{reason}}", "sum by (reason) (max_over_time(spillway_parked_total{@}[$__interval])) > 0"}},
		},
		graph{
			title: "Unconfirmed retry and parking publishes", axis: "publishes per second", unit: units.Short, criticalLevel: 1,
			description: "Workers' publishes to retry tiers and the parking queue that were not confirmed. Returned or nacked publishes mean that dead-lettering itself is broken.",
			series:      []series{{"{{outcome}}", peakRate(`spillway_worker_publish_outcomes_total{@,outcome=~"returned|nacked|unknown"}`, "outcome")}},
		},
	}
}

func workerRetries() []panel {
	return []panel{
		graph{
			title: "Delay error", axis: "time beyond the tier's delay, seconds", unit: units.Seconds,
			description: "How much later than its tier's delay a retry is delivered. This includes the wait in the work queue.",
			series: []series{
				{"p50", quantile(0.5, "spillway_delay_error_seconds")},
				{"p99", quantile(0.99, "spillway_delay_error_seconds")},
			},
		},
		graph{
			title: "Failures by class", axis: "handler calls per second", unit: units.Short, stacked: true,
			requiredSeries: handlerErrors, emptyIf: noHandlerErrors,
			description: "Transient and unknown errors are retried; permanent ones are parked immediately.",
			series:      []series{{"{{result}}", peakRate(handlerErrors, "result")}},
		},
	}
}
