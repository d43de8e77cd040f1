package main

import (
	"context"
	"fmt"
	"math"
	"os"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

// tappedLoad is a load under which spillway is compared with an independent observer, the proxy in
// package tap.
type tappedLoad struct {
	name    string
	changes []string // overrides for profiles/calibrate.yaml
	backlog bool     // retries may wait behind other messages in the work queue, so deliveries do not show when they came back
	narrow  bool     // the bins hold a few returns each, so a millisecond decides the unsmoothed size
	// compute compares a result with arithmetic, in place of the observer. It may be nil.
	compute func(*result.Result, *profile.Profile) ([]reading, error)
	// measure makes the run itself, beside an observer of its own. It may be nil.
	measure func(context.Context, *profile.Profile) (*result.Result, []reading, error)
}

func tappedLoads() []tappedLoad {
	return []tappedLoad{
		{name: "schedule"},
		{name: "smoothed", narrow: true, changes: []string{ // bins of 16 ms
			"load.rate=200", "load.duration=10s", "topology.tiers=[80ms]", "retry.attempts=50",
			"faults=[{kind: workers.fail, from: 1s, for: 7s, fail: {transient: 0.5}}]",
		}},
		{name: "steps", backlog: true, changes: []string{ // fast enough for the schedule to have steps
			"load.rate=5000", "load.duration=10s", "load.confirm_window=1000", "faults=[{kind: workers.fail, from: 1s, for: 200ms, fail: {transient: 1}}]",
		}},
		{name: "closed", backlog: true, changes: []string{
			"load={mode: closed, duration: 8s, publishers: 1, size: 512, confirm_window: 200}",
			"faults=[{kind: workers.fail, from: 1s, for: 2s, fail: {transient: 1}}]",
		}},
		recoveryLoad("recovery-50", 100, "8s", "25s"),
		recoveryLoad("recovery-90", 180, "4s", "55s"),
		priorityLoad(),
		brokerCPULoad(),
	}
}

// calibrateMeasures compares spillway's measures with the observer's. Its table is printed, and not
// written to docs/design/evidence.md.
func calibrateMeasures(ctx context.Context, o options) (table string, complete bool, err error) {
	wanted, err := pick(o, tappedLoads(), func(c tappedLoad) string { return c.name })
	if err != nil {
		return "", false, err
	}
	current, err := newRecord(ctx)
	if err != nil {
		return "", false, err
	}
	lines := [][]string{{"load", "measure", "spillway", "observer", "difference", "bound", "met"}}
	for _, c := range wanted {
		p, err := runs.Profile("tools/lab/profiles/calibrate.yaml", c.changes...)
		if err != nil {
			return "", false, err
		}
		fmt.Fprintf(os.Stderr, "measuring %s\n", c.name)
		r, measured, err := calibrateLoad(ctx, p, c)
		if err != nil {
			return "", false, fmt.Errorf("%s: %w", c.name, err)
		}
		if r.Verdict != result.Pass {
			fmt.Fprintf(os.Stderr, "warning: the verdict of %s is %s; is the machine idle?\n", c.name, r.Verdict)
		}
		for _, pair := range measured {
			lines = append(lines, append([]string{c.name}, pair.cells()...))
		}
	}
	return evidence.Table(current.Measured, lines), false, nil
}

// calibrateLoad makes the run of a load, and returns its result and readings.
func calibrateLoad(ctx context.Context, p *profile.Profile, load tappedLoad) (*result.Result, []reading, error) {
	if load.measure != nil {
		return load.measure(ctx, p)
	}
	if load.compute != nil {
		r, _, err := runOnce(ctx, p, nil)
		if err != nil {
			return nil, nil, err
		}
		computed, err := load.compute(r, p)
		return r, computed, err
	}
	r, seen, err := observeRun(ctx, p)
	if err != nil {
		return nil, nil, err
	}
	return r, readings(r, seen, load), nil
}

// reading is one measure according to spillway and to the observer.
type reading struct {
	measure, unit string
	digits        int
	ours, theirs  float64 // spillway's value, NaN where result.json has null, and the observer's
	bound         float64 // tolerated difference; 0 means unchecked
}

const (
	toleranceShare     = 0.05
	toleranceConfirmMS = 0.25
	ageSampleSeconds   = 0.1
)

func readings(r *result.Result, seen *observation, load tappedLoad) []reading {
	age := math.NaN()
	p50 := math.NaN()
	p99 := math.NaN()
	if a := r.OldestAge.Unsettled; a != nil {
		age = a.Max
	}
	if c := r.Latency.Confirm; c != nil {
		p50 = 1000 * c.P50
		p99 = 1000 * c.P99
	}
	storm := orNaN(r.RetryStorm.SmoothedPerSecond)
	all := []reading{
		{"Oldest-message age", "s", 3, age, seen.age, ageSampleSeconds},
		{"Confirm latency, p50", "ms", 2, p50, seen.confirmP50, toleranceConfirmMS + toleranceShare*seen.confirmP50},
		{"Confirm latency, p99", "ms", 2, p99, seen.confirmP99, 0},
		{"Retry storm size, by confirm + TTL", "msg/s", 0, storm, seen.peakExpiries, toleranceShare * seen.peakExpiries},
	}
	if !load.backlog {
		all = append(all, reading{"Retry storm size, by deliveries", "msg/s", 0, storm, seen.peakDeliveries, toleranceShare * seen.peakDeliveries})
	}
	unsmoothed := reading{"Unsmoothed retry storm size", "msg/s", 0, orNaN(r.RetryStorm.SizePerSecond), seen.unsmoothedExpiries, 0}
	if !load.narrow {
		unsmoothed.bound = toleranceShare * seen.unsmoothedExpiries
	}
	return append(all, unsmoothed, reading{"Inbox throughput", "msg/s", 1, orNaN(r.Inbox.AppliedPerSecond), seen.throughput, toleranceShare * seen.throughput})
}

func orNaN(x *float64) float64 {
	if x == nil {
		return math.NaN()
	}
	return *x
}

func (r *reading) cells() []string {
	format := func(verb string, x float64) string { return fmt.Sprintf(verb+" %s", r.digits, x, r.unit) }
	difference := r.ours - r.theirs
	bound := "-"
	met := "-"
	if r.bound > 0 {
		bound = format("%.*f", r.bound)
		met = grade(math.Abs(difference) <= r.bound)
	}
	return []string{r.measure, format("%.*f", r.ours), format("%.*f", r.theirs), format("%+.*f", difference), bound, met}
}
