package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// This file compares how fast the sides drain a backlog. The ordinary pairs cannot show a loss of capacity,
// because goodput equals the offered rate as long as a service keeps up.

const (
	checkCapacity   = "capacity"
	capacityPairs   = 3       // the number of pairs that a failure needs
	maxCapacityLoss = 1.0 / 3 // losing this share of the capacity fails the gate
	// maxNoisyLoss applies instead if other programs have slowed every run of the candidate, since they can take
	// half of a machine.
	maxNoisyLoss = 2.0 / 3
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
	case errors.Is(err, ErrNoBacklog) && lastSide == compare.B: // the baseline ran first, and could have a backlog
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
	breach := Check{Name: "under a backlog", difference: &difference{harm: brokenGuarantee, evidence: suspected}, Conclusive: len(p.candidate) == capacityPairs}
	breach.Reason = broken[0].FirstError() + onlyInCandidate(len(broken), p.candidate)
	if len(broken) == capacityPairs {
		breach.difference.evidence = proven
	}
	return append(checks, breach)
}

// capacityCheck compares the candidate's fastest drain with the baseline's slowest, since other programs can only
// slow a run down. The check is Unknown if the loss shows only against the baseline's fastest drain, or if noise
// may explain or hide it.
func (p pairedRuns) capacityCheck() Check {
	const path = "backlog.level_per_second"
	was, missingA := compare.Metric{Path: path}.Values(p.baseline)
	now, missingB := compare.Metric{Path: path}.Values(p.candidate)
	if missingA+missingB > 0 || slices.Min(was) == 0 {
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
