package sweep_test

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestFinal_pairSharesANewSeed(t *testing.T) {
	t.Parallel()
	seeds := map[string][]uint64{} // by pair
	s, _ := sweeptest.SeriesOf(t, prefetch, func(job sweep.Job) *result.Result {
		r := sweeptest.Measured(500, 20, 1)
		if strings.HasSuffix(job.Dir, "cells/01/01") { // the rounds differ, so a final is needed
			r = sweeptest.Measured(500, 24, 1)
		}
		if pair := filepath.Base(job.Dir); strings.Contains(job.Dir, "final") && !strings.Contains(job.Dir, "capacity") {
			seeds[pair] = append(seeds[pair], job.PairSeed)
			if pair == "02" && len(seeds[pair]) == 1 { // the pair is repeated
				r = sweeptest.Fails(result.Invalid, 5, "a busy machine")
			}
		}
		r.Run.Seed = job.PairSeed
		return r
	})
	s.Pairs = 4
	must.Get(s.Go(t.Context()))(t)
	distinct := map[uint64]bool{}
	for pair, all := range seeds {
		for _, seed := range all {
			distinct[seed] = true
			if seed == 0 || seed != all[0] {
				t.Errorf("pair %s has the seeds %v", pair, all)
			}
		}
	}
	if len(distinct) != 4 || len(seeds["02"]) != 4 {
		t.Errorf("seeds %v, want one for each pair, and the second pair twice", seeds)
	}
}

// screenOf sweeps one key of a profile, and returns the words of the answer.
func screenOf(t *testing.T, text string, axis profile.Axis, change func(cell int, r *result.Result)) string {
	t.Helper()
	source := profile.Source{Data: []byte("name: mine\nload: {rate: 500, duration: 10s}\n" + text)}
	s, _ := sweeptest.SeriesOf(t, axis, func(job sweep.Job) *result.Result {
		r := sweeptest.Measured(500, 200+1000*float64(job.Cell), 1)
		change(job.Cell, r)
		return r
	})
	s.Base = must.Get(profile.Parse(source, nil))(t)
	for i, c := range s.Cells {
		s.Profiles[i] = must.Get(profile.Parse(source, c.Sets(s.Axes)))(t)
	}
	return strings.Join(strings.Fields(doctest.Screen(t, must.Get(s.Go(t.Context()))(t))), " ")
}

func TestSweep_saysWhichOutageItsRetriesOutlast(t *testing.T) {
	t.Parallel()
	retried := func(_ int, r *result.Result) { r.Messages.RetriesScheduled = 9 }
	got := screenOf(t, "", profile.Axis{Key: sweep.KeyTiers, Values: []string{"[1s]", "[5s, 30s]"}}, retried)
	if want := "the retries outlast an outage of about 9.00 s in cell 1, and about 35 min 35 s with the profile's own settings"; !strings.Contains(got, want) {
		t.Errorf("no %q in %s", want, got)
	}
	if got := screenOf(t, "", prefetch, retried); strings.Contains(got, "outage") {
		t.Errorf("the retries stay as they are: %s", got)
	}
}

func TestSweep_tableKeepsTheDecidingMetrics(t *testing.T) {
	t.Parallel()
	got := screenOf(t, "thresholds: [latency_seconds.sojourn.p95<5s, latency_seconds.confirm.p99<1s, messages.lost==0]",
		profile.Axis{Key: "workers.retry_publish_timeout", Values: []string{"10s", "20s"}},
		func(cell int, r *result.Result) { r.Latency.Sojourn.P95 = 0.111 * float64(cell+1) })
	for want, isShown := range map[string]bool{" 200 ms ": true, " 222 ms ": true, "storm/s": false, "lost": false} {
		if strings.Contains(got, want) != isShown {
			t.Errorf("%q must be shown: %t; got %s", want, isShown, got)
		}
	}
}
