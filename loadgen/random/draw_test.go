package random_test

import (
	"errors"
	"math"
	"testing"

	"spillway/loadgen/random"
)

// drawn is the sample size for testing a distribution.
const drawn = 100_000

func size(s random.Size, err error) random.Size {
	if err != nil {
		panic(err)
	}
	return s
}

func keys(k random.Keys, err error) random.Keys {
	if err != nil {
		panic(err)
	}
	return k
}

func hot(share float64, k random.Keys) random.Keys { return keys(k.WithHot(share)) }

// checkChiSquare tests counts against probabilities at p = 0.001. Cells with an expected count
// below ten are merged.
func checkChiSquare(t *testing.T, counts []int, odds func(i int) float64) {
	t.Helper()
	total := 0
	for _, n := range counts {
		total += n
	}
	chi, cells, got, want := 0.0, 0.0, 0.0, 0.0
	for i, n := range counts {
		got, want = got+float64(n), want+odds(i)*float64(total)
		if want >= 10 {
			chi += (got - want) * (got - want) / want
			cells, got, want = cells+1, 0, 0
		}
	}
	freedom := cells - 1
	if v := 2 / (9 * freedom); chi > freedom*math.Pow(1-v+3.0902*math.Sqrt(v), 3) {
		t.Errorf("chi-square %.1f over %v degrees of freedom", chi, freedom)
	}
}

func TestADrawDependsOnSeedAndSequenceOnly(t *testing.T) {
	t.Parallel()
	s, k := size(random.UniformSize(1, 1<<20)), keys(random.ZipfKeys(0.5, 1<<20))
	var forwards, backwards [1000][2]int
	for seq := range int64(1000) {
		forwards[seq] = [2]int{s.Bytes(7, seq), k.Index(7, seq)}
	}
	for seq := int64(999); seq >= 0; seq-- {
		backwards[seq] = [2]int{s.Bytes(7, seq), k.Index(7, seq)}
	}
	if forwards != backwards {
		t.Error("the order of the draws changes them")
	}
	same := 0
	for seq := range int64(1000) {
		if s.Bytes(8, seq) == forwards[seq][0] || k.Index(8, seq) == forwards[seq][1] {
			same++
		}
	}
	if same > 10 {
		t.Errorf("another seed gave %d of 1000 draws again", same)
	}
}

// A change here would make every stored seed produce a different run.
func TestDrawsStayWhatTheyWere(t *testing.T) {
	t.Parallel()
	s, k := size(random.UniformSize(0, 1_000_000)), keys(random.UniformKeys(1_000_000))
	var got [3][2]int
	for seq := range got {
		got[seq] = [2]int{s.Bytes(42, int64(seq)), k.Index(42, int64(seq))}
	}
	if want := [3][2]int{{249812, 901597}, {40691, 885917}, {36820, 143962}}; got != want {
		t.Errorf("draws %v, want %v", got, want)
	}
}

// Consecutive draws, draws of neighbouring seeds, and the size and key of one message are
// independent: their pairs fill a 16 x 16 table evenly.
func TestDrawsAreIndependent(t *testing.T) {
	t.Parallel()
	s, k := size(random.UniformSize(0, 15)), keys(random.UniformKeys(16))
	h := hot(0.5, keys(random.UniformKeys(17)))
	for _, row := range []struct {
		name string
		pair func(i int64) (int, int)
	}{
		{"of a message and the next", func(i int64) (int, int) { return s.Bytes(1, 2*i), s.Bytes(1, 2*i+1) }},
		{"of a message and the one 2^32 later", func(i int64) (int, int) { return k.Index(1, i), k.Index(1, i+1<<32) }},
		{"of neighbouring seeds", func(i int64) (int, int) { return k.Index(uint64(i), 0), k.Index(uint64(i)+1<<40, 0) }},
		{"of sequence and seed in exchanged roles", func(i int64) (int, int) { return k.Index(uint64(i), 1), k.Index(1, i) }},
		{"of a size and its key", func(i int64) (int, int) { return s.Bytes(3, i), k.Index(3, i) }},
		{"of a size and whether its key is hot", func(i int64) (int, int) {
			return s.Bytes(3, i), min(h.Index(3, i), 1)*8 + k.Index(4, i)%8
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			counts := make([]int, 256)
			for i := range int64(drawn) {
				a, b := row.pair(i)
				counts[a*16+b]++
			}
			checkChiSquare(t, counts, func(int) float64 { return 1.0 / 256 })
		})
	}
}

//nolint:paralleltest // allocations of the whole process are counted
func TestDrawingDoesNotAllocate(t *testing.T) {
	s := size(random.WeightedSize([]random.Weight{{100, 1}, {200, 2}}))
	l := size(random.LognormalSize(512, 1, 1, 1<<20))
	k := hot(0.1, keys(random.ZipfKeys(1, 1000)))
	seq := int64(0)
	if n := testing.AllocsPerRun(1000, func() { s.Bytes(1, seq); l.Bytes(1, seq); k.Index(1, seq); seq++ }); n != 0 {
		t.Errorf("%v allocations a message", n)
	}
}

func TestImpossibleArgumentsAreRefused(t *testing.T) {
	t.Parallel()
	sizeOf := func(_ random.Size, err error) error { return err }
	keysOf := func(_ random.Keys, err error) error { return err }
	ten, one := keys(random.UniformKeys(10)), random.Weight{Bytes: 1, Weight: 1}
	for _, row := range []struct {
		name      string
		err, want error
	}{
		{"a negative size", sizeOf(random.UniformSize(-1, 1)), random.ErrBadSize},
		{"a size above the bound", sizeOf(random.UniformSize(1, random.MaxBytes+1)), random.ErrBadSize},
		{"least above most", sizeOf(random.UniformSize(2, 1)), random.ErrBadSize},
		{"lognormal sizes with least above most", sizeOf(random.LognormalSize(2, 1, 3, 1)), random.ErrBadSize},
		{"a median below the bounds", sizeOf(random.LognormalSize(9, 1, 10, 20)), random.ErrBadSize},
		{"a median above the bounds", sizeOf(random.LognormalSize(21, 1, 10, 20)), random.ErrBadSize},
		{"a median of zero", sizeOf(random.LognormalSize(0, 1, 0, 20)), random.ErrBadSize},
		{"a median that is no number", sizeOf(random.LognormalSize(math.NaN(), 1, 0, 20)), random.ErrBadSize},
		{"no sigma", sizeOf(random.LognormalSize(10, 0, 0, 20)), random.ErrBadSize},
		{"a sigma that is no number", sizeOf(random.LognormalSize(10, math.NaN(), 0, 20)), random.ErrBadSize},
		{"an infinite sigma", sizeOf(random.LognormalSize(10, math.Inf(1), 0, 20)), random.ErrBadSize},
		{"an empty list", sizeOf(random.WeightedSize(nil)), random.ErrBadSize},
		{"a list without end", sizeOf(random.WeightedSize(make([]random.Weight, random.MaxWeights+1))), random.ErrBadSize},
		{"a weight of zero", sizeOf(random.WeightedSize([]random.Weight{one, {2, 0}})), random.ErrBadSize},
		{"a negative size in a list", sizeOf(random.WeightedSize([]random.Weight{one, {-2, 1}})), random.ErrBadSize},
		{"weights beyond floats", sizeOf(random.WeightedSize([]random.Weight{{1, 1e308}, {2, 1e308}})), random.ErrBadSize},
		{"no keys", keysOf(random.UniformKeys(0)), random.ErrBadKeys},
		{"too many keys", keysOf(random.UniformKeys(random.MaxKeys + 1)), random.ErrBadKeys},
		{"no keys of Zipf's", keysOf(random.ZipfKeys(1, 0)), random.ErrBadKeys},
		{"no exponent", keysOf(random.ZipfKeys(0, 10)), random.ErrBadKeys},
		{"an exponent above the bound", keysOf(random.ZipfKeys(10.1, 10)), random.ErrBadKeys},
		{"an exponent that is no number", keysOf(random.ZipfKeys(math.NaN(), 10)), random.ErrBadKeys},
		{"no share", keysOf(ten.WithHot(0)), random.ErrBadKeys},
		{"a share above one", keysOf(ten.WithHot(1.1)), random.ErrBadKeys},
		{"a share that is no number", keysOf(ten.WithHot(math.NaN())), random.ErrBadKeys},
		{"two hot keys", keysOf(hot(0.1, ten).WithHot(0.1)), random.ErrBadKeys},
	} {
		if !errors.Is(row.err, row.want) {
			t.Errorf("%s: error %v, want %v", row.name, row.err, row.want)
		}
	}
}
