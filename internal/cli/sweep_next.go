package cli

import (
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment"
	"spillway/internal/experiment/sweeprun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// suggestAfterSweep returns the command that follows a sweep.
func suggestAfterSweep(s *sweep.Series, report *sweep.Report, typed commandLine, ceiling experiment.Ceiling) []series.Next {
	decision, cell := report.Decision()
	again := typed.withFlag("out", s.Dir).withoutFlags("budget")
	needsMorePairs := decision == sweep.Undecided && !report.Broken()
	needsFinal := needsMorePairs && !report.Choice.HasComparison()
	moreRunsAreFutile := report.NothingActed() || report.BothLackHeadroom()
	switch {
	case decision == sweep.Recommended:
		return []series.Next{suggestAfterRecommendation(s, report, cell, typed, ceiling)}
	case needsMorePairs && len(report.UnscaledTimers) > 0:
		return []series.Next{suggestPlanOfTimers(s.Base, typed)}
	case decision == sweep.Undecided && moreRunsAreFutile:
	case report.TooBusy():
		return []series.Next{
			{Why: acceptNoise, Command: typed.withSets(compare.SetBusyMachine).formatAs("sweep")},
			{Why: "Or repeat the invalid runs when the machine is less busy", Command: again.formatAs("sweep")},
		}
	case report.Unmeasured() > 0 || needsFinal:
		return []series.Next{{Why: "Repeat the runs that are missing or invalid", Command: again.formatAs("sweep")}}
	case needsMorePairs && len(report.Choice.Final.Missed) == 0:
		morePairs := max(2*s.Pairs, defaultFinalPairs())
		return []series.Next{{Why: "Continue the final with more pairs", Command: again.withFlag("pairs", strconv.Itoa(morePairs)).formatAs("sweep")}}
	}
	return suggestCellReport(s, report)
}

// sweepOnlyFlags are the flags that say how to sweep.
var sweepOnlyFlags = []string{"vary", "repeat", "sample", "pairs", "seed", "stop-early", "budget"}

// suggestPlanOfTimers returns the plan for the first outage of a shortened profile, at its length in production.
func suggestPlanOfTimers(p *profile.Profile, typed commandLine) series.Next {
	typed = typed.withoutFlags(sweepOnlyFlags...).withoutFlags("out", "listen", "join-timeout", "load-instances", "work-instances")
	isOutage := func(f profile.Fault) bool { return f.IsDatabaseOutage() || (f.HitsHandlers() && !f.HitsSomeWorkers()) }
	if i := slices.IndexFunc(p.Faults, isOutage); i >= 0 {
		length := time.Duration(float64(p.Faults[i].For) / p.Topology.TimeScale)
		typed = typed.withFlag("outage", length.Round(time.Second).String())
		if p.Faults[i].HitsHandlers() {
			typed = typed.withFlag("outage-of", "dependency")
		}
	}
	return series.Next{Why: "Simulate the timers at their full length", Command: typed.formatAs("plan")}
}

// suggestCellReport returns the command that shows a run of the first cell with the worst kind of problem.
func suggestCellReport(s *sweep.Series, report *sweep.Report) []series.Next {
	cell := max(0, slices.IndexFunc(report.Rows, func(row sweep.Row) bool { return row.Broken || (!report.Broken() && !row.Eligible) }))
	firstRun := filepath.Join(sweeprun.CellDir(s.Dir, cell), "01")
	return []series.Next{{Why: "Inspect a run of cell " + strconv.Itoa(cell+1), Command: shellCommand("report", firstRun)}}
}

// suggestAfterRecommendation returns the command that finds the limit of the recommended setting.
func suggestAfterRecommendation(s *sweep.Series, report *sweep.Report, cell int, typed commandLine, ceiling experiment.Ceiling) series.Next {
	if typed.profile == loader.Stdin { // standard input cannot be read again, but each run has a copy of the profile
		typed.profile = filepath.Join(sweeprun.CellDir(s.Dir, cell), result.FileProfile)
	}
	typed = typed.withoutFlags(sweepOnlyFlags...).withSets(report.Settings(cell)...)
	switch p := s.Profiles[cell]; {
	case p.Load.Closed() || p.Load.ReplaysOnly(), ceiling.NeedsMaxRate() && len(p.Disruptions()) == 0:
		return series.Next{Why: "Run the recommended setting", Command: typed.withoutFlags("max-rate").formatAs("run")}
	case len(p.Disruptions()) > 0:
		return series.Next{Why: "Find the longest outage that the recommended setting survives", Command: typed.withFlag("for", forOutage).formatAs("search")}
	default: // a search chooses the length of its runs
		return series.Next{Why: "Find the highest rate that the recommended setting sustains", Command: typed.withoutSets("load.duration").formatAs("search")}
	}
}
