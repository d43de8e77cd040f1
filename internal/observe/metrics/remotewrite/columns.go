package remotewrite

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/result"
)

// column maps a column of series.csv, or the sum of several joined by "+", to a metric. For a
// counter, the cells are added up row by row. A label that a live run has but the file lacks, such as
// the tier of retries, is left out.
type column struct {
	name, metric string
	label        label
}

var columns = []column{
	{"offered", "arrivals_total", label{}},
	{"shed", "shed_total", label{}},
	{"sent", "publishes_total", label{}},
	{"confirmed", "publish_outcomes_total", label{"outcome", "confirmed"}},
	{"returned", "publish_outcomes_total", label{"outcome", "returned"}},
	{"nacked", "publish_outcomes_total", label{"outcome", "nacked"}},
	{"unknown", "publish_outcomes_total", label{"outcome", "unknown"}},
	{"delivered", "deliveries_total", label{}},
	{"applied", "handled_total", label{"result", "applied"}},
	{"refused", "handled_total", label{"result", "refused"}},
	{"duplicates", "handled_total", label{"result", "duplicate"}},
	{"acked", "acks_total", label{}},
	{"retried", "retries_total", label{}},
	{"returned_from_retry", "retry_returns_total", label{}},
	{"parked", "parked_total", label{}},
	{"ready", "queue_ready_messages", label{"queue", "work"}},
	{"outbox_pending", "outbox_pending_messages", label{}},
	{"in_flight", "in_flight_messages", label{}},
	{"unacked", "unacked_messages", label{}},
	{"retry_debt", "retry_debt_messages", label{}},
	{"oldest_work_seconds", "oldest_age_seconds", label{"place", "work"}},
	{"oldest_retry_seconds", "oldest_age_seconds", label{"place", "retry"}},
	{"oldest_parking_seconds", "oldest_age_seconds", label{"place", "parking"}},
	{"oldest_unsettled_seconds", "oldest_age_seconds", label{"place", "unsettled"}},
	{"storm_returns_per_second", "retry_storm_per_second", label{}},
	{"storm_smoothed_per_second", "retry_storm_smoothed_per_second", label{}},
	{"broker_cpu_cores", "broker_cpu_cores", label{}},
	{"database_cpu_cores", "database_cpu_cores", label{}},
	{"broker_resident_bytes", "broker_resident_bytes", label{}},
	{"status_2xx", "responses_total", label{"class", "accepted"}},
	{"status_4xx", "responses_total", label{"class", "rejected"}},
	{"status_3xx+status_5xx+status_other", "responses_total", label{"class", "unknown"}},
}

// classMetrics maps the columns of a message class to metrics. Its latencies have no log, and so no histogram.
var classMetrics = map[string]string{
	"applied":                   "class_applied_total",
	"oldest_unsettled_seconds":  "class_oldest_age_seconds",
	"storm_smoothed_per_second": "class_retry_storm_smoothed_per_second",
}

// queueMetrics maps the columns of an item of topology.queues to metrics.
var queueMetrics = map[string]string{
	"oldest_unsettled_seconds": "work_queue_oldest_age_seconds",
	"ready":                    "work_queue_depth_messages",
}

func partColumns(table *result.Series) (all []column) {
	for _, name := range table.Names {
		if class, base := result.SplitClass(name); class != "" && classMetrics[base] != "" {
			all = append(all, column{name, classMetrics[base], label{"message_class", strings.ToValidUTF8(class, "\uFFFD")}})
		}
		if queue, base := result.SplitQueue(name); queue != "" && queueMetrics[base] != "" {
			all = append(all, column{name, queueMetrics[base], label{"work_queue", strings.ToValidUTF8(queue, "\uFFFD")}})
		}
	}
	return all
}

// checkTable rejects a series.csv whose elapsed times are not finite and increasing, since they
// become the samples' timestamps.
func checkTable(dir string, table *result.Series) error {
	previous := -1.0
	for row, seconds := range table.Numbers[result.ElapsedColumn] {
		if math.IsNaN(seconds) || math.IsInf(seconds, 0) || seconds <= previous {
			line := row + 2 // line 1 is the header
			return fmt.Errorf("%s: line %d: %s does not increase; restore the file as the run wrote it",
				filepath.Join(dir, result.FileSeries), line, result.ElapsedColumn)
		}
		previous = seconds
	}
	return nil
}

func (r *Run) addColumns(table *result.Series) {
	for _, c := range slices.Concat(columns, partColumns(table)) {
		cells := c.cells(table)
		if !slices.ContainsFunc(cells, func(x float64) bool { return !math.IsNaN(x) }) {
			continue
		}
		values := r.addSeries(c.metric, c.label)
		copy(values[1:], cells) // values[0] is for the start of the run, which has no row
		if strings.HasSuffix(c.metric, "_total") {
			accumulate(values)
		}
	}
	r.addStates("phase", "phase", table.Texts["phase"], math.NaN())
	r.addStates("breaker_state", "state", table.Texts["breaker_state"], math.NaN())
	r.addStates("fault_active", "kind", table.Texts["fault"], 0)
}

func (c *column) cells(table *result.Series) []float64 {
	names := strings.Split(c.name, "+")
	sums := slices.Clone(table.Numbers[names[0]])
	for _, name := range names[1:] {
		for row, x := range table.Numbers[name][:min(len(sums), len(table.Numbers[name]))] {
			sums[row] += x
		}
	}
	return sums
}

// accumulate turns counts per row into a counter that starts at 0.
func accumulate(values []float64) {
	values[0] = 0
	sum := 0.0
	for i, x := range values {
		if !math.IsNaN(x) {
			sum += x
			values[i] = sum
		}
	}
}

// addStates adds a gauge of 0 or 1 for each state in a column, where a cell joins states by "+".
// empty is the value for an empty cell: 0 if it means that no state is active, or NaN to send no sample.
func (r *Run) addStates(metric, labelName string, cells []string, empty float64) {
	var states []string
	for _, cell := range slices.Compact(slices.Clone(cells)) {
		states = append(states, strings.FieldsFunc(cell, func(r rune) bool { return r == '+' })...)
	}
	slices.Sort(states)
	for _, state := range slices.Compact(states) {
		values := r.addSeries(metric, label{labelName, strings.ToValidUTF8(state, "\uFFFD")})[1:]
		for row, cell := range cells {
			switch {
			case cell == "":
				values[row] = empty
			case slices.Contains(strings.Split(cell, "+"), state):
				values[row] = 1
			default:
				values[row] = 0
			}
		}
	}
}
