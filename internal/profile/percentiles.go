package profile

import (
	"math"
	"slices"
	"sort"
	"time"
)

// Percentiles is a distribution of times that passes through two or more stated points. Between two
// of them it is lognormal: the logarithm of the time is linear in the standard normal score of the
// share. Without a minimum, the lowest piece goes on downwards.
type Percentiles []percentile

type percentile struct {
	key   string  // in workers.service
	score float64 // see normalScore
	time  time.Duration
}

// extremeShare is the share of the calls that take the minimum, and that of those that take the maximum.
const extremeShare = 1e-4

// normalScore returns the value below which a share of the standard normal distribution lies.
func normalScore(share float64) float64 { return math.Sqrt2 * math.Erfinv(2*share-1) }

// Percentiles returns the distribution ByPercentiles of a valid profile. If that states the mean,
// the median or else the widest gap is chosen to come closest to it.
func (s *ServiceTime) Percentiles() Percentiles {
	if s.Mean == 0 {
		return s.withMedian(s.P50)
	}
	if s.P50 > 0 {
		return s.withMedian(s.P50).fittedTo(s.Mean)
	}
	stated := s.withMedian(0)
	lowest := max(s.Min, 1)
	highest := stated[slices.IndexFunc(stated, func(p percentile) bool { return p.score > 0 })].time
	offset := sort.Search(int(highest-lowest), func(offset int) bool {
		return s.withMedian(lowest+time.Duration(offset)).mean() >= s.Mean
	})
	return s.withMedian(lowest + time.Duration(offset))
}

// withMedian returns the stated points, with median in place of P50.
func (s *ServiceTime) withMedian(median time.Duration) Percentiles {
	all := Percentiles{
		{"min", normalScore(extremeShare), s.Min},
		{"p50", 0, median},
		{"p75", normalScore(0.75), s.P75},
		{"p90", normalScore(0.9), s.P90},
		{"p95", normalScore(0.95), s.P95},
		{"p99", normalScore(0.99), s.P99},
		{"p999", normalScore(0.999), s.P999},
		{"max", normalScore(1 - extremeShare), s.Max},
	}
	return slices.DeleteFunc(all, func(p percentile) bool { return p.time == 0 })
}

// fittedTo adds a point in the widest gap, so that the times rise early or late enough for a mean. In a mix of
// short and long tasks, that sets the share of the long ones.
func (ps Percentiles) fittedTo(mean time.Duration) Percentiles {
	const steps = 1 << 16
	i := ps.widestGap()
	level := ps[i-1].time
	if mean > ps.mean() {
		level = ps[i].time
	}
	risingEarlier := func(step int) Percentiles {
		score := ps[i].score - float64(step)/steps*(ps[i].score-ps[i-1].score)
		return slices.Insert(slices.Clone(ps), i, percentile{score: score, time: level})
	}
	const margin = steps / 100 // keeps the rise away from the stated points
	return risingEarlier(margin + sort.Search(steps-2*margin, func(step int) bool { return risingEarlier(margin+step).mean() >= mean }))
}

// widestGap returns the upper end of the piece that can move the mean the most.
func (ps Percentiles) widestGap() int {
	area := func(i int) float64 {
		return float64(ps[i].time-ps[i-1].time) * (math.Erf(ps[i].score/math.Sqrt2) - math.Erf(ps[i-1].score/math.Sqrt2))
	}
	widest := 1
	for i := 2; i < len(ps); i++ {
		if area(i) > area(widest) {
			widest = i
		}
	}
	return widest
}

// Quantile returns the time that a share of the calls, from 0 to 1, does not exceed.
func (ps Percentiles) Quantile(share float64) time.Duration {
	return ps.atScore(normalScore(max(share, extremeShare)))
}

func (ps Percentiles) atScore(score float64) time.Duration {
	for i := 1; i < len(ps); i++ {
		low := &ps[i-1]
		high := &ps[i]
		if score < high.score {
			position := (score - low.score) / (high.score - low.score)
			return time.Duration(float64(low.time) * math.Pow(float64(high.time)/float64(low.time), position))
		}
	}
	return ps[len(ps)-1].time
}

// mean integrates over the scores by the midpoint rule. The closed form overflows for the steep piece
// between short and long tasks.
func (ps Percentiles) mean() time.Duration {
	const steps = 1000
	lowest := normalScore(extremeShare)
	width := -2 * lowest / steps
	sum := extremeShare * float64(ps.Quantile(0)+ps.Quantile(1))
	for i := range steps {
		score := lowest + (float64(i)+0.5)*width
		density := math.Exp(-score*score/2) / math.Sqrt(2*math.Pi)
		sum += float64(ps.atScore(score)) * density * width
	}
	return time.Duration(sum)
}
