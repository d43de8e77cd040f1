package search_test

import (
	"context"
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

// searchLatency searches from 100 msg/s for a p99 below 1 s. No backlog grows, and a run has the p99 of its rate.
func searchLatency(t *testing.T, isNoisy bool, p99 func(rate float64) float64) (s *search.Series, screen string) {
	t.Helper()
	p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 100, duration: 10s}\n")}, nil))(t)
	s = &search.Series{Searches: []*search.Search{search.ForRate(p, search.Fixed{})}, SLOs: objective(t, "latency_seconds.sojourn.p99<1s")}
	s.Run = func(_ context.Context, job search.Job) (*result.Result, *result.Series, error) {
		r := &result.Result{Verdict: result.Pass, Latency: result.Latencies{Sojourn: &result.Latency{Count: 200, P99: p99(job.Value)}}}
		r.Stages = &result.Stages{Total: new(0.1), Handler: new(0.02), Database: new(0.08)}
		if isNoisy {
			r.Process.OthersShareOfMachine = new(0.9)
		}
		return r, backlogSeries(0), nil
	}
	must.Do(t, s.Go(t.Context()))
	return s, strings.Join(strings.Fields(doctest.Screen(t, searchdoc.Answer(s, nil))), " ")
}

func always(p99 float64) func(float64) float64 { return func(float64) float64 { return p99 } }

func TestSearch_namesWhyNoRateWillDo(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		isNoisy bool
		p99     float64
		want    string
	}{
		"a miss that persists":    {false, 1.2, "it is still 1.20 s at 25 msg/s, without a backlog. Messages spent 80 % of their time in the database"},
		"a miss beyond any noise": {true, 5, "network.database_delay"},
	} {
		s, screen := searchLatency(t, tt.isNoisy, always(tt.p99))
		hasLimit := strings.Contains(screen, "Limit no rate will do for p99<1s: ") && strings.Contains(screen, tt.want)
		if s.Found() || len(s.Results) != 3 || !hasLimit || strings.Contains(screen, "may be higher") {
			t.Errorf("%s: after %d runs, want 3 and %q: %s", name, len(s.Results), tt.want, screen)
		}
	}
}

func TestSearch_goesOnWhileWaitsFallWithTheRate(t *testing.T) {
	t.Parallel()
	// The p99 of an M/M/1 queue with a capacity of 110 msg/s, scaled so that only rates below 11 msg/s meet the objective.
	s, screen := searchLatency(t, false, func(rate float64) float64 { return 0.9 / (1 - rate/110) })
	if strings.Contains(screen, "no rate will do") || (!s.Found() && s.Searches[0].Values()[0] > 25) {
		t.Error(screen)
	}
}

func TestSearch_blamesNoiseForASmallMiss(t *testing.T) {
	t.Parallel()
	if _, screen := searchLatency(t, true, always(1.2)); strings.Contains(screen, "no rate will do") || !strings.Contains(screen, "failed only in noisy runs") {
		t.Error(screen)
	}
}

func TestKnee_needsEveryHigherRate(t *testing.T) {
	t.Parallel()
	for want, p99s := range map[float64][]float64{
		136: {57, 587, 57, 78, 182, 900},
		20:  {57, 587, 200, 300, 400, 900},
		141: {57, 57, 57, 57, 587, 60}, // no knee below the limit
	} {
		s := search.ForRate(consumers(20, 10*time.Second, 0), search.Fixed{})
		for i, rate := range []float64{20, 40, 80, 136, 141, 147} {
			s.Probes = append(s.Probes, search.Probe{Value: rate, Holds: rate < 147, P99: &p99s[i]})
		}
		if got := s.Knee(); got == nil || *got != want {
			t.Errorf("p99s %v: knee %v, want %v", p99s, got, want)
		}
	}
}

func TestJudge_acceptsTheParkedMessagesThatAnObjectiveAllows(t *testing.T) {
	t.Parallel()
	s := search.ForRate(consumers(20, 10*time.Second, 0), search.Fixed{})
	for parked, want := range map[int64]bool{10: true, 11: false} {
		r := &result.Result{Verdict: result.Pass, Messages: result.Messages{Parked: parked}}
		if p := must.Get(s.Judge(r, backlogSeries(0), objective(t, "parked<=10"), 20))(t); p.Holds != want {
			t.Errorf("with %d parked messages: holds %t, %s", parked, p.Holds, searchdoc.FailureText(p.Failure))
		}
	}
}
