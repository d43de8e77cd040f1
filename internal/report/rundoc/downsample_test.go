package rundoc

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// noisy returns a table of random walks with spikes and gaps.
func noisy(seed uint64, rows, columns int) (xs []float64, table [][]float64) {
	random := rand.New(rand.NewPCG(seed, 1))
	table = make([][]float64, columns)
	for i := range rows {
		xs = append(xs, float64(i)+random.Float64()/10)
	}
	for c := range table {
		level := 0.0
		for range rows {
			level += random.NormFloat64()
			y := level
			switch random.IntN(100) {
			case 0:
				y = math.NaN()
			case 1:
				y *= 50
			}
			table[c] = append(table[c], y)
		}
	}
	return xs, table
}

func TestDownsamplingKeepsEndsAndExtremesWithinItsBound(t *testing.T) {
	t.Parallel()
	const limit, perColumn = 300, 50
	for seed := range uint64(60) {
		rows, columns := int(seed*57)+1, int(seed%5)+1
		xs, table := noisy(seed, rows, columns)
		kept := downsample(xs, table, limit, perColumn)
		if !slices.IsSorted(kept) || len(slices.Compact(slices.Clone(kept))) != len(kept) {
			t.Fatalf("seed %d: rows are not in order, or twice", seed)
		}
		if rows <= limit {
			if len(kept) != rows {
				t.Fatalf("seed %d: %d of %d rows kept, want all", seed, len(kept), rows)
			}
			continue
		}
		if len(kept) > 2+columns*perColumn || kept[0] != 0 || kept[len(kept)-1] != rows-1 {
			t.Fatalf("seed %d: %d rows from %d to %d", seed, len(kept), kept[0], kept[len(kept)-1])
		}
		for c, ys := range table {
			low, high := math.Inf(1), math.Inf(-1)
			for _, y := range ys {
				if !math.IsNaN(y) {
					low, high = min(low, y), max(high, y)
				}
			}
			for _, want := range []float64{low, high} {
				if !slices.ContainsFunc(kept, func(i int) bool { return ys[i] == want }) {
					t.Fatalf("seed %d: column %d has lost its extreme %v", seed, c, want)
				}
			}
		}
	}
}

func TestDownsamplingTakesAStepWhereItIs(t *testing.T) {
	t.Parallel()
	xs, ys := make([]float64, 3600), make([]float64, 3600)
	for i := range xs {
		xs[i] = float64(i)
		if i >= 1234 {
			ys[i] = 400
		}
	}
	kept := downsample(xs, [][]float64{ys}, 1000, 100)
	before, _ := slices.BinarySearch(kept, 1234)
	if gap := kept[before] - kept[before-1]; gap > 2*3600/100 || len(kept) > 102 {
		t.Errorf("%d rows, and the step is drawn over %d of them", len(kept), gap)
	}
}

func TestALongGapStaysAGap(t *testing.T) {
	t.Parallel()
	xs, ys := make([]float64, 3600), make([]float64, 3600)
	for i := range xs {
		xs[i] = float64(i)
		if i >= 1200 && i < 1260 {
			ys[i] = math.NaN()
		}
	}
	kept := downsample(xs, [][]float64{ys}, maxFullRows, pointsPerLine)
	if at, _ := slices.BinarySearch(kept, 1200); !math.IsNaN(ys[kept[at]]) {
		t.Errorf("rows %v follow each other, and a line joins them over a minute of which nothing is known", kept[at-1:at+1])
	}
}

func TestNoLineIsDrawnThroughAnIntervalWithoutSamples(t *testing.T) {
	t.Parallel()
	row := []time.Duration{time.Second, time.Second, time.Second}
	c, _ := latencyOverTime("sojourn", &History{Ends: []float64{5, 10, 15}, Quantiles: [][]time.Duration{row, nil, row}})
	if half := c.Data[1]; len(half) != 3 || half[0] != 1 || !math.IsNaN(half[1]) || half[2] != 1 {
		t.Errorf("drawn are %v, want nothing in the middle", half)
	}
}

func TestAColumnOfWhichNothingIsKnownKeepsNoRow(t *testing.T) {
	t.Parallel()
	xs, _ := noisy(1, 500, 1)
	unknown := slices.Repeat([]float64{math.NaN()}, len(xs))
	if kept := downsample(xs, [][]float64{unknown}, 100, 50); !slices.Equal(kept, []int{0, 499}) {
		t.Errorf("kept %v, want both ends", kept)
	}
}
