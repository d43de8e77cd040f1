// Package userservice plans a user's service: its instances, its retries for an outage at a constant rate, and its
// autoscaler. A question presents package servicemodel to the search of package solve. At a constant rate, load tests decide
// instead, since no latency is predicted. NextProbe says which run an answer lacks.
//
// Terms:
//   - A probe is a run that the plan asks for. A load test is a run at the requested constant rate.
//   - A doubt is a reason why a plan is UNDECIDED. A successful verification run removes it, unless it is a lasting doubt.
//   - A count is given if the user has set service.count.
//   - A fleet plan keeps the retry settings, and finds the count for a peak or an outage.
//   - The everyday wait is how long messages wait under an autoscaler without a peak or an outage.
//
// Invariants:
//   - A plan is met only if the pessimistic end of its range is.
//   - No miss rests on the rate of a single run.
package userservice
