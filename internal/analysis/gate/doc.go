// Package gate detects regressions. It compares a candidate's runs with those of a baseline, and
// decides for each metric whether it is significantly worse, by more than its limit and the
// machine's noise.
//
// A gate reruns its baseline and judges the ratio, because CI machines differ by more than the
// regressions worth catching; recorded numbers would cause constant false alarms. The baseline (A)
// and the candidate (B) run in pairs, in the order A B, B A. That also measures the noise for free,
// since adjacent runs of one side differ only by chance. Unlike in the verdict of a single run, a
// noisy metric does not invalidate another that is clearly worse.
//
// Terms:
//   - A side is the baseline (also "the base") or the candidate ("the change"). In a compare.Comparison, AllA and AllB
//     are all runs of the sides, and A.Runs and B.Runs only the valid ones. A compare.Row compares one metric.
//   - A cost is what a service spends on its messages, such as SQL statements or memory. A tail is a worst-case
//     metric, such as a p99. The work of timers is what a service does even without messages, such as polling.
//   - An outcome is something that becomes of a message: it writes a table, has an effect, publishes an event to a
//     route (an exchange and routing key), or is skipped. A skipped message is parked, or vanishes without a commit.
//     For one outcome, a message is affected if it is skipped, or if it lacks that table, effect or event.
//   - A table is listed if the profile names it in service.writes.effects. Its successor is its name after a rename.
//   - A scenario is one of the profile's section plan. A model predicts it for each side; see Prediction.
//   - A changed value is a column, or a field of an event, whose content differs between the sides.
//   - A trailer is a line of a commit message that accepts an intended change. AcceptTrailer accepts every slowdown.
//     An allowance (AllowTrailer) accepts one difference up to a bound: "Spillway-Allow: parked by 10%; REASON".
//   - A Check that finds the sides to differ has a difference, from which rule.go derives its status. A check is
//     final if more runs are unlikely to change that status. A defect is a failed difference that is not one of
//     a metric or a threshold.
//   - A metric's Check.Worse is its regression, and Check.Allowed the limit for that. Both are fractions: of
//     Check.scale for a cost or a tail, and otherwise such that twice the time or half the rate is worse by 1.
//
// Invariants: missing data never passes, an undecided result is never reported as a pass, and a
// broken guarantee overrides everything else.
//
// A new outcome needs a kind in internal/result/outcome.go, a count in package outcomes, and words
// in outcome_text.go. A new cost is a row in cost.go and in docs/reference/gate.md. diagnoses.go
// and scans.go decide what the first line calls new, from the counters in
// internal/postgres/tables.go. Report.Answer returns records, which package gatedoc puts into words.
package gate
