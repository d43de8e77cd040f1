package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file compares how fast the sides drain a backlog. Below their limits, goodput only repeats the offered rate.

const (
	checkCapacity = "capacity"
	capacityPairs = 3 // for a failure
	// The capacity may be lower by these shares. The second holds if other programs have slowed
	// every run of the candidate, since they can take half of a machine.
	maxCapacityLoss, maxNoisyLoss = 1.0 / 3, 2.0 / 3
)

// ErrNoBacklog is wrapped by Gate.Drain if the profile allows no backlog.
var ErrNoBacklog = errors.New("no backlog is possible")

// compareCapacity drains one pair, and two more while the candidate is worse.
func (g Gate) compareCapacity(ctx context.Context, c *compare.Comparison) ([]Check, error) {
	if len(g.Metrics) > 0 {
		return []Check{notChecked(checkCapacity, "--metric chooses what is judged")}, nil
	}
	loop := compare.Loop{Pairs: capacityPairs}
	var lastSide string
	loop.Run = func(ctx context.Context, step compare.Step) (*result.Result, error) {
		lastSide = step.Side
		return g.Drain(ctx, step, backlogFor(c.A.Runs))
	}
	loop.CanStop = func(a, b compare.Side) bool {
		return !slices.ContainsFunc(pairedRuns{a.Runs, b.Runs}.backlogChecks(), func(c Check) bool { return !c.Conclusive })
	}
	a, b, err := loop.Go(ctx)
	switch {
	case errors.Is(err, ErrNoBacklog) && lastSide == compare.B: // the baseline runs first
		check := Check{Name: checkCapacity, Reason: "unlike in the base, " + errors.Unwrap(err).Error(), Conclusive: true}
		check.difference = &difference{harm: slowdown, evidence: suspected, label: checkCapacity, share: 1}
		return []Check{check}, nil
	case errors.Is(err, ErrNoBacklog):
		return []Check{notChecked(checkCapacity, errors.Unwrap(err).Error())}, nil
	case err != nil:
		return nil, fmt.Errorf("drain a backlog: %w", err)
	default:
		return pairedRuns{a.Runs, b.Runs}.backlogChecks(), nil
	}
}

// backlogFor returns what one handler of the baseline finishes in a second. It keeps that between 4 and 60 s of the load,
// whose rate both sides sustain.
func backlogFor(baseline []*result.Result) int64 {
	const fewest, usual, most = 100, 400, 20_000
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
	breach := Check{Name: "under a backlog", difference: &difference{harm: brokenGuarantee, evidence: suspected}, Conclusive: len(p.candidate) == capacityPairs}
	breach.Reason = fmt.Sprintf("%s (in %d of %d runs, and in none of the baseline)", broken[0].FirstError(), len(broken), len(p.candidate))
	if len(broken) == capacityPairs {
		breach.difference.evidence = proven
	}
	return append(checks, breach)
}

// capacityCheck goes by the best run of the candidate, since other programs can only slow a run down.
func (p pairedRuns) capacityCheck() Check {
	const path = "backlog.level_per_second"
	rateOf := measure(func(r *result.Result) (float64, bool) {
		rate, ok, _ := r.Lookup(path)
		return rate, ok
	})
	was := rateOf.valuesOf(p.baseline)
	now := rateOf.valuesOf(p.candidate)
	if len(was) < len(p.baseline) || len(now) < len(p.candidate) || slices.Min(was) == 0 {
		return notChecked(checkCapacity, "a drain could not be timed, as when it ends before all instances work")
	}
	allNoisy := func(runs []*result.Result) bool { return compare.BusyOf(runs...).Noisy == len(runs) }
	loss := 1 - slices.Max(now)/slices.Min(was)
	check := Check{Name: checkCapacity, Status: Pass, Conclusive: loss < maxCapacityLoss || len(now) == capacityPairs}
	check.Reason = fmt.Sprintf("a backlog drains at %s msg/s, and in the base at %s", rangeText(path, now), rangeText(path, was))
	switch {
	case loss >= maxNoisyLoss, loss >= maxCapacityLoss && !allNoisy(p.candidate):
		check.difference = &difference{harm: slowdown, evidence: proven, label: checkCapacity, share: loss}
		check.Reason = percentText(loss) + " lower, as " + check.Reason
		check.problem.Fix = "look for fewer handlers, a lower prefetch, a smaller pool or a new lock"
	case 1-slices.Max(now)/slices.Max(was) >= maxCapacityLoss, allNoisy(p.baseline):
		check.Status = Unknown
		check.Reason += ", but the runs were noisy"
	}
	return check
}
