package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"spillway/internal/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sweep"
)

type sweepRun struct {
	name      string
	axes      []profile.Axis
	repeat    int
	pairs     int
	budget    time.Duration // 0 is none
	stopEarly bool          // leave out what would hardly change the answer
	dir       string
	untried   []string // keys of which the profile's own value is not tried
	cells     []sweep.Cell
	profiles  []*profile.Profile // of each cell
	steps     []sweep.Step
	pace      *sweep.Pace
	runner    *runner
}

var (
	errBudget = errors.New("the budget is too small for one run")
	errNodes  = errors.New("all runs of a sweep share their servers, and so the number of nodes; make a sweep for each")
)

// check makes the order, and refuses what would end without an answer.
func (s *sweepRun) check(seed uint64) error {
	s.steps, s.pace = sweep.Order(len(s.cells), s.repeat, seed), sweep.NewPace(s.profiles)
	for _, p := range s.profiles {
		if p.Topology.Nodes != s.profiles[0].Topology.Nodes {
			return usageError(fmt.Errorf("topology.nodes: %w", errNodes))
		}
	}
	if first := s.steps[0]; !s.pace.Fits(first, 0, s.budget, s.pairs) {
		return usageError(fmt.Errorf("%w: --budget %v, and a run takes about %s, with as much kept for the end", errBudget, s.budget, short(s.pace.Of(first.Cell))))
	}
	return nil
}

// carryOut makes the runs that the budget has time for, and then those that decide between the two best.
func (s *sweepRun) carryOut(ctx context.Context) (*sweep.Report, error) {
	for i, p := range s.profiles {
		s.profiles[i] = s.runner.resumed(s.folder(i), p)
		if err := compare.Claim(s.folder(i), s.runner.text(s.folder(i), s.profiles[i])); err != nil {
			return nil, err
		}
	}
	began, runs, round := time.Now(), make([][]*result.Result, len(s.cells)), 1
	behind := make([]bool, len(s.cells)) // cells that are not run again
	for i, step := range s.steps {
		if s.stopEarly && step.Round > round {
			behind, round = sweep.Read(s.name, s.axes, round, s.cells, runs, behind).Behind(), step.Round
		}
		if behind[step.Cell] {
			continue
		}
		if !s.pace.Fits(step, time.Since(began), s.budget, s.pairs) {
			s.runner.panel.say("no time for %s more", plural(len(s.steps)-i, "run"))
			break
		}
		r, err := s.run(ctx, i)
		if err != nil {
			return nil, err
		}
		runs[step.Cell] = append(runs[step.Cell], r)
	}
	report := sweep.Read(s.name, s.axes, s.repeat, s.cells, runs, behind)
	report.Untried = s.untried
	return report, s.decide(ctx, report, began)
}

func (s *sweepRun) folder(cell int) string { return cellFolder(s.dir, cell) }

// cellFolder returns where a sweep's runs of one cell lie.
func cellFolder(dir string, cell int) string {
	return filepath.Join(dir, "cells", fmt.Sprintf("%02d", cell+1))
}

// run makes the i-th run, unless it was made before.
func (s *sweepRun) run(ctx context.Context, i int) (*result.Result, error) {
	step := s.steps[i]
	var took time.Duration // with what a run does after its result
	r, err := compare.Once(ctx, filepath.Join(s.folder(step.Cell), fmt.Sprintf("%02d", step.Round)), func(ctx context.Context, dir string) (*result.Result, error) {
		s.runner.panel.say("run %d of %d: %s (%s left)", i+1, len(s.steps), s.cells[step.Cell].Name(s.axes), short(s.pace.Left(s.steps[i:], s.pairs)))
		began := time.Now()
		defer func() { took = time.Since(began) }()
		return s.runner.run(ctx, s.profiles[step.Cell], s.cells[step.Cell].Name(s.axes), dir, nil)
	})
	if err == nil {
		err = s.runner.sameMachine(r)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.cells[step.Cell].Name(s.axes), err)
	}
	s.pace.Add(step.Cell, cmp.Or(took, r.Run.FinishedAt.Sub(r.Run.StartedAt)))
	return r, nil
}

// finals is how often the final is gone through: what a neighbour of this machine made invalid is made again, since a pair fewer may be
// one too few to decide.
const finals = 2

// decide runs the two best in pairs and lets the report know. Without time for one pair it stays undecided.
func (s *sweepRun) decide(ctx context.Context, report *sweep.Report, began time.Time) error {
	c := report.Choice
	if c == nil || c.RunnerUp == nil {
		return nil
	}
	finalists, settings := map[string]*profile.Profile{}, map[string]string{}
	for side, cell := range map[string]int{compare.A: c.Best, compare.B: *c.RunnerUp} {
		p := *s.profiles[cell]
		p.Seed = 0 // each run takes one of its own
		finalists[side], settings[side] = &p, s.cells[cell].Name(s.axes)
	}
	dir := filepath.Join(s.dir, "final", fmt.Sprintf("%02d-%02d", c.Best+1, *c.RunnerUp+1))
	series := s.runner.series(dir, s.pairs, finalists, settings, s.settled(report))
	for range finals {
		if s.budget > 0 {
			series.Budget = s.budget - time.Since(began)
			if series.Budget < s.pace.Final(1) {
				return nil
			}
		}
		if err := series.Go(ctx); err != nil {
			return err
		}
		best, second, err := sidesOf(series)
		if err != nil {
			return err
		}
		comparison, err := s.compare(best, second, report)
		if err != nil {
			return err
		}
		if report.Decide(comparison); c.Final.Broken || c.Final.Pairs == s.pairs || s.stopEarly && report.Settled(comparison) {
			return nil
		}
	}
	return nil
}

// settled says when the final may end; nil when every pair is to be run.
func (s *sweepRun) settled(report *sweep.Report) func(best, second compare.Side) bool {
	if !s.stopEarly {
		return nil
	}
	return func(best, second compare.Side) bool {
		c, err := s.compare(best, second, report)
		return err == nil && report.Settled(c)
	}
}

// compare holds the finalists against each other by what is contested between them. Without a pair that can be trusted the comparison has no rows.
func (s *sweepRun) compare(best, second compare.Side, report *sweep.Report) (*compare.Comparison, error) {
	c := report.Choice
	best.Name, second.Name = s.cells[c.Best].Name(s.axes), s.cells[*c.RunnerUp].Name(s.axes)
	var by []compare.Metric
	for _, o := range report.Contested() {
		by = append(by, o.Metric())
	}
	comparison, err := compare.Of(best, second, compare.Options{Metrics: by, Paired: true})
	if errors.Is(err, compare.ErrNoUsableRuns) { // an outcome of the final, and no error
		err = nil
	}
	return comparison, err
}
