// Package sweeprun derives the profile of each cell of a sweep, and makes their runs. Package
// analysis/sweep chooses the order and the winner. Errors have an exit code.
package sweeprun

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"spillway/internal/analysis/acted"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/owned"
)

// Names of the machine-readable reports in a sweep's directory.
const (
	FileJSON = "sweep.json"
	FileCSV  = "sweep.csv"
)

// CheckDir rejects a directory in which the reports would replace a user's work, or the answer of another command.
func CheckDir(dir string) error {
	reports := []string{report.FileAnswer, FileJSON, FileCSV, result.FileReport}
	isOfSweep := fspath.Exists(filepath.Join(dir, "cells"))
	for _, name := range reports {
		if !isOfSweep && fspath.Exists(filepath.Join(dir, name)) {
			return exit.Environment(fmt.Errorf("results directory %s: its %s is not from a sweep and was not replaced; choose another directory with -o",
				dir, name))
		}
	}

	if err := (owned.Dir{Path: dir}).Check(owned.NoMarker, reports...); err != nil {
		return exit.Environment(fmt.Errorf("%w with -o", err))
	}
	return nil
}

// AddCellProfiles gives a series the profile of each cell (a combination of settings), and then
// validates the series. o has the overrides that the cells share, and load applies overrides to source.
func AddCellProfiles(s *sweep.Series, source profile.Source, o loader.Overrides, load func(loader.Overrides) (*profile.Profile, error)) error {
	sets, err := o.Settings()
	if err != nil {
		return exit.Usage(err)
	}

	for _, c := range s.Cells {
		p, err := loadCell(c.Sets(s.Axes), func(sets []profile.Set) (*profile.Profile, error) { return load(o.WithFlags(sets...)) })
		if err != nil {
			loader.FixAllCells(err, s, source, o)
			return exit.Usage(fmt.Errorf("nothing was run, because the combination %s is invalid: %w", c.Name(s.Axes), err))
		}
		experiment.FitToObjectives(p, p.ParsedThresholds(), source, slices.Concat(sets, c.Sets(s.Axes)))
		p.Sweep = profile.Sweep{Repeat: 1} // a cell's stored profile must not depend on the other cells
		s.Profiles = append(s.Profiles, p)
	}
	if err := s.Check(); err != nil {
		return exit.Usage(err)
	}
	return nil
}

// loadCell returns the profile of a cell. Validation rejects some keys while their feature is off.
// The cell then goes without them, since another cell may turn the feature on.
func loadCell(sets []profile.Set, load func([]profile.Set) (*profile.Profile, error)) (*profile.Profile, error) {
	p, err := load(sets)
	problems, invalid := errors.AsType[profile.Problems](err)
	if !invalid {
		return p, err
	}
	isRejected := func(s profile.Set) bool {
		return slices.ContainsFunc(problems, func(problem profile.Problem) bool {
			return loader.IsAtOrBelow(s.Path, problem.Path)
		})
	}
	p, withoutErr := load(slices.DeleteFunc(slices.Clone(sets), isRejected))
	if withoutErr != nil || slices.ContainsFunc(sets, func(s profile.Set) bool { return isRejected(s) && acted.SetsToEnable(p, s.Path) == nil }) {
		return nil, err
	}
	return p, nil
}

// Run executes a sweep. It first claims the directories of all cells, to detect a conflicting
// profile before any run.
func Run(ctx context.Context, rn *experiment.Runner, s *sweep.Series) (*sweep.Report, error) {
	for i, p := range s.Profiles {
		if err := rn.Claim(ctx, CellDir(s.Dir, i), p); err != nil {
			return nil, err
		}
	}
	s.FreshBroker = slices.ContainsFunc(s.Axes, sweep.IsCondition) && rn.CanRestartBroker(ctx)
	rn.RestartsBroker = s.FreshBroker
	s.MaxRate = rn.Ceiling.MaxRate
	s.NoOverload = rn.Ceiling.NeedsMaxRate()
	s.Simulate = workermodel.PredictFrom
	s.Reporter = rn.Panel.Reporter()
	s.Run = func(ctx context.Context, job sweep.Job) (*result.Result, error) {
		rn.PairSeed = job.PairSeed
		return rn.RunOnce(ctx, job.Dir, s.Cells[job.Cell].Name(s.Axes), experiment.EarlyEnd{Objective: job.Objective}, job.Profile)
	}
	return s.Go(ctx)
}

// CellDir returns the directory for the runs of a cell, which is one combination of settings.
func CellDir(dir string, cell int) string { return filepath.Join(dir, sweep.CellDir(cell)) }
