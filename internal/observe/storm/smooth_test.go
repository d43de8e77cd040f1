package storm_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/storm"
)

func TestSmoothedPeak(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		width   time.Duration
		returns []int
		want    float64
	}{
		"no returns":                          {50 * ms, nil, 0},
		"two returns count over a second":     {50 * ms, []int{1, 0, 0, 1}, 2},
		"a full bin stands alone":             {50 * ms, []int{10, 150, 10}, 3000},
		"bins are joined until they hold 100": {50 * ms, []int{0, 20, 40, 20, 20, 0}, 500},
		"an even trickle keeps its rate":      {50 * ms, slices.Repeat([]int{2, 0}, 40), 20},
		"six returns in one bin are no storm": {16 * ms, []int{0, 6}, 6 / (63 * 0.016)},
		"a later, smaller burst hides none":   {50 * ms, slices.Concat([]int{99, 0, 99}, make([]int, 30), []int{50, 50}), 1320},
		"a bin of about a second stands":      {800 * ms, []int{4, 4}, 5},
	} {
		meter := storm.NewMeter(row.width)
		for bin, n := range row.returns {
			for range n {
				meter.Retried(event.Retried{At: time.Duration(bin) * row.width})
			}
		}
		meter.Poll(time.Duration(len(row.returns)) * row.width)
		metered := meter.Peak().Smoothed
		if got := (storm.Series{Width: row.width, Returns: row.returns}).SmoothedPeak(0, time.Hour); !near(got, row.want) || !near(metered, row.want) {
			t.Errorf("%s: got %v, and %v from a meter; want %v", name, got, metered, row.want)
		}
	}
}

// The chart has the polls, and a fault has the recorded bins. Both must give the run's value.
func TestMeter_smoothedPeakIsIndependentOfPolls(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		width := time.Duration(1+random.IntN(300)) * ms
		meter := storm.NewMeter(width)
		returns := make([]int, 200)
		burst := 1 + random.IntN(120)
		highest := 0.0
		for bin := range returns {
			returns[bin] = random.IntN(burst) * random.IntN(2)
			for range returns[bin] {
				meter.Retried(event.Retried{At: time.Duration(bin) * width})
			}
			if random.IntN(8) == 0 {
				highest = max(highest, meter.Poll(time.Duration(bin)*width).Smoothed)
			}
		}
		highest = max(highest, meter.Flush(time.Duration(len(returns)-1)*width).Smoothed)
		want := storm.Series{Width: width, Returns: returns}.SmoothedPeak(0, time.Hour)
		if highest != want || meter.Peak().Smoothed != want {
			t.Fatalf("seed %d: the polls reach %v and the meter %v, want %v", seed, highest, meter.Peak().Smoothed, want)
		}
	}
}

func TestMeter_smoothsLateReturns(t *testing.T) {
	t.Parallel()
	meter := storm.NewMeter(50 * ms)
	meter.Poll(5 * time.Second)
	for range 30 {
		meter.Retried(event.Retried{At: 2 * time.Second})
	}
	if got := meter.Poll(5100 * ms).Smoothed; !near(got, 30) {
		t.Errorf("%v returns/s, want 30", got)
	}
	if got := meter.Poll(5200 * ms).Smoothed; got != 0 {
		t.Errorf("%v returns/s at the next poll, want 0", got)
	}
}
