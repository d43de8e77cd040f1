package search_test

import (
	"context"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// guided searches consumers whose p99 exceeds 1 s above a share of their capacity, with a model that errs by a factor.
// It also returns the runs that were announced before each run.
func guided(t *testing.T, first, capacity, share, modelError float64) (s *search.Search, announced []int) {
	t.Helper()
	series := search.Series{
		Searches: []*search.Search{search.ForRate(consumers(first, 10*time.Second, 0), search.Fixed{})},
		Run: func(_ context.Context, job search.Job) (*result.Result, *result.Series, error) {
			r := &result.Result{Verdict: result.Pass, Latency: result.Latencies{Sojourn: &result.Latency{Count: 2000, P99: job.Value / (share * capacity)}}}
			r.Rates.Applied = new(min(capacity, job.Value))
			return r, backlogSeries(max(0, 1-capacity/job.Value)), nil
		},
		Predict: func(*result.Result, func(float64) *profile.Profile, []profile.Threshold) *search.Expectation {
			return &search.Expectation{Capacity: modelError * capacity, Limit: modelError * share * capacity}
		},
		Progress: func(_ string, _, total int, _ time.Duration) { announced = append(announced, total) },
	}
	if share < 1 {
		series.SLOs = []profile.Threshold{must.Get(profile.ParseThreshold("latency_seconds.sojourn.p99<1"))(t)}
	}
	must.Do(t, series.Go(t.Context()))
	return series.Searches[0], announced
}

func TestAGuessChangesOnlyTheNumberOfRuns(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		capacity := 200 * math.Pow(50, r.Float64())
		share := []float64{1, 0.4 + 0.5*r.Float64()}[r.IntN(2)]
		first := math.Round(share * capacity * math.Pow(20, 1.5*r.Float64()-1))
		for _, modelError := range []float64{1, 0.5, 0.9, 1.1, 1.5, 2} {
			s, announced := guided(t, first, capacity, share, modelError)
			limit, runs := share*capacity, len(s.Probes)
			if low, high := s.Answer(); low > 1.011*limit || high < limit || high/low > s.Resolution {
				t.Fatalf("from %v, with a model that errs by %v: a limit of %v is found between %v and %v", first, modelError, limit, low, high)
			}
			if isOneLeap := limit <= max(1000, 4*first); modelError != 1 || !isOneLeap {
				continue
			}
			for _, total := range announced {
				if runs > 5 || math.Abs(float64(total-runs)) > float64(runs)/2 {
					t.Fatalf("from %v to a limit of %v: %d runs, and %v were announced", first, limit, runs, announced)
				}
			}
		}
	}
}
