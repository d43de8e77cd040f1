package search_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/report/doctest"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
)

func pick[T any](source *rand.Rand, all ...T) T { return all[source.IntN(len(all))] }

// drawSystem draws a system whose backlog would wait in a place.
func drawSystem(source *rand.Rand, place string, share float64) queueingSystem {
	y := queueingSystem{
		Place: place, Share: share, Capacity: 30 + 270*source.Float64(), Spread: pick(source, 0, 0.3, 0.6), AtRandom: source.IntN(2) == 0,
		IsService: place == inMemory || (place != inOutbox && source.IntN(2) == 0),
	}
	if place != inOutbox && source.IntN(2) == 0 {
		y.Retried = pick(source, 0.02, 0.1, 0.3)
		y.RetryDelay = pick(source, 1.0, 5, 60)
		y.HidesRetry = y.IsService && source.IntN(2) == 0
	}
	if y.IsService {
		y.Ignored = pick(source, 0, 0, 1.0/3, 0.6)
		y.FromOutside = !y.HidesRetry && source.IntN(3) == 0
	}

	y.Handlers = 1
	y.Handlers = max(1, int(pick(source, 0.02, 0.2, 1)/y.handlerSeconds()))
	return y
}

func eachDrawnSystem(t *testing.T, check func(t *testing.T, source *rand.Rand, y queueingSystem)) {
	t.Helper()
	const draws = 25
	for _, place := range []string{inQueue, inPrefetch, inOutbox, inMemory} {
		for name, share := range map[string]float64{"all messages": 1, "a class of 2 %": 0.02} {
			t.Run(place+"/"+name, func(t *testing.T) {
				t.Parallel()
				for seed := range uint64(draws) {
					source := rand.New(rand.NewPCG(seed, uint64(len(place))))
					check(t, source, drawSystem(source, place, share))
				}
			})
		}
	}
}

// judgeRate returns whether a search that may test only one rate calls it sustained.
func judgeRate(t *testing.T, source *rand.Rand, y queueingSystem, rate float64) (*search.Search, bool) {
	t.Helper()
	s := search.ForRate(y.profile(rate), search.Fixed{})
	s.LimitRate(rate)
	s.Min = rate
	y.runSearch(t, source, s)
	low, _ := s.Answer()
	return s, low > 0
}

func TestGenerated_overloadIsNeverSustained(t *testing.T) {
	t.Parallel()
	eachDrawnSystem(t, func(t *testing.T, source *rand.Rand, y queueingSystem) {
		// Retries that return after the run are no part of its load.
		rate := y.Capacity * (1 + y.Retried) * pick(source, 1.5, 2, 10)
		s, isSustained := judgeRate(t, source, y, rate)
		isNamed := slices.ContainsFunc(s.NotJudged(), func(part string) bool { return strings.Contains(part, "class slow") })
		if isSustained && !isNamed {
			t.Errorf("%.0f msg/s are sustained by %+v, in runs of %v", rate, y, s.ProfileFor(rate).Load.Duration)
		}
	})
}

func TestGenerated_steadySystemIsNotOverloaded(t *testing.T) {
	t.Parallel()
	eachDrawnSystem(t, func(t *testing.T, source *rand.Rand, y queueingSystem) {
		rate := y.Capacity * pick(source, 0.3, 0.5, 0.6)
		if s, isSustained := judgeRate(t, source, y, rate); !isSustained {
			t.Errorf("%.0f msg/s fail on %+v, in runs of %v: %+v", rate, y, s.ProfileFor(rate).Load.Duration, s.Probes)
		}
	})
}

// Two handlers of a second get 5 % of the messages, with a prefetch that hides their backlog.
func TestSearch_findsTheLimitOfARareClass(t *testing.T) {
	t.Parallel()
	const searches, minRight = 20, 17
	y := queueingSystem{Place: inPrefetch, IsService: true, Share: 0.05, Handlers: 2, Capacity: 39.5}
	var wrong []float64
	for seed := range uint64(searches) {
		s := y.search(t, rand.New(rand.NewPCG(seed, 1)), 30, 0)
		if low, _ := s.Answer(); low < 35 || low > 43 {
			wrong = append(wrong, low)
		}
		if parts := s.NotJudged(); len(parts) > 0 {
			t.Errorf("seed %d: not judged: %v", seed, parts)
		}
	}
	if len(wrong) > searches-minRight {
		t.Errorf("searches found %v, want 35 to 43 in %d of %d", wrong, minRight, searches)
	}
}

func TestSearch_findsTheRateOfWorkFromMemory(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		ignored   float64
		notJudged string
	}{
		"a tenth of the rate": {0, ""},
		"a third is ignored":  {1.0 / 3, "% of the messages, which the service took without a visible effect"},
	} {
		y := queueingSystem{Place: inMemory, IsService: true, Share: 1, Handlers: 1, Capacity: 200, Ignored: row.ignored}
		s := y.search(t, rand.New(rand.NewPCG(1, 1)), 2000, 0)
		if low, _ := s.Answer(); low < 190 || low > 210 {
			t.Errorf("%s: %s, want about 200", name, headlineOf(t, s))
		}
		if got := strings.Join(s.NotJudged(), "; "); !strings.HasSuffix(got, row.notJudged) || (got == "") != (row.notJudged == "") {
			t.Errorf("%s: not judged: %q, want %q", name, got, row.notJudged)
		}
	}
}

func TestSearch_namesAClassThatItsRunsCannotJudge(t *testing.T) {
	t.Parallel()
	y := queueingSystem{Place: inQueue, Share: 0.02, Handlers: 8, Capacity: 5000}
	s := search.ForRate(y.profile(50), search.Fixed{Duration: true})
	s.LimitRate(50)
	y.runSearch(t, rand.New(rand.NewPCG(1, 1)), s)

	if got, want := strings.Join(s.NotJudged(), "; "), "the class slow, which needs --set load.duration=40s"; got != want {
		t.Errorf("not judged: %q, want %q", got, want)
	}
	if got := s.ProfileFor(50).Load.Duration; got != 10*time.Second {
		t.Errorf("a fixed duration became %v", got)
	}
}

func TestSearch_testsNoRateAboveItsMaximum(t *testing.T) {
	t.Parallel()
	y := queueingSystem{Place: inQueue, Share: 1, Handlers: 4, Capacity: 1000}
	for first, want := range map[float64][]float64{30: {30, 60, 100}, 400: {100}} {
		s := y.search(t, rand.New(rand.NewPCG(1, 1)), first, 100)
		if got := s.Values(); !slices.Equal(got, want) {
			t.Errorf("from %v: tested %v, want %v", first, got, want)
		}
		if got, want := headlineOf(t, s), "Maximum sustained rate: at least 100 msg/s (--max-rate allows no more)"; got != want {
			t.Errorf("from %v: %q, want %q", first, got, want)
		}
	}
}

func TestJudge_needsAMessageToHaveFinished(t *testing.T) {
	t.Parallel()
	y := queueingSystem{Place: inMemory, IsService: true, Share: 1, Handlers: 1, Capacity: 1000}
	for _, code := range []string{result.CodeAutoAck, result.CodeSetupSuspect} {
		r, s := y.run(rand.New(rand.NewPCG(1, 1)), y.profile(100))
		r.Rates.Applied = nil
		r.Findings = []result.Finding{{Severity: result.Warning, Code: code}}
		if p, err := (search.Rate{Profile: y.profile(100)}).Judge(r, s, nil, 100); !errors.Is(err, search.ErrUndecided) {
			t.Errorf("%s without effects: %+v, %v; want ErrUndecided", code, p, err)
		}

		// A stored run of an earlier release keeps its outcome.
		delete(s.Numbers, result.UnfinishedColumn)
		if p, err := (search.Rate{Profile: y.profile(100)}).Judge(r, s, nil, 100); err != nil || !p.Holds {
			t.Errorf("%s in a stored run: %+v, %v; want it to hold", code, p, err)
		}
	}
}

func TestSearch_goesOnAfterItHasCutOffABacklog(t *testing.T) {
	t.Parallel()
	lost := result.Finding{Severity: result.Error, Code: result.CodeLost}
	autoAck := result.Finding{Severity: result.Warning, Code: result.CodeAutoAck}
	for name, row := range map[string]struct {
		rate     float64
		exitCode int
		findings []result.Finding
		drained  bool
		want     error
	}{
		"lost from memory":   {400, result.ExitBroken, []result.Finding{lost, autoAck}, false, nil},
		"not audited":        {400, result.ExitInvalid, []result.Finding{{Severity: result.Error, Code: result.CodeAccount}}, false, nil},
		"lost by late acks":  {400, result.ExitBroken, []result.Finding{lost}, false, search.ErrBroken},
		"lost after a drain": {400, result.ExitBroken, []result.Finding{lost, autoAck}, true, search.ErrBroken},
		"without overload":   {50, result.ExitBroken, []result.Finding{lost, autoAck}, false, search.ErrBroken},
		"and applied twice": {
			400, result.ExitBroken, []result.Finding{lost, autoAck, {Severity: result.Error, Code: result.CodeDuplicateEffects}}, false, search.ErrBroken,
		},
	} {
		y := queueingSystem{Place: inMemory, IsService: true, Share: 1, Handlers: 1, Capacity: 100}
		s := search.ForRate(y.profile(row.rate), search.Fixed{})
		s.LimitRate(row.rate)
		s.Min = row.rate
		all := search.Series{Searches: []*search.Search{s}, Run: func(context.Context, search.Job) (*result.Result, *result.Series, error) {
			r, series := y.run(rand.New(rand.NewPCG(1, 1)), s.ProfileFor(row.rate))
			r.Verdict = map[int]result.Verdict{result.ExitBroken: result.Fail, result.ExitInvalid: result.Invalid}[row.exitCode]
			r.Run.ExitCode = row.exitCode
			r.Findings = row.findings
			r.Drain = &result.Drain{Completed: row.drained}
			return r, series, nil
		}}

		if err := all.Go(t.Context()); !errors.Is(err, row.want) || all.Found() {
			t.Errorf("%s: %v, %s; want %v, and no rate", name, err, headlineOf(t, s), row.want)
		}
	}
}

func headlineOf(t *testing.T, s *search.Search) string {
	t.Helper()
	return doctest.Headline(t, searchdoc.Answer(&search.Series{Searches: []*search.Search{s}}, nil))
}
