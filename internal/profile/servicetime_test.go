package profile

import (
	"strings"
	"testing"
	"time"
)

func TestServiceTime_refusesPercentilesInOneSentence(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]string{
		"{p50: 1s, p99: 900ms}":                 "p.yaml:3:35: workers.service.p99: 900ms is below p50, which is 1s",
		"{p50: 40ms, p99: 900ms, max: 500ms}":   "workers.service.max: 500ms is below p99",
		"{min: 50ms, p50: 40ms}":                "workers.service.p50: 40ms is below min",
		"{p99: 900ms}":                          "workers.service: needs p50 or the mean",
		"{distribution: percentiles, mean: 1s}": "workers.service: needs p50 or the mean",
		"{p50: 40ms, p99: 900ms, sigma: 1}":     "workers.service.sigma: does not apply to percentiles",
		"{distribution: lognormal, p50: 40ms}":  "workers.service.distribution: lognormal takes no percentiles",
		"{p50: 40ms, mean: 80ms}":               "workers.service.mean: 80ms does not fit the percentiles",
		"{mean: 5ms, p99: 900ms}":               "workers.service.mean: 5ms does not fit the percentiles",
		"{mean: 2s, p99: 900ms}":                "workers.service.mean: 2s does not fit the percentiles",
	} {
		problems := problemsOf(t, sound+"workers: {service: "+service+"}\n")
		if len(problems) != 1 || !strings.Contains(problems.Error(), want) {
			t.Errorf("%s: got %v, want only %q", service, problems, want)
		}
	}
}

func TestServiceTime_savedPercentilesReadTheSame(t *testing.T) {
	t.Parallel()
	p := parseText(t, sound+"workers: {service: {mean: 80ms, p99: 900ms}}\n")
	if saved := parseText(t, string(Marshal(p))).Workers.Service; saved != p.Workers.Service || saved.Max != 2*saved.P99 {
		t.Errorf("got %+v, want %+v with twice the p99 as its maximum", saved, p.Workers.Service)
	}
}

func TestServiceTime_meanSetsTheShareOfLongCalls(t *testing.T) {
	t.Parallel()
	const short, long, draws = 20 * time.Millisecond, 2 * time.Second, 100_000
	for _, perMille := range []int{12, 20, 30, 45} {
		want := short + (long-short)*time.Duration(perMille)/1000
		times := parseText(t, sound+"workers: {service: {p50: 20ms, p95: 20ms, p99: 2s, max: 2s, mean: "+want.String()+"}}\n").Workers.Service.Percentiles()
		var sum time.Duration
		for i := range draws {
			sum += times.Quantile((float64(i) + 0.5) / draws)
		}
		if got := sum / draws; (got-want).Abs() > want/100 || times.Quantile(0.95) != short || times.Quantile(0.99) != long {
			t.Errorf("mean %v, p95 %v, p99 %v; want %v, %v, %v", got, times.Quantile(0.95), times.Quantile(0.99), want, short, long)
		}
	}
}

func TestFaults_slowHandlers(t *testing.T) {
	t.Parallel()
	const slow = "faults: [{kind: workers.slow, from: 1s, for: 5s, delay: 1h}"
	parseText(t, sound+slow+"]\n")
	refused(t, sound+slow, map[string]string{
		", {kind: workers.fail, from: 2s, for: 1s, fail: {transient: 1}}]": "faults.1.from: overlaps with item 0",
		", {kind: network.delay, from: 2s, for: 1s, delay: 1h}]":           "faults.1.delay: 1h is out of range",
	})
}
