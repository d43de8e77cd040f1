package gate

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Judge builds the report for a comparison of the baseline (A) with the candidate (B). Without
// usable runs its status is Invalid or Broken. name is the profile's name.
func Judge(name string, c *compare.Comparison, p Policy) *Report {
	return Gate{Policy: p}.report(name, c)
}

// report makes all checks of the pairs. It judges the outcomes first: if the change parks or ignores messages on
// purpose, that explains a lower goodput, and checks that the runs could not make.
func (g Gate) report(name string, c *compare.Comparison) *Report {
	p := g.Policy
	r := &Report{Comparison: c, Name: name, judgesCosts: p.judgesCosts, trailers: readTrailers(g.AcceptFor, g.Allowances)}
	outcomes := judged(&r.trailers, outcomeChecks(c)...)
	parkedShare := skippedOnPurpose(outcomes, result.OutcomeParked)
	vanishedShare := skippedOnPurpose(outcomes, result.OutcomeVanished)
	ignoresMessages := vanishedShare > 0

	thresholds := thresholdChecks(c)
	if decidesParking(outcomes) { // the runs' own check of parked messages would judge them a second time
		thresholds = slices.DeleteFunc(thresholds, func(t Check) bool { return t.Name == result.CheckParking })
	}
	measured := withDifferences(slices.Concat(p.metricChecks(c), thresholds), parkedShare+vanishedShare)
	measured = judged(&r.trailers, measured...) // now, because comparabilityFor reads their statuses

	r.add(slices.Concat(
		[]Check{guaranteesCheck(c), p.comparabilityFor(c, measured)}, validityChecks(c), missingMetrics(c), p.latencyEnds(c), measured,
		idleKeyChecks(c), unknownChecks(c, ignoresMessages), unprovokedChecks(c), newDiagnoses(c), newScans(c),
		outcomes, valueChecks(g.values), checkChannels(c), g.checkServiceWorks(c),
	)...)
	return r
}

// guaranteesCheck fails if the candidate broke a guarantee. One that only the baseline broke appears in
// the notes, since the change may be its fix.
func guaranteesCheck(c *compare.Comparison) Check {
	broken := slices.DeleteFunc(slices.Clone(c.Broken), func(b compare.Breach) bool { return b.Side != c.B.Name })
	if len(broken) == 0 {
		return Check{Name: checkGuarantees, Status: Pass, Final: true}
	}
	first := broken[0].Run
	reason := fmt.Sprintf("%s (run %s", cmp.Or(describe.FirstError(first), "see its exit code"), first.Run.ID)
	if more := len(broken) - 1; more > 0 {
		reason += fmt.Sprintf(", and %d more", more)
	}

	check := Check{Name: checkGuarantees, Status: Broken, Reason: reason + ")"}
	if problems := describe.Problems(first); len(problems) > 0 {
		check.breach = problems[0].What
		check.problem = problems[0]
	}
	return check
}
