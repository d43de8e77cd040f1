package main

import (
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// byMessageClass shows the four measures and the latency of each message class.
func byMessageClass() []panel {
	const label = "message_class"
	classGraph := func(title, axis, unit, description, expr string, emptyIf ...string) panel {
		return graph{
			title: title, axis: axis, unit: unit, description: description,
			emptyIf: strings.Join(append([]string{"the run has no load.classes", observersOff}, emptyIf...), "; "),
			series:  []series{{"{{" + label + "}}", expr}},
		}
	}
	highest := func(gauge string) string { return "max by (" + label + ") (" + peak(gauge+"{@}") + ")" }
	return []panel{
		classGraph("Latency by class", "latency, seconds", units.Seconds,
			"The p99 of each step, from the due time to the commit. A class that rises with another is waiting behind it.",
			quantile(0.99, "spillway_class_sojourn_seconds", label), "no message has finished since the warm-up", effectsUnchecked, notPushed),
		classGraph("Oldest-message age by class", "age, seconds", units.Seconds,
			"An age that grows by 1 s per second means that the class is starved. The ages of your own service are estimates until the audit.",
			highest("spillway_class_oldest_age_seconds")),
		classGraph("Confirm latency by class", "latency, seconds", units.Seconds,
			"The p99 of each step. A backlog that precedes a load is left out.",
			quantile(0.99, "spillway_class_confirm_latency_seconds", label), "no message was confirmed since the warm-up", notPushed),
		classGraph("Retry storm size by class", "messages per second", units.Short,
			"The peak rate at which the messages of each class return from the retry tiers.",
			highest("spillway_class_retry_storm_smoothed_per_second"), "the single deliveries of your service are not observed"),
		classGraph("Inbox throughput by class", "messages per second", units.Short,
			"The rate at which the messages of each class take effect.",
			peakRate("spillway_class_applied_total{@}", label), effectsUnchecked),
	}
}
