// Package searchrun derives the searches that a user asks for from a profile, and makes their runs.
// Package analysis/search chooses the values to try. Errors have an exit code.
package searchrun

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/search"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// Run makes the runs of a series of searches with rn.
func Run(ctx context.Context, rn *experiment.Runner, s *search.Series) error {
	for _, one := range s.Searches {
		adaptOutage(rn, one)
	}
	s.Run = func(ctx context.Context, job search.Job) (*result.Result, *result.Series, error) {
		return runProbe(ctx, rn, job)
	}
	s.Predict = Predict
	s.Reporter = rn.Panel.Reporter()
	s.OnProbe = func(of *search.Search, p search.Probe) { s.Logf("%s", searchdoc.Progress(of, p)) }
	err := experiment.SeriesError(ctx, searchError(s.Go(ctx)), s.Dir)
	s.Reused = rn.Reuse.Reused()
	if err != nil {
		return err
	}

	s.Advise(ctx, builtin.Advise)
	return nil
}

// adaptOutage gives a search for an outage the fault that its runs inject, so that its answer names that.
func adaptOutage(rn *experiment.Runner, s *search.Search) {
	goal, isOutage := s.Goal.(search.Outage)
	if !isOutage {
		return
	}
	first := goal.ProfileFor(s.First)
	adapted, err := rn.Adapt(first)
	if err != nil || adapted == first { // the first run reports an error
		return
	}
	fmt.Fprintln(rn.Panel, "note:", profile.ResetNote)
	noted := *goal.Profile
	noted.Adapted = adapted.Adapted
	goal.Profile = &noted
	goal.Fault = adapted.Faults[0] // ProfileFor sets its window
	s.Goal = goal
}

// runProbe performs one run of a search, or loads it if it is stored, and returns its result and
// its time series.
func runProbe(ctx context.Context, rn *experiment.Runner, job search.Job) (*result.Result, *result.Series, error) {
	failsEarly := func(dir string) bool {
		series, err := result.ReadSeries(dir)
		return err == nil && job.Search.FailsEarly(series, job.Value)
	}
	p := job.Search.ProfileFor(job.Value)
	early := experiment.EarlyEnd{SkipDrain: failsEarly, Objective: job.Objective}
	res, err := rn.RunOnce(ctx, job.Dir, probeSettings(job.Search, p, job.Value), early, p)
	if err != nil {
		return res, nil, err
	}

	series, err := result.ReadSeries(job.Dir)
	if err != nil && res.BrokeGuarantee() { // that matters more
		return res, nil, nil
	}
	return res, series, err
}

// searchError attaches an exit code to the error of a search.
func searchError(err error) error {
	switch {
	case errors.Is(err, search.ErrBroken):
		return exit.New(result.ExitBroken, err)
	case errors.Is(err, search.ErrUndecided):
		return exit.Invalid(err)
	default:
		return err
	}
}

// probeSettings returns the "settings" label of a search's run: the rate that it tries, or the
// length of the outage and the rate.
func probeSettings(s *search.Search, p *profile.Profile, tried float64) string {
	value := s.ValueText(tried)
	rate := search.Rate{}.ValueText(p.Load.Rate)
	if _, isRate := s.Goal.(search.Rate); isRate {
		return value
	}
	return value + " at " + rate
}
