package servicemodel

import (
	"fmt"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// This file finds what keeps further instances from adding throughput.

// ceiling is a limit that all instances share. The zero value is none.
type ceiling struct {
	Rate  float64 // messages per second
	Count int     // the fewest instances that reached rate in a run; 0 if no run did
	Text  string  // describes the limit to the user
}

// WasMeasured reports whether a run has reported the ceiling. Otherwise it is only calculated, or there is none.
func (c ceiling) WasMeasured() bool { return c.Count > 0 }

// findCeiling returns the limit that the instances share: the dependency's slots if the fastest run
// came close to filling them, or else a shared limit that a saturated run has reported. Without
// either, it returns the dependency's calculated limit, if there is one.
func (c *Curve) findCeiling(runs []model.Throughput) ceiling {
	dependency := c.dependencyCeiling(runs)
	if dependency.isReachedBy(c.FastestRow()) {
		return dependency
	}

	for _, row := range c.Rows {
		for _, t := range runs {
			limit := describe.SharedLimit(t.Result)
			isFastest := (1+model.MinMargin)*t.Rate >= c.FastestRow().RatePerSecond // otherwise another run has passed that limit
			saturatedThisCount := t.Backlogged && c.BusyInstances(t.Profile.Service.Count) == row.Count
			if limit != "" && saturatedThisCount && isFastest {
				return ceiling{row.RatePerSecond, row.Count, fmt.Sprintf("at %s with service.count=%d, %s",
					format.Rate(row.RatePerSecond), row.Count, limit)}
			}
		}
	}
	return dependency
}

// dependencyCeiling returns the rate at which the service would fill all slots of its dependency,
// or the zero ceiling if there are none.
//
// If no run records how full the slots were, it assumes one call
// per message, and returns a ceiling only if the fastest run came near that rate.
func (c *Curve) dependencyCeiling(runs []model.Throughput) ceiling {
	const near = 0.8
	service := &runs[0].Profile.Service
	dependency := &service.Dependency
	if dependency.Slots == 0 || dependency.Time == 0 || !service.Has(profile.SourceHTTP) {
		return ceiling{}
	}

	callsPerSecond := float64(dependency.Slots) / dependency.Time.Seconds()
	fastest := c.FastestRow().RatePerSecond
	var rate, measured float64 // any measured rate replaces the estimate of one call per message
	if fastest > near*callsPerSecond && near*fastest < callsPerSecond {
		rate = callsPerSecond * (1 - dependency.Refused())
	}

	for _, t := range runs {
		if u := t.Result.Utilization; u != nil && len(t.Result.Faults) == 0 && result.OrZero(u.DependencySlots) > 0 {
			// 100 msg/s with half of the slots in use give 200 msg/s. The highest counts, as noise holds slots longer.
			measured = max(measured, result.OrZero(t.Result.Handled()) / *u.DependencySlots)
			rate = measured
		}
	}

	if rate == 0 {
		return ceiling{}
	}

	rate = max(rate, fastest)
	return ceiling{Rate: rate, Text: fmt.Sprintf("the dependency takes %s calls/s (%s of %s), which allows %s",
		result.NumberText(callsPerSecond), result.Plural(dependency.Slots, "slot"), result.DurationText(dependency.Time.Seconds()), format.Rate(rate))}
}

func (c ceiling) isReachedBy(row model.InstanceRow) bool {
	return c.Rate > 0 && (1+model.MinMargin)*row.RatePerSecond >= c.Rate
}

// ServerCPUFactor converts a service's own CPU time to an estimate that includes its broker and database.
const ServerCPUFactor = 2

// wasOutOfCPU reports whether a run was noisy, or whether spillway, the service, its servers and other programs
// together used most of the machine's CPUs.
func wasOutOfCPU(r *result.Result) bool {
	const most = 0.7
	busy := result.OrZero(r.Process.CPUShareOfMachine) + result.OrZero(r.Process.OthersShareOfMachine)
	if r.Service != nil {
		busy += ServerCPUFactor * result.OrZero(r.Service.CPUCores) / float64(r.Environment.Host.CPUs)
	}
	return busy > most || describe.Noise(r) != ""
}
