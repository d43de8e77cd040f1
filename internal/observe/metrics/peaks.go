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

// Bounds of the time that a peak covers. With the minimum, two servers that scrape every second do
// not take the peaks from each other. The maximum is the longest interval that Prometheus can query
// without gaps, by its default lookback of 5 minutes.
const (
	minPeakWindow = time.Second
	maxPeakWindow = 5 * time.Minute
)

// peakLog remembers the recent values of some gauges. The zero value is empty.
type peakLog struct {
	mu      sync.Mutex
	samples map[peakSeries][]peakSample // by time, without those that a later one reaches, so the values fall
}

// peakSeries names a series: the metric without its namespace, and its place label if it has one.
type peakSeries struct{ metric, place string }

type peakSample struct {
	at    time.Time
	value float64
}

// add records a value. NaN, for unknown, replaces all earlier ones, and any later one replaces it.
func (l *peakLog) add(series peakSeries, value float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.samples == nil {
		l.samples = map[peakSeries][]peakSample{}
	}
	now := time.Now()
	kept := slices.DeleteFunc(l.samples[series], func(s peakSample) bool { return !(s.value > value) || now.Sub(s.at) > maxPeakWindow })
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

// WithPeaks returns a gatherer for one reader of the run's metrics. In it, the ages, the retry debt
// and the storm size are the highest values since its previous Gather, so their maximum over time
// is that of the result at any interval.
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
		if l.GetName() == "place" {
			series.place = l.GetValue()
		}
	}
	return series
}
