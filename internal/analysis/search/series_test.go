package search_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/search/searchtest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// system simulates consumers with a known capacity. It records the runs that a search requests.
type system struct {
	capacity float64
	handler  time.Duration
	loads    []profile.Load
	dirs     []string
}

func (y *system) run(_ context.Context, job search.Job) (*result.Result, *result.Series, error) {
	y.loads, y.dirs = append(y.loads, job.Search.ProfileFor(job.Value).Load), append(y.dirs, filepath.ToSlash(job.Dir))
	times := &result.Latency{Count: 200, Min: y.handler.Seconds(), Mean: y.handler.Seconds(), P99: y.handler.Seconds()}
	r := &result.Result{Verdict: result.Pass, Latency: result.Latencies{Service: times, Sojourn: times}}
	return r, backlogSeries(max(0, 1-y.capacity/job.Value)), nil
}

// search runs a search, and returns it with the text of its answer.
func (y *system) search(t *testing.T, p *profile.Profile, fixed search.Fixed, slos ...profile.Threshold) (*search.Search, string) {
	t.Helper()
	s := search.Series{Searches: []*search.Search{search.ForRate(p, fixed)}, SLOs: slos, Run: y.run}
	must.Do(t, s.Go(t.Context()))
	return s.Searches[0], doctest.Text(t, searchdoc.Answer(&s, nil))
}

func consumers(rate float64, duration, handler time.Duration) *profile.Profile {
	return &profile.Profile{Load: profile.Load{Rate: rate, Duration: duration}, Workers: profile.Workers{Service: profile.ServiceTime{Mean: handler}}}
}

func TestSlowConsumersGetLongerRuns(t *testing.T) {
	t.Parallel()
	for _, first := range []float64{10, 50} {
		y := system{capacity: 15.8, handler: 630 * time.Millisecond}
		s, text := y.search(t, consumers(first, 10*time.Second, y.handler), search.Fixed{})
		if low, high := s.Answer(); y.loads[0].Rate != first || low < 15 || high > 17 {
			t.Errorf("from %v/s: first rate %v, answer %v to %v, want about 15.8", first, y.loads[0].Rate, low, high)
		}
		if slices.ContainsFunc(y.loads, func(l profile.Load) bool { return l.Rate*l.Duration.Seconds() < 200 }) {
			t.Errorf("a run has fewer than 200 messages: %+v", y.loads)
		}
		if !strings.Contains(text, "load.duration was raised from 10s to at most ") {
			t.Errorf("the answer does not mention the longer runs:\n%s", text)
		}
	}
}

func TestRunLength(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tt := range map[string]struct {
		rate             float64
		own, handler     time.Duration
		fixed            search.Fixed
		duration, warmup time.Duration
	}{
		"long enough":               {100, 30 * s, 0, search.Fixed{}, 30 * s, 0},
		"too short for a trend":     {280, 5 * s, 0, search.Fixed{}, 10 * s, 0},
		"too few messages":          {4, 10 * s, 0, search.Fixed{}, 50 * s, 0},
		"slow handlers":             {50, 10 * s, 8 * s, search.Fixed{}, 80 * s, 24 * s},
		"bounded":                   {50, 10 * s, 180 * s, search.Fixed{}, 300 * s, 120 * s},
		"the profile's is not cut":  {50, 600 * s, 180 * s, search.Fixed{}, 600 * s, 120 * s},
		"given on the command line": {50, 10 * s, 8 * s, search.Fixed{Duration: true, Warmup: true}, 10 * s, 0},
	} {
		got := search.ForRate(consumers(tt.rate, tt.own, tt.handler), tt.fixed).ProfileFor(tt.rate).Load
		if got.Duration != tt.duration || got.Warmup != tt.warmup {
			t.Errorf("%s: duration %v and warm-up %v, want %v and %v", name, got.Duration, got.Warmup, tt.duration, tt.warmup)
		}
	}
}

func TestFirstRunShowsSlowHandlers(t *testing.T) {
	t.Parallel()
	y := system{capacity: 63, handler: 8 * time.Second}
	s, text := y.search(t, consumers(50, 10*time.Second, 0), search.Fixed{})
	if !slices.Equal(y.dirs[:2], []string{"50/01", "50-longer/01"}) || y.loads[1].Duration != 80*time.Second || len(s.Probes) != len(y.loads)-1 {
		t.Errorf("runs %v, the second for %v, %d probes; want the first run repeated for 80 s", y.dirs, y.loads[1].Duration, len(s.Probes))
	}
	if !strings.Contains(text, "10 times the handler time of 8s") {
		t.Errorf("the answer does not give the reason:\n%s", text)
	}
}

func TestFixedDurationIsNotTheSystemsLimit(t *testing.T) {
	t.Parallel()
	y := system{capacity: 15.8}
	s, text := y.search(t, consumers(10, 10*time.Second, 0), search.Fixed{Duration: true})
	if len(y.loads) != 1 || y.loads[0].Duration != 10*time.Second || s.LongerRuns() != 40*time.Second {
		t.Errorf("runs %+v, advice %v; want one run of 10 s, and 40 s", y.loads, s.LongerRuns())
	}
	if !strings.Contains(text, "the system's limit is unknown, since runs of 10.0 s have too few messages") {
		t.Errorf("the answer does not name spillway's limit:\n%s", text)
	}
}

func TestImpossibleObjectiveGetsNoLongRuns(t *testing.T) {
	t.Parallel()
	y := system{capacity: 1000, handler: 50 * time.Millisecond}
	s, _ := y.search(t, consumers(100, 10*time.Second, y.handler), search.Fixed{}, objective(t, "latency_seconds.sojourn.p99<1ms")...)
	if low, high := s.Answer(); low != 0 || high != 25 || s.LongerRuns() != 0 {
		t.Errorf("answer %v to %v, advice %v; want it to end at 25/s", low, high, s.LongerRuns())
	}
}

func TestBrokenGuaranteeEndsASearch(t *testing.T) {
	t.Parallel()
	s := search.Series{Searches: searchtest.Rates(), Run: func(context.Context, search.Job) (*result.Result, *result.Series, error) {
		return &result.Result{Verdict: result.Fail, Run: result.Run{ExitCode: result.ExitBroken}}, nil, nil
	}}
	if err := s.Go(t.Context()); !errors.Is(err, search.ErrBroken) || !s.Found() || s.BrokenDir != "1780/02" {
		t.Errorf("Go = %v in %q, found %t; want ErrBroken, and the earlier probes kept", err, s.BrokenDir, s.Found())
	}
}

// TestBusyMachineIsNotTheSystemsLimit uses runs that are valid although spillway lagged, as with
// expect.busy_machine.
func TestBusyMachineIsNotTheSystemsLimit(t *testing.T) {
	t.Parallel()
	publishers := backlogSeries(0)
	for i := range publishers.Numbers[result.ElapsedColumn] {
		publishers.Numbers["in_flight"] = append(publishers.Numbers["in_flight"], 30*float64(i))
	}
	for want, behind := range map[string]*result.Series{
		"Maximum sustained rate: unknown (spillway cannot offer 20 msg/s":                  publishers,
		"short of CPU at 20 msg/s (generator-lagged), so the system's limit may be higher": backlogSeries(0.3),
	} {
		s := search.Series{Searches: []*search.Search{search.ForRate(consumers(20, 10*time.Second, 0), search.Fixed{Duration: true})}}
		s.Run = func(context.Context, search.Job) (*result.Result, *result.Series, error) {
			return &result.Result{Verdict: result.Pass, Findings: []result.Finding{{Severity: result.Warning, Code: "generator-lagged"}}}, behind, nil
		}
		must.Do(t, s.Go(t.Context()))
		if got := doctest.Text(t, searchdoc.Answer(&s, nil)); !strings.Contains(got, want) {
			t.Errorf("%s\nwant %q", got, want)
		}
	}
}

// The median p99 of a rate's runs can meet the objective that one of them missed.
func TestAnswerShowsTheValueThatWasJudged(t *testing.T) {
	t.Parallel()
	s := search.Series{Searches: []*search.Search{search.ForRate(consumers(20, 10*time.Second, 0), search.Fixed{Duration: true})}}
	one, slos := s.Searches[0], objective(t, "latency_seconds.sojourn.p99<1s")
	for _, p99 := range []float64{0.76, 1.02} {
		r := &result.Result{Verdict: result.Pass, Latency: result.Latencies{Sojourn: &result.Latency{Count: 200, P99: p99}}}
		one.Probes = append(one.Probes, must.Get(one.Judge(r, backlogSeries(0), slos, 20))(t))
	}
	const why = "in 1 of 2 runs, p99<1s does not hold (observed 1.02 s)"
	for want, text := range map[string]string{why: doctest.Text(t, searchdoc.Answer(&s, nil)), "20 failed 1 of 2": doctest.Screen(t, searchdoc.Answer(&s, nil))} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestGoodputOfAnOverloadIsOnlyAGuess(t *testing.T) {
	t.Parallel()
	const capacity = 760
	for goodput, mostRuns := range map[float64]int{capacity: 4, 0.6 * capacity: 9, 1.1 * capacity: 10} {
		y := system{capacity: capacity}
		s := search.Series{Searches: []*search.Search{search.ForRate(consumers(900, 10*time.Second, 0), search.Fixed{})}}
		s.Run = func(ctx context.Context, job search.Job) (*result.Result, *result.Series, error) {
			r, series, err := y.run(ctx, job)
			r.Rates.Applied = new(min(job.Value, goodput))
			return r, series, err
		}
		must.Do(t, s.Go(t.Context()))
		if low, high := s.Searches[0].Answer(); low > 1.01*capacity || high < capacity || high > 1.05*low || len(y.loads) > mostRuns {
			t.Errorf("with a goodput of %v: %v to %v after %d runs, want about %d after at most %d", goodput, low, high, len(y.loads), capacity, mostRuns)
		}
	}
}
