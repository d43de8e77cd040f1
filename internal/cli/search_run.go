package cli

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
)

// earlyEnd says how a run may end early. The zero value lets it take its time.
type earlyEnd struct {
	skipDrain func(dir string) bool // see run.Options
	objective string                // what a clear overload misses, which then ends the load; "" if it must not
}

func (s earlyEnd) attach(o *run.Options) {
	o.SkipDrain = s.skipDrain
	if s.objective == "" {
		return
	}
	o.Shorten = func(dir string) *result.Shortened {
		series, err := result.ReadSeries(dir)
		if err != nil {
			return nil
		}
		if why := search.Overload(o.Profile, series); why != "" {
			return &result.Shortened{Objective: s.objective, Reason: why}
		}
		return nil
	}
}

// runOnce returns the run stored in dir, executing it first if there is none. variants holds the
// current profile, followed by those that earlier releases used for the same run. See runner.run
// for settingsLabel.
func (rn *runner) runOnce(ctx context.Context, dir, settingsLabel string, early earlyEnd, variants ...*profile.Profile) (*result.Result, error) {
	p, err := rn.claim(filepath.Dir(dir), variants...)
	if err != nil {
		return nil, err
	}
	res, err := compare.ReadOrRun(ctx, dir, early.objective, func(ctx context.Context, dir string) (*result.Result, error) {
		return rn.run(ctx, p, settingsLabel, dir, early)
	})
	if err != nil {
		return nil, err
	}
	return res, rn.checkSameMachine(res)
}

// claim reserves a directory for the runs of one profile, and returns that profile.
func (rn *runner) claim(dir string, variants ...*profile.Profile) (*profile.Profile, error) {
	p := rn.profileForDir(dir, variants...)
	return p, compare.ClaimDir(dir, rn.storedProfile(dir, p))
}

// runProbe performs one run of a search, or loads it if it is stored, and returns its result and
// its time series. It is the Run function of a search.Series.
func (rn *runner) runProbe(ctx context.Context, job search.Job) (*result.Result, *result.Series, error) {
	failsEarly := func(dir string) bool {
		series, err := result.ReadSeries(dir)
		return err == nil && job.Search.FailsEarly(series, job.Value)
	}
	variants := job.Search.ProfileVariants(job.Value)
	res, err := rn.runOnce(ctx, job.Dir, probeSettings(job.Search, variants[0], job.Value), earlyEnd{failsEarly, job.Objective}, variants...)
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
