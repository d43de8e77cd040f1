package sweep_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// The last of these settings is the best, and the first is far behind.
var (
	handlers        = profile.Axis{Key: "workers.concurrency", Values: []string{"2", "8", "10", "12"}}
	handlersGoodput = []float64{50, 180, 190, 200}
)

func noisy(r *result.Result) *result.Result {
	r.Process.OthersShareOfMachine = new(0.9)
	return r
}

// disturbedSeries returns a sweep of handlers, in which some runs are replaced by a noisy one.
func disturbedSeries(t *testing.T, alwaysNoisy bool, disturbed *result.Result, dirs ...string) (*sweep.Series, *[]string) {
	t.Helper()
	return sweeptest.SeriesOf(t, handlers, func(job sweep.Job) *result.Result {
		if slices.Contains(dirs, filepath.ToSlash(job.Dir)) {
			return noisy(new(*disturbed))
		}
		r := sweeptest.Measured(handlersGoodput[job.Cell], 20, 1)
		if alwaysNoisy {
			return noisy(r)
		}
		return r
	})
}

func TestNoise_oneRunRulesOutNoSetting(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]*result.Result{
		"slow":    sweeptest.Measured(70, 8000, 1),
		"failed":  sweeptest.Fails(result.Fail, result.ExitMissed, "too late"),
		"parked":  sweeptest.Parks(3),
		"invalid": sweeptest.Fails(result.Invalid, result.ExitInvalid, "the generator lagged"),
	} {
		for _, dir := range []string{"cells/04/01", "cells/04/02", "final/04-03/a/02"} {
			for _, repeat := range []int{1, 2, 3} {
				for _, alwaysNoisy := range []bool{false, true} {
					s, dirs := disturbedSeries(t, alwaysNoisy, run, dir)
					s.Repeat = repeat
					r := must.Get(s.Go(t.Context()))(t)
					if doctest.Headline(t, r) != "RECOMMENDED  Use concurrency 12, for 200 msg/s at a p99 latency of 20.0 ms" || *r.Shown(3, 0) != 200 || strings.Contains(doctest.Text(t, r), "Trade-off") {
						t.Errorf("%s in %s, %d rounds, always noisy %t: %s, with %v msg/s and %q, after %v", name, dir, repeat, alwaysNoisy, doctest.Headline(t, r), *r.Shown(3, 0), doctest.Text(t, r), *dirs)
					}
				}
			}
		}
	}
}

func TestNoise_outvotedRunCountsInGivenUp(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"cells/04/01", "final/04-03/a/02"} {
		s, _ := disturbedSeries(t, false, sweeptest.Parks(3), dir)
		var saved bytes.Buffer
		must.Do(t, must.Get(s.Go(t.Context()))(t).JSON(&saved))
		r := must.Get(sweep.Read(saved.Bytes()))(t)
		if n := result.OrZero(r.Rows[3].GivenUp); n != 3 || r.Standing(3) != "recommended" || r.Ranked()[0] != 3 || strings.Contains(doctest.Text(t, r), "Gave up") {
			t.Errorf("%s: given_up is %d, the standing %q, and the order %v; %s", dir, n, r.Standing(3), r.Ranked(), doctest.Text(t, r))
		}
	}
}

func TestNoise_doesNotExcuse(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		run      *result.Result
		dirs     []string
		standing string
		runs     int
	}{
		"a second failure":   {sweeptest.Fails(result.Fail, result.ExitMissed, "too late"), []string{"cells/04/01", "cells/04/03"}, "failed", 3},
		"parking twice":      {sweeptest.Parks(3), []string{"cells/04/01", "cells/04/02"}, "gave up", 2},
		"a lost message":     {sweeptest.With(func(_ *result.Result, m *result.Messages) { m.Lost = 1 }), []string{"cells/04/01"}, "gave up", 1},
		"a broken guarantee": {sweeptest.Fails(result.Fail, result.ExitBroken, "a duplicate effect"), []string{"cells/04/01"}, "broken", 1},
	} {
		s, _ := disturbedSeries(t, false, tt.run, tt.dirs...)
		if r := must.Get(s.Go(t.Context()))(t); r.Standing(3) != tt.standing || r.Rows[3].Runs != tt.runs {
			t.Errorf("%s: %q after %d runs, want %q after %d", name, r.Standing(3), r.Rows[3].Runs, tt.standing, tt.runs)
		}
	}
}

func TestNoise_costsOneRepeatOnNoisyMachine(t *testing.T) {
	t.Parallel()
	for alwaysNoisy, want := range map[bool]struct {
		runs int
		text string
	}{
		false: {1, ""},
		true:  {2, "cells 1, 2 had only noisy runs, and may do better on a quiet machine"},
	} {
		s, _ := disturbedSeries(t, alwaysNoisy, nil)
		s.Repeat = 3
		if r := must.Get(s.Go(t.Context()))(t); r.Rows[0].Runs != want.runs || (r.HurtByNoise() != nil) != (want.text != "") || !strings.Contains(doctest.Text(t, r), want.text) {
			t.Errorf("always noisy %t: %d runs of the worst cell and %q, want %+v", alwaysNoisy, r.Rows[0].Runs, doctest.Text(t, r), want)
		}
	}
}

func TestNoise_repeatKeepsToBudget(t *testing.T) {
	t.Parallel()
	slow := sweeptest.Measured(70, 8000, 1)
	slow.Run.FinishedAt = slow.Run.StartedAt.Add(time.Hour)
	last := sweep.Order(len(handlers.Values), 1, 0)[len(handlers.Values)-1].Cell
	s, _ := disturbedSeries(t, false, slow, sweep.CellDir(last)+"/01")
	s.Repeat = 1
	s.Budget = time.Hour
	r := must.Get(s.Go(t.Context()))(t)
	if r.Rows[last].Runs != 1 || r.LeftOut != 1 || !strings.Contains(doctest.Text(t, r), "rests on one noisy run") {
		t.Errorf("%d runs, %d left out, notes %q; want the repeat skipped and reported", r.Rows[last].Runs, r.LeftOut, doctest.Text(t, r))
	}
}
