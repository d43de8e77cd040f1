package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// capacityCurve says how the throughput of a service grows with its instances.
type capacityCurve struct {
	measured []plan.InstanceRow // the highest throughput at each measured count, in ascending order of count
	rows     []plan.InstanceRow // like measured, but not counting instances without a partition

	partitions int     // of a Kafka consumer group; 0 if they do not limit the instances
	ceiling    ceiling // a limit that all instances share
	cpuLimit   string  // see findCPULimit

	noise  float64 // share by which the capacity differs between runs
	margin float64 // share by which a recommended fleet may be slower than measured
}

// minNoise is the share by which the capacity of a service differs between two runs on a quiet
// machine. Near full utilization, even this changes an age or a drain time a lot.
const minNoise = 0.04

func calibrateCurve(p *profile.Profile, runs []plan.Throughput) capacityCurve {
	c := capacityCurve{noise: max(minNoise, spreadOf(runs))}
	c.margin = max(plan.MinMargin, c.noise/(1-c.noise))
	if isConsumerGroup(p) {
		c.partitions = p.Kafka.Partitions
	}
	for _, t := range runs {
		row := plan.InstanceRow{
			Count:         t.Profile.Service.Count,
			RatePerSecond: t.Rate,
			Saturated:     isSaturated(t),
			Run:           t.Result.Run.ID,
		}
		c.measured = withRow(c.measured, row)
		row.Count = c.busyInstances(row.Count)
		c.rows = withRow(c.rows, row)
	}
	c.ceiling = c.findCeiling(runs)
	c.cpuLimit = c.findCPULimit(runs)
	return c
}

// keptUpRatio is the fraction of the confirmed publish rate that consumers must reach to count as
// keeping up.
const keptUpRatio = 0.9

// isSaturated reports whether the consumers fell behind without a fault, or did not finish a backlog.
func isSaturated(t plan.Throughput) bool {
	r := t.Result
	fellBehind := r.Rates.Confirmed != nil && t.Rate < keptUpRatio**r.Rates.Confirmed
	unfinished := r.Backlog != nil && slices.ContainsFunc(r.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleWork })
	unfinished = unfinished || r.AcksEarly() && r.HasFinding(result.CodeNotDrained)
	return t.Backlogged || len(r.Faults) == 0 && (fellBehind || unfinished)
}

// spreadOf returns the largest share by which one run was slower than another with the same number
// of instances. It uses only saturated runs without faults that were long enough.
func spreadOf(runs []plan.Throughput) (spread float64) {
	const maxSpread = 0.5
	full := slices.DeleteFunc(slices.Clone(runs), func(t plan.Throughput) bool {
		return !isSaturated(t) || len(t.Result.Faults) > 0 || wasTooShort(t)
	})
	for _, a := range full {
		for _, b := range full {
			if a.Profile.Service.Count == b.Profile.Service.Count {
				spread = max(spread, 1-a.Rate/b.Rate)
			}
		}
	}
	return min(spread, maxSpread)
}

// withRow adds a row to rows that are sorted by count. Of two rows with the same count, it keeps
// the faster. The faster one also counts as saturated if the slower one was saturated at nearly the
// same rate.
func withRow(rows []plan.InstanceRow, row plan.InstanceRow) []plan.InstanceRow {
	i, found := slices.BinarySearchFunc(rows, row, func(a, b plan.InstanceRow) int { return a.Count - b.Count })
	if !found {
		return slices.Insert(rows, i, row)
	}
	faster := rows[i]
	slower := row
	if slower.RatePerSecond > faster.RatePerSecond {
		faster, slower = slower, faster
	}
	faster.Saturated = faster.Saturated || slower.Saturated && faster.RatePerSecond < (1+plan.MinMargin)*slower.RatePerSecond
	rows[i] = faster
	return rows
}

// capacityOf returns the highest rate, in messages per second, at which none of n instances falls
// behind.
func (c *capacityCurve) capacityOf(n int) float64 {
	busy := c.busyInstances(n)
	return c.busyThroughput(busy) * c.effectiveInstances(n) / float64(busy)
}

// busyInstances returns how many of n instances have a partition.
func (c *capacityCurve) busyInstances(n int) int { return min(n, cmp.Or(c.partitions, n)) }

// effectiveInstances returns the number of evenly loaded instances that n instances are worth. It
// is below n if they do not divide the partitions evenly, because the instance with the most
// partitions falls behind first. For example, 4 instances on 6 partitions are worth 3.
func (c *capacityCurve) effectiveInstances(n int) float64 {
	if c.partitions == 0 {
		return float64(n)
	}
	return float64(c.partitions) / math.Ceil(float64(c.partitions)/float64(n))
}

// busyThroughput returns the messages per second that n instances handle while each has work. It is
// interpolated between the measured counts, and extrapolated beyond them up to the ceiling.
func (c *capacityCurve) busyThroughput(n int) (rate float64) {
	switch last := c.largestRow(); {
	case c.ceiling.count > 0 && n >= c.ceiling.count:
		return c.ceiling.rate
	case n <= last.Count:
		i := c.rowAtOrAbove(n)
		return c.rows[i].RatePerSecond + c.slopeUpTo(i)*float64(n-c.rows[i].Count)
	case c.cpuLimit != "": // with CPUs of its own, each instance is as fast as the first
		rate = float64(n) * ratePerInstance(c.rows[0])
	default:
		rate = last.RatePerSecond + c.extrapolatedGain()*float64(n-last.Count)
	}
	return min(rate, cmp.Or(c.ceiling.rate, rate))
}

// rowAtOrAbove returns the index of the first row with at least n instances, or -1.
func (c *capacityCurve) rowAtOrAbove(n int) int {
	return slices.IndexFunc(c.rows, func(r plan.InstanceRow) bool { return r.Count >= n })
}

// slopeUpTo returns the gain per instance between row i and the row before it.
func (c *capacityCurve) slopeUpTo(i int) float64 {
	var before plan.InstanceRow
	if i > 0 {
		before = c.rows[i-1]
	}
	return (c.rows[i].RatePerSecond - before.RatePerSecond) / float64(c.rows[i].Count-before.Count)
}

// extrapolatedGain returns what each instance beyond the largest run adds.
func (c *capacityCurve) extrapolatedGain() float64 {
	instanceRate := ratePerInstance(c.largestRow())
	switch {
	case !c.largestRow().Saturated:
		return instanceRate
	case c.hasFlattened():
		return 0
	default:
		return min(instanceRate, c.slopeUpTo(len(c.rows)-1))
	}
}

// hasFlattened reports whether each of the last instances added less than half the throughput of
// the first, although the machine had CPUs to spare. The throughput may then have stopped rising
// anywhere between the last two measured counts.
func (c *capacityCurve) hasFlattened() bool {
	const minShare = 0.5
	return c.largestRow().Saturated && c.cpuLimit == "" && c.slopeUpTo(len(c.rows)-1) < minShare*ratePerInstance(c.rows[0])
}

func ratePerInstance(r plan.InstanceRow) float64 { return r.RatePerSecond / float64(r.Count) }

// busiestInstanceRate returns the rate of the busiest of n instances, at their capacity.
func (c *capacityCurve) busiestInstanceRate(n int) float64 {
	return c.capacityOf(n) / c.effectiveInstances(n)
}

func (c *capacityCurve) largestRow() plan.InstanceRow { return c.rows[len(c.rows)-1] }

func (c *capacityCurve) fastestRow() plan.InstanceRow {
	return slices.MaxFunc(c.rows, func(a, b plan.InstanceRow) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
}

func (c *capacityCurve) anySaturated() bool {
	return slices.ContainsFunc(c.rows, func(r plan.InstanceRow) bool { return r.Saturated })
}

// showsScaling reports whether the runs show what a further instance adds.
func (c *capacityCurve) showsScaling() bool {
	return len(c.rows) > 1 || c.ceiling.count > 0 || c.largestRow().Count == c.partitions
}

// isUntested reports whether n instances are more than any run had, not counting those without a
// partition.
func (c *capacityCurve) isUntested(n int) bool { return c.busyInstances(n) > c.largestRow().Count }

func (c *capacityCurve) untestedReason() string {
	if c.cpuLimit != "" {
		return fmt.Sprintf("this machine's CPUs limited the run of %s to %s: %s",
			plan.InstancesText(c.largestRow().Count), format.Rate(c.largestRow().RatePerSecond), c.cpuLimit)
	}
	fastest := c.fastestRow()
	return fmt.Sprintf("the plan needs more than %s, the highest rate that any run reached (service.count=%d)",
		format.Rate(fastest.RatePerSecond), fastest.Count)
}
