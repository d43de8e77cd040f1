package gate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// This file compares how fast the sides drain a backlog. The ordinary pairs cannot show a loss of capacity,
// because goodput equals the offered rate as long as a service keeps up.

const (
	checkCapacity   = "capacity"
	capacityPairs   = 3   // the number of pairs that a failure needs
	maxCapacityLoss = 0.1 // a larger loss fails the gate, if the pairs prove it
	// A pair with a loss of maxQuietLoss counts however much the others vary. maxNoisyLoss applies instead if other
	// programs have slowed the run of the candidate, since they can take half of a machine.
	maxQuietLoss = 1.0 / 3
	maxNoisyLoss = 2.0 / 3
)

// ErrNoBacklog is wrapped by Gate.Drain if the profile allows no backlog.
var ErrNoBacklog = errors.New("no backlog is possible")

// compareCapacity drains pairs until their checks are final. It may always make capacityPairs, and beyond those
// as many as the gate's own limits leave. A capacity that is only shown takes one.
func (g Gate) compareCapacity(ctx context.Context, c *compare.Comparison, isOnlyShown bool) ([]Check, error) {
	if len(g.Metrics) > 0 {
		return []Check{notChecked(checkCapacity, "--metric chooses what is judged")}, nil
	}
	loop := compare.Loop{Pairs: max(capacityPairs, g.maxPairs)}
	began := time.Now()
	var lastSide string
	loop.Run = func(ctx context.Context, step compare.Step) (*result.Result, error) {
		lastSide = step.Side
		return g.Drain(ctx, step, backlogFor(c.A.Runs))
	}
	loop.CanStop = func(a, b compare.Side) bool {
		nextEnd := time.Now().Add(time.Since(began) / time.Duration(len(a.Runs)))
		isOutOfTime := len(a.Runs) >= capacityPairs && !g.deadline.IsZero() && nextEnd.After(g.deadline)
		checks := pairedRuns{a.Runs, b.Runs}.backlogChecks()
		checks[0].Final = checks[0].Final || isOnlyShown
		return isOutOfTime || allFinal(checks)
	}
	a, b, err := loop.Go(ctx)
	switch {
	case errors.Is(err, ErrNoBacklog) && lastSide == compare.B: // the baseline ran first, and could have a backlog
		check := Check{Name: checkCapacity, Reason: "unlike in the base, " + errors.Unwrap(err).Error(), Final: true}
		check.difference = &difference{harm: slowdown, evidence: suspected, label: checkCapacity, share: 1}
		return []Check{check}, nil
	case errors.Is(err, ErrNoBacklog):
		return []Check{notChecked(checkCapacity, errors.Unwrap(err).Error())}, nil
	case err != nil:
		return nil, fmt.Errorf("drain a backlog: %w", err)
	}
	checks := pairedRuns{a.Runs, b.Runs}.backlogChecks()
	checks[0].Final = checks[0].Final || checks[0].difference == nil // the limits have ended the search for a quiet pair
	return checks, nil
}

// backlogFor returns the number of messages to drain. It starts from the usual number, kept between 4 and 20 s of
// the load, whose rate both sides sustain. For a fast service, it raises that to what one handler of the baseline
// finishes in a second, up to 60 s of the load. The result is always between fewest and most.
func backlogFor(baseline []*result.Result) int64 {
	const (
		fewest = 100
		usual  = 400
		most   = 20_000
	)
	if len(baseline) == 0 {
		return usual
	}
	rate, _, _ := baseline[0].Lookup(pathGoodput)
	n := max(min(usual, 20*rate), 4*rate)
	if latency, _, _ := baseline[0].Lookup(pathLowLatency); latency > 0 {
		n = max(n, 1/latency)
	}
	return int64(max(fewest, min(n, 60*rate, most)))
}

// backlogChecks judges the rates, and a guarantee that only the candidate breaks under a backlog.
func (p pairedRuns) backlogChecks() []Check {
	checks := []Check{p.capacityCheck()}
	broken := slices.DeleteFunc(slices.Clone(p.candidate), func(r *result.Result) bool { return !r.BrokeGuarantee() })
	if len(broken) == 0 || slices.ContainsFunc(p.baseline, (*result.Result).BrokeGuarantee) {
		return checks
	}
	breach := Check{Name: "under a backlog", difference: &difference{harm: brokenGuarantee, evidence: suspected}, Final: len(p.candidate) >= capacityPairs}
	breach.Reason = describe.FirstError(broken[0]) + onlyInCandidate(len(broken), p.candidate)
	if len(broken) >= capacityPairs {
		breach.difference.evidence = proven
	}
	return append(checks, breach)
}

// drainedPair is a pair whose drains were both timed.
type drainedPair struct {
	was, now                   float64 // messages per second
	isBaseNoisy, isChangeNoisy bool
}

func (p drainedPair) loss() float64 { return 1 - p.now/p.was }
func (p drainedPair) isNoisy() bool { return p.isBaseNoisy || p.isChangeNoisy }

// provesLoss reports whether a loss has repeated. Noise can only slow a run down, so that takes few pairs in which it
// cannot explain the loss, or more in which it has not hit the candidate alone.
func provesLoss(pairs []drainedPair) bool {
	repeats := func(minPairs int, counts func(drainedPair) bool) bool {
		counted := filter(pairs, counts)
		if len(counted) < minPairs {
			return false
		}
		drop := dropOf(counted)
		return judgeRepeatedIncrease(&drop, maxCapacityLoss*drop.B, minPairs) == Fail
	}
	isGross := func(p drainedPair) bool {
		return p.loss() >= maxNoisyLoss || (p.loss() >= maxQuietLoss && !p.isChangeNoisy)
	}
	return len(filter(pairs, isGross)) >= capacityPairs ||
		repeats(capacityPairs, func(p drainedPair) bool { return !p.isChangeNoisy }) ||
		repeats(minBusyPairs, func(p drainedPair) bool { return !p.isChangeNoisy || p.isBaseNoisy })
}

// dropOf compares the rates with the candidate as side A, so that a loss is an increase.
func dropOf(pairs []drainedPair) compare.Row {
	var was, now []float64
	for _, pair := range pairs {
		was = append(was, pair.was)
		now = append(now, pair.now)
	}
	return compare.PairedRow(compare.Metric{Path: pathDrainRate}, now, was)
}

const pathDrainRate = "backlog.level_per_second"

func (p pairedRuns) drainedPairs() (pairs []drainedPair) {
	for i, base := range p.baseline {
		change := p.candidate[i]
		rates, missing := compare.Metric{Path: pathDrainRate}.Values([]*result.Result{base, change})
		if missing == 0 && rates[0] > 0 {
			pairs = append(pairs, drainedPair{rates[0], rates[1], compare.BusyOf(base).Noisy > 0, compare.BusyOf(change).Noisy > 0})
		}
	}
	return pairs
}

// capacityCheck compares the rates pair by pair, and the fastest drains, which noise has slowed least. A loss that either
// shows is never a pass. Nor is half of it in every one of some noisy pairs, since the noise may hide the rest.
func (p pairedRuns) capacityCheck() Check {
	pairs := p.drainedPairs()
	if len(pairs) == 0 {
		return notChecked(checkCapacity, "a drain could not be timed, as when it ends before all instances work")
	}
	losses := lossesOf(pairs)
	drop := dropOf(pairs)
	was, now := drop.ValuesB, drop.ValuesA
	median := stats.Median(losses)
	fastestLoss := 1 - slices.Max(now)/slices.Max(was)
	allNoisy := len(filter(pairs, drainedPair.isNoisy)) == len(pairs)
	mayHideLoss := allNoisy && slices.Min(losses) > maxCapacityLoss/2
	isNearLimit := len(pairs) < capacityPairs && median > maxCapacityLoss/2 // so few pairs may understate it
	d := &difference{harm: slowdown, label: checkCapacity, share: median, noise: noiseOf(&drop)}
	check := Check{Name: checkCapacity, Status: Pass, Final: !pairs[len(pairs)-1].isNoisy() && !isNearLimit, drains: &p}
	check.Reason = fmt.Sprintf("a backlog drains at %s msg/s, and in the base at %s (limit %s)",
		rangeText(pathDrainRate, now), rangeText(pathDrainRate, was), percentText(maxCapacityLoss))
	switch {
	case min(median, fastestLoss) > maxCapacityLoss && provesLoss(pairs):
		d.evidence = proven
		check.Reason = percentText(d.share) + " lower, as " + check.Reason
	case max(median, fastestLoss) > maxCapacityLoss, mayHideLoss:
		d.evidence = suspected
		d.isMeasured = true    // a quieter machine would decide it
		d.amount = math.Inf(1) // it has no unit, so only a trailer with a percentage covers it
		d.isClearLoss = isClearLoss(median, slices.Min(losses), maxCapacityLoss, len(pairs))
		d.share = max(median, fastestLoss)
		check.Reason = "may be " + percentText(d.share) + " lower, as " + check.Reason
	case !slices.ContainsFunc(pairs, func(p drainedPair) bool { return !p.isBaseNoisy }):
		check.Status = Unknown
		check.Reason += ", but the runs were noisy"
		return check
	default:
		return check
	}
	check.difference = d
	check.Final = d.evidence == proven
	check.problem.Fix = "find the cause, such as fewer handlers, a lower prefetch, a smaller pool or a new lock"
	return check
}

// Capacity is how fast the sides drained a backlog, in messages per second. The check of KindCapacity has its status.
type Capacity struct {
	A         float64             `json:"a"` // medians
	B         float64             `json:"b"`
	Loss      float64             `json:"loss"` // the median of the pairs, as a share of the baseline's rate
	MaxLoss   float64             `json:"max_loss"`
	Baseline  compare.SideSummary `json:"baseline"`
	Candidate compare.SideSummary `json:"candidate"`
}

func (p pairedRuns) capacity(dir string) *Capacity {
	drop := dropOf(p.drainedPairs())
	return &Capacity{
		A:         drop.B,
		B:         drop.A,
		Loss:      stats.Median(lossesOf(p.drainedPairs())),
		MaxLoss:   maxCapacityLoss,
		Baseline:  compare.Side{Name: nameBaseline, Runs: p.baseline}.Summary(dir),
		Candidate: compare.Side{Name: nameCandidate, Runs: p.candidate}.Summary(dir),
	}
}

func lossesOf(pairs []drainedPair) (losses []float64) {
	for _, pair := range pairs {
		losses = append(losses, pair.loss())
	}
	return losses
}
