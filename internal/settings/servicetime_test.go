package settings_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/testutil/must"
)

func TestServiceTime_drawsMatchThePercentiles(t *testing.T) {
	t.Parallel()
	const n = 100_000
	for _, text := range []string{
		"{p50: 40ms, p99: 900ms, max: 2s}",
		"{mean: 80ms, p99: 900ms}",
		"{p50: 40ms}",
		"{min: 1ms, p50: 5ms, p75: 9ms, p90: 20ms, p95: 70ms, p99: 1s, p999: 4s, max: 4s}",
		"{p50: 10ms, p90: 10ms, p95: 5s, max: 5s}",
	} {
		source := profile.Source{Name: "p", Data: []byte("name: p\nload: {rate: 1, duration: 1s}\nworkers: {service: " + text + "}")}
		s := must.Get(profile.Parse(source, nil))(t).Workers.Service
		times := must.Get(settings.ServiceTime(s, 1))(t)
		draws := make([]time.Duration, n)
		var sum time.Duration
		for i := range draws {
			draws[i] = times.Draw(int64(i), 1)
			sum += draws[i]
		}
		slices.Sort(draws)
		if draws[0] < s.Min || draws[n-1] != s.Max || times.IsZero() {
			t.Errorf("%s: the draws reach from %v to %v", text, draws[0], draws[n-1])
		}
		if mean := sum / n; (mean - s.MeanTime()).Abs() > mean/20 {
			t.Errorf("%s: the mean is %v, want %v", text, mean, s.MeanTime())
		}
		for share, want := range map[float64]time.Duration{0.5: s.P50, 0.75: s.P75, 0.9: s.P90, 0.95: s.P95, 0.99: s.P99, 0.999: s.P999} {
			ranks := 4 * math.Sqrt(n*share*(1-share)) // four standard errors
			low := draws[int(n*share-ranks)]
			high := draws[int(n*share+ranks)]
			if want > 0 && (want < low || want > high) {
				t.Errorf("%s: the quantile %v is from %v to %v, want %v", text, share, low, high, want)
			}
		}
	}
}
