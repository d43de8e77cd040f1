package sweep

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Below their capacity, two values of prefetch or concurrency perform alike, so a tie says nothing
// about the load that each could take. One overloaded run per finalist and condition measures that.
// An estimate from the service time would miss the limits of the broker and the database, and
// could not see into a user's service.

const (
	// MinHeadroom is the capacity, as a multiple of the rate, that the cheaper finalist needs to win
	// a tie.
	MinHeadroom = 1.5
	// overloadFactor is the load of a run that measures capacity, as a multiple of the rate. A run
	// that keeps up with it proves twice the headroom that is needed.
	overloadFactor = 3
	// capacityTolerance is the share by which two single runs of equal capacity may differ.
	capacityTolerance = 0.1

	minOverloadWarmup = 2 * time.Second
	maxOverloadDrain  = 10 * time.Second // the backlog that remains does not matter
)

// Capacity is the throughput of a finalist under overload, in the condition that leaves it the
// least headroom.
type Capacity struct {
	Cell       int      `json:"cell"`                  // index of the cell
	PerSecond  *float64 `json:"per_second"`            // null if it was not measured
	AtLeast    bool     `json:"at_least"`              // the run kept up or was noisy, so PerSecond is a lower bound
	Rate       *float64 `json:"rate"`                  // the cell's load; null for a closed loop or a backlog, which saturate the cell
	NotChecked bool     `json:"not_checked,omitempty"` // a remote host got no overload
}

// Headroom returns the capacity as a multiple of the rate, or 0 if it is unknown.
func (c Capacity) Headroom() float64 {
	switch {
	case c.PerSecond == nil:
		return 0
	case c.Rate == nil: // the final ran saturated, so its tie already shows that the cheaper setting is no slower
		return math.Inf(1)
	default:
		return *c.PerSecond / *c.Rate
	}
}

// isClearlyBelow reports whether both capacities are known well enough to say that c is lower.
func (c Capacity) isClearlyBelow(other Capacity) bool {
	return c.PerSecond != nil && !c.AtLeast && c.Headroom() < (1-capacityTolerance)*other.Headroom()
}

// CapacityOf returns the capacity of a finalist's setting, which may be unknown.
func (r *Report) CapacityOf(finalist int) Capacity {
	for _, c := range r.Choice.Capacities {
		if r.SettingsText(c.Cell) == r.SettingsText(finalist) {
			return c
		}
	}
	return Capacity{Cell: finalist}
}

// brokeUnderOverload reports whether a finalist broke a guarantee while its capacity was measured. Only such a
// cell is both broken and eligible, since eligibility was decided before that run.
func (r *Report) brokeUnderOverload() bool {
	return slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Eligible && row.Broken })
}

// finalistsDifferInCapacity reports whether the finalists differ in prefetch or concurrency.
func (r *Report) finalistsDifferInCapacity() bool {
	a := &r.Rows[r.Choice.Best]
	b := &r.Rows[*r.Choice.RunnerUp]
	differs := func(key string) bool { return r.grid().axisValue(a, key) != r.grid().axisValue(b, key) }
	order, _ := byServicePrefetch(a, b)
	servicePrefetchDiffers := order != 0
	return differs("workers.prefetch") || differs("workers.concurrency") || servicePrefetchDiffers
}

// measureCapacities sets the capacities of the finalists.
func (s *Series) measureCapacities(ctx context.Context, report *Report) error {
	choice := report.Choice
	for _, finalist := range choice.Finalists() {
		var lowest Capacity
		for i, cell := range report.grid().optionOf(finalist).rows {
			c, err := s.measureCapacity(ctx, report, cell)
			if err != nil {
				return err
			}
			if i == 0 || c.Headroom() < lowest.Headroom() {
				lowest = c
			}
		}
		choice.Capacities = append(choice.Capacities, lowest)
	}
	return nil
}

// measureCapacity measures a cell's throughput in a run with an overload. A closed loop or a backlog has saturated the
// cell already, and needs no such run. The capacity stays unknown if the budget has no time left.
func (s *Series) measureCapacity(ctx context.Context, report *Report, cell int) (Capacity, error) {
	p := s.Profiles[cell]
	if p.Load.Closed() || p.Load.BacklogOnly() {
		const throughputObjective = 0
		return Capacity{Cell: cell, PerSecond: report.Shown(cell, throughputObjective)}, nil
	}
	earlier := validRuns(report.runs[cell])[0] // an eligible cell has a valid run
	rate := p.Load.Rate
	// A varying load may offer more than load.rate, and replayed traffic does not use that key.
	if len(p.Load.Shape) > 0 {
		rate = max(rate, math.Round(result.OrZero(earlier.Rates.Offered)))
	}
	c := Capacity{Cell: cell, Rate: &rate, NotChecked: s.NoOverload}
	overloaded := overloadProfile(p, rate, overloadWarmup(p, earlier))
	overloaded.Load.Rate = min(overloaded.Load.Rate, cmp.Or(s.MaxRate, math.Inf(1)))
	duration := s.pace.Estimate(cell) + overloaded.Load.Warmup - p.Load.Warmup + overloaded.Drain.Timeout
	if rate == 0 || c.NotChecked || !s.hasTime(duration) {
		return c, nil
	}
	text := fmt.Sprintf("measuring the capacity at %s: %s", format.Rate(overloaded.Load.Rate), s.Cells[cell].Name(s.Axes))
	s.Announce(text, s.runs, s.runs+1, duration)
	// A resumed sweep may arrive at another rate or warm-up. Both are in the name, since a directory holds one profile.
	dir := fmt.Sprintf("%02d-rate-%v-warmup-%v", cell+1, overloaded.Load.Rate, overloaded.Load.Warmup)
	run, err := s.runJob(ctx, Job{Cell: cell, Profile: overloaded, Dir: filepath.Join(s.Dir, "capacity", dir, "01")})
	if err != nil {
		return c, err
	}
	if run.BrokeGuarantee() {
		report.Rows[cell].Broken = true
		report.Rows[cell].addNote(Note{Code: BrokeAtLimit, Detail: describe.FirstError(run)})
	}
	if throughput := model.ThroughputOf(model.Run{Result: run, Profile: overloaded}); run.Measured() && throughput.Rate > 0 {
		saturated := throughput.Backlogged || run.Signals.FellBehind == result.BehindConsumers
		c.PerSecond = &throughput.Rate
		c.AtLeast = !saturated || isNoisy(run)
	}
	return c, nil
}

// overloadWarmup returns a warm-up after which messages finish at the full rate: twice the median sojourn of an earlier
// run, up to load.duration. It is never below the profile's own warm-up or minOverloadWarmup.
func overloadWarmup(p *profile.Profile, earlier *result.Result) time.Duration {
	sojourn, _, _ := earlier.Lookup("latency_seconds.sojourn.p50")
	filled := time.Duration(math.Ceil(2*sojourn)) * time.Second
	return max(p.Load.Warmup, minOverloadWarmup, min(filled, p.Load.Duration))
}

// overloadProfile returns a cell's profile with a constant overload, and without the thresholds and expectations that
// an overload would miss.
func overloadProfile(cell *profile.Profile, rate float64, warmup time.Duration) *profile.Profile {
	p := *cell
	p.Load.Rate = min(overloadFactor*rate, float64(model.MaximumOf("load.rate")))
	p.Load.Shape = nil
	p.Load.DropBacklogs()
	p.Load.Warmup = warmup
	// Keep only the faults that last for most of the load, such as a network delay: they are part of the conditions.
	p.Faults = slices.DeleteFunc(slices.Clone(p.Faults), func(f profile.Fault) bool { return f.For < p.Load.Duration*9/10 })
	p.Drain.Timeout = min(p.Drain.Timeout, maxOverloadDrain)
	p.Redrive.Rate = 0
	p.Thresholds = nil
	p.Expect.Shed = nil
	p.Expect.Queued = nil
	p.Expect.Parked = nil
	p.Expect.ConfirmedShortage = nil
	p.Expect.BusyMachine = true // what a busy machine achieves is still a lower bound
	return &p
}
