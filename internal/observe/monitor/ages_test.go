package monitor

import (
	"testing"
	"time"

	"spillway/internal/observe/ledger"
	"spillway/internal/result"
)

func of(ages []time.Duration) *samples {
	s := &samples{}
	for _, age := range ages {
		s.add(age)
	}
	return s
}

func TestAges_exactQuantiles(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		samples []time.Duration
		want    result.Age
	}{
		"one":                        {[]time.Duration{7 * sec}, result.Age{P50: 7, P99: 7, Max: 7, End: 7}},
		"two":                        {[]time.Duration{9 * sec, 3 * sec}, result.Age{P50: 3, P99: 9, Max: 9, End: 3}},
		"three, out of order":        {[]time.Duration{5 * sec, 9 * sec, sec}, result.Age{P50: 5, P99: 9, Max: 9, End: 1}},
		"a hundred":                  {falling(100), result.Age{P50: 50, P99: 99, Max: 100, End: 1}},
		"a hundred and one":          {falling(101), result.Age{P50: 51, P99: 100, Max: 101, End: 1}},
		"two hundred":                {falling(200), result.Age{P50: 100, P99: 198, Max: 200, End: 1}},
		"ten: the p99 is the oldest": {falling(10), result.Age{P50: 5, P99: 10, Max: 10, End: 1}},
	} {
		s := of(row.samples)
		for range 2 { // reading must not reorder the samples
			if got := s.summary(); *got != row.want {
				t.Errorf("%s: got %+v, want %+v", name, got, row.want)
			}
		}
	}
	if got := of([]time.Duration{ledger.UnknownAge}).summary(); got != nil {
		t.Errorf("%+v without samples", got)
	}
}

// A long run keeps at most an hour's worth of evenly spaced samples, and still has the exact
// maximum and last age.
func TestAges_boundedSamples(t *testing.T) {
	t.Parallel()
	for _, hours := range []int{1, 2, 3, 24} {
		all := falling(hours * maxSamples)
		all[1], all[len(all)-1] = 1000*all[0], 7*sec // a sample that gets dropped, and the last
		s := of(all)
		got, most := s.summary(), float64(len(all))
		near := func(x, share float64) bool { return x > (share-0.001)*most && x < (share+0.001)*most }
		if got.Max != 1000*most || got.End != 7 || !near(got.P50, 0.5) || !near(got.P99, 0.99) {
			t.Errorf("after %d h: %+v, want the quantiles of 1 to %v", hours, *got, most)
		}
		if cap(s.kept) > maxSamples*5/4 || len(s.kept) < maxSamples/2 {
			t.Errorf("after %d h the capacity is %d samples, and %d are kept", hours, cap(s.kept), len(s.kept))
		}
	}
}

// falling returns n, n-1 ... 1 seconds.
func falling(n int) []time.Duration {
	out := make([]time.Duration, n)
	for i := range out {
		out[i] = time.Duration(n-i) * sec
	}
	return out
}
