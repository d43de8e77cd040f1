//go:build all

package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/tools/lab/runs"
	"spillway/tools/lab/tap"
)

func TestCalibrationProfilesSuitTheObserver(t *testing.T) {
	t.Parallel()
	for _, c := range tappedLoads() {
		p := must.Get(runs.Profile("profiles/calibrate.yaml", c.changes...))(t)
		if strings.HasPrefix(c.name, "recovery") {
			after := p.Load.Duration - p.Faults[0].From - p.Faults[0].For
			readings, _ := recoveryReadings(&result.Result{}, p)
			if got := readings[0]; got.theirs+got.bound > after.Seconds() {
				t.Errorf("%s: the load ends %v after the fault, before a recovery of %v s", c.name, after, got.theirs)
			}
			continue
		}
		if c.measure != nil { // its own observer reads a shorter time than the run, which needs a steady load
			if !p.HasConstantLoad() || p.Load.Warmup == 0 {
				t.Errorf("%s: load %+v, faults %v", c.name, p.Load, p.Faults)
			}
			continue
		}
		if p.Load.Warmup != 0 || len(p.Topology.Tiers) != 1 || (p.Topology.Tiers[0] < 5*time.Second) != c.narrow || p.Load.Closed() != (c.name == "closed") {
			t.Errorf("%s: load %+v, tiers %v", c.name, p.Load, p.Topology.Tiers)
		}
	}
}

func TestObserveWire(t *testing.T) {
	t.Parallel()
	at := time.UnixMilli
	log := tap.Log{
		ConfirmLatencies: []time.Duration{time.Second, 250 * time.Millisecond, 500 * time.Millisecond},
		RetryConfirms:    []time.Time{at(1600), at(1900), at(2400)}, RetryDeliveries: []time.Time{at(7100), at(7400), at(8000)},
	}
	want := observation{confirmP50: 500, confirmP99: 1000, peakExpiries: 3, peakDeliveries: 2, unsmoothedExpiries: 3}
	if got := must.Get(observeWire(&log, at(500), 5500*time.Millisecond))(t); *got != want {
		t.Errorf("got %+v, want %+v", *got, want)
	}
	log.RetryDeliveries = log.RetryDeliveries[1:]
	if _, err := observeWire(&log, at(500), time.Second); !errors.Is(err, errUnusable) {
		t.Errorf("a retry that never returned: %v", err)
	}
}

func TestStormSize(t *testing.T) {
	t.Parallel()
	const width = 50 * time.Millisecond
	if got := stormSize(map[int]float64{3: 4, 10: 2, 40: 5}, width); got != 6 {
		t.Errorf("six returns within a second: %v/s", got)
	}
	if got := stormSize(map[int]float64{0: 10, 1: 60, 2: 40}, width); got != 1000 {
		t.Errorf("a hundred returns in two bins: %v/s, want 1000", got)
	}
}

func TestCalibrationBounds(t *testing.T) {
	t.Parallel()
	seen := &observation{age: 10, confirmP50: 5, confirmP99: 9, peakExpiries: 1000, peakDeliveries: 1000, unsmoothedExpiries: 1000, throughput: 200}
	of := func(age, confirm, storm, throughput float64) *result.Result {
		r := &result.Result{}
		r.OldestAge.Unsettled, r.Latency.Confirm = &result.Age{Max: age}, &result.Latency{P50: confirm}
		r.RetryStorm.SizePerSecond, r.Inbox.AppliedPerSecond = &storm, &throughput
		r.RetryStorm.SmoothedPerSecond = &storm
		return r
	}
	for name, row := range map[string]struct {
		r    *result.Result
		want string
	}{
		"within":       {of(9.91, 0.00549, 1049, 191), "met"},
		"too high":     {of(10.11, 0.00551, 1051, 211), missed},
		"too low":      {of(9.89, 0.00449, 949, 189), missed},
		"not measured": {&result.Result{}, missed},
	} {
		var got []string
		for _, pair := range readings(row.r, seen, tappedLoad{}) {
			got = append(got, pair.cells()[5])
		}
		if w := row.want; !slices.Equal(got, []string{w, w, "-", w, w, w, w}) {
			t.Errorf("%s: %q, want %q", name, got, w)
		}
	}
}

func TestIdealWaits(t *testing.T) {
	t.Parallel()
	// The low class starts at 0. The high one arrives at 4, and goes at 10, ahead of the low one from 2.
	got := idealWaits([][]time.Duration{{4}, {0, 2, 100}}, 10)
	if want := []time.Duration{6, (0 + 18 + 0) / 3}; !slices.Equal(got, want) {
		t.Errorf("waits %v, want %v", got, want)
	}
}
