package main

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// selectedRuns matches the runs of a multi-run board.
const selectedRuns = `run_id=~"$runs"`

const sideBySideTitle = "Runs side by side"

// sideBySide compares runs: it has a table row and a line in each graph for each run, and a bar for
// each commit.
func sideBySide() board {
	return board{
		file: "runs", title: sideBySideTitle, timeRange: pastRuns, refresh: "30s", multiRun: true,
		description: "A row for each run in the time range, the trend over commits, and a line for each run of the last hour. " +
			"To see the lines of earlier runs, choose an absolute time range.",
		rows: []row{
			{"Results", []panel{results(), differingSettings()}},
			{"Trend over commits", trend()},
			{"Speed", []panel{
				perRunGraph("Throughput", "messages per second", units.Short,
					"First-time effects, as the mean of each step. If throughput is below the offered rate, messages are queueing or being retried.",
					slope(selectorOf("spillway_handled_total", selectedRuns, `result="applied"`), runLabels)),
				p99SoFar("Confirm p99", "The time from a publish to its confirm", "spillway_confirm_latency_seconds", finalConfirm),
				p99SoFar("Acceptance p99", "The time from when a message was due until its confirm", "spillway_acceptance_latency_seconds", finalAcceptance),
				p99SoFar("Latency p99", "The time from when a message was due until its effect", "spillway_sojourn_seconds", finalSojourn),
			}},
			{"Queues and retries", []panel{
				perRunGraph("Ready in the work queue", "messages", units.Short,
					"The queue depth reported by the broker. Steady growth means that the workers cannot keep up.", peakPerRun("spillway_queue_ready_messages", `queue="work"`)),
				perRunGraph("Oldest unsettled message", "age, seconds", units.Seconds,
					"The age is measured from the message's due time. The highest point is the run's oldest-message age.",
					capped(peakPerRun("spillway_oldest_age_seconds", `place="unsettled"`), sumBy([]string{runLabels})+"("+finalValue(selectorOf(finalAge, selectedRuns))+")")),
				stormPerRun(),
				soFarGraph("Amplification", "deliveries per message", units.Short,
					"Deliveries per distinct message, over the run so far. 1 means no retries and no duplicates.", finalAmplification,
					fmt.Sprintf("%s / (%s > 0)", peakPerRun("spillway_deliveries_total"), peakPerRun("spillway_distinct_deliveries_total"))),
			}},
		},
	}
}

func stormPerRun() panel {
	mixed := fmt.Sprintf("(%s unless %s)", finalValue(selectorOf(unsmoothedStormGauge, selectedRuns)), finalValue(selectorOf(stormGauge, selectedRuns)))
	g := perRunGraph("Retry returns", "messages per second", units.Short,
		"Messages returning from a retry. The highest point is the run's retry storm size. If a run of an earlier release is selected, all lines are unsmoothed.",
		peakPerRun(stormGauge)+" unless on () "+mixed)
	g.series = append(g.series, series{g.series[0].legend + ", unsmoothed", peakPerRun(unsmoothedStormGauge) + " and on () " + mixed})
	return g
}

// maxPerRun is an aggregation that keeps a run's own labels, whatever they are. It drops those that
// the scrape adds and those that only some metrics have, so that all of a run's values have equal
// labels, and a table merges them into one row.
const maxPerRun = "max without (job, instance, verdict, caveat, entry, version, revision, goversion) "

// finalPerRun is the final value of a gauge for each run.
func finalPerRun(metric string, matchers ...string) string {
	return maxPerRun + "(" + lastInRange(selectorOf(metric, selectedRuns, matchers...)) + ")"
}

func results() panel {
	verdict := verdictOf(maxPerRun, selectedRuns, lastInRange)
	columns := []column{{
		title: "Verdict", unit: allDigits, valueNames: verdictNames(),
		expr: verdict + " or 0 * " + finalPerRun("spillway_build_info"), // a run without a verdict has a row, too
	}}
	for _, m := range measures() {
		columns = append(columns, column{title: m.title, unit: m.unit, expr: finalPerRun(m.metric)})
		if m.metric == finalAge {
			columns = append(columns, column{title: "Age in production", unit: m.unit, expr: finalPerRun(finalProductionAge)})
		}
	}
	for _, v := range violations() {
		columns = append(columns, column{
			title: v.title, unit: allDigits, thresholds: zeroIsGood(),
			expr: finalPerRun("spillway_account_messages", `entry="`+v.entry+`"`) + " and " + finalPerRun("spillway_verdict") + " > 0",
		})
	}
	columns = append(columns, column{ // an earlier release has sent only the total
		title: "Valid parked", unit: allDigits, thresholds: []threshold{{"green", 0}, {"yellow", 1}},
		expr: finalPerRun("spillway_account_messages", `entry="parked_valid"`) + " or " + finalPerRun("spillway_account_messages", `entry="parked"`) + " == 0",
	})
	for _, m := range resources() {
		columns = append(columns, column{title: m.title, unit: m.unit, expr: finalPerRun(m.metric)})
	}
	unsmoothed := finalPerRun(finalUnsmoothedStorm)
	columns = append(columns, column{ // only if a run of an earlier release lacks the smoothed size
		title: "Unsmoothed retry storm size", unit: "suffix: returns/s",
		expr: unsmoothed + " and on () (" + unsmoothed + " unless " + finalPerRun(finalStorm) + ")",
	})
	return table{
		title: "Runs", width: gridWidth, sortBy: "Run",
		description: "A row for each run, as in its result.json. What a run did not check or measure is unknown. The run's id links to its overview. " +
			whyEmpty("no run matches the selection"),
		labels: []labelColumn{
			{"run_id", "Run", "/d/spillway-run-overview?var-run=${__value.raw}&${datasource:queryparam}"},
			{label: "profile", title: "Profile"}, {label: "broker", title: "Broker"},
			{label: "label_command", title: "Command"}, {label: "label_settings", title: "Settings"}, {label: "label_commit", title: "Commit"},
		},
		columns: append(columns, column{title: "Finished", unit: "dateTimeAsLocal", expr: "1000 * " + finalPerRun(finishedAt)}),
	}
}

// differingSettings has a row for each run and key, unless all selected runs have the same value.
func differingSettings() panel {
	changed := "max by (broker, run_id, profile, key, value, default) (" + lastInRange(selectorOf("spillway_changed_setting_info", selectedRuns)) + ")"
	runs := "scalar(count(count by (run_id) (" + changed + ")))" // every run has a series, since load.duration has no default
	return table{
		title: "Settings that differ", width: gridWidth, sortBy: "Setting",
		description: "The keys of the profile in which the selected runs differ. A run without a row for a key has its default. " +
			"Keys with free text, such as commands and URLs, are left out; spillway compare shows them. " +
			whyEmpty("fewer than two runs are selected; they differ in no such key"),
		labels: []labelColumn{
			{label: "key", title: "Setting"}, {label: "value", title: "Value in the run"}, {label: "default", title: "Default"},
			{label: "run_id", title: "Run"}, {label: "profile", title: "Profile"}, {label: "broker", title: "Broker"},
		},
		columns: []column{{
			title: "Runs with this value", unit: allDigits,
			expr: fmt.Sprintf("%[1]s * on (key, value) group_left () (count by (key, value) (%[1]s) < %[2]s)", changed, runs),
		}},
	}
}

// trend has a chart for each measure, with a group of bars for each commit, and a series for each profile, broker and
// load, so that a commit which tunes a setting continues it. It leaves out the runs that say nothing about a commit: those that are invalid or interrupted, and those of
// commands that overload the system, break it or shorten runs on purpose.
func trend() []panel {
	const matchers = `label_commit!="",label_command!~"search|sweep|plan|drill"`
	isValid := finalPerRun("spillway_verdict", matchers, `verdict="invalid"`) + " == 0"
	wasInterrupted := finalPerRun("spillway_result_caveat", matchers, `caveat="interrupted"`) + " == 1"
	isOtherRunOfGate := finalPerRun("spillway_verdict", `label_command="gate",label_settings!="candidate"`) // its baseline, drills and backlogs
	ofComparableRuns := func(metric string) string {
		runs := fmt.Sprintf("%s and %s unless %s unless %s", finalPerRun(metric, matchers), isValid, wasInterrupted, isOtherRunOfGate)
		withLoad := fmt.Sprintf(`label_replace(%s, "load", "$1", "label_settings", "(.*?)(?: · .*)?")`, runs) // see describe.SettingsOf
		return fmt.Sprintf(`label_join(%s, "series", " ", "profile", "broker", "load")`, withLoad)
	}
	var panels []panel
	for _, m := range measures() {
		panels = append(panels, barChart{
			title: m.title + " by commit", unit: m.unit, group: "label_commit", series: "series",
			emptyIf: "no selected run is finished, valid and has --label commit=...; no such run has this measure",
			description: m.description + " Median of the valid runs with the same commit, profile, broker and load, in the order of their first runs. " +
				"Runs of search, sweep, plan and drill are left out, and of a gate all but the candidate's.",
			height: "quantile by (label_commit, series) (0.5, " + ofComparableRuns(m.metric) + ")",
			order:  "min by (label_commit, series) (" + ofComparableRuns(finishedAt) + ")",
		})
	}
	return panels
}

// runLabels are the labels that distinguish runs.
const runLabels = "broker, run_id, label_settings"

// perRunGraph is a graph with a line for each run.
func perRunGraph(title, axis, unit, description, expr string) graph {
	return graph{
		title: title, axis: axis, unit: unit, description: description, showsLastHour: true,
		series: []series{{"{{broker}}, {{run_id}} {{label_settings}}", expr}},
	}
}

// soFarGraph is a perRunGraph of a value that covers the run so far. Each line ends at the gauge final.
func soFarGraph(title, axis, unit, description, final, soFar string) panel {
	g := perRunGraph(title, axis, unit, description+" The last point is the value in result.json.", peakPerRun(final)+" or "+soFar)
	g.cumulative = true
	return g
}

func p99SoFar(title, what, histogram, final string) panel {
	return soFarGraph(title, "latency, seconds", units.Seconds, what+", over the run so far, estimated from histogram buckets.", final, quantilePerRun(0.99, histogram))
}

// peakPerRun sums the peaks of each run's series.
func peakPerRun(metric string, matchers ...string) string {
	return fmt.Sprintf("sum by (%s) (%s)", runLabels, peak(selectorOf(metric, selectedRuns, matchers...)))
}

// quantilePerRun is a quantile of each run's samples up to each step.
func quantilePerRun(q float64, metric string) string {
	return fmt.Sprintf("histogram_quantile(%[1]v, sum by (%[2]s) (last_over_time(%[3]s{%[4]s}[$__interval])))"+
		" or histogram_quantile(%[1]v, sum by (%[2]s, le) (last_over_time(%[3]s_bucket{%[4]s}[$__interval])))", q, runLabels, metric, selectedRuns)
}
