package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"spillway/internal/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/search"
)

type searchRun struct {
	runner *runner
	slos   []profile.Threshold
	dir    string // of all runs: by load where there are several, then by value, then numbered

	runs   int           // so far
	beside time.Duration // what they took beyond their load
}

// usuallyBeside is what a run takes beyond its load, as long as none was made: queues and audit, and a drain to its end where messages wait in
// retry tiers.
func usuallyBeside(p *profile.Profile) time.Duration {
	const always = 5 * time.Second
	if p.Workers.Fail.Transient == 0 {
		return always
	}
	return always + p.Drain.Timeout
}

// all carries out one search after the other. What was found stays in them, whatever the error.
func (h *searchRun) all(ctx context.Context, searches []*search.Search) error {
	for i, s := range searches {
		dir := h.dir
		if len(searches) > 1 {
			dir = filepath.Join(dir, plainNumber(s.Try(s.First).Load.Rate))
		}
		if i > 0 {
			s.Follow(searches[i-1])
		}
		for at, more := s.Next(); more; at, more = s.Next() {
			h.runner.panel.say("run %d of about %d: %s (%s left)", len(s.Probes)+1, len(s.Probes)+len(s.Ahead()), s.Value(at), short(h.left(searches[i:])))
			probe, err := h.probe(ctx, s, at, filepath.Join(dir, plainNumber(at)))
			if err != nil {
				return err
			}
			s.Probes = append(s.Probes, probe)
			h.runner.panel.say("%s: %s", s.Value(at), s.Verdict(probe))
		}
	}
	return nil
}

func plainNumber(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// left estimates how long the searches still take.
func (h *searchRun) left(searches []*search.Search) (left time.Duration) {
	for _, s := range searches {
		for _, at := range s.Ahead() {
			p := s.Try(at)
			beside := usuallyBeside(p)
			if h.runs > 0 {
				beside = h.beside / time.Duration(h.runs)
			}
			left += lengthOf(p) + beside
		}
	}
	return left.Round(time.Second)
}

func lengthOf(p *profile.Profile) time.Duration { return p.Load.Warmup + p.Load.Duration }

// probe tries a value, in the next run of its folder. A run that is there already is not made again.
func (h *searchRun) probe(ctx context.Context, s *search.Search, at float64, dir string) (probe search.Probe, err error) {
	p := h.runner.resumed(dir, s.Forms(at)...)
	if err := compare.Claim(dir, h.runner.text(dir, p)); err != nil {
		return probe, err
	}
	hopeless := func(dir string) bool {
		series, err := result.ReadSeries(dir)
		return err == nil && s.Hopeless(series, at)
	}
	run := filepath.Join(dir, fmt.Sprintf("%02d", s.Tries(at)+1))
	res, err := compare.Once(ctx, run, func(ctx context.Context, dir string) (*result.Result, error) {
		return h.runner.run(ctx, p, probeSettings(s, p, at), dir, hopeless)
	})
	if err == nil {
		err = h.runner.sameMachine(res)
	}
	switch {
	case err != nil:
		return probe, err
	case res.BrokeGuarantee():
		return probe, &exitError{result.ExitBroken, fmt.Errorf("at %s a guarantee broke: see %s", s.Value(at), run)}
	}
	h.runs, h.beside = h.runs+1, h.beside+max(0, res.Run.FinishedAt.Sub(res.Run.StartedAt)-lengthOf(p))
	series, err := result.ReadSeries(run)
	if err != nil {
		return probe, err
	}
	if probe, err = s.Judge(res, series, h.slos, at); errors.Is(err, search.ErrUndecided) {
		err = invalidError(fmt.Errorf("at %s: %w", s.Value(at), err))
	}
	return probe, err
}

// probeSettings names a run of a search by the value tried, with the rate unless that is the value.
func probeSettings(s *search.Search, p *profile.Profile, at float64) string {
	value, rate := s.Value(at), search.Rate{}.Value(p.Load.Rate)
	if _, isRate := s.Goal.(search.Rate); isRate {
		return value
	}
	return value + " at " + rate
}

// printSearch prints what was found, also before an error ended the search.
func (a *app) printSearch(searches []*search.Search, asJSON bool) error {
	if asJSON {
		return printJSON(a.stdout, search.Report(searches))
	}
	return search.Write(a.stdout, searches)
}
