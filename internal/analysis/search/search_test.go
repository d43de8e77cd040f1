package search_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/search/searchtest"
)

// play runs a search with a judge, and returns its answer.
func play(s *search.Search, holds func(at float64) bool) (low, high float64) {
	for at, more := s.Next(); more; at, more = s.Next() {
		s.Probes = append(s.Probes, search.Probe{Value: at, Holds: holds(at)})
	}
	return s.Answer()
}

func TestASearchClosesInOnTheEdge(t *testing.T) {
	t.Parallel()
	for _, edge := range []float64{90, 700, 1000, 1001, 7300, 16_000} {
		s := search.Search{First: 1000, Resolution: 1.05}
		low, high := play(&s, func(at float64) bool { return at <= edge })
		if low > edge || high <= edge || high/low > 1.1 || len(s.Probes) > search.MaxProbes {
			t.Errorf("an edge at %v is found between %v and %v by %d probes", edge, low, high, len(s.Probes))
		}
	}
}

func TestRunsThatDisagreeAreDecidedByAThird(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		third     bool
		low, high float64
	}{
		"the third holds":    {true, 100, 104},
		"the third does not": {false, 0, 100},
	} {
		s := search.Search{First: 100, Resolution: 1.05, Probes: []search.Probe{{Value: 100, Holds: true}, {Value: 104}}}
		if at, more := s.Next(); at != 100 || !more {
			t.Fatalf("next is %v, %v; want 100 again", at, more)
		}
		s.Probes = append(s.Probes, search.Probe{Value: 100})
		if at, more := s.Next(); at != 100 || !more {
			t.Fatalf("after a run for and one against, next is %v, %v; want 100 a third time", at, more)
		}
		s.Probes = append(s.Probes, search.Probe{Value: 100, Holds: row.third})
		if low, high := s.Answer(); low != row.low || high != row.high {
			t.Errorf("%s: the answer is %v to %v, want %v to %v", name, low, high, row.low, row.high)
		}
	}
}

func TestNothingBeyondTheBoundsIsTried(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		edge  float64
		tried []float64
	}{
		"all holds":     {100, []float64{5, 10, 20, 30}},
		"nothing holds": {0, []float64{5, 2.5, 1.25, 1, 1}},
	} {
		s := search.Search{First: 5, Min: 1, Max: 30, Resolution: 1.1}
		play(&s, func(at float64) bool { return at <= row.edge })
		var tried []float64
		for _, p := range s.Probes {
			tried = append(tried, p.Value)
		}
		if !slices.Equal(tried, row.tried) {
			t.Errorf("%s: tried %v, want %v", name, tried, row.tried)
		}
	}
}

func TestWhatIsAheadBeginsWithWhatIsNext(t *testing.T) {
	t.Parallel()
	s := search.Search{First: 1000, Resolution: 1.05}
	before := len(s.Remaining())
	for at, more := s.Next(); more; at, more = s.Next() {
		ahead := s.Remaining()
		if len(ahead) == 0 || ahead[0] != at {
			t.Fatalf("after %d probes %v is next, and ahead are %v", len(s.Probes), at, ahead)
		}
		s.Probes = append(s.Probes, search.Probe{Value: at, Holds: at <= 1400})
	}
	if after := len(s.Remaining()); after != 0 {
		t.Errorf("%d probes are ahead of a search that is over", after)
	}
	if took := len(s.Probes); before < took-1 || before > took+1 {
		t.Errorf("%d probes were foreseen, and %d made", before, took)
	}
}

func TestASearchFollowsTheOneBefore(t *testing.T) {
	t.Parallel()
	before := search.Search{First: 5, Min: 1, Max: 30, Resolution: 1.1}
	low, _ := play(&before, func(at float64) bool { return at <= 12 })
	next := search.Search{First: 5, Min: 1, Max: 30, Resolution: 1.1}
	if next.StartFrom(&before); next.First != low {
		t.Errorf("begins at %v, want %v", next.First, low)
	}
	play(&next, func(float64) bool { return false })
	last := search.Search{First: 5, Min: 1}
	if last.StartFrom(&next); last.First != 1 {
		t.Errorf("after nothing held it begins at %v, want the least", last.First)
	}
}

// TestASearchAgreesWithAFineSweep checks searches against a sweep of all rates in steps of 5 %. For
// both, capacity varies by 1 % between runs, and a noisy neighbour disturbs one run in fifty. make
// check-search does the same with real runs.
func TestASearchAgreesWithAFineSweep(t *testing.T) {
	t.Parallel()
	const seeds, step = 2000, 1.05
	far, most := 0, 0
	for seed := range seeds {
		source := rand.New(rand.NewPCG(1, uint64(seed)))
		capacity := 1000 * math.Exp2(4*source.Float64()-2) // the search starts up to four times too high or too low
		holds := func(rate float64) bool {
			now := capacity * (1 + 0.01*source.NormFloat64())
			if source.IntN(50) == 0 {
				now *= 0.7
			}
			return rate <= now
		}
		s := search.Search{First: 1000, Resolution: 1.05}
		low, _ := play(&s, holds)
		sweep := search.Search{}
		for rate := capacity / 1.5; rate < capacity*1.5; rate *= step {
			for range 5 {
				sweep.Probes = append(sweep.Probes, search.Probe{Value: rate, Holds: holds(rate)})
			}
		}
		if swept, _ := sweep.Answer(); math.Abs(low/swept-1) > 0.1 {
			far++
		}
		most = max(most, len(s.Probes))
	}
	if far > seeds/100 || most > search.MaxProbes {
		t.Errorf("%d of %d searches are more than 10 %% from a fine sweep, with up to %d probes; want 1 %% and %d", far, seeds, most, search.MaxProbes)
	}
}

func TestOnlyAValueThatHoldsIsFound(t *testing.T) {
	t.Parallel()
	all, rest := search.Series{Searches: searchtest.Outages()}, search.Series{Searches: searchtest.Outages()[1:]}
	if !all.Found() || rest.Found() {
		t.Error("want the first load's outage found, and none at the others")
	}
}
