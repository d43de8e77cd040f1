package gate

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// cost is a resource that a service spends on its messages, and that depends little on the machine.
// An increase fails the gate as soon as it repeats, so it needs neither many pairs nor valid
// timings.
type cost struct {
	path           string
	share          float64 // relative increase that is allowed, unless the policy allows more
	floor          float64 // absolute increase that is always allowed
	minPairs       int     // number of pairs that a failure needs
	perRun         bool    // floor is for all messages of a run together
	includesTimers bool    // it includes the work of timers, which cannot be subtracted

	counter *statementCounter // set if the cost is a sum over SQL statements
}

func (k *cost) sumsStatements() bool { return k.counter != nil }

const (
	pathDeliveries = "retry_storm.amplification"
	pathPublishes  = "work.publishes_per_message"
	pathWAL        = "inbox.wal_bytes_per_message"
	mebibyte       = 1 << 20
)

// costs lists the costs in the order in which a failure names them: causes before their effects. A
// cost needs a third pair if a query plan, a checkpoint or a garbage collector can shift it for a
// whole run.
var costs = []cost{
	{path: "work.statements_per_message", floor: 0.5, minPairs: 2, counter: &callCounter},
	// The floor allows for another index.
	{path: "work.blocks_per_message", share: 0.2, floor: 10, minPairs: 3, counter: &blockCounter},
	{path: "work.rows_per_message", share: 0.1, floor: 0.5, minPairs: 3, counter: &rowCounter},
	{path: "work.commits_per_message", floor: 0.5, minPairs: 2, includesTimers: true},
	{path: pathPublishes, floor: 0.5, minPairs: 2},
	{path: pathDeliveries, floor: 0.05, minPairs: 2},
	// Heaps grow in large steps.
	{path: "service.memory_growth_bytes_per_message", share: 0.5, floor: 48 * mebibyte, minPairs: 3, perRun: true},
	{path: "service.memory_peak_bytes", share: 0.25, floor: 64 * mebibyte, minPairs: 3},
	// Shared cores and caches inflate the CPU time.
	{path: "service.cpu_seconds_per_message", share: 0.25, floor: 0.00025, minPairs: 3, includesTimers: true},
	{path: pathWAL, share: 0.25, floor: 256, minPairs: 3, includesTimers: true},
}

// checkCost judges a cost on all pairs that have it, even on pairs with invalid timings. The allowed increase is a
// share of the baseline's value or the cost's floor, whichever is larger. With 20 % and a floor of 10, a baseline
// of 30 blocks may grow by 10, and one of 100 by 20.
func (p Policy) checkCost(c *compare.Comparison, judged *cost) Check {
	m := compare.Metric{Path: judged.path, Counted: true}
	runs := pairsWith(c, judged.valueIn)
	if len(runs.baseline) == 0 {
		row := &compare.Row{Metric: m, NoData: judged.whyUnmeasured(c)}
		return Check{Name: judged.path, Status: Unknown, Reason: row.NoData, Row: row, Final: true}
	}
	row := runs.compareBy(m, judged.valueIn)
	share := max(judged.share, p.MinCountedEffect, minAllowedShare)
	floor := judged.floor
	if judged.perRun {
		floor /= float64(max(1, runs.baseline[0].Messages.Offered))
	}
	// The scale makes the floor a share too: in the example, 30 blocks count as 50, of which 20 % are 10.
	scale := max(row.A, floor/share)
	limit := share * scale
	check := Check{Name: judged.path, Row: &row, Allowed: share, scale: scale}
	check.Worse = math.Round(1000*stats.Median(pairIncreases(&row))/scale) / 1000 // less than 0.1 % is an artefact
	check.Status = judgeRepeatedIncrease(&row, limit, judged.minPairs)
	check.Significant = check.Status == Fail
	isDecided := check.Status != Unknown
	check.Final = isDecided || check.Worse <= share // more pairs are worthwhile only for a median beyond the limit
	switch {
	case check.Status == Fail:
		check.Reason = fmt.Sprintf("%s, up from %s (limit +%s)",
			result.ValueText(judged.path, row.B), result.ValueText(judged.path, row.A), check.FormatShare(share))
		judged.attributeFailure(&check, runs, limit)
	case check.Status == Unknown && len(runs.baseline) < judged.minPairs:
		check.Reason = tooFewPairs
	case check.Status == Unknown:
		check.Reason = fmt.Sprintf("%s, was %s, which has not repeated", rangeText(judged.path, row.ValuesB), rangeText(judged.path, row.ValuesA))
	}
	return check
}

// valueIn returns the cost in a run, and whether it is known. From statements and publishes it subtracts the work
// of timers, so these are known only if the run has also watched the idle service.
func (k *cost) valueIn(r *result.Result) (float64, bool) {
	total, ok, _ := r.Lookup(k.path)
	switch w := r.Work; {
	case !ok:
		return total, false
	case k.sumsStatements():
		return max(0, total-k.counter.timerPartPerMessage(w)), sawTimers(r)
	case k.path == pathPublishes:
		if w.IdlePublishesPerSecond == nil {
			return total, false
		}
		timerPart := *w.IdlePublishesPerSecond * w.Seconds / float64(w.Messages)
		return max(0, total-timerPart), true
	default:
		return total, true
	}
}

// whyUnmeasured returns why no pair has the cost.
func (k *cost) whyUnmeasured(c *compare.Comparison) string {
	if !k.sumsStatements() {
		return NotMeasured
	}
	for _, r := range slices.Concat(c.AllB, c.AllA) {
		if why, found := r.FindingMessage(result.CodeStatementsUnread); found {
			return why
		}
		if r.Work != nil && len(r.Work.Statements) > 0 && !sawTimers(r) {
			return "the service did not drain, so the work of its timers is unknown"
		}
	}
	return NotMeasured
}

// attributeFailure names the statement behind a failed cost. If the service's timers or its batch
// sizes may have caused the increase, it changes the failure to Unknown.
func (k *cost) attributeFailure(check *Check, runs pairedRuns, limit float64) {
	switch {
	case k.sumsStatements():
		// Judge again, without the statements that mostly timers run, or that are rare enough to run once per batch.
		messageDriven := k.counter.messageDrivenStatements(runs)
		messageDrivenCost := func(r *result.Result) (float64, bool) { return k.counter.sumPerMessage(r.Work, messageDriven), true }
		row := runs.compareBy(check.Row.Metric, messageDrivenCost)
		if judgeRepeatedIncrease(&row, limit, k.minPairs) == Fail {
			check.Reason = cmp.Or(k.counter.causeText(runs, messageDriven), check.Reason)
			check.standsAlone = true
			return
		}
		check.Status = Unknown
		check.Reason = cmp.Or(k.counter.causeText(runs, runs.statementTexts()), check.Reason) + ", which may be a timer or the size of batches"
	case k.includesTimers && timersGrew(runs):
		check.Status = Unknown
		check.Reason += ", which may be the work of timers"
	}
}

// minGaps maps a number of pairs to the gap that a failure needs between the baseline's highest run
// and the candidate's lowest. The gap is a multiple of the spread within a side. With normally
// distributed noise, chance causes such a gap in at most 1 of 200 gates. From 6 pairs on, the map yields 0, so any
// gap is enough. For example, 2.0 and 2.1 statements against 3.0 and 3.1 have a gap of 9 times the spread, and fail.
var minGaps = map[int]float64{2: 5, 3: 1.5, 4: 0.5, 5: 0.1}

// judgeRepeatedIncrease returns Pass if no pair increased by more than limit, Fail if a larger
// increase has repeated in at least minPairs, and otherwise Unknown.
func judgeRepeatedIncrease(row *compare.Row, limit float64, minPairs int) Status {
	baseline := row.ValuesA
	candidate := row.ValuesB
	limit *= 1 + 1e-9 // an exact count may be right at the limit
	pairs := len(row.ValuesA)
	increases := pairIncreases(row)
	gap := slices.Min(candidate) - slices.Max(baseline)
	spread := max(slices.Max(baseline)-slices.Min(baseline), slices.Max(candidate)-slices.Min(candidate))
	switch {
	case pairs >= 2 && slices.Max(increases) <= limit:
		return Pass
	case pairs >= minPairs && slices.Min(increases) > limit && gap > minGaps[pairs]*spread:
		return Fail
	case stats.Median(increases) > limit && row.P/2 < signTestRisk: // the one-sided sign test tolerates an outlier
		return Fail
	default:
		return Unknown
	}
}

// pairIncreases returns b - a for each pair.
func pairIncreases(row *compare.Row) []float64 {
	out := make([]float64, len(row.ValuesA))
	for i := range out {
		out[i] = row.ValuesB[i] - row.ValuesA[i]
	}
	return out
}

func rangeText(path string, values []float64) string {
	low := result.ValueText(path, slices.Min(values))
	high := result.ValueText(path, slices.Max(values))
	if low == high {
		return low
	}
	return low + " to " + high
}

// pairedRuns holds runs of the baseline and the candidate, with the same index for a pair.
type pairedRuns struct{ baseline, candidate []*result.Result }

// measure returns a value of a run, and whether it has one.
type measure func(*result.Result) (float64, bool)

// pairsWith returns the pairs whose runs are complete, and have a value.
func pairsWith(c *compare.Comparison, value measure) (out pairedRuns) {
	has := func(r *result.Result) bool {
		_, ok := value(r)
		return ok && !r.Interrupted()
	}
	for i := range min(len(c.AllA), len(c.AllB)) {
		if has(c.AllA[i]) && has(c.AllB[i]) {
			out.baseline = append(out.baseline, c.AllA[i])
			out.candidate = append(out.candidate, c.AllB[i])
		}
	}
	return out
}

func (p pairedRuns) compareBy(m compare.Metric, value measure) compare.Row {
	return compare.PairedRow(m, value.valuesOf(p.baseline), value.valuesOf(p.candidate))
}

// valuesOf returns the values of the runs that have one.
func (m measure) valuesOf(runs []*result.Result) (values []float64) {
	for _, r := range runs {
		if x, ok := m(r); ok {
			values = append(values, x)
		}
	}
	return values
}
