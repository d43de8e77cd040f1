package sweep

import (
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// computeFigures sets the medians of every row from the valid runs of its cell.
func (r *Report) computeFigures() {
	r.Measures = result.Measures(validRuns(r.Results)...)
	r.addIfMeasured(result.SubscriberMeasures()...)
	if r.freshBroker {
		r.addIfMeasured(result.BrokerResident)
	}
	if slices.ContainsFunc(r.Axes, IsCondition) {
		r.addIfMeasured(result.BrokerCPU)
	}
	r.Machine = compare.BusyOf(r.Results...)
	r.Unchecked = compare.Unchecked(r.Results...)
	r.EarlyNotes = compare.ShortenedNotes(r.Results)

	retries := aboutRetries(r.Axes, r.Results)
	for cell := range r.Rows {
		row := &r.Rows[cell]
		runs := validRuns(r.runs[cell])
		row.Runs = len(runs)
		row.RunDirs = r.runDirs(cell)
		row.LatencyOfAll = latencyOfAll(runs)
		row.servicePrefetch = servicePrefetchOf(runs)
		row.NoisyRuns = compare.BusyOf(runs...).Noisy
		row.Medians = make([]*float64, len(r.Objectives))
		for k, o := range r.Objectives {
			row.Medians[k] = objectiveMedian(o, runs)
		}
		row.Measures = make([]*float64, len(r.Measures))
		for k, m := range r.Measures {
			row.Measures[k] = medianMeasure(m, runs)
		}
		if retries {
			row.Retries = retriesOf(runs)
		}
	}
}

// addIfMeasured adds the measures that some valid run has.
func (r *Report) addIfMeasured(measures ...result.Measure) {
	for _, m := range measures {
		if medianMeasure(m, validRuns(r.Results)) != nil {
			r.Measures = append(r.Measures, m)
		}
	}
}

// addFinalRun records a run of the final, whose directory is relative to that of the sweep. The
// figures leave it out until countFinal. The run of a repeated pair replaces the earlier one.
func (r *Report) addFinalRun(cell int, dir string, run *result.Result) {
	if i := slices.Index(r.runDirs(cell), dir); i >= 0 {
		r.Results[slices.Index(r.Results, r.runs[cell][i])] = run
		r.runs[cell][i] = run
		return
	}
	r.Rows[cell].Problems = slices.DeleteFunc(r.Rows[cell].Problems, func(n Note) bool { return n.Code == NotRepeated })
	r.runs[cell] = append(r.runs[cell], run)
	r.finalDirs[cell] = append(r.finalDirs[cell], dir)
	r.Results = append(r.Results, run)
}

// runDirs returns the directories of a cell's runs, the final's last, relative to that of the sweep.
func (r *Report) runDirs(cell int) (dirs []string) {
	for i := range len(r.runs[cell]) - len(r.finalDirs[cell]) {
		dirs = append(dirs, runDir(Step{cell, i + 1}))
	}
	return append(dirs, r.finalDirs[cell]...)
}

// addBrokerMemory adds the resident size to the figures, which is comparable only if each run had a fresh broker.
func (r *Report) addBrokerMemory() {
	r.freshBroker = true
	r.computeFigures()
}

// countFinal adds the runs of the final to the table and the trade-offs. The choice stays as the
// final has decided it.
func (r *Report) countFinal() {
	r.computeFigures()
	r.findUnusedKeys()
	for _, group := range r.grid().groupRows(IsCondition) {
		r.grid().computeRegrets(group)
	}
}

// LimitedMetric is a metric that has a threshold, with its median in each cell.
type LimitedMetric struct {
	Path      string         `json:"path"`
	Threshold string         `json:"threshold"` // the first on this path
	Medians   []*float64     `json:"medians"`
	Outcomes  []LimitOutcome `json:"outcomes,omitempty"` // by cell; an answer of an earlier release has none
}

// LimitOutcome is what the valid runs of a cell have shown of a threshold.
type LimitOutcome struct {
	Worst result.ThresholdOutcome `json:"worst"` // a miss, or else an unknown outcome, or else that of the first run
	Unmet int                     `json:"unmet_runs"`
}

func limitOutcomeOf(t profile.Threshold, runs []*result.Result) LimitOutcome {
	outcome := LimitOutcome{Worst: result.Judge(t, result.Figure{})}
	for i, run := range runs {
		o := run.Judge(t)
		if !o.OK {
			outcome.Unmet++
		}
		if i == 0 || (!o.OK && !outcome.Worst.IsMissed()) {
			outcome.Worst = o
		}
	}
	return outcome
}

// addThresholdMetrics fills Report.Limited from the thresholds of the cells' profiles.
func (r *Report) addThresholdMetrics(profiles []*profile.Profile) {
	for _, p := range profiles {
		for _, text := range p.Thresholds {
			t, err := profile.ParseThreshold(text)
			if err != nil || r.hasThreshold(t.Path) {
				continue
			}
			metric := LimitedMetric{Path: t.Path, Threshold: t.Text}
			for _, runs := range r.runs {
				metric.Medians = append(metric.Medians, medianMeasure(result.Measure{Path: t.Path}, validRuns(runs)))
				metric.Outcomes = append(metric.Outcomes, limitOutcomeOf(t, validRuns(runs)))
			}
			r.Limited = append(r.Limited, metric)
		}
	}
}

func (r *Report) hasThreshold(path string) bool {
	return slices.ContainsFunc(r.Limited, func(m LimitedMetric) bool { return m.Path == path })
}

// Ranks reports whether the k-th objective has ranked the cells. A cost does so only if it separates the finalists most.
func (r *Report) Ranks(k int) bool {
	return !r.Objectives[k].cost || (r.Choice.HasRunnerUp() && r.Choice.By == k)
}

// objectiveMedian returns the median of an objective over the runs, or nil if no run has samples.
func objectiveMedian(o Objective, runs []*result.Result) *float64 {
	var values []float64
	for _, run := range runs {
		x, ok, _ := run.Lookup(o.Path)
		if offered := run.Rates.Offered; o.Metric().HigherIsBetter() && offered != nil && run.Backlog == nil {
			x = min(x, *offered) // do not reward draining a backlog from the warm-up
		}
		if ok {
			values = append(values, x)
		}
	}
	return medianOf(values)
}

func medianMeasure(m result.Measure, runs []*result.Result) *float64 {
	var values []float64
	for _, run := range runs {
		if x, ok := m.Value(run); ok {
			values = append(values, x)
		}
	}
	return medianOf(values)
}

// MeasureOf returns the index in r.Measures of the measure to display in place of the k-th objective, or -1. Only
// goodput has one: the inbox throughput, which unlike the objective is not capped at the offered rate.
func (r *Report) MeasureOf(k int) int {
	i := slices.IndexFunc(r.Measures, func(m result.Measure) bool { return m.Name == result.InboxThroughputName })
	if i < 0 || r.Objectives[k].Path != goodputPath || !slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Measures[i] != nil }) {
		return -1
	}
	return i
}

// Shown returns the value to display for the k-th objective of a cell, or nil.
func (r *Report) Shown(cell, k int) *float64 {
	if i := r.MeasureOf(k); i >= 0 {
		return r.Rows[cell].Measures[i]
	}
	return r.Rows[cell].Medians[k]
}

// TradeOff is an objective in which a setting is behind the best, under the condition in which it is furthest behind.
type TradeOff struct {
	Objective  int // its index
	Cell, Best int
}

// TradeOffs returns those of an eligible cell's setting.
func (r *Report) TradeOffs(cell int) (tradeOffs []TradeOff) {
	chosen := r.grid().optionOf(cell)
	for k, o := range r.Scored() {
		if o.WithinTolerance(chosen.regrets[k]) {
			continue
		}
		// The setting's regret is that of its worst cell, so this finds that cell.
		worst := chosen.rows[slices.IndexFunc(chosen.rows, func(i int) bool { return r.Rows[i].Regrets[k] == chosen.regrets[k] })]
		tradeOffs = append(tradeOffs, TradeOff{k, worst, r.grid().bestUnderSameConditions(worst, k)})
	}
	return tradeOffs
}

// bestUnderSameConditions returns the cell that is best in the k-th objective, under the conditions
// of an eligible cell.
func (g grid) bestUnderSameConditions(cell, k int) int {
	groups := g.groupRows(IsCondition)
	best := cell
	for _, i := range groups[slices.IndexFunc(groups, func(group []int) bool { return slices.Contains(group, cell) })] {
		if g.rows[i].Eligible && g.rows[i].Regrets[k] < g.rows[best].Regrets[k] {
			best = i
		}
	}
	return best
}
