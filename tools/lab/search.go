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
	stepsEach      = 3
	runsEach       = 2   // runs per value; a third breaks a tie
	maxSearchError = 0.1 // tolerated relative error of a search
)

// searchErrors compares the answers of `spillway search` with a grid of runs around them.
func searchErrors(ctx context.Context, o options) (table string, complete bool, err error) {
	wanted, err := pick(o, questions(), func(q question) string { return q.name })
	if err != nil {
		return "", false, err
	}
	var all []*searched
	for _, q := range wanted {
		s, err := compareSearch(ctx, &q)
		if err != nil {
			return "", false, fmt.Errorf("%s: %w", q.name, err)
		}
		fmt.Fprintln(os.Stderr, strings.Join(s.row(), ", "))
		all = append(all, s)
	}
	return searchTable(all), o.only == nil, nil
}

// searched is a question with the answers of several searches, and the grid of runs around them.
type searched struct {
	*question

	answers []answer
	around  *search.Search
	run     *result.Result // any run of the grid, for the caption's date, machine and servers
}

// compareSearch searches from each starting value, and then runs the grid around the median answer.
func compareSearch(ctx context.Context, q *question) (*searched, error) {
	s := &searched{question: q}
	var found []float64
	for _, start := range q.starts {
		a, err := q.ask(ctx, start)
		if err != nil {
			return nil, err
		}
		s.answers, found = append(s.answers, a), append(found, a.holds)
	}
	var err error
	if s.around, err = q.search(); err != nil {
		return nil, err
	}
	err = s.runAround(ctx, stats.Median(found))
	return s, err
}

// runAround runs the grid, judging each run as a search does. Every value runs once before any is
// repeated, so that machine drift affects all equally.
func (s *searched) runAround(ctx context.Context, middle float64) error {
	for round := 1; round <= runsEach+1; round++ {
		for k := -stepsEach; k <= stepsEach; k++ {
			at := s.around.Clamp(middle * math.Pow(gridFactor, float64(k)))
			if round > runsEach && !s.around.Tied(at) {
				continue
			}
			if err := s.runAt(ctx, at, round); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *searched) runAt(ctx context.Context, at float64, round int) error {
	dir := filepath.Join(s.dir(), fmt.Sprintf("%g-%d", at, round))
	r, err := runs.Make(ctx, dir, s.around.Try(at))
	if err != nil {
		return err
	}
	series, err := result.ReadSeries(dir)
	if err != nil {
		return err
	}
	probe, err := s.around.Judge(r, series, nil, at)
	if err != nil {
		return err
	}
	s.run, s.around.Probes = r, append(s.around.Probes, probe)
	return nil
}

// maxError returns the largest relative error of the searches against the grid, or +Inf if one of them
// found no limit.
func (s *searched) maxError() (worst float64) {
	low, high := s.around.Answer()
	for _, a := range s.answers {
		if low == 0 || math.IsInf(high, 1) || a.misses == 0 {
			return math.Inf(1)
		}
		worst = max(worst, math.Abs(a.holds/low-1))
	}
	return worst
}

func searchTable(all []*searched) string {
	rows := [][]string{{"setting", "limit found by three searches", "runs", "limit in a 5 % grid", "largest error", evidence.TargetColumn}}
	for _, s := range all {
		rows = append(rows, s.row())
	}
	r := all[0].run
	return evidence.Table(measuredOn(r.Run.StartedAt, r.Environment.Host.CPUs, r.Environment.Broker.Version, r.Environment.Postgres.Version)+".", rows)
}

func (s *searched) row() []string {
	var found, took []string
	for _, a := range s.answers {
		found, took = append(found, s.between(a.holds, a.misses)), append(took, fmt.Sprint(a.runs))
	}
	low, high := s.around.Answer()
	apart := "no limit"
	if worst := s.maxError(); !math.IsInf(worst, 1) {
		apart = percent(worst)
	}
	return []string{s.name, strings.Join(found, "; "), strings.Join(took, ", "), s.between(low, high), apart, verdict(s.maxError() <= maxSearchError)}
}

// between formats the range in which a limit lies; an end that was not found is "-".
func (s *searched) between(low, high float64) string {
	end := func(x float64) string {
		if x == 0 || math.IsInf(x, 1) {
			return "-"
		}
		return s.around.Value(x)
	}
	return end(low) + " to " + end(high)
}
