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

// cost is something that a service spends on its messages, and that depends little on the machine. A
// change in it counts as soon as it repeats, so it needs neither many pairs nor valid timings.
type cost struct {
	path   string
	share  float64 // increase that is allowed, unless the policy allows more
	floor  float64 // absolute increase that is always allowed
	pairs  int     // needed for a failure
	perRun bool    // floor is for all messages of a run together
	timers bool    // it includes the work of timers, which cannot be subtracted

	counter *counter // what it sums over the statements; nil for other costs
}

const (
	pathDeliveries = "retry_storm.amplification"
	pathPublishes  = "work.publishes_per_message"
	pathWAL        = "inbox.wal_bytes_per_message"
	mebibyte       = 1 << 20
)

// costs is in the order in which a failure names them: causes before their effects. Those that a changed
// query plan, a checkpoint or a garbage collector can move for a whole run need a third pair.
var costs = []cost{
	{path: "work.statements_per_message", floor: 0.5, pairs: 2, counter: &calls},
	{path: "work.blocks_per_message", share: 0.2, floor: 10, pairs: 3, counter: &blocks}, // allows for another index
	{path: "work.rows_per_message", share: 0.1, floor: 0.5, pairs: 3, counter: &rows},
	{path: "work.commits_per_message", floor: 0.5, pairs: 2, timers: true},
	{path: pathPublishes, floor: 0.5, pairs: 2},
	{path: pathDeliveries, floor: 0.05, pairs: 2},
	{path: "service.memory_growth_bytes_per_message", share: 0.5, floor: 48 * mebibyte, pairs: 3, perRun: true}, // heaps grow in large steps
	{path: "service.memory_peak_bytes", share: 0.25, floor: 64 * mebibyte, pairs: 3},
	{path: "service.cpu_seconds_per_message", share: 0.25, floor: 0.00025, pairs: 3, timers: true}, // shared cores and caches inflate it
	{path: pathWAL, share: 0.25, floor: 256, pairs: 3, timers: true},
}

// checkCost judges a cost on all pairs that have it, also on those with invalid timings.
func (p Policy) checkCost(c *compare.Comparison, k *cost) Check {
	m := compare.Metric{Path: k.path, Counted: true}
	runs := pairsWith(c, k.value)
	if len(runs.a) == 0 {
		row := &compare.Row{Metric: m, NoData: k.whyUnmeasured(c)}
		return Check{Name: k.path, Status: Unknown, Reason: row.NoData, Row: row, Conclusive: true}
	}
	row := runs.row(m, k.value)
	share := max(k.share, p.MinCountedEffect, minTailEffect)
	floor := k.floor
	if k.perRun {
		floor /= float64(max(1, runs.a[0].Messages.Offered))
	}
	check := Check{Name: k.path, Row: &row, Allowed: share, scale: max(row.A, floor/share)}
	limit := share * check.scale
	check.Worse = math.Round(1000*stats.Median(increases(&row))/check.scale) / 1000 // a smaller change is an artefact
	check.Status = repetition(&row, limit, k.pairs)
	check.Significant = check.Status == Fail
	check.Conclusive = check.Status != Unknown || check.Worse <= share
	switch {
	case check.Status == Fail:
		check.Reason = fmt.Sprintf("%s, up from %s (limit +%s)", result.ValueText(k.path, row.B), result.ValueText(k.path, row.A), check.FormatShare(share))
		k.explain(&check, runs, limit)
	case check.Status == Unknown && len(runs.a) < k.pairs:
		check.Reason = tooFewPairs
	case check.Status == Unknown:
		check.Reason = fmt.Sprintf("%s, was %s, which has not repeated", rangeText(k.path, row.ValuesB), rangeText(k.path, row.ValuesA))
	}
	return check
}

// value returns the cost in a run, without the work of timers if that is known.
func (k *cost) value(r *result.Result) (float64, bool) {
	x, ok, _ := r.Lookup(k.path)
	switch w := r.Work; {
	case ok && k.counter != nil:
		return max(0, x-k.counter.ofTimers(w)), sawTimers(r)
	case ok && k.path == pathPublishes && w.IdlePublishesPerSecond != nil:
		return max(0, x-*w.IdlePublishesPerSecond*w.Seconds/float64(w.Messages)), true
	default:
		return x, ok && k.path != pathPublishes
	}
}

// whyUnmeasured returns why no pair has the cost.
func (k *cost) whyUnmeasured(c *compare.Comparison) string {
	if k.counter == nil {
		return notMeasured
	}
	for _, r := range slices.Concat(c.AllB, c.AllA) {
		if why, found := r.FindingMessage(result.CodeStatementsUnread); found {
			return why
		}
		if r.Work != nil && len(r.Work.Statements) > 0 && !sawTimers(r) {
			return "the service did not drain, so the work of its timers is unknown"
		}
	}
	return notMeasured
}

// explain names the statement behind a failure, and withdraws one that timers or batches may have caused.
func (k *cost) explain(check *Check, runs pairs, limit float64) {
	switch {
	case k.counter != nil:
		regular := k.counter.regular(runs)
		row := runs.row(check.Row.Metric, func(r *result.Result) (float64, bool) { return k.counter.sum(r.Work, regular), true })
		if repetition(&row, limit, k.pairs) == Fail {
			check.Reason = cmp.Or(k.counter.cause(runs, regular), check.Reason)
			check.standsAlone = true
			return
		}
		check.Status, check.Reason = Unknown, cmp.Or(k.counter.cause(runs, runs.statements()), check.Reason)+", which may be a timer or the size of batches"
	case k.timers && timersGrew(runs):
		check.Status = Unknown
		check.Reason = check.Reason + ", which may be the work of timers"
	}
}

// minGaps has, by the number of pairs, how many times the spread of a side's runs must fit between the
// sides. For normal noise, chance then separates them in at most 1 of 200 gates.
var minGaps = map[int]float64{2: 5, 3: 1.5, 4: 0.5, 5: 0.1}

// repetition returns Pass if no pair increased by more than limit, Fail if a larger increase has repeated
// in at least minPairs, and otherwise Unknown.
func repetition(row *compare.Row, limit float64, minPairs int) Status {
	a := row.ValuesA
	b := row.ValuesB
	n := len(row.ValuesA)
	by := increases(row)
	gap := slices.Min(b) - slices.Max(a)
	spread := max(slices.Max(a)-slices.Min(a), slices.Max(b)-slices.Min(b))
	switch {
	case n >= 2 && slices.Max(by) <= limit:
		return Pass
	case n >= minPairs && slices.Min(by) > limit && gap > minGaps[n]*spread:
		return Fail
	case stats.Median(by) > limit && row.P/2 < tailSignRisk: // with many pairs, one outlier hides nothing
		return Fail
	default:
		return Unknown
	}
}

// increases returns b - a for each pair.
func increases(row *compare.Row) []float64 {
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

// pairs holds runs of the baseline and the candidate, with the same index for a pair.
type pairs struct{ a, b []*result.Result }

// measure returns a value of a run, and whether it has one.
type measure func(*result.Result) (float64, bool)

// pairsWith returns the pairs whose runs are complete, and have a value.
func pairsWith(c *compare.Comparison, value measure) (out pairs) {
	has := func(r *result.Result) bool {
		_, ok := value(r)
		return ok && !r.Interrupted()
	}
	for i := range min(len(c.AllA), len(c.AllB)) {
		if has(c.AllA[i]) && has(c.AllB[i]) {
			out.a = append(out.a, c.AllA[i])
			out.b = append(out.b, c.AllB[i])
		}
	}
	return out
}

func (p pairs) row(m compare.Metric, value measure) compare.Row {
	return compare.PairedRow(m, value.of(p.a), value.of(p.b))
}

// of returns the values of the runs that have one.
func (m measure) of(runs []*result.Result) (values []float64) {
	for _, r := range runs {
		if x, ok := m(r); ok {
			values = append(values, x)
		}
	}
	return values
}
