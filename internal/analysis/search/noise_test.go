package search_test

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestSearch_repeatsNoisyFailure(t *testing.T) {
	t.Parallel()
	const capacity = 183
	for name, tt := range map[string]struct {
		disturbed   string // the run that gets a third of the capacity
		alwaysNoisy bool
		mostRuns    int
	}{
		"the first run":                      {"100/01", false, 9},
		"a run near the limit":               {"168/01", false, 10},
		"the first run on a noisy machine":   {"100/01", true, 9},
		"a later run on a noisy machine":     {"168/01", true, 15},
		"no single run, but a noisy machine": {"", true, 7},
	} {
		var dirs []string
		s := search.Series{Searches: []*search.Search{search.ForRate(consumers(100, 10*time.Second, 0), search.Fixed{})}}
		s.Run = func(ctx context.Context, job search.Job) (*result.Result, *result.Series, error) {
			dirs = append(dirs, filepath.ToSlash(job.Dir))
			disturbed := dirs[len(dirs)-1] == tt.disturbed
			y := system{capacity: capacity}
			if disturbed {
				y.capacity /= 3
			}
			r, series, err := y.run(ctx, job)
			r.Rates.Applied = new(min(job.Value, y.capacity))
			if disturbed || tt.alwaysNoisy {
				r.Process.OthersShareOfMachine = new(0.9)
			}
			return r, series, err
		}
		must.Do(t, s.Go(t.Context()))
		low, high := s.Searches[0].Answer()
		if low > 1.01*capacity || high < capacity || high > 1.05*low || len(dirs) > tt.mostRuns || (tt.disturbed != "" && !slices.Contains(dirs, tt.disturbed)) {
			t.Errorf("%s: %v to %v after %v, want about %d after at most %d runs", name, low, high, dirs, capacity, tt.mostRuns)
		}
		text := doctest.Text(t, searchdoc.Answer(&s, nil))
		if strings.Contains(text, "failed only in noisy runs, so the limit may be higher") != tt.alwaysNoisy {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}

// Every run is noisy, and the first of each outage fails, so the search uses up its runs.
func TestSearch_endsOnNoisyMachine(t *testing.T) {
	t.Parallel()
	s := search.ForOutage(search.Outage{Profile: &profile.Profile{}}, time.Hour)
	for value, more := s.Next(); more; value, more = s.Next() {
		s.Probes = append(s.Probes, search.Probe{Value: value, Holds: s.RunsAt(value) > 0 && value < 100, Noisy: true, Decisive: true})
		if len(s.Probes) > 6*search.MaxProbes {
			t.Fatal("the search does not end")
		}
	}
	low, high := s.Answer()
	if _, failed := s.Votes(high); low < 5 || failed == 1 {
		t.Errorf("%v to %v, which failed %d times; want no value ruled out by one run", low, high, failed)
	}
}
