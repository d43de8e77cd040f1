package main

import "github.com/grafana/grafana-foundation-sdk/go/units"

// backpressure returns a stat panel for each figure of the terminal's line Backpressure.
func backpressure() []panel {
	const asInTerminal = " As in the terminal's line Backpressure; unknown before the audit, and if the run did not measure it."
	count := func(title, cause, description string) statPanel {
		return statPanel{
			title: title, width: narrowWidth, thresholds: []threshold{{"green", 0}, {"orange", 1}}, description: description + asInTerminal,
			expr: "max(" + lastOfRun(`spillway_result_backpressure_messages{@,cause="`+cause+`"}`) + ")",
		}
	}
	nacked := count("Nacked", "nacked", "Publishes that the broker refused, as when a queue is full. Beside any is the number of all publishes, repeats included.")
	nacked.beside = series{"of publishes", "sum(" + lastOfRun("spillway_publishes_total{@}") + ") and on () " + nacked.expr + " > 0"}
	return []panel{
		nacked,
		count("Blocked", "blocked", "Messages that were due while the broker blocked a publisher, as during a memory or disk alarm."),
		statPanel{
			title: "Blocked for", width: narrowWidth, unit: units.Seconds, expr: finalGauge("spillway_result_blocked_seconds"),
			description: "The time in which the broker blocked a publisher." + asInTerminal,
		},
		count("Held back", "held_back", "Messages that were due while their confirm window (load.confirm_window) was full."),
		count("Shed", "shed", "Messages that were dropped because they could not be sent in time."),
		statPanel{
			title: "Longest wait to be accepted", width: narrowWidth, unit: units.Seconds,
			description: "The time from when a message was due until its confirm, and its 99th percentile." + asInTerminal,
			expr:        finalGauge("spillway_result_acceptance_latency_max_seconds"),
			beside:      series{"p99", finalGauge(finalAcceptance)},
		},
	}
}
