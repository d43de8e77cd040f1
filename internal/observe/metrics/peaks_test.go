package metrics_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/ledger"
	"spillway/internal/observe/metrics"
	"spillway/internal/observe/storm"
)

// peakValues returns the unsettled age, the retry debt and the storm size in a scrape.
func peakValues(t *testing.T, g prometheus.Gatherer) string {
	t.Helper()
	var values []float64
	for _, family := range gather(t, g) {
		switch family.GetName() {
		case "spillway_oldest_age_seconds", "spillway_retry_debt_messages", "spillway_retry_storm_per_second", "spillway_retry_storm_smoothed_per_second":
			for _, series := range family.GetMetric() {
				for _, l := range series.GetLabel() {
					if l.GetValue() == metrics.Unsettled || (l.GetName() == "run_id" && len(family.GetMetric()) == 1) {
						values = append(values, series.GetGauge().GetValue())
					}
				}
			}
		}
	}
	return fmt.Sprint(values)
}

func TestWithPeaks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, reg := setup(t)
		scraper, pusher := m.WithPeaks(reg), m.WithPeaks(reg)
		hold := func(age time.Duration, n int, d time.Duration) {
			for range d / (100 * ms) {
				m.SetOldestAge(metrics.Unsettled, age)
				m.SetRetryDebt(n)
				m.SetRetryStorm(storm.Rates{Smoothed: 10 * float64(n), Unsmoothed: 10 * float64(n)})
				time.Sleep(100 * ms)
			}
		}
		check := func(when string, g prometheus.Gatherer, want string) {
			if got := peakValues(t, g); got != want {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}
		hold(7*time.Second, 5, 100*ms)
		hold(2*time.Second, 1, 500*ms)
		check("after a peak", scraper, "[7 5 50 50]")
		check("a second server, in the same second", scraper, "[7 5 50 50]")
		hold(time.Second, 0, time.Minute)
		check("after the next interval", scraper, "[1 0 0 0]")
		check("another reader, a minute after the peak", pusher, "[7 5 50 50]")
		hold(3*time.Second, 2, time.Second)
		hold(ledger.UnknownAge, 0, time.Second)
		check("once the age is unknown", pusher, "[NaN 2 20 20]")
		time.Sleep(time.Minute)
		check("without new values", pusher, "[NaN 0 0 0]")
	})
}
