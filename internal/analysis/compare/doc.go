// Package compare compares two sets of runs: the change in each metric, its confidence interval,
// and its statistical significance. It reads results; callers supply the function that performs a
// run.
//
// A side is the set of runs of one variant, A or B. A run is valid if result.Result.Measured is true. The end point
// of a time is the event that stops its clock, such as the commit or the ack. A family is a group of metrics whose
// p-values are adjusted together: the times, the counts, or a service's resources.
//
// Invariants:
//   - An invalid or interrupted run is excluded, with a warning.
//   - A run that broke a guarantee is always reported.
//   - A metric that some run lacks is not compared, nor is a time whose end point differs between runs.
//   - A difference that is not significant is reported as undecided, never as equal.
package compare
