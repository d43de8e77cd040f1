package stats_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"spillway/internal/analysis/stats"
)

// measure returns the level at which a run with these messages in each second would end, or that after two minutes.
func measure(messagesIn func(second float64) float64) (level stats.Level, seconds int) {
	var rates []float64
	for len(rates) < 120 && !stats.HasLevelled(rates, nil, 0) {
		rates = append(rates, messagesIn(float64(len(rates))))
	}
	return stats.LevelOf(rates), len(rates)
}

func TestLevelOf(t *testing.T) {
	t.Parallel()
	whole := func(rate float64) func(float64) float64 {
		return func(s float64) float64 { return math.Floor(rate*(s+1)) - math.Floor(rate*s) }
	}
	for name, row := range map[string]struct {
		messagesIn func(second float64) float64
		rate       float64
		maxSeconds int
	}{
		"a fast service":        {whole(1000), 1000, 12},
		"a slow one":            {whole(0.7), 0.7, 100},
		"a late start":          {func(s float64) float64 { return 50 * math.Floor(min(1, s/60)) }, 50, 72},
		"instances that join":   {func(s float64) float64 { return 5 * min(13, 1+math.Floor(s/2)) }, 65, 45},
		"a partition that lags": {func(s float64) float64 { return 19 + 20*math.Exp(-s/2) }, 19, 20},
	} {
		level, seconds := measure(row.messagesIn)
		if math.Abs(level.Rate/row.rate-1) > 0.04 || seconds > row.maxSeconds {
			t.Errorf("%s: %+v after %d s, want %v within %d s", name, level, seconds, row.rate, row.maxSeconds)
		}
	}
}

func TestLevelOf_findsNoLevelInATrend(t *testing.T) {
	t.Parallel()
	falling, _ := measure(func(s float64) float64 { return 400 / math.Sqrt(s+1) })
	if falling.Change > -0.1 || math.Abs(falling.Rate-39) > 1 {
		t.Errorf("a falling rate: %+v", falling)
	}
	if rising, _ := measure(func(s float64) float64 { return 10 + s }); rising.Change < 0.1 {
		t.Errorf("a rising rate: %+v", rising)
	}
	if stopped := stats.LevelOf(append([]float64{5}, slices.Repeat([]float64{0}, 30)...)); stopped.Change == 0 || stopped.Rate != 0 {
		t.Errorf("a service that has stopped: %+v", stopped)
	}
}

func TestLevelOf_errorCoversTheRate(t *testing.T) {
	t.Parallel()
	source := rand.New(rand.NewPCG(1, 1))
	outside := 0
	for range 200 {
		level, _ := measure(func(float64) float64 { return 100 + 25*source.NormFloat64() })
		if math.Abs(level.Rate/100-1) > 2*level.Error {
			outside++
		}
	}
	if outside < 2 || outside > 25 {
		t.Errorf("the true rate is beyond two standard errors in %d of 200 runs, want about 10", outside)
	}
}

func TestHasLevelled(t *testing.T) {
	t.Parallel()
	rates := slices.Repeat([]float64{20}, 40)
	var waits []float64
	for second := range 60 {
		waits = append(waits, 0.2*float64(min(second, 20)))
	}
	if growth := stats.Growth(waits[:20], 16); stats.HasLevelled(rates[:20], waits[:20], 0) || math.Abs(growth-0.2) > 1e-9 || !stats.HasLevelled(rates, waits, 0) {
		t.Errorf("a wait that grows by %v must delay the end, and only while it grows", growth)
	}
	if !stats.HasLevelled(rates[:20], nil, 20) || stats.HasLevelled(rates[:39], nil, 21) || !stats.HasLevelled(rates, nil, 21) {
		t.Error("a rate must be measured for 40 s if it is lower than expected, and only then")
	}
}
