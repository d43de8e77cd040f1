package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// requestPanels shows a load of HTTP requests.
func requestPanels() []panel {
	const needs, onlyRequests = "spillway_responses_total{@}", "the run has no HTTP load; no request has ended"
	return []panel{
		graph{
			title: "Responses", axis: "requests per second", unit: units.Short, requiredSeries: needs, emptyIf: onlyRequests,
			description: "Accepted is 2xx and rejected is 4xx. Unknown is any other status, a timeout or a broken connection. Unsent requests did not reach the service.",
			series:      []series{{"{{class}}", peakRate("spillway_responses_total{@}", "class")}},
		},
		graph{
			title: "Response time", axis: "due to response, seconds", unit: units.Seconds, emptyIf: onlyRequests,
			description: "From when a request was due, so it includes any wait to be sent.",
			series: append([]series{
				{"p50", quantile(0.5, "spillway_response_seconds")},
				{"p99", quantile(0.99, "spillway_response_seconds")},
			}, resultLine("p99 of the run", "spillway_result_response_seconds")),
		},
		graph{
			title: "Orders and events that lack each other", axis: "requests", unit: units.Short,
			emptyIf:     "the run has no HTTP load; its audit has not ended, or could not read the orders",
			description: "As the audit has found them. Both should be 0.",
			series: []series{
				resultLine("orders without an event", "spillway_result_orders_without_event"), resultLine("events without an order", "spillway_result_events_without_order"),
			},
		},
	}
}
