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
	if dependency.rate > 0 && (1+plan.MinMargin)*c.fastest().RatePerSecond >= dependency.rate {
		return dependency
	}
	for _, row := range c.rows {
		for _, t := range runs {
			limit := t.Result.SharedLimit()
			isFastest := (1+plan.MinMargin)*t.Rate >= c.fastest().RatePerSecond // otherwise another run has passed that limit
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
	d := &service.Dependency
	if d.Slots == 0 || d.Time == 0 || !service.Has(profile.SourceHTTP) {
		return ceiling{}
	}
	calls := float64(d.Slots) / d.Time.Seconds()
	fastest := c.fastest().RatePerSecond
	var rate, fullest float64
	if fastest > near*calls && near*fastest < calls {
		rate = calls * (1 - d.Refused())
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
		result.NumberText(calls), result.Plural(d.Slots, "slot"), result.DurationText(d.Time.Seconds()), format.Rate(rate))}
}

// findCPULimit returns the evidence that the instances of the largest run slowed each other because the
// machine lacked CPUs, or "". In production, they share no CPUs with each other or with the servers.
func (c *capacityCurve) findCPULimit(runs []plan.Throughput) string {
	const (
		maxCPUShare  = 0.4  // of the machine, for the service
		maxWaitRatio = 0.5  // of spillway's own threads
		minCores     = 0.05 // that an instance uses or waits for; with less, a busy machine hardly slows it
	)
	last := c.largest()
	slowed := (1+plan.MinMargin)*ratePerInstance(last) < ratePerInstance(c.rows[0])
	if !slowed || c.ceiling.rate > 0 && (1+plan.MinMargin)*last.RatePerSecond >= c.ceiling.rate {
		return ""
	}
	r := runs[slices.IndexFunc(runs, func(t plan.Throughput) bool { return t.Result.Run.ID == last.Run })].Result
	var cores *float64
	if r.Service != nil {
		cores = r.Service.CPUCores
	}
	switch waitRatio := result.OrZero(r.Process.ThreadWaitRatio); {
	case result.OrZero(cores) > maxCPUShare*float64(r.Environment.Host.CPUs):
		return fmt.Sprintf("the service used %s of its %d", result.NumberText(*cores), r.Environment.Host.CPUs)
	case cores != nil && *cores*(1+waitRatio) < minCores*float64(last.Count):
		return ""
	case waitRatio >= maxWaitRatio:
		return "threads had to wait for one"
	default:
		return r.Noise()
	}
}
