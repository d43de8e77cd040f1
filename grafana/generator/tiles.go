package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// narrowWidth is the width of the first stat panel in a line of five, and of each in a line of six.
const narrowWidth = gridWidth - 4*statWidth

// audited is a query that returns 1 once the run has a verdict. Older versions of spillway export
// message counts of zero before that.
var audited = "(max(" + lastOfRun("spillway_verdict{@}") + ") > 0)"

// running is a query that returns 1 while the run has no verdict and still sends samples. Those are
// at most two minutes apart; see --remote-write-interval.
var running = "(max(last_over_time(spillway_build_info{@}[130s])) unless on () " + audited + ")"

// headline returns the stat panels of the verdict and the four measures.
func headline() []panel {
	panels := []panel{statPanel{
		title: "Verdict", width: narrowWidth, expr: fmt.Sprintf("%d * %s or %s", runningValue, running, verdictOf("max", "@", lastOfRun)),
		valueNames: verdictNames(),
		description: "A yellow pass has the caveats that it names, and spillway report explains them. Invalid means that the measurement cannot be trusted, or that a threshold is undecided. " +
			"A run that was killed turns from running to unknown after two minutes.",
	}}
	for _, m := range measures() {
		tile := statPanel{
			title: m.title, unit: m.unit, expr: finalGauge(m.metric) + " or (" + soFar(m) + ") and on () " + running,
			description: m.description + " While running, an estimate of the run so far; then as in result.json, or unknown if the run did not measure it.",
		}
		if m.metric == finalAge {
			tile.beside = series{"in production", finalGauge(finalProductionAge)}
			tile.description += " If it follows from shortened retry delays and faults, its production time is beside it."
		}
		panels = append(panels, tile)
	}
	return panels
}

// finalGauge is the value of a gauge of the result.
func finalGauge(metric string) string { return "max(" + lastOfRun(metric+"{@}") + ")" }

// resourceStats returns a stat panel for each figure of a user's service.
func resourceStats() (panels []panel) {
	for _, m := range resources() {
		panels = append(panels, statPanel{
			title: m.title, unit: m.unit, width: gridWidth / 4, expr: finalGauge(m.metric),
			description: m.description + " As in result.json; unknown before the audit, and if the run did not measure it.",
		})
	}
	return panels
}

// settings returns a stat panel for the rate, the time scale and each main setting of the built-in workers.
func settings() []panel {
	value := func(key string) string { return "max(" + lastOfRun(`spillway_setting{@,key="`+key+`"}`) + ")" }
	const builtIn = " Unknown for your own service."
	return []panel{
		statPanel{
			title: "Rate", width: narrowWidth, unit: "suffix: msg/s", expr: value("load.rate"),
			description: "load.rate, which load.shape may scale. Unknown for a load without a rate, such as a closed loop.",
		},
		statPanel{
			title: "Time scale", width: narrowWidth, unit: units.Number, expr: finalGauge(finalTimeScale),
			description: "The factor by which the run shortened its retry delays: at 0.01, they and the faults stand for 100 times their length. " +
				"All charts show the run's own time. Unknown before the audit.",
		},
		statPanel{title: "Workers", width: narrowWidth, expr: value("workers.count"), description: "workers.count, before any autoscaling." + builtIn},
		statPanel{title: "Prefetch", width: narrowWidth, expr: value("workers.prefetch"), description: "Unacked deliveries per worker." + builtIn},
		statPanel{title: "Concurrency", width: narrowWidth, expr: value("workers.concurrency"), description: "Concurrent handlers per worker." + builtIn},
		statPanel{
			title: "Breaker", width: narrowWidth, expr: value("workers.breaker.enabled"), valueNames: []valueName{{"off", "text"}, {"on", "text"}},
			description: "Whether the workers have a circuit breaker." + builtIn,
		},
	}
}

// countWidth is the width of a stat panel that shows a word or a count.
const countWidth = 3

func detailStats() []panel {
	panels := []panel{statPanel{
		title: "Phase", width: countWidth,
		expr:        "6 * " + audited + " or " + encodeOneHot("max", lastOfRun, "spillway_phase", "@", "phase", "warm-up", "load", "drain", "redrive", "audit"),
		description: "The latest phase. Rates are meaningful during the load; no new messages are offered during the drain.",
		valueNames: []valueName{
			{"starting", "text"}, {"warm-up", "text"}, {"load", "blue"}, {"drain", "text"}, {"redrive", "text"}, {"audit", "text"}, {"finished", "text"},
		},
	}}
	for _, v := range violations() {
		panels = append(panels, statPanel{
			title: v.title, width: countWidth, thresholds: zeroIsGood(), expr: accountEntry(v.entry),
			description: v.description + " This includes those that the profile allows. Unknown before the audit, and if the run did not check it.",
		})
	}
	return append(panels,
		statPanel{
			title: "Parked", width: countWidth, thresholds: []threshold{{"green", 0}, {"orange", 1}},
			description: "Messages that the audit found in the parking queue; they need manual review. Before the audit, this counts park operations, and " +
				"a message whose delivery was not acked in time is parked twice.",
			expr: "(" + accountEntry("parked") + ") or sum(" + lastOfRun("spillway_parked_total{@}") + ") > 0",
		},
		statPanel{
			title: "Acceptance p99, entire run", unit: units.Seconds,
			description: "The time from when a message was due until its confirm, as in result.json. Before the audit, it is estimated from histogram buckets.",
			expr:        finalOrSoFar(finalAcceptance, quantileOfRun(0.99, "spillway_acceptance_latency_seconds")),
		},
		statPanel{
			title: "Amplification", width: statWidth - 1, unit: units.Short, thresholds: []threshold{{"green", 0}, {"orange", 1.5}, {"red", 3}},
			description: "Deliveries per distinct message, as in result.json; before the audit, so far. 1 means no retries and no duplicates.",
			expr:        finalOrSoFar(finalAmplification, amplification(lastOfRun)),
		},
	)
}

func accountEntry(entry string) string {
	return "max(" + lastOfRun(`spillway_account_messages{@,entry="`+entry+`"}`) + ") and " + audited
}

// finalOrSoFar is a gauge of the result, or unknown if the result lacks it. It is the query soFar
// before the audit, and for a run of a release that exported no finalAcceptance.
func finalOrSoFar(metric, soFar string) string {
	return "max(" + lastOfRun(metric+"{@}") + ") or (" + soFar + ") unless on () " + lastOfRun(finalAcceptance+"{@}")
}
