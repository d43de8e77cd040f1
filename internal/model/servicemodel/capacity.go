package servicemodel

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
)

// Curve says how the throughput of a service grows with its instances.
type Curve struct {
	Measured []model.InstanceRow // the highest throughput at each measured count, in ascending order of count
	// Rows has the points of the curve. Their counts omit instances without a partition, and their rates assume that
	// every instance is busy. An unsaturated run gives only a lower bound, and is included only if it raises the
	// curve.
	Rows []model.InstanceRow

	Partitions int     // of a Kafka consumer group; 0 if they do not limit the instances
	Ceiling    ceiling // a limit that all instances share
	// OutOfCPU is the smallest run that this machine's CPUs have limited, or the zero value. In
	// production, instances share no CPUs with each other or with the servers, so its rate is only a
	// lower bound.
	OutOfCPU model.InstanceRow
	// Outliers are rows whose rate per instance is clearly below another row's, and comes from one possibly noisy run.
	Outliers []model.InstanceRow

	timeVariance float64 // variance of a handler's time, as a share of its squared mean

	Noise  float64 // share by which the capacity may differ from the measured one
	Margin float64 // share by which a recommended fleet may be slower than measured
}

const (
	// MinNoise is the share by which the capacity of a service differs between two runs on a quiet
	// machine. Near full utilization, even this changes an age or a drain time a lot.
	MinNoise = 0.04
	maxNoise = 0.5
	// A rate per instance below this share of a neighbour's is an outlier.
	OutlierShare = 0.8
)

// calibrateCurve builds the curve from the runs. Its noise is two standard errors of the first row that reaches
// the wanted rate, or else of the largest.
func calibrateCurve(p *profile.Profile, runs []model.Throughput, wanted float64) (c Curve) {
	if p.IsConsumerGroup() {
		c.Partitions = p.Kafka.Partitions
	}

	for _, t := range runs {
		row := model.InstanceRow{Count: t.Profile.Service.Count, RatePerSecond: t.Rate, Saturated: t.Backlogged, Run: t.Result.Run.ID}
		c.Measured = withRow(c.Measured, row)
		if t.FollowsSlowest {
			// The instance with the most partitions set this rate, while the others had time to spare. Scale it to all
			// of them working: by 4/3 for 4 instances on 6 partitions. capacityOf converts it back.
			row.RatePerSecond *= float64(c.BusyInstances(row.Count)) / c.EffectiveInstances(row.Count)
		}
		row.Count = c.BusyInstances(row.Count)
		c.Rows = withRow(c.Rows, row)
	}

	c.Ceiling = c.findCeiling(runs)
	c.Rows = c.withLowerBounds(c.classifyRows(runs))
	c.timeVariance = timeVariance(runs, c.Rows)

	nearest := c.LargestRow()
	if i := slices.IndexFunc(c.Rows, func(r model.InstanceRow) bool { return r.RatePerSecond >= wanted }); i >= 0 {
		nearest = c.Rows[i]
	}
	c.Noise = min(maxNoise, max(MinNoise, 2*RunOf(runs, nearest).Level.Error))
	c.Margin = max(model.MinMargin, c.Noise/(1-c.Noise)) // 25 % more makes up for being 20 % slower
	return c
}

// RunOf returns the run that a row comes from.
func RunOf(runs []model.Throughput, row model.InstanceRow) *model.Throughput {
	return &runs[slices.IndexFunc(runs, func(t model.Throughput) bool { return t.Result.Run.ID == row.Run })]
}

// classifyRows splits the rows into measured capacities and lower bounds, and sets outliers and outOfCPU. A saturated
// row is a capacity, unless this machine's CPUs limited it: its rate per instance dropped, no ceiling explains the
// drop, and every saturated run of that count at a similar rate was out of CPU.
func (c *Curve) classifyRows(runs []model.Throughput) (capacities, bounds []model.InstanceRow) {
	for i, row := range c.Rows {
		isSlowerThan := func(other model.InstanceRow) bool { return RatePerInstance(row) < OutlierShare*RatePerInstance(other) }
		slowerThanSmaller := row.Saturated && len(capacities) > 0 && isSlowerThan(capacities[len(capacities)-1])
		slowerThanLarger := row.Saturated && slices.ContainsFunc(c.Rows[i+1:], isSlowerThan)

		runsAtCount := c.SaturatedRuns(runs, row.Count, row.Count)
		isOutlier := slowerThanSmaller || slowerThanLarger
		if isOutlier && len(runsAtCount) < 2 {
			c.Outliers = append(c.Outliers, row)
		}

		if slowerThanSmaller && !c.Ceiling.isReachedBy(row) && allLackedCPU(runsAtCount, RunOf(runs, row).Rate) {
			c.OutOfCPU = cmp.Or(c.OutOfCPU, row) // keeps the first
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
func allLackedCPU(runs []model.Throughput, rate float64) bool {
	for _, t := range runs {
		if t.Rate > OutlierShare*rate && !wasOutOfCPU(t.Result) {
			return false
		}
	}
	return true
}

// RanOutOfCPU reports whether this machine's CPUs have limited a run.
func (c *Curve) RanOutOfCPU() bool { return c.OutOfCPU.Count > 0 }

// SaturatedRuns returns the saturated runs with low to high busy instances, inclusive.
func (c *Curve) SaturatedRuns(runs []model.Throughput, low, high int) []model.Throughput {
	return slices.DeleteFunc(slices.Clone(runs), func(t model.Throughput) bool {
		count := c.BusyInstances(t.Profile.Service.Count)
		return !t.Backlogged || count < low || count > high
	})
}

// withLowerBounds returns the capacities, and the bounds that are not below their curve. Each added bound raises the
// curve that the next must reach, so the highest rate per instance goes first.
func (c *Curve) withLowerBounds(capacities, bounds []model.InstanceRow) []model.InstanceRow {
	curve := *c
	curve.Rows = capacities
	slices.SortStableFunc(bounds, func(a, b model.InstanceRow) int { return cmp.Compare(RatePerInstance(b), RatePerInstance(a)) })
	for _, row := range bounds {
		if len(curve.Rows) == 0 || row.RatePerSecond >= curve.BusyThroughput(row.Count) {
			curve.Rows = withRow(curve.Rows, row)
		}
	}
	return curve.Rows
}

// withRow adds a row to rows that are sorted by count. Of two rows with the same count, it keeps
// the faster. The faster one also counts as saturated if the slower one was saturated at nearly the
// same rate.
func withRow(rows []model.InstanceRow, row model.InstanceRow) []model.InstanceRow {
	i, found := slices.BinarySearchFunc(rows, row, func(a, b model.InstanceRow) int { return a.Count - b.Count })
	if !found {
		return slices.Insert(rows, i, row)
	}

	faster := rows[i]
	slower := row
	if slower.RatePerSecond > faster.RatePerSecond {
		faster, slower = slower, faster
	}

	isNearSaturation := slower.Saturated && faster.RatePerSecond < (1+model.MinMargin)*slower.RatePerSecond
	faster.Saturated = faster.Saturated || isNearSaturation
	rows[i] = faster
	return rows
}

// CapacityOf returns the highest rate, in messages per second, at which none of n instances falls
// behind.
func (c *Curve) CapacityOf(n int) float64 {
	busy := c.BusyInstances(n)
	return c.BusyThroughput(busy) * c.EffectiveInstances(n) / float64(busy)
}

// BusyInstances returns how many of n instances get messages: all, unless there are fewer partitions.
func (c *Curve) BusyInstances(n int) int { return min(n, cmp.Or(c.Partitions, n)) }

// EffectiveInstances returns the number of evenly loaded instances that n instances are worth. It
// is below n if they do not divide the partitions evenly, because the instance with the most
// partitions falls behind first. For example, 4 instances on 6 partitions are worth 3.
func (c *Curve) EffectiveInstances(n int) float64 {
	if c.Partitions == 0 {
		return float64(n)
	}
	return float64(c.Partitions) / math.Ceil(float64(c.Partitions)/float64(n))
}

// BusyThroughput returns the messages per second that n instances handle while each has work. It is
// interpolated between the measured counts, and extrapolated beyond them up to the ceiling.
func (c *Curve) BusyThroughput(n int) float64 {
	if c.Ceiling.WasMeasured() && n >= c.Ceiling.Count {
		return c.Ceiling.Rate
	}

	last := c.LargestRow()
	if n <= last.Count {
		i := c.RowAtOrAbove(n)
		return c.Rows[i].RatePerSecond + c.slopeUpTo(i)*float64(n-c.Rows[i].Count)
	}

	rate := last.RatePerSecond + c.ExtrapolatedGain()*float64(n-last.Count)
	if hasCeiling := c.Ceiling.Rate != 0; hasCeiling {
		return min(rate, c.Ceiling.Rate)
	}
	return rate
}

// RowAtOrAbove returns the index of the first row with at least n instances, or -1.
func (c *Curve) RowAtOrAbove(n int) int {
	return slices.IndexFunc(c.Rows, func(r model.InstanceRow) bool { return r.Count >= n })
}

// slopeUpTo returns the gain per instance between row i and the row before it.
func (c *Curve) slopeUpTo(i int) float64 {
	var before model.InstanceRow
	if i > 0 {
		before = c.Rows[i-1]
	}
	return (c.Rows[i].RatePerSecond - before.RatePerSecond) / float64(c.Rows[i].Count-before.Count)
}

// lastSlope returns the gain per instance at the end of the curve. It compares the last row with one that has at most
// three quarters of its instances, since noise would dominate the difference between closer rows.
func (c *Curve) lastSlope() float64 {
	const maxShare = 0.75
	last := c.LargestRow()
	var before model.InstanceRow
	for _, row := range c.Rows {
		if float64(row.Count) <= maxShare*float64(last.Count) {
			before = row
		}
	}
	return (last.RatePerSecond - before.RatePerSecond) / float64(last.Count-before.Count)
}

// ExtrapolatedGain returns what each instance beyond the largest run adds.
func (c *Curve) ExtrapolatedGain() float64 {
	instanceRate := RatePerInstance(c.LargestRow())
	switch {
	case !c.LargestRow().Saturated:
		return instanceRate
	case c.HasFlattened():
		return 0
	default:
		return min(instanceRate, c.lastSlope())
	}
}

// HasFlattened reports whether each of the last instances added less than half the throughput of
// the first. The throughput may then have stopped rising anywhere between the last two measured counts.
func (c *Curve) HasFlattened() bool {
	const minShare = 0.5
	return c.LargestRow().Saturated && c.lastSlope() < minShare*RatePerInstance(c.Rows[0])
}

// RatePerInstance returns the messages per second of one instance of a row.
func RatePerInstance(r model.InstanceRow) float64 { return r.RatePerSecond / float64(r.Count) }

// BestRatePerInstance returns the highest RatePerInstance of any row.
func (c *Curve) BestRatePerInstance() (best float64) {
	for _, row := range c.Rows {
		best = max(best, RatePerInstance(row))
	}
	return best
}

// BusiestInstanceRate returns the rate of the busiest of n instances, at their capacity.
func (c *Curve) BusiestInstanceRate(n int) float64 {
	return c.CapacityOf(n) / c.EffectiveInstances(n)
}

// LargestRow returns the row with the most instances.
func (c *Curve) LargestRow() model.InstanceRow { return c.Rows[len(c.Rows)-1] }

// FastestRow returns the row with the highest rate.
func (c *Curve) FastestRow() model.InstanceRow {
	return slices.MaxFunc(c.Rows, func(a, b model.InstanceRow) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
}

// AnySaturated reports whether a row is a capacity, and not only a lower bound.
func (c *Curve) AnySaturated() bool {
	return slices.ContainsFunc(c.Rows, func(r model.InstanceRow) bool { return r.Saturated })
}

// ShowsScaling reports whether the runs show what a further instance adds.
func (c *Curve) ShowsScaling() bool {
	hasTwoCounts := c.BusyInstances(c.Measured[0].Count) < c.LargestCount()
	moreAddNothing := c.Ceiling.WasMeasured() || c.FillsPartitions()
	return hasTwoCounts || moreAddNothing
}

// FillsPartitions reports whether the largest row has an instance for each of Kafka's partitions.
func (c *Curve) FillsPartitions() bool { return c.LargestRow().Count == c.Partitions }

// LargestCount returns the most busy instances that any run had.
func (c *Curve) LargestCount() int {
	return c.BusyInstances(c.Measured[len(c.Measured)-1].Count)
}

// IsUntested reports whether n instances are more than any point of the curve has, not counting those without a
// partition.
func (c *Curve) IsUntested(n int) bool { return c.BusyInstances(n) > c.LargestRow().Count }

// MostCapacity returns the capacity of the best number of instances. More may be slower.
func (c *Curve) MostCapacity() float64 {
	return max(c.CapacityOf(MaxInstances), c.CapacityOf(c.FastestRow().Count))
}

// MaxInstances bounds the fleet that a plan considers.
const MaxInstances = 100_000
