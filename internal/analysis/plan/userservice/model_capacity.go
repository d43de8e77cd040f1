package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// capacityCurve says how the throughput of a service grows with its instances.
type capacityCurve struct {
	measured []plan.InstanceRow // the highest throughput at each measured count, in ascending order of count
	// rows has the points of the curve. Their counts omit instances without a partition, and their rates assume that
	// every instance is busy. An unsaturated run gives only a lower bound, and is included only if it raises the
	// curve.
	rows []plan.InstanceRow

	partitions int     // of a Kafka consumer group; 0 if they do not limit the instances
	ceiling    ceiling // a limit that all instances share
	// outOfCPU is the smallest run that this machine's CPUs have limited, or the zero value. In
	// production, instances share no CPUs with each other or with the servers, so its rate is only a
	// lower bound.
	outOfCPU plan.InstanceRow
	// outliers are rows whose rate per instance is clearly below another row's, and comes from one possibly noisy run.
	outliers []plan.InstanceRow

	timeVariance float64 // variance of a handler's time, as a share of its squared mean

	noise  float64 // share by which the capacity may differ from the measured one
	margin float64 // share by which a recommended fleet may be slower than measured
}

const (
	// minNoise is the share by which the capacity of a service differs between two runs on a quiet
	// machine. Near full utilization, even this changes an age or a drain time a lot.
	minNoise = 0.04
	maxNoise = 0.5
	// A rate per instance below this share of a neighbour's is an outlier.
	outlierShare = 0.8
)

// calibrateCurve builds the curve from the runs. Its noise is two standard errors of the first row that reaches
// the wanted rate, or else of the largest.
func calibrateCurve(p *profile.Profile, runs []plan.Throughput, wanted float64) (c capacityCurve) {
	if p.IsConsumerGroup() {
		c.partitions = p.Kafka.Partitions
	}

	for _, t := range runs {
		row := plan.InstanceRow{Count: t.Profile.Service.Count, RatePerSecond: t.Rate, Saturated: t.Backlogged, Run: t.Result.Run.ID}
		c.measured = withRow(c.measured, row)
		if t.FollowsSlowest {
			// The instance with the most partitions set this rate, while the others had time to spare. Scale it to all
			// of them working: by 4/3 for 4 instances on 6 partitions. capacityOf converts it back.
			row.RatePerSecond *= float64(c.busyInstances(row.Count)) / c.effectiveInstances(row.Count)
		}
		row.Count = c.busyInstances(row.Count)
		c.rows = withRow(c.rows, row)
	}

	c.ceiling = c.findCeiling(runs)
	c.rows = c.withLowerBounds(c.classifyRows(runs))
	c.timeVariance = timeVariance(runs, c.rows)

	nearest := c.largestRow()
	if i := slices.IndexFunc(c.rows, func(r plan.InstanceRow) bool { return r.RatePerSecond >= wanted }); i >= 0 {
		nearest = c.rows[i]
	}
	c.noise = min(maxNoise, max(minNoise, 2*runOf(runs, nearest).Level.Error))
	c.margin = max(plan.MinMargin, c.noise/(1-c.noise)) // 25 % more makes up for being 20 % slower
	return c
}

func runOf(runs []plan.Throughput, row plan.InstanceRow) *plan.Throughput {
	return &runs[slices.IndexFunc(runs, func(t plan.Throughput) bool { return t.Result.Run.ID == row.Run })]
}

// classifyRows splits the rows into measured capacities and lower bounds, and sets outliers and outOfCPU. A saturated
// row is a capacity, unless this machine's CPUs limited it: its rate per instance dropped, no ceiling explains the
// drop, and every saturated run of that count at a similar rate was out of CPU.
func (c *capacityCurve) classifyRows(runs []plan.Throughput) (capacities, bounds []plan.InstanceRow) {
	for i, row := range c.rows {
		isSlowerThan := func(other plan.InstanceRow) bool { return ratePerInstance(row) < outlierShare*ratePerInstance(other) }
		slowerThanSmaller := row.Saturated && len(capacities) > 0 && isSlowerThan(capacities[len(capacities)-1])
		slowerThanLarger := row.Saturated && slices.ContainsFunc(c.rows[i+1:], isSlowerThan)

		runsAtCount := c.saturatedRuns(runs, row.Count, row.Count)
		isOutlier := slowerThanSmaller || slowerThanLarger
		if isOutlier && len(runsAtCount) < 2 {
			c.outliers = append(c.outliers, row)
		}

		if slowerThanSmaller && !c.ceiling.isReachedBy(row) && allLackedCPU(runsAtCount, runOf(runs, row).Rate) {
			c.outOfCPU = cmp.Or(c.outOfCPU, row) // keeps the first
			row.Saturated = false
		}

		if row.Saturated {
			capacities = append(capacities, row)
		} else {
			bounds = append(bounds, row)
		}
	}

	return capacities, bounds
}

// allLackedCPU reports whether every run that came near a rate was out of CPU.
func allLackedCPU(runs []plan.Throughput, rate float64) bool {
	for _, t := range runs {
		if t.Rate > outlierShare*rate && !wasOutOfCPU(t.Result) {
			return false
		}
	}
	return true
}

func (c *capacityCurve) ranOutOfCPU() bool { return c.outOfCPU.Count > 0 }

// saturatedRuns returns the saturated runs with low to high busy instances, inclusive.
func (c *capacityCurve) saturatedRuns(runs []plan.Throughput, low, high int) []plan.Throughput {
	return slices.DeleteFunc(slices.Clone(runs), func(t plan.Throughput) bool {
		count := c.busyInstances(t.Profile.Service.Count)
		return !t.Backlogged || count < low || count > high
	})
}

// withLowerBounds returns the capacities, and the bounds that are not below their curve. Each added bound raises the
// curve that the next must reach, so the highest rate per instance goes first.
func (c *capacityCurve) withLowerBounds(capacities, bounds []plan.InstanceRow) []plan.InstanceRow {
	curve := *c
	curve.rows = capacities
	slices.SortStableFunc(bounds, func(a, b plan.InstanceRow) int { return cmp.Compare(ratePerInstance(b), ratePerInstance(a)) })
	for _, row := range bounds {
		if len(curve.rows) == 0 || row.RatePerSecond >= curve.busyThroughput(row.Count) {
			curve.rows = withRow(curve.rows, row)
		}
	}
	return curve.rows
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

	isNearSaturation := slower.Saturated && faster.RatePerSecond < (1+plan.MinMargin)*slower.RatePerSecond
	faster.Saturated = faster.Saturated || isNearSaturation
	rows[i] = faster
	return rows
}

// capacityOf returns the highest rate, in messages per second, at which none of n instances falls
// behind.
func (c *capacityCurve) capacityOf(n int) float64 {
	busy := c.busyInstances(n)
	return c.busyThroughput(busy) * c.effectiveInstances(n) / float64(busy)
}

// busyInstances returns how many of n instances get messages: all, unless there are fewer partitions.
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
func (c *capacityCurve) busyThroughput(n int) float64 {
	if c.ceiling.wasMeasured() && n >= c.ceiling.count {
		return c.ceiling.rate
	}

	last := c.largestRow()
	if n <= last.Count {
		i := c.rowAtOrAbove(n)
		return c.rows[i].RatePerSecond + c.slopeUpTo(i)*float64(n-c.rows[i].Count)
	}

	rate := last.RatePerSecond + c.extrapolatedGain()*float64(n-last.Count)
	if hasCeiling := c.ceiling.rate != 0; hasCeiling {
		return min(rate, c.ceiling.rate)
	}
	return rate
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

// lastSlope returns the gain per instance at the end of the curve. It compares the last row with one that has at most
// three quarters of its instances, since noise would dominate the difference between closer rows.
func (c *capacityCurve) lastSlope() float64 {
	const maxShare = 0.75
	last := c.largestRow()
	var before plan.InstanceRow
	for _, row := range c.rows {
		if float64(row.Count) <= maxShare*float64(last.Count) {
			before = row
		}
	}
	return (last.RatePerSecond - before.RatePerSecond) / float64(last.Count-before.Count)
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
		return min(instanceRate, c.lastSlope())
	}
}

// hasFlattened reports whether each of the last instances added less than half the throughput of
// the first. The throughput may then have stopped rising anywhere between the last two measured counts.
func (c *capacityCurve) hasFlattened() bool {
	const minShare = 0.5
	return c.largestRow().Saturated && c.lastSlope() < minShare*ratePerInstance(c.rows[0])
}

func ratePerInstance(r plan.InstanceRow) float64 { return r.RatePerSecond / float64(r.Count) }

func (c *capacityCurve) bestRatePerInstance() (best float64) {
	for _, row := range c.rows {
		best = max(best, ratePerInstance(row))
	}
	return best
}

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
	hasTwoCounts := c.busyInstances(c.measured[0].Count) < c.largestCount()
	moreAddNothing := c.ceiling.wasMeasured() || c.fillsPartitions()
	return hasTwoCounts || moreAddNothing
}

// fillsPartitions reports whether the largest row has an instance for each of Kafka's partitions.
func (c *capacityCurve) fillsPartitions() bool { return c.largestRow().Count == c.partitions }

// largestCount returns the most busy instances that any run had.
func (c *capacityCurve) largestCount() int {
	return c.busyInstances(c.measured[len(c.measured)-1].Count)
}

// isUntested reports whether n instances are more than any point of the curve has, not counting those without a
// partition.
func (c *capacityCurve) isUntested(n int) bool { return c.busyInstances(n) > c.largestRow().Count }

func (c *capacityCurve) untestedReason() string {
	if c.ranOutOfCPU() {
		return fmt.Sprintf("this machine's CPUs limited the run of %s to %s", plan.InstancesText(c.outOfCPU.Count), format.Rate(c.outOfCPU.RatePerSecond))
	}
	fastest := c.fastestRow()
	return fmt.Sprintf("the plan needs more than %s, the highest rate that any run reached (service.count=%d)",
		format.Rate(fastest.RatePerSecond), fastest.Count)
}
