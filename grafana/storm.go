package grafana

import "github.com/grafana/grafana-foundation-sdk/go/units"

// retryStorm is what a fault does to the retry traffic.
func retryStorm() board {
	return board{
		file: "retry-storm", title: "Retry storm",
		about: "What waits in the retry tiers, how it comes back, and how many deliveries a message costs.",
		rows: []row{
			{"Size", stormSizes()},
			{"Delays and causes", delaysAndCauses()},
		},
	}
}

func stormSizes() []panel {
	return []panel{
		graph{
			title: "Ready in each tier", axis: "messages", unit: units.Short, stacked: true,
			about:  "As the broker counts them. Weight that moves to the longer tiers is a fault that lasts.",
			series: []series{{"{{queue}}", `max by (queue) (max_over_time(spillway_queue_ready_messages{@,queue!~"work|parking|other"}[$__interval]))`}},
		},
		graph{
			title: "Returns against arrivals", axis: "messages per second", unit: units.Short,
			about: "Returns above arrivals are a storm; one that stays when the fault is gone feeds itself.",
			series: []series{
				{"arrivals", perSecond("spillway_arrivals_total{@}")},
				{"returns", "max(" + peak("spillway_retry_storm_per_second{@}") + ")"},
				{"goodput", perSecond(`spillway_handled_total{@,result="applied"}`)},
			},
		},
		graph{
			title: "Retry debt", axis: "messages", unit: units.Short,
			about:  "Messages that wait for their return. The storm is over when this is at its level from before the fault.",
			series: []series{{"debt", "sum(max_over_time(spillway_retry_debt_messages{@}[$__interval]))"}},
		},
		graph{
			title: "Amplification", axis: "deliveries per message", unit: units.Short, limit: 3,
			about: "Deliveries for each distinct message, of the run so far, and publishes for each arrival.",
			series: []series{
				{"deliveries", amplification(peak)},
				{"publishes", "sum(max_over_time(spillway_publishes_total{@}[$__interval])) / (sum(max_over_time(spillway_arrivals_total{@}[$__interval])) > 0)"},
			},
		},
	}
}

func delaysAndCauses() []panel {
	return []panel{
		graph{
			title: "Delay error", axis: "time beyond the tier's delay, seconds", unit: units.Seconds,
			about: "How late a retry comes back. It holds the wait in the work queue, so a long queue shows here too.",
			series: []series{
				{"p50", quantile(0.5, "spillway_delay_error_seconds")},
				{"p99", quantile(0.99, "spillway_delay_error_seconds")},
			},
		},
		graph{
			title: "Oldest message of each tier", axis: "age, seconds", unit: units.Seconds,
			about:  "Above the tier's delay nothing leaves it: its policy is gone, or its target takes nothing.",
			series: []series{{"{{place}}", `max by (place) (max_over_time(spillway_oldest_age_seconds{@,place!~"work|retry|parking|unsettled|other"}[$__interval]))`}},
		},
		graph{
			title: "Failures by class", axis: "handler calls per second", unit: units.Short, stacked: true,
			needs: handlerErrors, empty: noHandlerErrors,
			about:  "Transient and unknown errors are retried, permanent ones are parked at once.",
			series: []series{{"{{result}}", perSecond(handlerErrors, "result")}},
		},
		graph{
			title: "Scheduled in each tier", axis: "messages per second", unit: units.Short, stacked: true,
			about:  "Copies that a tier has confirmed.",
			series: []series{{"{{tier}}", perSecond(`spillway_retries_total{@,tier!="other"}`, "tier")}},
		},
		graph{
			title: "Parked, by reason", axis: "parkings", unit: units.Short, stacked: true, limit: 1,
			about:  "The reason says whose defect it is: exhausted budgets are the consumer's, bad data the producer's. A message that is parked again counts again.",
			series: []series{{"{{reason}}", "sum by (reason) (max_over_time(spillway_parked_total{@}[$__interval])) > 0"}},
		},
		graph{
			title: "Copies that found no place", axis: "publishes per second", unit: units.Short, limit: 1,
			about:  "Publishes of the workers, to tiers and parking, that were not confirmed. Returned and nacked mean that dead-lettering itself does not work.",
			series: []series{{"{{outcome}}", perSecond(`spillway_worker_publish_outcomes_total{@,outcome=~"returned|nacked|unknown"}`, "outcome")}},
		},
	}
}
