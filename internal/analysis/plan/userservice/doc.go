// Package userservice plans a user's service, whose handlers cannot be observed. Every question
// takes the same steps:
//
//	runs ──Calibrate──► Model ──┐
//	                            ├──Predict──► Prediction ──searches──► Answer ──NewCheck──► a run
//	request ─────────► Scenario ┘
//
// The searches are in instances.go and loadtests.go (a constant rate), delays.go (an outage at a
// constant rate), fleet.go and scaler.go (varying traffic). sizing.go turns a capacity into
// instances, and judge.go a range into a verdict. NextProbe says which run an answer lacks.
//
// Terms:
//   - A probe is a run that the plan asks for. A load test is a run at the requested constant rate.
//   - A miss is a reason why a plan is MISSED, and a doubt one why it is UNDECIDED. A successful
//     verification run removes a doubt, unless it is a lasting doubt. A caveat leaves the verdict as it is.
//   - A count is a number of instances. It is given if the user has set service.count.
//   - The curve has the capacity at each count, and its rows are the measured points. It may flatten to a plateau, or
//     reach a ceiling: a limit that all instances share, such as a lock. All instances are busy, except those for
//     which a Kafka topic has no partition left.
//   - The noise is the share by which a measured capacity may be wrong, at least 4 %. The margin is the spare capacity
//     of a recommendation. Its minimum, plan.MinMargin (10 %), is also the tolerance for comparing two measurements.
//   - A fleet plan (Answer.Fleet is set) keeps the retry settings, and finds the count for a peak or an outage.
//   - The bad end of a Range (Greatest) has the slowest instances that the runs allow, and bad luck. The good end
//     (Least) has the fastest.
//   - Retry delays block each other if they share a queue: RabbitMQ expires only the first message of a queue, so a
//     long delay holds back shorter ones. The simulation omits this.
//   - A bundle is the real messages for which one simulated message stands.
//   - A chance failure is an attempt that fails at random, outside an outage.
//   - The everyday wait is how long messages wait under an autoscaler without a peak or an outage.
//
// Invariants:
//   - A Model does not change after Calibrate.
//   - Only Predict calls the simulator, and only findMisses judges a prediction.
//   - A plan is met only if the bad end of its Range is.
//   - Noise only slows a run down. So the fastest run at a count gives its capacity, a run that
//     kept up gives a lower bound, and no miss rests on the rate of a single run.
//   - A search returns its result. Only the methods of Answer and deployment write the plan.
//
// A new figure is a field of plan.Figures that predict.go fills in and findMisses judges. A new
// limit of a service goes into a model_*.go file, with a kind of service in tools/lab/serviceplans.
package userservice
