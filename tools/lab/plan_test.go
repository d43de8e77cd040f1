//go:build all

package main

import (
	"strings"
	"testing"

	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestEverySettingIsAProfileThatCanBePredicted(t *testing.T) {
	t.Parallel()
	r := &result.Result{Verdict: result.Pass}
	r.Latency.Service = &result.Latency{Count: 3000, Min: 0.021, Mean: 0.023, P50: 0.0225, P90: 0.025, P95: 0.026, P99: 0.03, P999: 0.04, Max: 0.05}
	r.Latency.Confirm = &result.Latency{Count: 3000, P50: 0.003}
	p := must.Get(planCalibrations()[0].profile())(t)
	c := must.Get(workermodel.Calibrate([]model.Run{{Result: r, Profile: p}}))(t)
	all := planSettings()
	if len(all) < 10 {
		t.Fatalf("%d settings, want 10 at least", len(all))
	}
	must.Do(t, predict(all, c))
	for _, s := range all {
		if s.predicted["rates.applied_per_second"].Value == 0 {
			t.Errorf("%s: nothing would be applied", s.name)
		}
	}
}

// compared returns a setting with a predicted and a measured number; 0 is none.
func compared(name, path string, predicted float64, measured ...float64) setting {
	s := setting{name: name, description: "a", changes: []string{databaseOutage}, predicted: map[string]model.Measure{}}
	if predicted != 0 {
		s.predicted[path] = model.Measure{Path: path, Value: predicted}
	}
	for _, x := range measured {
		s.rounds = append(s.rounds, round{})
		if x != 0 {
			s.rounds[len(s.rounds)-1]["run "+path] = x
		}
	}
	return s
}

// left returns a setting whose predictions range from 80 to 150.
func left(s setting) setting {
	low, greatest := 80.0, 150.0
	for path, m := range s.predicted {
		m.Least, m.Greatest = &low, &greatest
		s.predicted[path] = m
	}
	return s
}

func TestTheTableTellsEveryMiss(t *testing.T) {
	t.Parallel()
	const goodput, recovery = "rates.applied_per_second", "retry_storm.recovery_seconds"
	for _, row := range []struct {
		all  []setting
		want []string
	}{
		{[]setting{compared("near", goodput, 101, 100, 90, 120), compared("far", goodput, 50, 100), compared("exact", goodput, 100, 100)}, []string{
			"| near (a) | throughput | 101 | 100 (90 to 120) | +1 % |", "| throughput | 3 | 0 | 1 % | 15 %: met | 50 % (far) |",
			"| drain time | 0 | 0 | not measured |",
		}},
		// A predicted recovery that never happened is the worst miss, and has no numeric error.
		{[]setting{compared("hoped", recovery, 7, 0, 0, 6), compared("feared", recovery, 0, 7), compared("known", recovery, 0, 0), compared("close", recovery, 0.22, 0.2)}, []string{
			"| hoped (a) | drain time | 7.00 s | 6.00 s, 1 of 3 runs | missed |",
			"| feared (a) | drain time | - | 7.00 s | missed |",
			"| close (a) | drain time | 220 ms | 200 ms | +10 % |",
			"| drain time | 3 | 0 | missed | 15 %: **missed** | missed (feared) |",
		}},
		{[]setting{left(compared("noisy", goodput, 100, 130)), left(compared("beyond", goodput, 100, 200))}, []string{
			"| noisy (a) | throughput | 80 to 150 | 130 | +0 % |", "| beyond (a) | throughput | 80 to 150 | 200 | -25 % |",
			"| throughput | 2 | 2 | 12 % | 15 %: met | 25 % (beyond) |",
		}},
	} {
		text := detailsOf(row.all) + summaryOf("Measured today.", row.all)
		for _, want := range row.want {
			if !strings.Contains(text, want) {
				t.Errorf("no row %q in\n%s", want, text)
			}
		}
	}
}
