package cli

import (
	"context"
	"errors"
	"strconv"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// runProbe performs one run of a search, or loads it if it is stored, and returns its result and
// its time series. It is the Run function of a search.Series.
func runProbe(ctx context.Context, rn *experiment.Runner, job search.Job) (*result.Result, *result.Series, error) {
	failsEarly := func(dir string) bool {
		series, err := result.ReadSeries(dir)
		return err == nil && job.Search.FailsEarly(series, job.Value)
	}
	variants := job.Search.ProfileVariants(job.Value)
	res, err := rn.RunOnce(ctx, job.Dir, probeSettings(job.Search, variants[0], job.Value), experiment.EarlyEnd{SkipDrain: failsEarly, Objective: job.Objective}, variants...)
	if err != nil || res.BrokeGuarantee() {
		return res, nil, err
	}
	series, err := result.ReadSeries(job.Dir)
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

func plainNumber(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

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

// printSearch prints the findings so far, also after an error, and saves them if there are any
// runs.
func (a *app) printSearch(ctx context.Context, s *search.Series, next []series.Next, f *searchFlags) error {
	answer := s.Report(next)
	dir := ""
	text := answerText{screen: func(columns int) terminal.Screen { return terminal.SearchScreen(s, columns) }, full: bind(terminal.Search, answer)}
	if len(s.Searches[0].Probes) > 0 {
		dir = s.Dir
	}
	if dir != "" || s.TooBusy() || s.BrokenDir != "" {
		text.next = next
	}
	return a.finishAnswer(ctx, dir, answer, text, f.json, f.verbose)
}
