package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

const searchDir = "results/check-search"

// A search's answer is checked against a grid of runs: three steps of 5 % to either side of the
// answer, so that the grid contains the true limit even if the answer is 10 % off.
const (
	gridFactor     = 1.05
	stepsPerSide   = 3
	runsPerValue   = 2   // runs per value; a third breaks a tie
	maxSearchError = 0.1 // tolerated relative error of a search
)

// checkSearches compares the answers of `spillway search` with a grid of runs around them.
func checkSearches(ctx context.Context, o options) (table string, complete bool, err error) {
	name := func(q question) string { return q.name }
	wanted, err := pick(o, questions(), name)
	if err != nil {
		return "", false, err
	}

	all, err := withinBudget(ctx, o, wanted, name, func(ctx context.Context, q question) (*searchCheck, error) {
		s, err := compareSearch(ctx, &q)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", q.name, err)
		}
		fmt.Fprintln(os.Stderr, strings.Join(s.row(), ", "))
		return s, nil
	})
	if err != nil {
		return "", false, err
	}
	return searchTable(all), o.isWhole(), nil
}

// searchCheck is a question with the answers of several searches, and the grid of runs around them.
type searchCheck struct {
	*question

	answers []answer
	grid    *search.Search
	anyRun  *result.Result // any run of the grid, for the caption's date, machine and servers
}

// compareSearch searches from each starting value, and then runs the grid around the median answer.
func compareSearch(ctx context.Context, q *question) (*searchCheck, error) {
	s := &searchCheck{question: q}
	var found []float64
	for _, start := range q.starts {
		a, err := q.ask(ctx, start)
		if err != nil {
			return nil, err
		}
		s.answers = append(s.answers, a)
		found = append(found, a.highestPassed)
	}
	var err error
	if s.grid, err = q.newSearch(); err != nil {
		return nil, err
	}
	err = s.runGrid(ctx, stats.Median(found))
	return s, err
}

// runGrid runs the grid, judging each run as a search does. Every value runs once before any is
// repeated, so that machine drift affects all equally.
func (s *searchCheck) runGrid(ctx context.Context, middle float64) error {
	for round := 1; round <= runsPerValue+1; round++ {
		for k := -stepsPerSide; k <= stepsPerSide; k++ {
			at := s.grid.Clamp(middle * math.Pow(gridFactor, float64(k)))
			if round > runsPerValue && !s.grid.Tied(at) {
				continue
			}
			if err := s.runAt(ctx, at, round); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *searchCheck) runAt(ctx context.Context, at float64, round int) error {
	dir := filepath.Join(s.dir(), fmt.Sprintf("%g-%d", at, round))
	r, err := runs.Make(ctx, dir, s.grid.ProfileFor(at))
	if err != nil {
		return err
	}
	series, err := result.ReadSeries(dir)
	if err != nil {
		return err
	}
	probe, err := s.grid.Judge(r, series, nil, at)
	if err != nil {
		return err
	}
	s.anyRun = r
	s.grid.Probes = append(s.grid.Probes, probe)
	return nil
}

// maxError returns the largest relative error of the searches against the grid, or +Inf if one of them
// found no limit.
func (s *searchCheck) maxError() (worst float64) {
	low, high := s.grid.Answer()
	for _, a := range s.answers {
		if low == 0 || math.IsInf(high, 1) || a.lowestFailed == 0 {
			return math.Inf(1)
		}
		worst = max(worst, math.Abs(a.highestPassed/low-1))
	}
	return worst
}

func searchTable(all []*searchCheck) string {
	rows := [][]string{{"setting", "limit found by three searches", "runs", "limit in a 5 % grid", "largest error", evidence.TargetColumn}}
	for _, s := range all {
		rows = append(rows, s.row())
	}
	return evidence.Table(measuredAs(all[0].anyRun), rows)
}

func (s *searchCheck) row() []string {
	var found, runCounts []string
	for _, a := range s.answers {
		found = append(found, s.between(a.highestPassed, a.lowestFailed))
		runCounts = append(runCounts, fmt.Sprint(a.runs))
	}
	low, high := s.grid.Answer()
	errorCell := "no limit"
	if worst := s.maxError(); !math.IsInf(worst, 1) {
		errorCell = percent(worst)
	}
	return []string{s.name, strings.Join(found, "; "), strings.Join(runCounts, ", "), s.between(low, high), errorCell, grade(s.maxError() <= maxSearchError)}
}

// between formats the range in which a limit lies; an end that was not found is "-".
func (s *searchCheck) between(low, high float64) string {
	end := func(x float64) string {
		if x == 0 || math.IsInf(x, 1) {
			return "-"
		}
		return s.grid.ValueText(x)
	}
	return end(low) + " to " + end(high)
}
