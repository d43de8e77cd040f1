package cli

import (
	"path/filepath"
	"slices"
	"strconv"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment/sweeprun"
	"spillway/internal/loader"
	"spillway/internal/result"
)

// afterSweep returns the command that follows a sweep.
func afterSweep(s *sweep.Series, report *sweep.Report, r rerun) []series.Next {
	outcome, cell := report.Outcome()
	again := r.with("out", s.Dir).without("budget")
	switch c := report.Choice; {
	case outcome == sweep.Recommended:
		return []series.Next{afterRecommendation(s, report, cell, r)}
	case report.TooBusy():
		return []series.Next{
			{Why: acceptNoise, Command: r.set(compare.SetBusyMachine).command("sweep")},
			{Why: "Or repeat the invalid runs when the machine is less busy", Command: again.command("sweep")},
		}
	case report.Unmeasured() > 0 || outcome == sweep.Undecided && (c.Final == nil || c.Final.Pairs == 0) && !report.Broken():
		return []series.Next{{Why: "Repeat the runs that are missing or invalid", Command: again.command("sweep")}}
	case outcome == sweep.Undecided && !report.Broken() && len(c.Final.Missed) == 0:
		return []series.Next{{Why: "Continue the final with more pairs", Command: again.with("pairs", strconv.Itoa(max(2*s.Pairs, defaultFinalPairs()))).command("sweep")}}
	}
	cell = max(0, slices.IndexFunc(report.Rows, func(row sweep.Row) bool { return row.Broken || !report.Broken() && !row.Eligible }))
	return []series.Next{{Why: "Inspect a run of cell " + strconv.Itoa(cell+1), Command: shellCommand("report", filepath.Join(sweeprun.CellDir(s.Dir, cell), "01"))}}
}

// afterRecommendation returns the command that finds the limit of the recommended setting.
func afterRecommendation(s *sweep.Series, report *sweep.Report, cell int, r rerun) series.Next {
	if r.profile == loader.Stdin { // standard input cannot be read again, but each run has a copy of the profile
		r.profile = filepath.Join(sweeprun.CellDir(s.Dir, cell), result.FileProfile)
	}
	r = r.without("vary", "repeat", "sample", "pairs", "seed", "stop-early", "budget").set(report.Settings(cell)...)
	switch p := s.Profiles[cell]; {
	case p.Load.Closed() || p.Load.ReplaysOnly():
		return series.Next{Why: "Run the recommended setting", Command: r.command("run")}
	case len(p.Faults) > 0:
		return series.Next{Why: "Find the longest outage that the recommended setting survives", Command: r.with("for", forOutage).command("search")}
	default: // a search chooses the length of its runs
		return series.Next{Why: "Find the highest rate that the recommended setting sustains", Command: r.unset("load.duration").command("search")}
	}
}
