package servicemodel

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/analysis/unfinished"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file finds the rate that one run shows. A saturated run shows a capacity, and any other only a lower bound.

const (
	// keptUpRatio is the share of the confirmed rate that consumers must reach to count as keeping up.
	keptUpRatio = 0.9
	// maxGrowth is the growth of unfinished work, in seconds per second, up to which they do.
	maxGrowth = 0.03
	// minSaturatedSeconds is the shortest saturation from which a rate is calculated.
	minSaturatedSeconds = 3
)

// throughputOf returns the level rate of a run while messages waited, or else its rate under the whole load.
// Backlogged is set if that is the service's capacity. FollowsSlowest is set if even the slowest Kafka partition keeps
// up at that rate, which the sum of all partitions' rates does not show.
func throughputOf(r model.Run) model.Throughput {
	series := r.ReadSeries()
	t := model.Throughput{Run: r, Rate: result.OrZero(r.Result.Handled())}
	if b := r.Result.Backlog; b != nil && b.ToppedUp && b.RateLimited { // the service had time to spare
		return t
	}

	waits := waitsUnderLoad(r, series)
	growing, hasGrowingWait := growingWait(r, series, waits)
	fellBehind := isBehind(t) || hasGrowingWait
	if !fellBehind && IsConstantLoad(r) {
		t.FollowsSlowest = true
		return t
	}

	t.Backlogged = fellBehind
	drained := drainedRate(r.Result)
	rates := saturatedRates(r, series, fellBehind)

	// A drain ends only with the slowest partition, so it is the better measure for a consumer group.
	prefersDrain := r.Profile.IsConsumerGroup() || len(rates) < minSaturatedSeconds
	switch {
	case drained > 0 && prefersDrain:
		t.Rate = drained
		t.Backlogged = true
		t.FollowsSlowest = true
	case len(rates) >= minSaturatedSeconds:
		t.Level = stats.LevelOf(rates)
		t.Rate = t.Level.Rate * handledPerApplied(r.Result)
		t.Backlogged = !isStillRising(t.Level, rates)
		if r.Profile.IsConsumerGroup() {
			followSlowest(&t, stats.Growth(waits, t.Level.Seconds))
		}
	}

	if limit := r.Result.RateOfClassLimit(r.Profile, growing.Class); limit != nil { // the other classes have added to the rate
		t.Rate = min(t.Rate, *limit)
	}
	return t
}

// growingWait reports whether the unfinished work grew under a constant load, and where. Of a run that has not counted
// that work, it judges waits, the ages in the work queue.
func growingWait(r model.Run, series *result.Series, waits []float64) (unfinished.Trend, bool) {
	if !IsConstantLoad(r) {
		return unfinished.Trend{}, false
	}
	if !unfinished.IsCounted(series) {
		return unfinished.Trend{}, stats.Growth(waits, len(waits)) > 0
	}

	trend, grows := unfinished.GrowthOf(r.Profile, series, r.Profile.Load.Rate, 0).Beyond(maxGrowth)
	if !grows || trend.Place == unfinished.Unconfirmed { // slow publishers say nothing of the consumers
		return unfinished.Trend{}, false
	}
	return trend, true
}

// isStillRising reports whether a rate has risen until the end of its run, which makes it a lower bound.
func isStillRising(level stats.Level, rates []float64) bool {
	const minSeconds = 5
	hasLevelEnd := level.Seconds >= minSeconds && stats.LevelOf(rates[len(rates)-level.Seconds:]).Change <= 0
	return level.Change >= model.MinMargin && !hasLevelEnd
}

// followSlowest lowers a run's rate to the one at which its slowest partition keeps up. growth is the rise of the
// oldest message's wait, in seconds per second: at 0.1, its partition handles 90 % of what it receives. That holds
// only while messages are being published, so the rate stays unchanged for a backlog that was published at once.
func followSlowest(t *model.Throughput, growth float64) {
	const stuck = 0.9 // one stuck message ages this fast too, so such a growth says nothing about the rate
	isToppedUp := t.Result.Backlog != nil && t.Result.Backlog.ToppedUp
	switch confirmed := t.Result.Rates.Confirmed; {
	case growth >= stuck:
	case isToppedUp: // messages were published as fast as they were handled, so t.Rate is also the incoming rate
		t.Rate *= 1 - growth
		t.FollowsSlowest = true
	case IsConstantLoad(t.Run) && confirmed != nil:
		t.Rate = min(t.Rate, (1-growth)*(*confirmed))
		t.FollowsSlowest = true
	}
}

// IsConstantLoad reports whether a run had one rate, and neither a backlog nor a fault.
func IsConstantLoad(r model.Run) bool {
	load := &r.Profile.Load
	hasOneRate := len(load.Shape) == 0 && load.Backlog == 0 && !load.Closed()
	return hasOneRate && len(r.Result.Faults) == 0
}

// isBehind reports whether the consumers fell behind without a fault, or did not finish a backlog.
func isBehind(t model.Throughput) bool {
	r := t.Result
	if len(r.Faults) > 0 {
		return false
	}
	isSlower := r.Rates.Confirmed != nil && t.Rate < keptUpRatio*(*r.Rates.Confirmed)
	leftBacklog := r.Backlog != nil && slices.ContainsFunc(r.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleWork })
	leftWork := r.AcksEarly() && r.HasFinding(result.CodeNotDrained) // the backlog is inside the service
	return isSlower || leftBacklog || leftWork
}

// waitsUnderLoad returns the age of the oldest message in the work queue, in each second of the load. It returns nil
// for a broker that keeps a delayed retry in that queue, where it gets older although the consumers keep up.
func waitsUnderLoad(r model.Run, series *result.Series) (waits []float64) {
	if b := r.Profile.Broker; b == profile.BrokerJetStream || b == profile.BrokerSQS {
		return nil
	}
	for i, age := range series.Numbers["oldest_work_seconds"] {
		if series.TextAt("phase", i) == phaseLoad && !math.IsNaN(age) {
			waits = append(waits, age)
		}
	}
	return waits
}

const phaseLoad = "load"

// saturatedRates returns the rate of applied messages in each second in which messages waited and no fault was active.
// A large prefetch can keep the queue empty although the service falls behind. If such a run had a backlog in fewer
// than half as many seconds as its load lasted, all seconds of the load count.
func saturatedRates(r model.Run, series *result.Series, fellBehind bool) []float64 {
	elapsed := series.Numbers[result.ElapsedColumn]
	ready := series.Numbers["ready"]
	applied := series.Numbers["applied"]
	var queued, underLoad []float64
	for i := 1; i < len(applied); i++ {
		length := elapsed[i] - elapsed[i-1]
		isUsable := !math.IsNaN(applied[i]) && length > 0 && series.TextAt("fault", i) == ""
		if !isUsable || r.Result.Backlog.IsFillingAt(elapsed[i-1]) {
			continue
		}

		phase := series.TextAt("phase", i)
		if phase == phaseLoad {
			underLoad = append(underLoad, applied[i]/length)
		}

		// A run that fell behind may end with a backlog, so messages still wait while the service is being stopped.
		isStopping := fellBehind && phase == "drain" && i >= len(applied)-minSaturatedSeconds
		everyInstanceHadWork := i < len(ready) && min(ready[i-1], ready[i]) > float64(r.Profile.Service.Count) // false for NaN
		if everyInstanceHadWork && !isStopping {
			queued = append(queued, applied[i]/length)
		}
	}

	if fellBehind && 2*len(queued) < len(underLoad) {
		return underLoad
	}
	return queued
}

// drainedRate returns the rate at which a backlog was drained, or 0.
func drainedRate(r *result.Result) float64 {
	if r.Backlog == nil || r.AcksEarly() {
		return 0
	}
	return result.OrZero(r.Backlog.ProcessedPerSecond)
}

// timeVariance returns the variance of a handler's time, as a share of its squared mean. The runs do not time a
// handler, but uneven times make a saturated rate uneven: the relative variance of the time is that of the messages
// per second, multiplied by the rate (Cox 1962, for renewal processes). So 10 ± 2 msg/s give 0.2² × 10 = 0.4.
func timeVariance(runs []model.Throughput, rows []model.InstanceRow) float64 {
	var variances []float64
	for _, row := range rows {
		if level := RunOf(runs, row).Level; level.Seconds > 0 {
			rateVariance := level.Error * level.Error * float64(level.Seconds)    // of one second, relative to the squared rate
			beyondMachine := max(0, rateVariance-model.MinMargin*model.MinMargin) // any rate varies by that much from second to second
			variances = append(variances, beyondMachine*level.Rate)
		}
	}

	if len(variances) == 0 {
		return 0
	}
	return stats.Mean(variances)
}

// handledPerApplied returns the ratio of handled to applied messages. It is above 1 if some are acked without an
// effect.
func handledPerApplied(r *result.Result) float64 {
	if applied := result.OrZero(r.Rates.Applied); applied > 0 {
		return max(1, *r.Handled()/applied)
	}
	return 1
}
