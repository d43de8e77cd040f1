package plan

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file says how the throughput of a user's service grows with its instances.

// findSharedLimit finds the fewest instances that were held back by a limit which they share, such
// as a lock. It was no limit if another run was clearly faster.
func (ip *instancePlanner) findSharedLimit() {
	fastest := ip.fastest().RatePerSecond
	for i, row := range ip.plan.Instances {
		for _, t := range ip.runs {
			limit := t.Result.SharedLimit()
			if limit != "" && t.Profile.Service.Count == row.Count && t.saturated() && (1+MinMargin)*t.Rate >= fastest {
				ip.shared, ip.limit = &ip.plan.Instances[i], limit
				return
			}
		}
	}
}

// capacity returns the throughput of a number of instances: interpolated between the measured
// counts and, beyond them, extrapolated with the gain per instance between the two highest counts.
// Nothing is gained beyond a shared limit. If the instances ran out of CPUs, each further one is like the first.
func (ip *instancePlanner) capacity(count int) float64 {
	if ip.shared != nil && count >= ip.shared.Count {
		return ip.shared.RatePerSecond
	}
	rows := ip.plan.Instances
	if count > rows[len(rows)-1].Count && ip.cpuBound() {
		return float64(count) * rows[0].RatePerSecond / float64(rows[0].Count)
	}
	var low InstanceRow
	for i, high := range ip.plan.Instances {
		if count > high.Count && i < len(ip.plan.Instances)-1 {
			low = high
			continue
		}
		gain := (high.RatePerSecond - low.RatePerSecond) / float64(high.Count-low.Count)
		if perInstance := high.RatePerSecond / float64(high.Count); count > high.Count {
			gain = min(gain, perInstance)
			if !high.Saturated {
				gain = perInstance
			} else if gain < MinMargin*perInstance { // so small a gain is within the noise between two runs
				gain = 0
			}
		}
		return high.RatePerSecond + gain*float64(count-high.Count)
	}
	return 0
}

// cpuBound reports whether the most instances that were measured each did less than the fewest, on a machine that was short of CPUs:
// they took much of its CPU time, or spillway had to wait for it. In production, they share no CPUs with each other or the servers.
func (ip *instancePlanner) cpuBound() bool {
	const share, waitRatio = 0.4, 0.5
	first, last := ip.plan.Instances[0], ip.plan.Instances[len(ip.plan.Instances)-1]
	if (1+MinMargin)*last.RatePerSecond/float64(last.Count) >= first.RatePerSecond/float64(first.Count) {
		return false
	}
	r := ip.runs[slices.IndexFunc(ip.runs, func(t Throughput) bool { return t.Result.Run.ID == last.Run })].Result
	return result.OrZero(r.Process.ThreadWaitRatio) >= waitRatio || r.Service != nil && result.OrZero(r.Service.CPUCores) > share*float64(r.Environment.Host.CPUs)
}

// untested reports whether no run reached a rate.
func (ip *instancePlanner) untested(rate float64) bool {
	return rate > RateTolerance*ip.fastest().RatePerSecond
}

func (ip *instancePlanner) untestedReason() string {
	fastest := ip.fastest()
	return fmt.Sprintf("the plan needs more than %s, the highest rate that any run reached (service.count=%d)", format.Rate(fastest.RatePerSecond), fastest.Count)
}

// extrapolate records that n instances are more than the runs show, and the assumption behind them.
func (ip *instancePlanner) extrapolate(n int) {
	ip.doubt = ip.untestedReason()
	last := ip.plan.Instances[len(ip.plan.Instances)-1]
	switch ip.extrapolated = n > last.Count; {
	case !ip.extrapolated:
	case ip.cpuBound():
		ip.plan.Assumption = fmt.Sprintf("each has CPUs of its own and handles %s, and the servers keep up", format.Rate(ip.capacity(n)/float64(n)))
	default:
		ip.plan.Assumption = fmt.Sprintf("each beyond the %d that ran adds %s", last.Count, format.Rate(ip.capacity(n)-ip.capacity(n-1)))
	}
}

// shortfall explains why no number of instances is enough.
func (ip *instancePlanner) shortfall(n int) string {
	limit := maxInstances
	if ip.shared != nil && n >= ip.shared.Count {
		return fmt.Sprintf("more instances would share the same limit: at %s with service.count=%d, %s", format.Rate(ip.shared.RatePerSecond), ip.shared.Count, ip.limit)
	}
	if ip.givenCount() > 0 {
		return fmt.Sprintf("service.count=%d handles %s, which is not enough", n, format.Rate(ip.capacity(n)))
	}
	if last := ip.plan.Instances[len(ip.plan.Instances)-2:]; ip.capacity(limit) <= last[1].RatePerSecond {
		return fmt.Sprintf("more instances do not help: %d handled %s, and %d handled %s",
			last[0].Count, format.Rate(last[0].RatePerSecond), last[1].Count, format.Rate(last[1].RatePerSecond))
	}
	return fmt.Sprintf("%s would handle %s, which is not enough", InstancesText(limit), format.Rate(ip.capacity(limit)))
}
