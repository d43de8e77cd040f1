// Package servicemodel predicts a user's service, whose handlers cannot be observed. Calibrate builds a Model from its runs,
// Predict gives the outcome of an Episode, and Judge says what that misses.
//
// Terms, besides those of package model:
//   - A count is a number of instances.
//   - The curve has the capacity at each count, and its rows are the measured points. It may flatten to a plateau, or
//     reach a ceiling: a limit that all instances share, such as a lock. All instances are busy, except those for
//     which a Kafka topic has no partition left.
//   - The noise is the share by which a measured capacity may be wrong, at least 4 %. The minimum of the margin,
//     model.MinMargin, is also the tolerance for comparing two measurements.
//   - The pessimistic end of a Range (Greatest) has the slowest instances that the runs allow, and bad luck. The good end
//     (Least) has the fastest.
//   - Retry delays block each other if they share a queue: RabbitMQ expires only the first message of a queue, so a
//     long delay holds back shorter ones. The simulation omits this.
//   - A bundle is the real messages for which one simulated message stands.
//
// Invariants:
//   - A Model does not change after Calibrate.
//   - Only Predict calls the simulator.
//   - Noise only slows a run down. So the fastest run at a count gives its capacity, and a run that kept up gives a lower bound.
//
// A new figure is a field of model.Figures that Predict fills in and Judge judges. A new limit of a service needs a kind
// of service in tools/lab/serviceplans.
package servicemodel
