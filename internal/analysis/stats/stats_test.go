package stats

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"testing"
)

func near(t *testing.T, what string, got, want, within float64) {
	t.Helper()
	if math.Abs(got-want) > within || math.IsNaN(got) {
		t.Errorf("%s is %v, want %v", what, got, want)
	}
}

// The test data have two sources. Hollander and Wolfe, Nonparametric Statistical Methods (1973),
// page 69 (permeability of membranes): the expected p-value is from wilcox.test in R 4. Darwin's
// maize, in Fisher, The Design of Experiments (1935), table 3: 13 of 15 crossed plants are taller,
// and the expected result is from binom.test in R 4.
func TestTestsAgreeWithPublishedValues(t *testing.T) {
	t.Parallel()
	term := []float64{0.80, 0.83, 1.89, 1.04, 1.45, 1.38, 1.91, 1.64, 0.73, 1.46}
	weeks := []float64{1.15, 0.88, 0.90, 0.74, 1.21}
	near(t, "Mann-Whitney of the membranes", MannWhitney(term, weeks), 0.2544, 0.00005)

	maize := []float64{49, -67, 8, 16, 6, 23, 28, 41, 14, 29, 56, 24, 75, 60, -48} // eighths of an inch
	near(t, "sign test of the maize", SignTest(maize), 0.007385, 0.0000005)
}

// The p-value for the 60 values is from SciPy 1.17 (mannwhitneyu, with continuity correction).
func TestTheRankSumOfManyValues(t *testing.T) {
	t.Parallel()
	var a, b []float64
	for i := range 60 {
		a, b = append(a, float64(i%17)), append(b, float64(i%17)+float64(i%5))
	}
	near(t, "Mann-Whitney of 60 and 60", MannWhitney(a, b), 0.03810, 1e-4)
}

// TestTheRankSumCountsEveryWayToDealOutTheValues checks the rank-sum test against its definition,
// for any sample sizes and with ties: the p-value is the fraction of all splits of the values in
// which the sides are at least as far apart.
func TestTheRankSumCountsEveryWayToDealOutTheValues(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(4, 4))
	for range 200 {
		all := make([]float64, 2+source.IntN(9))
		for i := range all {
			all[i] = float64(source.IntN(4))
		}
		n := 1 + source.IntN(len(all)-1)
		want := dealt(all, n)
		near(t, fmt.Sprintf("%v against %v", all[:n], all[n:]), MannWhitney(all[:n], all[n:]), want, 1e-9)
		near(t, fmt.Sprintf("%v against %v", all[n:], all[:n]), MannWhitney(all[n:], all[:n]), want, 1e-9)
	}
}

// dealt returns the exact two-sided p-value: the fraction of the ways to choose n of the values
// whose U statistic is at least as far from its mean as that of the first n.
func dealt(all []float64, n int) float64 {
	distance := func(chosen uint) float64 {
		u := 0.0
		for i, x := range all {
			for k, y := range all {
				if chosen>>i&1 == 1 && chosen>>k&1 == 0 {
					u += float64(cmp.Compare(x, y))
				}
			}
		}
		return math.Abs(u)
	}
	asFar, ways, seen := 0, 0, distance(1<<n-1)
	for chosen := range uint(1) << len(all) {
		if bits.OnesCount(chosen) == n {
			ways++
			if distance(chosen) >= seen {
				asFar++
			}
		}
	}
	return float64(asFar) / float64(ways)
}

// The tables are Fisher's own: the lady tasting tea, from The Design of Experiments (1935), and
// convictions among the twins of criminals, from Statistical Methods for Research Workers (14th
// edition, 1970, page 96). The p-values are from fisher.test in R 4.
func TestFishersTestAgreesWithPublishedValues(t *testing.T) {
	t.Parallel()
	near(t, "Fisher of the tea", Fisher(3, 1, 1, 3), 0.4857, 0.00005)
	near(t, "Fisher of the twins", Fisher(2, 15, 10, 3), 0.0005367, 5e-8)
	near(t, "Fisher of 6 in 10 against 5 in 10", Fisher(6, 4, 5, 5), 1, 1e-9)
	near(t, "Fisher of samples without the property", Fisher(0, 10, 0, 10), 1, 1e-9)
	near(t, "Fisher of nothing", Fisher(0, 0, 3, 2), 1, 1e-9)
}

func TestTestsWithoutADifferenceSayOne(t *testing.T) {
	t.Parallel()
	for what, p := range map[string]float64{
		"no pairs": SignTest(nil), "equal pairs": SignTest([]float64{0, 0}), "no values": MannWhitney(nil, []float64{1}),
		"equal values": MannWhitney([]float64{2, 2}, []float64{2, 2, 2}), "a pair of each sign": SignTest([]float64{1, -1}),
	} {
		if p != 1 {
			t.Errorf("%s: p is %v, want 1", what, p)
		}
	}
}

// The p-values are from the example in Holm, A Simple Sequentially Rejective Multiple Test
// Procedure (1979), in the form of Wright, Adjusted P-Values for Simultaneous Inference (1992).
func TestHolmCorrectsEachInItsPlace(t *testing.T) {
	t.Parallel()
	got := Holm([]float64{0.01, 0.04, 0.03, 0.005})
	for i, want := range []float64{0.03, 0.06, 0.06, 0.02} {
		near(t, "corrected p", got[i], want, 1e-12)
	}
}

func TestTheLeastNumberOfRunsIsWhereATestCanSpeak(t *testing.T) {
	t.Parallel()
	for _, metrics := range []int{1, 2, 8, 12} {
		n := MinPairs(metrics)
		most := make([]float64, n)
		for i := range most {
			most[i] = float64(i + 1)
		}
		if p, fewer := SignTest(most)*float64(metrics), SignTest(most[1:])*float64(metrics); p > Alpha || fewer <= Alpha {
			t.Errorf("%d measures: with %d pairs p is at best %v, with one fewer %v", metrics, n, p, fewer)
		}
	}
	if CanDetect(3, 3, 1) || !CanDetect(4, 4, 1) || CanDetect(5, 5, 8) || !CanDetect(6, 6, 8) || CanDetect(0, 9, 1) {
		t.Error("CanTell is not where the rank-sum test can first reach p = 0.05")
	}
}

// The data are from Sen, Estimates of the Regression Coefficient Based on Kendall's Tau (1968),
// section 6: slope 4, with a 93 % interval from 3.71 to 4.38.
func TestTheSlopeAgreesWithSen(t *testing.T) {
	t.Parallel()
	const zOf93 = 1.8119
	got := theilSenSlope([]float64{1, 2, 3, 4, 10, 12, 18}, []float64{9, 15, 19, 20, 45, 55, 78}, zOf93)
	near(t, "slope", got.Mid, 4, 1e-12)
	near(t, "lower bound", got.Low, 3.71, 0.005)
	near(t, "upper bound", got.High, 4.38, 0.005)
}

// TestTheTrendOfALongSeries uses a series in which one value in five is an outlier. It has 26
// million pairwise slopes.
func TestTheTrendOfALongSeries(t *testing.T) {
	t.Parallel()
	const trend, seconds = 0.01, 7200
	x, y := make([]float64, seconds), make([]float64, seconds)
	for i := range x {
		x[i], y[i] = float64(i), trend*float64(i)+float64(i*37%11)
		if i%5 == 0 {
			y[i] += 1000
		}
	}
	if got := Slope(x, y); math.Abs(got.Mid/trend-1) > 0.01 || got.Excludes(trend) || !got.Excludes(0) {
		t.Errorf("%+v, want %v", got, trend)
	}
}

// TestManyRunsAreComparedAsFewAre covers samples too large to compute every pairwise ratio.
func TestManyRunsAreComparedAsFewAre(t *testing.T) {
	t.Parallel()
	a, b := make([]float64, 1000), make([]float64, 1000)
	for i := range a {
		a[i] = 100 + float64(i*37%1000)/100
		b[i] = 1.05 * a[i]
	}
	if got := RatioInterval(a, b); math.Abs(got.Mid-1.05) > 0.0005 || got.Excludes(1.05) || !got.Excludes(1.04) || !got.Excludes(1.06) {
		t.Errorf("%+v, want 1.05", got)
	}
}

func TestASlopeNeedsTwoPlaces(t *testing.T) {
	t.Parallel()
	if got := Slope([]float64{1, 1}, []float64{2, 3}); !math.IsNaN(got.Mid) || got.Excludes(0) {
		t.Errorf("%+v, want no number, which excludes nothing", got)
	}
}

// The confidence levels are from tables of the binomial distribution: 1 - 2 / 2^6 for six runs.
func TestTheMedianLiesBetweenTwoOfTheRuns(t *testing.T) {
	t.Parallel()
	few, six := MedianInterval([]float64{1, 2, 3, 4, 5}), MedianInterval([]float64{6, 1, 5, 2, 4, 3})
	if few.Excludes(1000) || six != (Interval{1, 3.5, 6}) {
		t.Errorf("five runs: %+v, six: %+v; want no bounds, and the outermost", few, six)
	}
	near(t, "level of five runs", MedianLevel(5), 0, 0)
	near(t, "level of six runs", MedianLevel(6), 0.96875, 1e-9)
	near(t, "level of ten runs", MedianLevel(10), 0.978516, 1e-6)
}

// The data are from Student, The Probable Error of a Mean (1908): hours of sleep gained by ten
// patients. In R 4, t.test gives a 95 % interval from 0.7001 to 2.4599.
func TestMeanBoundsAgreeWithStudent(t *testing.T) {
	t.Parallel()
	low, high := MeanBounds([]float64{1.2, 2.4, 1.3, 1.3, 0, 1, 1.8, 0.8, 4.6, 1.4}, 0.025, 0.025)
	near(t, "lower bound", low, 0.7001, 0.0001)
	near(t, "upper bound", high, 2.4599, 0.0001)
	if low, high := MeanBounds([]float64{1}, 0.1, 0.1); !math.IsInf(low, -1) || !math.IsInf(high, 1) {
		t.Errorf("one value has the bounds %v and %v", low, high)
	}
}

func TestTheMedianIsTheMiddleOrTheMeanOfTheTwo(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		values []float64
		want   float64
	}{{[]float64{3}, 3}, {[]float64{5, 1, 2}, 2}, {[]float64{4, 1, 3, 2}, 2.5}} {
		before := row.values[0]
		if got := Median(row.values); got != row.want || row.values[0] != before {
			t.Errorf("median of %v is %v, want %v and the slice as it was", row.values, got, row.want)
		}
	}
}

func TestABootstrapLeavesItsValuesAsTheyAre(t *testing.T) {
	t.Parallel()
	values := []float64{3, 1, 2}
	if first, again := Bootstrap(values, Mean), Bootstrap(values, Mean); first != again || values[0] != 3 {
		t.Errorf("%+v, then %+v of %v", first, again, values)
	}
}

// TestBoundsAreRightAsOftenAsTheySay draws small and large samples from a long-tailed distribution,
// which is typical of timings.
func TestBoundsAreRightAsOftenAsTheySay(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(7, 7))
	const trials = 2000
	for _, n := range []int{2, 3, 4, 5, 6, 7, 10, 15, 40} {
		one, ratio := 0, 0
		for range trials {
			a, b := skewed(source, n, 1.2), skewed(source, n+1, 1.8)
			if !MedianInterval(a).Excludes(1.2) {
				one++
			}
			if !RatioInterval(a, b).Excludes(1.5) {
				ratio++
			}
		}
		if least := trials * 94 / 100; one < least || ratio < least {
			t.Errorf("of %d intervals of %d runs the truth was inside %d of a median's and %d of a ratio's, want %d or more", trials, n, one, ratio, least)
		}
	}
}

// skewed draws n values whose median is known.
func skewed(source *rand.Rand, n int, median float64) []float64 {
	out := make([]float64, n)
	for i := range out {
		out[i] = median * math.Exp(0.3*source.NormFloat64())
	}
	return out
}

func TestARatioOverZero(t *testing.T) {
	t.Parallel()
	if same, more := Ratio(0, 0), Ratio(0, 2); same != 1 || !math.IsInf(more, 1) {
		t.Errorf("0 to 0 is %v, 0 to 2 is %v; want 1 and infinity", same, more)
	}
}

// TestTheNoiseIsWhatTheGateSees checks the noise against its definition: 95 % of gates without a
// change stay within it.
func TestTheNoiseIsWhatTheGateSees(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(3, 3))
	const pairs, gates, deviation = 10, 2000, 0.02
	within := 0
	alike := make([]float64, 200)
	for i := range alike {
		alike[i] = math.Exp(source.NormFloat64() * deviation * math.Sqrt2)
	}
	noise := PairedNoise(alike, pairs)
	for range gates {
		ratios := make([]float64, pairs)
		for i := range ratios {
			ratios[i] = math.Exp(source.NormFloat64() * deviation * math.Sqrt2)
		}
		if math.Abs(math.Log(Median(ratios))) <= math.Log1p(noise) {
			within++
		}
	}
	if share := float64(within) / gates; share < 0.93 || share > 0.97 {
		t.Errorf("%.3f of the gates were within the noise of %.4f, want 0.95", share, noise)
	}
}

func TestNoiseWithoutRunsIsUnknown(t *testing.T) {
	t.Parallel()
	if a, b := PairedNoise(nil, 10), Noise([]float64{1}, 5, 5); !math.IsInf(a, 1) || !math.IsInf(b, 1) {
		t.Errorf("%v and %v, want infinity twice", a, b)
	}
	if got := Noise([]float64{4, 4, 4}, 5, 5); got != 0 {
		t.Errorf("runs that are all the same have a noise of %v", got)
	}
	if got := PairedNoise([]float64{math.Inf(1), 0, math.Inf(1)}, 10); !math.IsInf(got, 1) {
		t.Errorf("ratios without a size have a noise of %v", got)
	}
}

func TestRunsThatFallIntoTwoGroupsAreFound(t *testing.T) {
	t.Parallel()
	some := []float64{40, 121, 41, 39.6, 120, 40.2, 118, 40.1, 119, 40}
	if parts := Split(some); parts == nil || parts.Low != 6 || parts.High != 4 || math.Abs(parts.Ratio-3) > 0.05 {
		t.Errorf("four runs of ten are three times slower: %+v", parts)
	}
	for name, values := range map[string][]float64{
		"one disturbed run": {40, 121, 41, 39.6, 40, 40.2, 40.3, 40.1, 39.9, 40}, "all the same": {1, 1, 1, 1, 1, 1, 1, 1, 1, 1},
		"nothing, and something": {0, 0, 0, 0, 0, 5, 5, 5, 5, 5}, "too few": {1, 1, 3, 3}, "none": nil,
	} {
		if parts := Split(values); parts != nil {
			t.Errorf("%s are two groups: %+v", name, parts)
		}
	}
	source, found := rand.New(rand.NewPCG(1, 1)), 0
	const trials = 2000
	for range trials {
		if Split(skewed(source, 10, 1)) != nil {
			found++
		}
	}
	if found > trials/100 {
		t.Errorf("%d of %d samples of one kind are two groups, want 1 %% at most", found, trials)
	}
}
