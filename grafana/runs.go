package grafana

import (
	"fmt"

	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// chosen selects the runs of a board that shows several.
const chosen = `{run_id=~"$runs"`

// sideBySide has a row and a line for each run, and a bar for each commit.
func sideBySide() board {
	return board{
		file: "runs", title: "Runs side by side", since: "6h", every: "30s", runs: true,
		about: "The runs in the time range: a row for each, the trend over commits, and a line for each. In a long range, a point is the peak of its step.",
		rows: []row{
			{"Results", []panel{results()}},
			{"Trend over commits", trend()},
			{"Speed", []panel{
				ofEach("Goodput", "messages per second", units.Short,
					"First-time effects. Where a run has less than its load, messages queue or are retried.",
					perSecond("spillway_handled_total"+chosen+`,result="applied"}`, each)),
				ofEach("Confirm p99", "latency, seconds", units.Seconds,
					"Of the run so far, from the sending to the broker's confirm.", quantileOfEach(0.99, "spillway_confirm_latency_seconds")),
				ofEach("Acceptance p99", "latency, seconds", units.Seconds,
					"Of the run so far, from the instant at which a message was due to its confirm.", quantileOfEach(0.99, "spillway_acceptance_latency_seconds")),
				ofEach("Sojourn p99", "latency, seconds", units.Seconds,
					"Of the run so far, from the instant at which a message was due to its effect.", quantileOfEach(0.99, "spillway_sojourn_seconds")),
			}},
			{"Queues and retries", []panel{
				ofEach("Ready in the work queue", "messages", units.Short,
					"As the broker counts them. A line that rises all the time is a load that the workers cannot take.", levelOfEach("spillway_queue_ready_messages", `,queue="work"`)),
				ofEach("Oldest unsettled message", "age, seconds", units.Seconds,
					"From the instant at which it was due.", levelOfEach("spillway_oldest_age_seconds", `,place="unsettled"`)),
				ofEach("Retry returns", "messages per second", units.Short,
					"Messages returning from a retry. The highest point is the run's retry storm size.", levelOfEach("spillway_retry_storm_per_second", "")),
				ofEach("Amplification", "deliveries per message", units.Short,
					"Of the run so far. 1 is a path without retries.",
					fmt.Sprintf("%s / (%s > 0)", levelOfEach("spillway_deliveries_total", ""), levelOfEach("spillway_distinct_deliveries_total", ""))),
			}},
		},
	}
}

// perRun keeps a run's own labels, whatever they are, and drops those of the scrape and of single metrics. Rows with equal labels are merged.
const perRun = "max without (job, instance, verdict, entry, version, revision, goversion) "

// finalOfEach is a final gauge of each run. More begins with a comma.
func finalOfEach(metric, more string) string {
	return perRun + "(" + final(metric+chosen+more+"}") + ")"
}

const finishedAt = "spillway_result_finished_timestamp_seconds"

func results() panel {
	verdict := verdictOf(perRun, chosen)
	columns := []column{{
		title: "Verdict", unit: allDigits, names: verdictNames(),
		expr: verdict + " or 0 * " + finalOfEach("spillway_build_info", ""), // a run without a verdict has a row, too
	}}
	for _, m := range measures() {
		columns = append(columns, column{title: m.title, unit: m.unit, expr: finalOfEach(m.metric, "")})
	}
	return table{
		title: "Runs", width: gridWidth, sortBy: "Run",
		about: "A row for each run, as in its result.json. The run's id links to its overview.",
		labels: []heading{
			{"run_id", "Run", "/d/spillway-run-overview?var-run=${__value.raw}&${datasource:queryparam}&${__url_time_range}"},
			{label: "profile", title: "Profile"}, {label: "broker", title: "Broker"},
			{label: "label_command", title: "Command"}, {label: "label_settings", title: "Settings"}, {label: "label_commit", title: "Commit"},
		},
		columns: append(columns,
			column{
				title: "Lost", unit: allDigits, steps: noneIsGood(),
				expr: finalOfEach("spillway_account_messages", `,entry="lost"`) + " and " + finalOfEach("spillway_verdict", "") + " > 0",
			},
			column{title: "Finished", unit: "dateTimeAsLocal", expr: "1000 * " + finalOfEach(finishedAt, "")},
		),
	}
}

// trend has a chart for each measure. Runs share a bar only if commit, profile, broker and settings are equal.
func trend() []panel {
	byCommit := func(metric string) string {
		return fmt.Sprintf(`label_join(%s, "commit", " ", "label_commit", "profile", "broker", "label_settings")`, finalOfEach(metric, `,label_commit!=""`))
	}
	var panels []panel
	for _, m := range measures() {
		panels = append(panels, bars{
			title: m.title + " by commit", unit: m.unit, label: "commit", empty: "No run has --label commit=...",
			about:  m.about + " Median of the runs with the same commit, profile, broker and settings, in the order of their first runs.",
			height: "quantile by (commit) (0.5, " + byCommit(m.metric) + ")",
			order:  "min by (commit) (" + byCommit(finishedAt) + ")",
		})
	}
	return panels
}

// each are the labels by which the runs stay apart.
const each = "broker, run_id, label_settings"

// ofEach is a graph with a line for each run.
func ofEach(title, axis, unit, about, expr string) panel {
	return graph{title: title, axis: axis, unit: unit, about: about, series: []series{{"{{broker}}, {{run_id}} {{label_settings}}", expr}}}
}

// levelOfEach adds up the peaks of each run's series. More begins with a comma.
func levelOfEach(metric, more string) string {
	return fmt.Sprintf("sum by (%s) (%s)", each, peak(metric+chosen+more+"}"))
}

// quantileOfEach is a quantile of all that each run has recorded up to a step.
func quantileOfEach(q float64, metric string) string {
	return fmt.Sprintf("histogram_quantile(%[1]v, sum by (%[2]s) (last_over_time(%[3]s%[4]s}[$__interval])))"+
		" or histogram_quantile(%[1]v, sum by (%[2]s, le) (last_over_time(%[3]s_bucket%[4]s}[$__interval])))", q, each, metric, chosen)
}
