package search_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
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
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// This file holds "worse is never better" for searches: leaving messages out never makes a rate sustained.

// retryingSystem keeps up with its load, so only its objective can fail a rate. Its times are in seconds.
type retryingSystem struct {
	Seed          uint64
	Objective     string
	Fails         float64 // the share of the attempts
	Delay         float64 // of each retry
	Attempts      int
	Drain         time.Duration // drain.timeout
	StuckEvery    int           // every nth message is never finished; 0 for none
	LostEvery     int           // the same for a loss, which the profile tolerates
	IsInterrupted bool          // the drain ends at once
}

const (
	retryingRate    = 40.0
	retryingHandler = 0.02
)

func drawRetrying(seed uint64) retryingSystem {
	source := rand.New(rand.NewPCG(seed, 0))
	return retryingSystem{
		Seed: seed, Objective: pick(source, "p50", "p90", "p99", "age") + "<" + pick(source, "1s", "8s", "30s", "100s"),
		Fails: pick(source, 0, 0.005, 0.05, 0.2, 0.6), Delay: pick(source, 0.3, 5, 45, 300), Attempts: 50, Drain: time.Hour,
	}
}

// attempts returns how many attempts a message needs. No defect changes that.
func (y retryingSystem) attempts(seq int) int {
	source := rand.New(rand.NewPCG(y.Seed, uint64(seq)))
	n := 1
	for source.Float64() < y.Fails {
		n++
	}
	return n
}

// messages returns the sorted latencies of the messages that are handled by the end, and the others.
func (y retryingSystem) messages(p *profile.Profile, end float64) (handled []float64, others []validate.UnhandledMessage) {
	isNth := func(seq, n int) bool { return n > 0 && seq%n == 0 }
	for seq := range int(p.Load.Rate * p.Load.Duration.Seconds()) {
		age := end - float64(seq)/p.Load.Rate
		took := retryingHandler + y.Delay*float64(min(y.attempts(seq), y.Attempts)-1)
		switch {
		case isNth(seq, y.LostEvery):
			others = append(others, validate.UnhandledMessage{Fate: account.FateLost})
		case isNth(seq, y.StuckEvery), took > age:
			others = append(others, validate.UnhandledMessage{Fate: account.FateQueued, Age: age})
		case y.attempts(seq) > y.Attempts:
			others = append(others, validate.UnhandledMessage{Fate: account.FateParked})
		default:
			handled = append(handled, took)
		}
	}
	slices.Sort(handled)
	return handled, others
}

// run returns a result whose stored figures cover only the handled messages.
func (y retryingSystem) run(p *profile.Profile) *result.Result {
	r := &result.Result{Verdict: result.Pass}
	end := (p.Load.Duration + p.Drain.Timeout).Seconds()
	if y.IsInterrupted {
		r.Run.ExitCode = result.ExitInterrupted
		end = p.Load.Duration.Seconds()
	}

	handled, others := y.messages(p, end)
	quantile := func(_ string, q float64) float64 { return handled[max(1, int(math.Round(q*float64(len(handled)))))-1] }
	r.Latency.Sojourn = &result.Latency{Count: int64(len(handled)), P50: quantile("", 0.5), P90: quantile("", 0.9), P99: quantile("", 0.99)}
	r.OldestAge.Unsettled = &result.Age{Max: quantile("", 1)}
	for _, m := range others {
		switch m.Fate {
		case account.FateParked:
			r.Messages.Parked++
		case account.FateQueued:
			r.Messages.QueuedAtEnd++
		}
	}

	(&validate.Unhandled{Messages: slices.Values(others), Quantile: quantile}).Count(r, p)
	return r
}

// search tests one rate.
func (y retryingSystem) search(t *testing.T) (*search.Series, error) {
	t.Helper()
	p := &profile.Profile{Load: profile.Load{Rate: retryingRate, Duration: 10 * time.Second}, Drain: profile.Drain{Timeout: y.Drain}}
	slos := objective(t, y.Objective)
	one := search.ForRate(p, search.Fixed{}, slos...)
	one.LimitRate(retryingRate)
	one.Min = retryingRate

	s := &search.Series{Searches: []*search.Search{one}, SLOs: slos}
	s.Run = func(_ context.Context, job search.Job) (*result.Result, *result.Series, error) {
		return y.run(job.Search.ProfileFor(job.Value)), backlogSeries(0), nil
	}
	err := s.Go(t.Context())
	return s, err
}

// meetsObjective judges a run that waits for every message.
func (y retryingSystem) meetsObjective(t *testing.T) bool {
	t.Helper()
	p := &profile.Profile{Load: profile.Load{Rate: retryingRate, Duration: 10 * time.Second}, Drain: profile.Drain{Timeout: 24 * time.Hour}}
	return result.Evaluate(objective(t, y.Objective), y.run(p))[0].OK
}

// worsened returns the system with each further defect.
func (y retryingSystem) worsened() map[string]retryingSystem {
	every := pick(rand.New(rand.NewPCG(y.Seed, 1)), 3, 20, 400)
	all := map[string]retryingSystem{}
	for name, worsen := range map[string]func(*retryingSystem){
		"one attempt":     func(y *retryingSystem) { y.Attempts = 1 },
		"two attempts":    func(y *retryingSystem) { y.Attempts = 2 },
		"no drain":        func(y *retryingSystem) { y.Drain = time.Millisecond },
		"a shorter drain": func(y *retryingSystem) { y.Drain = 3 * time.Second },
		"stuck messages":  func(y *retryingSystem) { y.StuckEvery = every },
		"lost messages":   func(y *retryingSystem) { y.LostEvery = every },
		"an interruption": func(y *retryingSystem) { y.IsInterrupted = true },
	} {
		worse := y
		worsen(&worse)
		all[name] = worse
	}
	return all
}

const retryingDraws = 150

func TestGenerated_worseIsNeverSustained(t *testing.T) {
	t.Parallel()
	missed := 0
	for seed := range uint64(retryingDraws) {
		y := drawRetrying(seed)
		if y.meetsObjective(t) {
			continue
		}

		missed++
		for defect, worse := range y.worsened() {
			if s, _ := worse.search(t); s.Found() {
				t.Errorf("%s: sustained, although %s is missed without that: %+v", defect, y.Objective, worse)
			}
		}
	}
	if missed < retryingDraws/5 {
		t.Errorf("only %d of %d systems miss their objective", missed, retryingDraws)
	}
}

func TestGenerated_searchDrainsUntilItsObjectiveIsDecided(t *testing.T) {
	t.Parallel()
	for seed := range uint64(retryingDraws) {
		y := drawRetrying(seed)
		if s, err := y.search(t); err != nil || s.Found() != y.meetsObjective(t) {
			t.Errorf("%+v: sustained = %t, and %v; want %t", y, s.Found(), err, y.meetsObjective(t))
		}
	}
}

func TestSearch_sustainsNoRateOnAnUnknownObjective(t *testing.T) {
	t.Parallel()
	y := retryingSystem{Objective: "p99<30s", Fails: 0.1, Delay: 45, Attempts: 50, Drain: 3 * time.Second}
	s, err := y.search(t)
	if want := "messages were still unfinished; raise drain.timeout"; s.Found() || !errors.Is(err, search.ErrUndecided) || !strings.HasSuffix(fmt.Sprint(err), want) {
		t.Errorf("sustained = %t, and %v; want no rate, and %q", s.Found(), err, want)
	}

	// An overload fails the rate, whatever the objective.
	probe, err := s.Searches[0].Judge(s.Results[0], backlogSeries(0.3), s.SLOs, retryingRate)
	if err != nil || probe.Holds {
		t.Errorf("under overload: holds = %t, and %v; want a failure", probe.Holds, err)
	}
}

func TestSearch_saysThatUnfinishedMessagesReachAPercentile(t *testing.T) {
	t.Parallel()
	s, err := retryingSystem{Objective: "p50<1s", Fails: 0.1, Delay: 45, Attempts: 50, Drain: time.Hour}.search(t)
	must.Do(t, err)

	if text := doctest.Text(t, searchdoc.Answer(s, nil)); !regexp.MustCompile(` 20\.0 ms .* over 1\d`).MatchString(text) {
		t.Errorf("want a p50 of 20.0 ms and a p99 over 10 s:\n%s", text)
	}
}
