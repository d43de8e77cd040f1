package search

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// ErrBroken is returned when a run broke a delivery guarantee, for example by losing a message.
var ErrBroken = errors.New("a guarantee was broken")

// Series runs one search, or one search for each of several loads.
type Series struct {
	Searches  []*Search           // at least one
	SLOs      []profile.Threshold // the objectives
	Ignored   []profile.Threshold // the thresholds of the profile that a search for a rate does not judge
	StopEarly bool                // end a run of a rate search once it is certain to fail
	Dir       string              // directory of all runs, with subdirectories [load/]value/number; load only if there are several
	// Run performs a run, or reads its stored result.
	Run     func(ctx context.Context, job Job) (*result.Result, *result.Series, error)
	Predict Predictor            // for the built-in workers; may be nil
	OnProbe func(*Search, Probe) // called for each judged run; may be nil
	series.Reporter

	Reused series.Reused // for the Report

	// Set by Series.Go.
	BrokenDir string           // directory of the run that broke a guarantee
	Results   []*result.Result // of all runs so far
	Stopped   *Stop            // nil unless Go ended early

	overheads series.Overheads // of the runs that broke no guarantee
}

// Job is one run of a series.
type Job struct {
	Search *Search
	Value  float64
	Dir    string // directory of the run; its parent has all runs of the same profile
	// Objective names what the run tests, if it may end early under Overload. Otherwise it is "".
	Objective string
}

// Go runs the searches in order. Their probes are kept even on error. It returns the first error
// from Run, or one that wraps ErrBroken or ErrUndecided.
func (s *Series) Go(ctx context.Context) error {
	for i, search := range s.Searches {
		if i > 0 {
			search.StartFrom(s.Searches[i-1])
		}
		s.expect(search)
		for value, more := search.Next(); more; value, more = search.Next() {
			s.announceRun(s.Searches[i:], value)
			if err := s.runProbe(ctx, search, value); err != nil {
				s.Stopped = stopAt(value, err)
				return err
			}
		}
	}
	return nil
}

// TooBusy reports whether the search ended on a run that the machine invalidated, before it was
// complete or had found a value that holds.
func (s *Series) TooBusy() bool {
	if len(s.Results) == 0 || !s.Results[len(s.Results)-1].InvalidOnlyByHost() {
		return false
	}
	return s.Stopped != nil || !s.Found()
}

// Found reports whether any search found a value that holds.
func (s *Series) Found() bool {
	return slices.ContainsFunc(s.Searches, func(search *Search) bool {
		low, _ := search.Answer()
		return low > 0
	})
}

// announceRun reports through Progress that remaining[0] is about to test a value, with an estimate of
// the runs and the time left.
func (s *Series) announceRun(remaining []*Search, value float64) {
	if s.Progress == nil {
		return
	}
	done := len(s.overheads)
	total := done
	timeLeft := time.Duration(0)
	for _, search := range remaining {
		for _, ahead := range search.Remaining() {
			total++
			timeLeft += s.estimateDuration(search.ProfileFor(ahead))
		}
	}
	search := remaining[0]
	step := fmt.Sprintf("run %d of about %d: %s", done+1, total, search.ValueText(value))
	if goal, ok := search.Goal.(Rate); ok && goal.loadDuration(value) != goal.Profile.Load.Duration {
		step += fmt.Sprintf(", for %v", goal.loadDuration(value))
	}
	s.Progress(step, done, total, timeLeft.Round(time.Second))
}

// estimateDuration returns how long a run will take.
func (s *Series) estimateDuration(p *profile.Profile) time.Duration {
	assumed := series.DefaultOverhead
	if p.WorstFail().Transient > 0 { // messages in retry tiers keep the drain going
		assumed += p.Drain.Timeout
	}
	return series.LoadTime(p) + s.overheads.Mean(assumed)
}

// runProbe runs a value once more, and adds the outcome to the search.
func (s *Series) runProbe(ctx context.Context, search *Search, value float64) error {
	dir := s.runDir(search, value)
	r, samples, err := s.Run(ctx, Job{
		Search:    search,
		Value:     value,
		Dir:       filepath.Join(s.Dir, dir),
		Objective: s.earlyStopObjective(search),
	})
	if err != nil {
		return err
	}
	s.Results = append(s.Results, r)
	r = search.withoutCutOffBacklog(r, samples, value)
	if r.BrokeGuarantee() {
		s.BrokenDir = filepath.Join(s.Dir, dir)
		return fmt.Errorf("at %s %w: see %s", search.ValueText(value), ErrBroken, s.BrokenDir)
	}
	s.overheads.Add(series.LoadTime(search.ProfileFor(value)), r.Run.FinishedAt.Sub(r.Run.StartedAt))
	if handler, longer := search.lengthenForSlowHandlers(r, samples, value); longer {
		s.Logf("%s: handlers take %v, so the search starts again with longer runs", search.ValueText(value), handler)
		return nil
	}
	p, err := search.Judge(r, samples, s.SLOs, value)
	if rare := search.lengthenForRareClasses(p); len(rare) > 0 { // a longer run may also decide their objectives
		s.Logf("%s: too few messages of %s to judge, so the runs get longer", search.ValueText(value), strings.Join(rare, ", "))
		return nil
	}
	if err != nil {
		return fmt.Errorf("at %s: %w", search.ValueText(value), err)
	}

	p.result = r
	p.Dir = filepath.ToSlash(dir)
	p.Noisy = compare.BusyOf(r).Noisy > 0
	search.Probes = append(search.Probes, p)
	if search.predict != nil && len(search.Probes) == 1 {
		search.expected = search.predict(r, search.ProfileFor, s.SLOs)
	}
	if s.OnProbe != nil {
		s.OnProbe(search, p)
	}
	return nil
}

func (s *Series) earlyStopObjective(search *Search) string {
	if !s.StopEarly || !search.IsRate() {
		return ""
	}
	text := "sustain the rate"
	for _, slo := range s.SLOs {
		text += ", " + slo.Text
	}
	return text
}

// runDir returns the directory of the next run of a value, relative to s.Dir.
func (s *Series) runDir(search *Search, value float64) string {
	dir := format.Exact(value)
	switch goal, _ := search.Goal.(Rate); { // a run that was too short keeps its directory
	case goal.messagesForClasses > 0:
		dir += fmt.Sprintf("-%.0fs", goal.loadDuration(value).Seconds())
	case goal.firstRunHandlerTime > 0:
		dir += "-longer"
	}
	if len(s.Searches) > 1 {
		dir = filepath.Join(format.Exact(search.ProfileFor(search.First).Load.Rate), dir)
	}
	return filepath.Join(dir, fmt.Sprintf("%02d", search.RunsAt(value)+1))
}
