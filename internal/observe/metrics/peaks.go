package metrics

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// The gauges whose maximum is in the result; see WithPeaks.
const (
	ageGauge           = "oldest_age_seconds"
	debtGauge          = "retry_debt_messages"
	stormGauge         = "retry_storm_per_second"
	smoothedStormGauge = "retry_storm_smoothed_per_second"
)

// Bounds of the time that a peak covers. All scrapers share one "previous scrape", so without the minimum, two servers
// that scrape every second would each miss the peaks that the other has read. The maximum is the longest interval that
// Prometheus can query without gaps, by its default lookback of 5 minutes.
const (
	minPeakWindow = time.Second
	maxPeakWindow = 5 * time.Minute
)

// peakLog remembers the recent peaks of some gauges. A new value removes the earlier ones that are not higher: of
// 9, 4, 7, 2 it keeps 9, 7, 2. So each sample that remains is the highest from its time on. The zero value is empty.
type peakLog struct {
	mu      sync.Mutex
	samples map[peakSeries][]peakSample // oldest first
}

// peakSeries names a series: the metric without its namespace, and its place, class or item if it has one.
type peakSeries struct{ metric, place string }

type peakSample struct {
	at    time.Time
	value float64
}

// add records a value. NaN means unknown: it removes all earlier samples, and the next value removes the NaN.
func (l *peakLog) add(series peakSeries, value float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.samples == nil {
		l.samples = map[peakSeries][]peakSample{}
	}
	now := time.Now()
	kept := slices.DeleteFunc(l.samples[series], func(s peakSample) bool {
		higher := s.value > value // false if either is NaN
		return !higher || now.Sub(s.at) > maxPeakWindow
	})
	l.samples[series] = append(kept, peakSample{now, value})
}

// highestSince returns the highest value that was set at or after from, and false if none was.
func (l *peakLog) highestSince(series peakSeries, from time.Time) (float64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.samples[series] {
		if !s.at.Before(from) {
			return s.value, true
		}
	}
	return 0, false
}

// WithPeaks returns a gatherer for one reader of the run's metrics. It reports the ages, the retry debt and the storm
// size as their highest values since its previous Gather. Their maximum in Prometheus therefore equals the maximum
// in the result, whatever the scrape interval.
func (s *state) WithPeaks(g prometheus.Gatherer) prometheus.Gatherer {
	var mu sync.Mutex // guards previous
	var previous time.Time
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		mu.Lock()
		defer mu.Unlock()
		from := previous
		now := time.Now()
		previous = now
		if now.Sub(from) < minPeakWindow {
			from = now.Add(-minPeakWindow)
		}
		families, err := g.Gather()
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if peak, ok := s.peaks.highestSince(peakSeriesOf(f, m), from); ok {
					m.Gauge = &dto.Gauge{Value: &peak}
				}
			}
		}
		return families, err
	})
}

func peakSeriesOf(f *dto.MetricFamily, m *dto.Metric) peakSeries {
	series := peakSeries{metric: strings.TrimPrefix(f.GetName(), namespace+"_")}
	for _, l := range m.GetLabel() {
		if slices.Contains([]string{"place", classLabel, queueLabel}, l.GetName()) {
			series.place = l.GetValue()
		}
	}
	return series
}
