package userservice

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
)

// This file turns a capacity into a number of instances.

// sizing is the result of a search for the number of instances.
type sizing struct {
	count          int
	neededCapacity float64  // without a margin; 0 if the count was given and not searched for
	hasMargin      bool     // count is enough even if the instances are slower by the margin
	shortfall      string   // why count is not enough; "" if it may be
	details        []string // further misses, and what may help instead
	countToMeasure int      // a count that must be run before the search can decide, or 0
}

func (s sizing) wasSearched() bool { return s.neededCapacity > 0 }
func (s sizing) fallsShort() bool  { return s.shortfall != "" }
func (s sizing) needsRun() bool    { return s.countToMeasure > 0 }

// sizeFor returns the fewest instances that have the needed capacity plus the margin. If no number
// has, it returns the fewest that reach the highest possible capacity.
func sizeFor(c *servicemodel.Curve, needed float64) sizing {
	size := sizing{neededCapacity: needed}
	if size.count = fewestWith(c, (1+c.Margin)*needed); size.count > 0 {
		size.hasMargin = true
		return size
	}

	most := c.MostCapacity()
	// A gain within the noise is worth no further instance.
	size.count = fewestWith(c, (1-servicemodel.MinNoise/2)*most)

	if belowCeiling := c.Ceiling.Rate == 0 || needed < c.Ceiling.Rate; belowCeiling {
		size.countToMeasure = countToConfirmPlateau(c)
	}
	if (1+c.Noise)*most < needed {
		size.shortfall = whyNoneSuffice(c, needed)
	}
	return size
}

func fewestWith(c *servicemodel.Curve, capacity float64) int {
	return fewestInstances(func(n int) bool { return c.CapacityOf(n) >= capacity })
}

// fewestInstances returns the lowest count that is enough, or 0. It tries each, since more
// instances may be slower.
func fewestInstances(enough func(n int) bool) int {
	for n := 1; n <= servicemodel.MaxInstances; n++ {
		if enough(n) {
			return n
		}
	}
	return 0
}

// narrowCount lowers a count that is enough until one fewer is not, or is tooFew. It tries one fewer first, and then
// bisects. The last count for which isEnough was true is the result, and the last for which it was false is one fewer.
func narrowCount(tooFew, enough int, isEnough func(n int) (bool, error)) (int, error) {
	for n := enough - 1; n > tooFew; n = (tooFew + enough) / 2 {
		ok, err := isEnough(n)
		if err != nil {
			return 0, err
		}
		if ok {
			enough = n
		} else {
			tooFew = n
		}
	}
	return enough, nil
}

// countToConfirmPlateau returns the number of instances whose run would show whether a flattened
// curve still rises. A plateau is confirmed once twice the instances have added less than 10 %. It returns 0 if no run
// is needed or possible.
func countToConfirmPlateau(c *servicemodel.Curve) int {
	const reserve = 1.2
	hasKnownLimit := c.Ceiling.WasMeasured() || c.FillsPartitions()
	if !c.HasFlattened() || hasKnownLimit {
		return 0
	}

	last := c.LargestRow()
	half := last.Count / 2
	if isConfirmed := last.RatePerSecond < (1+model.MinMargin)*c.BusyThroughput(max(c.Rows[0].Count, half)); isConfirmed {
		return 0
	}

	// If the last two counts are far apart, the curve may level off between them. Try a little above that point: if 2
	// instances handled 100 msg/s and 16 handled 300, then 6 may reach 300 too, so try 8.
	before := c.Rows[len(c.Rows)-2]
	areFarApart := 2*before.Count < last.Count
	if n := int(math.Ceil(reserve * last.RatePerSecond / servicemodel.RatePerInstance(before))); areFarApart && n < last.Count {
		return n
	}

	isOnPlateau := func(rate float64) bool { return (1+model.MinMargin)*rate >= last.RatePerSecond }
	// Try half the largest count, if it is unmeasured and may be nearly as fast.
	i := c.RowAtOrAbove(half)
	isBetweenRows := i > 0 && c.Rows[i].Count > half
	if isBetweenRows && isOnPlateau(servicemodel.RatePerInstance(c.Rows[i-1])*float64(half)) {
		return half
	}

	// Try twice the first count on the plateau.
	first := c.Rows[slices.IndexFunc(c.Rows, func(r model.InstanceRow) bool { return isOnPlateau(r.RatePerSecond) })]
	if n := c.BusyInstances(min(2*first.Count, MaxRunInstances())); n > last.Count {
		return n
	}
	return 0
}

// smallerCountToMeasure returns a count below size.count that may be enough, or 0. Interpolation
// underestimates a curve that rises linearly and then levels off between two measured counts. The
// returned count would be enough on such a curve.
func smallerCountToMeasure(c *servicemodel.Curve, size sizing) int {
	i := c.RowAtOrAbove(c.BusyInstances(size.count))
	hasRowsAround := i > 0
	if !hasRowsAround || !size.hasMargin || size.neededCapacity == 0 {
		return 0
	}

	below := c.Rows[i-1]
	for n := below.Count + 1; n < size.count; n++ {
		if servicemodel.RatePerInstance(below)*c.EffectiveInstances(n) >= (1+c.Margin)*size.neededCapacity {
			return n
		}
	}
	return 0
}

// whyNoneSuffice explains why no number of instances has the needed capacity.
func whyNoneSuffice(c *servicemodel.Curve, needed float64) string {
	switch {
	case c.Ceiling.Rate > 0 && c.Ceiling.Rate < needed:
		return "more instances would share the same limit: " + c.Ceiling.Text
	case c.FillsPartitions() && c.HasFlattened():
		return fmt.Sprintf("each of the %d partitions has an instance, and the busiest falls behind at %s in all; spread the keys more evenly, "+
			"or find a limit that the instances share", c.Partitions, format.Rate(c.CapacityOf(c.Partitions)))
	case c.HasFlattened():
		last := c.LargestRow()
		half := c.Rows[max(0, c.RowAtOrAbove(last.Count/2+1)-1)] // the last row with at most half as many, or the first
		return fmt.Sprintf("more instances do not help: %d handled %s, and %d handled %s",
			half.Count, format.Rate(half.RatePerSecond), last.Count, format.Rate(last.RatePerSecond))
	case c.Partitions > 0:
		return fmt.Sprintf("kafka.partitions=%d allows only as many busy instances, which handle %s; that rate needs %s partitions and instances",
			c.Partitions, format.Rate(c.CapacityOf(c.Partitions)), format.Count(partitionsFor(c, needed)))
	default:
		return fmt.Sprintf("%s would handle %s, which is not enough", model.InstancesText(servicemodel.MaxInstances), format.Rate(c.CapacityOf(servicemodel.MaxInstances)))
	}
}

// partitionsFor returns how many partitions give the needed capacity plus the margin, with one
// instance for each.
func partitionsFor(c *servicemodel.Curve, needed float64) int {
	return int(math.Ceil((1 + c.Margin) * needed / c.BusiestInstanceRate(c.Partitions)))
}

// whyTooFew explains why n instances do not have the needed capacity.
func whyTooFew(c *servicemodel.Curve, n int, needed float64) string {
	moreAddNothing := c.CapacityOf(n) >= c.CapacityOf(servicemodel.MaxInstances)
	if moreAddNothing && c.ShowsScaling() {
		// The rate may be just within the capacity, yet too close to it. whyNoneSuffice expects one beyond it.
		return whyNoneSuffice(c, max(needed, (1+c.Noise)*c.CapacityOf(n)))
	}
	return fmt.Sprintf("service.count=%d handles %s, which is not enough", n, format.Rate(c.CapacityOf(n)))
}

// recommendSize recommends a number of instances. It adds a caveat if fewer may be enough, and a
// note on Kafka's partitions.
func (a *Answer) recommendSize(size sizing, reason string) {
	curve := &a.model.Curve
	a.recommendCount(size.count, reason)
	if n := smallerCountToMeasure(curve, size); n > 0 {
		a.countToMeasure = n
		a.Certainty.AddCaveat("the throughput flattens between two measured counts, so a run with service.count=%d may show that to be enough", n)
	}
	if a.model.HasPartitions() && !size.fallsShort() {
		a.Notes = append(a.Notes, partitionsText(curve, size))
	}
}

// partitionsText says how the instances of a Kafka consumer group share the topic.
func partitionsText(c *servicemodel.Curve, size sizing) string {
	switch {
	case c.Partitions == 0 && size.count == 1:
		return "one instance takes all partitions of the topic"
	case c.Partitions == 0: // the profile does not set kafka.partitions
		return fmt.Sprintf("the topic needs a multiple of %s partitions; if it has another number, set kafka.partitions", format.Count(size.count))
	case size.count > c.Partitions:
		return fmt.Sprintf("with kafka.partitions=%d, %d of the instances are idle", c.Partitions, size.count-c.Partitions)
	case size.wasSearched() && !size.hasMargin && size.count == c.Partitions:
		return fmt.Sprintf("kafka.partitions=%d allows no more instances; a margin needs %s",
			c.Partitions, format.Count(partitionsFor(c, size.neededCapacity)))
	case size.count == c.Partitions:
		return fmt.Sprintf("each of the %d partitions has an instance, so more instances cannot help", c.Partitions)
	default:
		return fmt.Sprintf("the busiest instance has %d of the %d partitions, and decides", (c.Partitions+size.count-1)/size.count, c.Partitions)
	}
}

// sizingReason says why a count that was searched for is recommended. goal completes the phrase
// "the minimum that".
func sizingReason(c *servicemodel.Curve, size sizing, goal string) string {
	if size.hasMargin {
		return fmt.Sprintf("the minimum that %s, even if instances are %s slower", goal, format.Percent(c.Margin))
	}
	return "the minimum that has the highest throughput"
}

func untestedReason(c *servicemodel.Curve) string {
	if c.RanOutOfCPU() {
		return fmt.Sprintf("this machine's CPUs limited the run of %s to %s", model.InstancesText(c.OutOfCPU.Count), format.Rate(c.OutOfCPU.RatePerSecond))
	}
	fastest := c.FastestRow()
	return fmt.Sprintf("the plan needs more than %s, the highest rate that any run reached (service.count=%d)",
		format.Rate(fastest.RatePerSecond), fastest.Count)
}
