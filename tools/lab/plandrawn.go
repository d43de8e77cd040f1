package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

const drawnProfiles = 10

// checkRandomPlans generates random profiles from a seed, predicts their results, and runs each once.
func checkRandomPlans(ctx context.Context, o options) (table string, complete bool, err error) {
	seed := cmp.Or(o.seed, uint64(time.Now().Unix()))
	all, err := pick(o, drawSettings(seed), func(s setting) string { return s.name })
	if err != nil {
		return "", false, err
	}
	dir := cmp.Or(o.dir, filepath.Join(planDir, fmt.Sprint("drawn-", seed)))
	c, err := calibratePlans(ctx, dir, drawnCalibrations())
	if err != nil {
		return "", false, err
	}
	if err := predict(all, c); err != nil { // predict first, so that the runs cannot influence the predictions
		return "", false, err
	}
	results := make([]*result.Result, len(all))
	for i := range all {
		p, err := all[i].profile()
		if err == nil {
			results[i], err = runs.Make(ctx, filepath.Join(dir, all[i].name), p)
		}
		if err != nil {
			return "", false, err
		}
	}
	e := &results[0].Environment
	caption := fmt.Sprintf("%s, with seed %d.", measuredOn(results[0].Run.StartedAt, e.Host.CPUs, e.Broker.Version, e.Postgres.Version), seed)
	return drawnTable(caption, all, results), o.only == nil, nil
}

// drawnFigures returns the figures of a run that are compared. With a backlog, the drain time
// replaces the median sojourn, which depends on how fast the backlog was published.
func drawnFigures(r *result.Result) []plan.Comparison {
	figures := []plan.Comparison{
		{Name: "goodput/s", Path: "rates.applied_per_second"},
		{Name: "sojourn p50", Path: "latency_seconds.sojourn.p50"},
		{Name: "sojourn p95", Path: "latency_seconds.sojourn.p95"},
	}
	if r.Backlog != nil {
		figures[1] = plan.Comparison{Name: "drain time", Path: "backlog.drain_seconds"}
	}
	return figures
}

// How well a random profile was predicted, the worst last: within allowedError, flagged as
// uncertain by plan itself, or neither.
const (
	drawnWithin = iota
	drawnUnsure
	drawnMissed
)

// compareDrawn returns a cell for each figure, and the worst outcome.
func compareDrawn(s *setting, r *result.Result) (cells []string, outcome int) {
	for _, figure := range drawnFigures(r) {
		m, predicted := s.predicted[figure.Path]
		if predicted {
			figure.Predicted = &m.Value
		}
		if x, ok, err := r.Lookup(figure.Path); err == nil && ok {
			figure.Measured = &x
		}
		text := figure.Cells()
		cell := fmt.Sprintf("%s / %s (%s)", text[1], text[2], text[3])
		if r.Backlog != nil && strings.HasPrefix(figure.Path, "backlog.") {
			cell = "drain " + cell
		}
		switch share, ok := figure.Deviation(); {
		case m.Unsure != "":
			cell = cell + ", unsure: " + m.Unsure
			outcome = max(outcome, drawnUnsure)
		case !ok || math.Abs(share) > allowedError:
			outcome = drawnMissed
		}
		cells = append(cells, cell)
	}
	return cells, outcome
}

func drawnTable(caption string, all []setting, results []*result.Result) string {
	words := [...]string{drawnWithin: "within 15 %", drawnUnsure: "flagged as uncertain", drawnMissed: missed}
	var counts [len(words)]int
	lines := [][]string{{"profile", "goodput/s", "sojourn p50", "sojourn p95", evidence.TargetColumn}}
	for i := range all {
		cells, outcome := compareDrawn(&all[i], results[i])
		counts[outcome]++
		lines = append(lines, slices.Concat([]string{all[i].description}, cells, []string{words[outcome]}))
	}
	return evidence.Table(fmt.Sprintf("%s Cells are predicted / measured.\nWithin 15 %%: %d. Flagged as uncertain: %d. Neither: %d.",
		caption, counts[drawnWithin], counts[drawnUnsure], counts[drawnMissed]), lines)
}
