package gate

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file chooses the metrics of a gate, and makes their checks. check.go has the statistical test of one metric.

const (
	pathGoodput    = "rates.applied_per_second"
	pathServiceP50 = "latency_seconds.service.p50"
	pathSojournP50 = "latency_seconds.sojourn.p50"
)

// GatedMetrics returns the default metrics with narrow limits: goodput, service time and per-message
// costs. For a user's service, whose handlers cannot be observed, the median sojourn time replaces
// the service time. Worst-case metrics are judged separately; see tailMetric.
func GatedMetrics(userService bool) []compare.Metric {
	latency := pathServiceP50
	if userService {
		latency = pathSojournP50
	}
	var out []compare.Metric
	for _, m := range compare.Default() {
		if m.Counted || m.Path == pathGoodput || m.Path == latency {
			out = append(out, m)
		}
	}
	return out
}

// IsUserService reports whether the runs measured a user's service.
func IsUserService(runs []*result.Result) bool {
	if len(runs) == 0 {
		return false
	}
	var p struct {
		Service struct {
			Queue string `json:"queue"`
		} `json:"service"`
	}
	return json.Unmarshal(runs[0].Profile, &p) == nil && p.Service.Queue != "" // an unreadable profile is rejected elsewhere
}

// differInBatches reports whether some runs differ in workers.batch. Their service times are then those of calls that
// do different amounts of work.
func differInBatches(runs []*result.Result) bool {
	batchOf := func(r *result.Result) (batch profile.CallBatch) {
		if recorded := profile.Recorded(r.Profile).Workers.Batch; recorded.Size > 0 { // otherwise its other keys have no effect
			batch = recorded
		}
		return batch
	}
	return slices.ContainsFunc(runs, func(r *result.Result) bool {
		return !bytes.Equal(r.Profile, runs[0].Profile) && batchOf(r) != batchOf(runs[0])
	})
}

// metricChecks makes the statistical test of each metric.
func (p Policy) metricChecks(c *compare.Comparison) (checks []Check) {
	judgesOwnCosts := p.MetricsChosen || p.OwnCost
	var ownCosts []Check // spillway's own CPU time and allocations, which are shown last
	for i := range c.Rows {
		check := p.checkRow(c, &c.Rows[i])
		if p.replacesServiceTime && check.Name == pathServiceP50 {
			check.markInfo("the sides differ in workers.batch, so the median latency is judged instead")
		}
		isOwnCost := strings.HasPrefix(check.Name, compare.OwnCostPrefix)
		if !isOwnCost || judgesOwnCosts {
			checks = append(checks, check)
			continue
		}
		check.markInfo("this is spillway's own cost, and affects the verdict only with --own-cost")
		if IsUserService(c.B.Runs) { // a change of the service does not cause it
			check.Reason = ""
		}
		ownCosts = append(ownCosts, check)
	}
	checks = slices.Concat(checks, p.checkTails(c))
	checks = slices.Concat(checks, otherMeasures(c, checks), ownCosts)
	if p.judgesCosts {
		return p.withCounts(c, checks)
	}
	return checks
}

// otherMeasures shows those of the four measures that have no check. The end-to-end latency includes the time to a
// confirm, and the goodput follows the inbox, so judging them too would only add false alarms.
func otherMeasures(c *compare.Comparison, checks []Check) (shown []Check) {
	runs := slices.Concat(c.A.Runs, c.B.Runs)
	for _, m := range result.Measures(runs...) {
		if len(c.Rows) == 0 || slices.ContainsFunc(checks, func(check Check) bool { return check.Name == m.Path }) {
			continue
		}
		row := c.MeasureRow(compare.Metric{Path: m.Path})
		check := Check{Name: m.Path, Row: &row, Status: Info, Worse: relativeRegression(&row), Final: true, isOutOfScope: true}
		if row.NoData != "" {
			check.Status = Unknown
			check.Reason = row.NoData
		}
		if values, _ := row.Metric.Values(runs); len(values) == 0 {
			check.Reason = NotMeasured
		}
		shown = append(shown, check)
	}
	return shown
}

// checkRow tests a metric, unless it is the WAL volume and the sides differ in wal_level. A run raises that level in
// order to read a service's commits.
func (p Policy) checkRow(c *compare.Comparison, row *compare.Row) Check {
	i := slices.IndexFunc(c.Environments, func(d compare.Difference) bool { return d.Path == "postgres.settings.wal_level" })
	if i < 0 || !strings.HasPrefix(row.Metric.Path, "inbox.wal_bytes") || row.NoData != "" {
		return p.checkMetric(row, len(c.Rows))
	}
	check := Check{Name: row.Metric.Path, Row: row, Status: Unknown, Worse: relativeRegression(row), Allowed: p.MinCountedEffect, Final: true}
	check.Reason = "wal_level differs: " + c.Environments[i].A + " vs " + c.Environments[i].B
	if p.MetricsChosen {
		check.Status = Invalid
	}
	return check
}

// missingMetrics returns an Invalid check for each required metric that no run has. Per-message
// counts are optional, since some setups cannot measure them.
func missingMetrics(c *compare.Comparison) (checks []Check) {
	reason := "no run of either side has it"
	if lacksDoneSignal(c) {
		reason += ": " + ErrNoDoneSignal.Error()
	}
	gated := slices.Concat(GatedMetrics(false), GatedMetrics(true))
	for _, path := range c.Absent {
		if slices.ContainsFunc(gated, func(m compare.Metric) bool { return m.Path == path && !m.Counted }) {
			checks = append(checks, Check{Name: path, Status: Invalid, Reason: reason})
		}
	}
	return checks
}

// ErrNoDoneSignal explains that a gate has nothing to judge because a user's service does not
// report completed messages.
var ErrNoDoneSignal = errors.New("spillway cannot see which messages the service has completed; set service.done.sql, event or command in its profile")

// lacksDoneSignal reports whether a run that was used does not know which messages were completed.
func lacksDoneSignal(c *compare.Comparison) bool {
	return slices.ContainsFunc(slices.Concat(c.A.Runs, c.B.Runs), func(r *result.Result) bool { return !r.Known("messages.applied") })
}

// checkLatency names the check that replaces the times if they end at different points on the two
// sides, such as the ack and the commit.
const checkLatency = "latency"

// latencyEnds returns a check if a gated time ends at different points in different runs. Against
// recorded runs, the other metrics still decide. For paired runs or metrics that the user chose,
// the check is Invalid, since the change itself may have moved the end point.
func (p Policy) latencyEnds(c *compare.Comparison) []Check {
	if !c.OmitsTimes() {
		return nil
	}
	check := notChecked(checkLatency, c.EndDifference())
	if c.Paired || p.MetricsChosen {
		check.Status = Invalid
	}
	return []Check{check}
}

// thresholdLacksCommonEnd reports whether a threshold limits a time without a common end point.
func thresholdLacksCommonEnd(c *compare.Comparison, expression string) bool {
	t, err := profile.ParseThreshold(expression)
	return err == nil && c.LacksCommonEnd(t.Path)
}
