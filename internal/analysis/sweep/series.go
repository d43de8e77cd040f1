package sweep

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/series"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Series runs a sweep. A cell is one combination of the varied values. Each round runs every cell once, and the
// final then compares the two best cells in pairs of runs.
type Series struct {
	Name       string // name of the profile
	Axes       []profile.Axis
	Cells      []Cell
	Profiles   []*profile.Profile     // profile of each cell
	Base       *profile.Profile       // the profile without the varied values; may be nil
	Given      []format.SettingChange // see Report.Given
	Repeat     int                    // number of rounds
	Pairs      int                    // maximum number of pairs in the final
	Seed       uint64                 // seed of the run order
	Budget     time.Duration          // time limit for all runs; 0 means no limit
	StopEarly  bool                   // skip or shorten runs that are unlikely to change the result
	Dir        string
	MaxRate    float64 // limits the runs that measure a capacity; 0 means no limit
	NoOverload bool    // no run may exceed the rate of its cell
	// FreshBroker says that each run has a restarted broker, so that its resident size is that of the run.
	FreshBroker bool
	// Run performs a run, or reads its stored result.
	Run      func(ctx context.Context, job Job) (*result.Result, error)
	Simulate Simulator // may be nil
	series.Reporter

	pace        *Pace
	start       time.Time
	simulations model.Memo[simulation, *result.Result]
	runs        int  // number of runs so far
	leader      *int // the first cell that kept up with the load, or nil; others may then end early if they fall behind
	runsInFull  bool // no run may end early
	isOutOfTime bool // the budget has refused a run
}

// Job is one run of a series.
type Job struct {
	Cell    int // index into Series.Cells
	Profile *profile.Profile
	Dir     string // directory of the run; its parent has all runs of the same profile
	// Objective lets the run end early once it is certain to fall behind the load. It is the text that tells the user
	// what the run failed to do. With "", the run has its full length.
	Objective string
	PairSeed  uint64 // shared by the two runs of a pair of the final; otherwise 0
}

// Errors returned by Check.
var (
	ErrBudget = errors.New("the budget is too small for one run")
	ErrNodes  = errors.New("all runs of a sweep share their servers, so the number of nodes cannot vary; run a separate sweep for each")
)

// Check rejects a series that could not produce a result.
func (s *Series) Check() error {
	for _, p := range s.Profiles {
		if p.Topology.Nodes != s.Profiles[0].Topology.Nodes {
			return fmt.Errorf("topology.nodes: %w", ErrNodes)
		}
	}
	if err := checkFeatures(s.Axes, s.Profiles); err != nil {
		return err
	}
	pace := NewPace(s.Profiles)
	first := Order(len(s.Cells), 1, s.Seed)[0]
	if !pace.Fits(first, 0, s.Budget, s.Pairs) {
		return fmt.Errorf("%w: --budget %v; a run takes about %v, and up to half of the budget is kept for the final",
			ErrBudget, s.Budget, pace.Estimate(first.Cell).Round(time.Second))
	}
	return nil
}

// CellDir returns the directory of a cell's runs, relative to that of the sweep.
func CellDir(cell int) string { return fmt.Sprintf("cells/%02d", cell+1) }

// runDir returns the directory of a run before the final, relative to that of the sweep.
func runDir(step Step) string { return fmt.Sprintf("%s/%02d", CellDir(step.Cell), step.Round) }

// Go performs the runs that fit into the budget. It returns the report, or the first error from
// Run.
func (s *Series) Go(ctx context.Context) (*Report, error) {
	s.pace = NewPace(s.Profiles)
	s.start = time.Now()
	report, err := s.runRoundsAndFinal(ctx)
	if err != nil {
		return report, err
	}
	// Runs end early only because the leader kept up. Without the leader, one of their cells may be the best.
	leaderIsRuledOut := s.leader != nil && !report.Rows[*s.leader].Eligible
	anyEndedEarly := compare.ShortenedNotes(report.Results) != nil
	if !leaderIsRuledOut || !anyEndedEarly || s.isOutOfTime {
		return report, nil
	}
	s.Logf("the setting that kept up is ruled out; repeating the shortened runs in full")
	s.runsInFull = true
	repeated, err := s.runRoundsAndFinal(ctx)
	if err == nil && s.isOutOfTime { // it may lack stored runs, such as the one that ruled out the leader
		s.Logf("the budget is too small for that; reporting the shortened runs")
		return report, nil
	}
	return repeated, err
}

// fits reports whether the budget has time for a run before the final.
func (s *Series) fits(step Step) bool {
	fits := s.pace.Fits(step, time.Since(s.start), s.Budget, s.Pairs)
	s.isOutOfTime = s.isOutOfTime || !fits
	return fits
}

// hasTime reports whether the budget has time for runs of the final.
func (s *Series) hasTime(needed time.Duration) bool {
	fits := s.Budget == 0 || time.Since(s.start)+needed <= s.Budget
	s.isOutOfTime = s.isOutOfTime || !fits
	return fits
}

func (s *Series) runRoundsAndFinal(ctx context.Context) (*Report, error) {
	report, err := s.runRounds(ctx)
	if err != nil {
		return nil, err
	}
	report.Dir = s.Dir
	report.Adjusted = adjustedKeys(s.Axes, s.Profiles)
	// If a finalist loses or parks valid messages, the final withdraws it and replaces report.Choice. The new
	// finalists need another final. No final can rank timers that kept their length in shortened runs.
	for report.Choice.HasRunnerUp() && len(report.UnscaledTimers) == 0 {
		tested := report.Choice
		if err = s.runFinal(ctx, report); err != nil {
			break // the report is still completed
		}
		if report.Choice == tested {
			break
		}
	}
	report.countFinal() // adds the final's runs to the medians
	report.addSurvivedOutages(s.Base, s.Profiles)
	report.addThresholdMetrics(s.Profiles)
	report.addCurrent(s.Base, s.Profiles)
	report.Given = s.Given
	_, cell := report.Decision()
	report.RealTime = report.realTimeText(s.Profiles[cell])
	return report, err
}

func (s *Series) runRounds(ctx context.Context) (*Report, error) {
	steps := Order(len(s.Cells), s.Repeat, s.Seed)
	round := 1
	runs := make([][]*result.Result, len(s.Cells))
	behind := make([]bool, len(s.Cells)) // so far behind the best cell that it cannot win
	for len(steps) > 0 {
		step := steps[0]
		if s.StopEarly && step.Round > round { // before each new round, drop the cells that can no longer win
			soFar := NewReport(s.Name, s.Axes, round, s.Cells, runs, behind)
			behind = soFar.Behind()
			s.behindByModel(soFar, behind)
			round = step.Round
			steps = slices.DeleteFunc(steps, func(later Step) bool { return behind[later.Cell] })
			continue
		}
		if !s.fits(step) {
			s.Logf("the budget is exhausted; skipping %s", result.RunsText(len(steps)))
			break
		}
		text := fmt.Sprintf("run %d of %d: %s", s.runs+1, s.runs+len(steps), s.Cells[step.Cell].Name(s.Axes))
		s.Announce(text, s.runs, s.runs+len(steps)+2*s.Pairs, s.pace.Left(steps, s.Pairs))
		if err := s.runStep(ctx, step, runs); err != nil {
			return nil, err
		}
		steps = steps[1:]
	}
	return s.repeatNoisy(ctx, runs, behind)
}

// runStep performs a run before the final, and adds it to the runs of its cell.
func (s *Series) runStep(ctx context.Context, step Step, runs [][]*result.Result) error {
	dir := filepath.Join(s.Dir, runDir(step))
	r, err := s.runJob(ctx, Job{Cell: step.Cell, Profile: s.Profiles[step.Cell], Dir: dir, Objective: s.earlyStopObjective(step.Cell)})
	if err != nil {
		return err
	}
	runs[step.Cell] = append(runs[step.Cell], r)
	if s.leader == nil && keptUp(r) {
		s.leader = &step.Cell
	}
	return nil
}

// repeatNoisy repeats the cells that one noisy run would keep out of the final, and returns the
// report. A repeat may change the finalists, so it ranks the cells again after each.
func (s *Series) repeatNoisy(ctx context.Context, runs [][]*result.Result, behind []bool) (*Report, error) {
	repeats := make([]int, len(s.Cells))
	for {
		report := NewReport(s.Name, s.Axes, s.Repeat, s.Cells, runs, behind)
		if s.FreshBroker {
			report.addBrokerMemory()
		}
		cells := slices.DeleteFunc(report.cellsToRepeat(), func(cell int) bool { return repeats[cell] == votesAgainstNoise })
		if len(cells) == 0 {
			return report, nil
		}
		step := Step{Cell: cells[0], Round: len(runs[cells[0]]) + 1}
		if !s.fits(step) {
			report.skipRepeats(cells)
			return report, nil
		}
		text := "repeating a noisy run: " + s.Cells[step.Cell].Name(s.Axes)
		s.Announce(text, s.runs, s.runs+len(cells)+2*s.Pairs, time.Duration(len(cells))*s.pace.Estimate(step.Cell)+s.pace.Final(s.Pairs))
		if err := s.runStep(ctx, step, runs); err != nil {
			return nil, err
		}
		repeats[step.Cell]++
	}
}

// keptUp reports whether a run has passed with the goodput of its load, and has given up on no message.
func keptUp(r *result.Result) bool {
	n, known := messagesGivenUp(r)
	rates := &r.Rates
	goodput := Objectives()[0]
	keptAll := known && n == 0
	matchedLoad := rates.Offered != nil && rates.Applied != nil && goodput.WithinTolerance(*rates.Offered / *rates.Applied)
	return r.Verdict == result.Pass && keptAll && matchedLoad
}

// earlyStopObjective returns the Job.Objective of a cell's run, or "" if the run must not end
// early. No run ends early in a sweep that also varies a condition, such as the load, since a setting that
// falls behind under one condition may still be the best.
func (s *Series) earlyStopObjective(cell int) string {
	mayEndEarly := s.StopEarly && !s.runsInFull && !slices.ContainsFunc(s.Axes, IsCondition)
	anotherKeptUp := s.leader != nil && *s.leader != cell
	if mayEndEarly && anotherKeptUp {
		return "keep up with the load, as another setting does"
	}
	return ""
}

func (s *Series) runJob(ctx context.Context, job Job) (*result.Result, error) {
	start := time.Now()
	r, err := s.Run(ctx, job)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Cells[job.Cell].Name(s.Axes), err)
	}
	s.runs++
	s.pace.Add(job.Cell, max(time.Since(start), r.Run.FinishedAt.Sub(r.Run.StartedAt))) // a stored run counts with its recorded duration
	return r, nil
}
