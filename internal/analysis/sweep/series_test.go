package sweep_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// TestTieTakesTheCheapestLevelSetting covers a cheapest setting that starves, and a second cheapest
// that is only third best.
func TestTieTakesTheCheapestLevelSetting(t *testing.T) {
	t.Parallel()
	axis := profile.Axis{Key: "workers.prefetch", Values: []string{"256", "64", "8", "1"}}
	s, dirs := sweeptest.SeriesOf(t, axis, func(job sweep.Job) *result.Result {
		switch {
		case job.Cell == 3:
			return sweeptest.Measured(200, 900, 1)
		case strings.Contains(job.Dir, "capacity"):
			return sweeptest.Measured(1500, 20, 1)
		case strings.Contains(job.Dir, "final"):
			return sweeptest.Measured(500, 20, 1)
		case filepath.Base(job.Dir) == "01": // the rounds differ, so a final is needed
			return sweeptest.Measured(500, 17+float64(job.Cell), 1)
		default:
			return sweeptest.Measured(500, 23+float64(job.Cell), 1)
		}
	})
	for _, p := range s.Profiles {
		p.Load.Rate = 500
	}
	r := must.Get(s.Go(t.Context()))(t)
	if got, want := doctest.Headline(t, r), "RECOMMENDED  Use prefetch 8, for 500 msg/s at a p99 latency of 20.0 ms; prefetch 256 does as well"; got != want {
		t.Errorf("Headline = %q, want %q", got, want)
	}
	if got := doctest.Text(t, r); !strings.Contains(got, "a lower workers.prefetch means fewer unacked messages") {
		t.Errorf("Margin = %q, want the reason", got)
	}
	if len(*dirs) != 7+8+2 || slices.Contains(*dirs, "cells/04/02") || !slices.Equal((*dirs)[7:11], []string{"final/01-03/a/01", "final/01-03/b/01", "final/01-03/b/02", "final/01-03/a/02"}) {
		t.Errorf("runs = %v, want two rounds without the second run of cell 4, 4 pairs and 2 overloads", *dirs)
	}
}

func TestCheaper(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		key, a, b string
		commitsB  float64
		want      int
		because   string
	}{
		"by number, not by text": {"workers.count", "10", "9", 1, 1, "fewer workers"},
		"a key before a cost":    {"workers.count", "2", "4", 0.5, 0, "fewer workers"},
		"a measured cost":        {"inbox.strategy", "statement", "batch", 0.5, 1, "lower in Commits per message"},
		"fewer tiers":            {sweep.KeyTiers, "[1s, 5s]", "[5s]", 1, 1, "fewer retry tiers"},
		"no tiers":               {sweep.KeyTiers, "[1s]", "[]", 1, 1, "fewer retry tiers"},
		"a pool of 0 is no size": {"workers.pool_size", "4", "0", 1, 0, ""},
		"neither":                {"inbox.strategy", "statement", "batch", 0.99, 0, ""},
	} {
		r := sweeptest.Report([]profile.Axis{{Key: tt.key, Values: []string{tt.a, tt.b}}}, sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 20, tt.commitsB))
		if got := sweep.Cheaper(r, 1, 0); got.Winner != tt.want || !strings.Contains(got.Because, tt.because) || (got.Because == "") != (tt.because == "") {
			t.Errorf("%s: %+v, want cell %d for %q", name, got, tt.want, tt.because)
		}
	}
}

func TestFinalRepeatsInvalidPairs(t *testing.T) {
	t.Parallel()
	spoilt := false
	s, dirs := sweeptest.SeriesOf(t, prefetch, func(job sweep.Job) *result.Result {
		if !spoilt && strings.HasSuffix(filepath.ToSlash(job.Dir), "b/02") {
			spoilt = true
			return sweeptest.Fails(result.Invalid, 5, "a busy machine")
		}
		return sweeptest.Measured(500, 20, 1)
	})
	s.Repeat, s.Pairs = 1, 4
	r := must.Get(s.Go(t.Context()))(t)
	if f := r.Choice.Final; f.Pairs != 4 || f.Tie == nil || len(*dirs) != 3+8+2 || r.Rows[r.Choice.Best].Runs != 1+4 {
		t.Errorf("final %+v after the runs %v, want a tie in 4 pairs, with the second one repeated", f, *dirs)
	}
}

// The cell that runs first keeps up. The other is shortened, and counts in full only if the first is ruled out later.
func TestRunsAreShortenedOnlyBehindAnEligibleSetting(t *testing.T) {
	t.Parallel()
	for _, failsLater := range []bool{false, true} {
		first, shortened := sweep.Order(2, 2, 0)[0].Cell, 0
		s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.prefetch", Values: []string{"8", "64"}}, func(job sweep.Job) *result.Result {
			r := sweeptest.Measured(500, 20, 1)
			switch {
			case job.Cell != first:
				r = sweeptest.Measured(200, 900, 1)
			case failsLater && filepath.Base(job.Dir) == "02":
				return sweeptest.Fails(result.Fail, 3, "a threshold")
			}
			if r.Rates.Offered = new(500.0); job.Objective != "" {
				r.Run.Shortened = &result.Shortened{Objective: job.Objective, Reason: "it falls behind"}
				shortened++
			}
			return r
		})
		r := must.Get(s.Go(t.Context()))(t)
		decision, cell := r.Decision()
		noted := strings.Contains(doctest.Screen(t, r), "1 run ended early")
		if decision != sweep.Recommended || (cell == first) == failsLater || shortened != 1 || noted == failsLater {
			t.Errorf("the first cell fails later: %t; %s cell %d after %d shortened runs:\n%s", failsLater, decision, cell, shortened, doctest.Screen(t, r))
		}
	}
}

// The budget may run out while the shortened runs are repeated. The run that has ruled out the leader must still count.
func TestSpentBudgetLosesNoRun(t *testing.T) {
	t.Parallel()
	for budget := 30 * time.Second; budget <= 3*time.Minute; budget += 5 * time.Second {
		synctest.Test(t, func(t *testing.T) {
			first, hasFailed, stored := sweep.Order(2, 2, 0)[0].Cell, false, map[string]*result.Result{}
			s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.prefetch", Values: []string{"8", "64"}}, func(job sweep.Job) *result.Result {
				if r := stored[job.Dir]; r != nil && r.Run.Shortened == nil {
					return r
				}
				time.Sleep(10 * time.Second)
				r := sweeptest.Measured(500, 20, 1)
				switch {
				case job.Cell != first:
					r = sweeptest.Measured(200, 900, 1)
				case filepath.Base(job.Dir) == "02":
					r, hasFailed = sweeptest.Fails(result.Fail, 3, "a threshold"), true
				}
				if r.Rates.Offered = new(500.0); job.Objective != "" {
					r.Run.Shortened = &result.Shortened{Objective: job.Objective, Reason: "it falls behind"}
				}
				stored[job.Dir] = r
				return r
			})
			s.Budget, s.Pairs = budget, 1
			r := must.Get(s.Go(t.Context()))(t)
			if row := r.Rows[first]; hasFailed && (row.Eligible || row.Runs < 2) {
				t.Errorf("with a budget of %v, the cell that failed its second run is eligible: %t, after %d runs", budget, row.Eligible, row.Runs)
			}
		})
	}
}
