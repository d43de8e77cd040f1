package gate

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// This file finds the SQL statement behind a failed latency. A statement that a timer runs cannot
// fail a cost, but messages may still wait for it, as they do for the query of an outbox relay.

// minJump is the factor by which the blocks of a statement must grow, both per call and per
// message. Larger batches raise only the first, and more polls only the second.
const minJump = 2

// explainLatencyByStatement puts the statement whose blocks have jumped into the reason of the
// first latency that failed. It changes no verdict.
func explainLatencyByStatement(c *compare.Comparison, checks []Check) {
	blockCost := &costs[slices.IndexFunc(costs, func(k cost) bool { return k.counter == &blockCounter })]
	blocksCheck := &checks[slices.IndexFunc(checks, func(c Check) bool { return c.Name == blockCost.path })]
	failed := slices.IndexFunc(checks, isFailedLatency)
	if failed < 0 || blocksCheck.Status == Fail { // a failed cost names the statement itself, and is shown first
		return
	}
	jump := blockCost.largestJump(c)
	if jump == "" {
		return
	}
	latency := &checks[failed]
	latency.Reason = fmt.Sprintf("%s, and %s is worse by %s", jump, result.NameOf(latency.Name), latency.FormatShare(latency.Worse))
	latency.standsAlone = true
	if blocksCheck.Status == Unknown {
		blocksCheck.Status = Info
		blocksCheck.Reason = "the cause of the higher latency"
		blocksCheck.Final = true
	}
}

func isFailedLatency(c Check) bool {
	isLatency := strings.HasPrefix(c.Name, "latency_seconds.") || strings.HasPrefix(c.Name, "oldest_age_seconds.")
	return c.Status == Fail && c.Row != nil && isLatency
}

// largestJump describes the statement whose blocks grew most, among those that grew by minJump.
// Unlike the costs, it includes the work of timers. It returns "" if there is no such statement.
func (k *cost) largestJump(c *compare.Comparison) (text string) {
	runs := pairsWith(c, func(r *result.Result) (float64, bool) { return 0, r.Work != nil && len(r.Work.Statements) > 0 })
	if len(runs.baseline) < k.minPairs {
		return ""
	}
	runs = runs.withEdits()
	metric := compare.Metric{Path: k.path, Counted: true}
	limit := func(was float64) float64 { return max(k.floor, (minJump-1)*was) }
	largest := 0.0
	for _, statement := range runs.statementTexts() {
		perCall := runs.compareBy(metric, blocksPerCall(statement))
		perMessage := runs.compareBy(metric, blocksPerMessage(statement))
		growth := stats.Median(pairIncreases(&perMessage)) // the calls of a timer vary with the machine's load
		if growth > max(largest, limit(perMessage.A)) && judgeRepeatedIncrease(&perCall, limit(perCall.A), k.minPairs) == Fail {
			largest = growth
			quoted := result.Statement{Text: statement}.Quoted()
			text = fmt.Sprintf("%s now touches %s blocks per call, was %s", quoted, roundedCountText(perCall.B), roundedCountText(perCall.A))
		}
	}
	return text
}

func blocksPerMessage(text string) measure {
	return func(r *result.Result) (float64, bool) {
		return float64(totalOf(r.Work, text).Blocks) / float64(r.Work.Messages), true
	}
}

func blocksPerCall(text string) measure {
	return func(r *result.Result) (float64, bool) {
		s := totalOf(r.Work, text)
		return float64(s.Blocks) / float64(max(1, s.Calls)), true
	}
}

// totalOf returns the calls and blocks of a statement in a run, which are 0 if it did not run.
func totalOf(w *result.Work, text string) (total result.Statement) {
	for _, s := range w.Statements {
		if s.Text == text {
			total.Calls += s.Calls
			total.Blocks += s.Blocks
		}
	}
	return total
}
