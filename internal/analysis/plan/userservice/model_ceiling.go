package userservice

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file finds what keeps further instances from adding throughput.

// ceiling is a limit that all instances share. The zero value is none.
type ceiling struct {
	rate  float64
	count int // the fewest instances that reached it in a run; 0 if it is calculated
	text  string
}

func (c *capacityCurve) findCeiling(runs []plan.Throughput) ceiling {
	dependency := c.dependencyCeiling(runs)
	if dependency.rate > 0 && (1+plan.MinMargin)*c.fastestRow().RatePerSecond >= dependency.rate {
		return dependency
	}
	for _, row := range c.rows {
		for _, t := range runs {
			limit := t.Result.SharedLimit()
			isFastest := (1+plan.MinMargin)*t.Rate >= c.fastestRow().RatePerSecond // otherwise another run has passed that limit
			if limit != "" && c.busyInstances(t.Profile.Service.Count) == row.Count && isSaturated(t) && isFastest {
				return ceiling{row.RatePerSecond, row.Count, fmt.Sprintf("at %s with service.count=%d, %s", format.Rate(row.RatePerSecond), row.Count, limit)}
			}
		}
	}
	return dependency
}

// dependencyCeiling returns the rate at which the service fills the slots of its dependency, if that
// has any. Results of earlier releases do not show how full they were. There, they are a limit only
// if a run came near it with one call per message.
func (c *capacityCurve) dependencyCeiling(runs []plan.Throughput) ceiling {
	const near = 0.8
	service := &runs[0].Profile.Service
	dependency := &service.Dependency
	if dependency.Slots == 0 || dependency.Time == 0 || !service.Has(profile.SourceHTTP) {
		return ceiling{}
	}
	callsPerSecond := float64(dependency.Slots) / dependency.Time.Seconds()
	fastest := c.fastestRow().RatePerSecond
	var rate, fullest float64
	if fastest > near*callsPerSecond && near*fastest < callsPerSecond {
		rate = callsPerSecond * (1 - dependency.Refused())
	}
	for _, t := range runs {
		if u := t.Result.Utilization; u != nil && len(t.Result.Faults) == 0 && result.OrZero(u.DependencySlots) > fullest {
			fullest = *u.DependencySlots
			rate = result.OrZero(t.Result.Handled()) / fullest
		}
	}
	if rate == 0 {
		return ceiling{}
	}
	rate = max(rate, fastest)
	return ceiling{rate: rate, text: fmt.Sprintf("the dependency takes %s calls/s (%s of %s), which allows %s",
		result.NumberText(callsPerSecond), result.Plural(dependency.Slots, "slot"), result.DurationText(dependency.Time.Seconds()), format.Rate(rate))}
}

// findCPULimit returns the evidence that the instances of the largest run slowed each other because the
// machine lacked CPUs, or "". In production, they share no CPUs with each other or with the servers.
func (c *capacityCurve) findCPULimit(runs []plan.Throughput) string {
	const (
		maxCPUShare  = 0.4  // of the machine, for the service
		maxWaitRatio = 0.5  // of spillway's own threads
		minCores     = 0.05 // that an instance uses or waits for; with less, a busy machine hardly slows it
	)
	last := c.largestRow()
	slowed := (1+plan.MinMargin)*ratePerInstance(last) < ratePerInstance(c.rows[0])
	if !slowed || c.ceiling.rate > 0 && (1+plan.MinMargin)*last.RatePerSecond >= c.ceiling.rate {
		return ""
	}
	largestRun := runs[slices.IndexFunc(runs, func(t plan.Throughput) bool { return t.Result.Run.ID == last.Run })].Result
	var cores *float64
	if largestRun.Service != nil {
		cores = largestRun.Service.CPUCores
	}
	switch waitRatio := result.OrZero(largestRun.Process.ThreadWaitRatio); {
	case result.OrZero(cores) > maxCPUShare*float64(largestRun.Environment.Host.CPUs):
		return fmt.Sprintf("the service used %s of its %d", result.NumberText(*cores), largestRun.Environment.Host.CPUs)
	case cores != nil && *cores*(1+waitRatio) < minCores*float64(last.Count):
		return ""
	case waitRatio >= maxWaitRatio:
		return "threads had to wait for one"
	default:
		return largestRun.Noise()
	}
}
