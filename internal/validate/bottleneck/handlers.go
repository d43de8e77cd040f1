package bottleneck

import "spillway/internal/result"

// workerRun is a run of the built-in workers, whose handlers and pools are measured directly.
type workerRun struct {
	*run
	serviceTime float64 // how long an attempt holds its handler, whether it succeeds or not
}

func newWorkerRun(r *run) *workerRun {
	return &workerRun{run: r, serviceTime: attemptTimeOf(r.util.AttemptSeconds, r.result.Latency.Service)}
}

// attemptTimeOf returns the mean time of all attempts, or else of those that succeeded.
func attemptTimeOf(all *float64, succeeded *result.Latency) float64 {
	if all != nil {
		return *all
	}
	return latencyOrNaN(succeeded).Mean
}

// activeWorkers returns the peak number of built-in workers that could receive messages. In a Kafka
// consumer group, that is at most one per partition.
func (r *workerRun) activeWorkers() float64 {
	n := r.profile.Workers.Count
	if scaled := r.result.Signals.WorkersMax; scaled != nil {
		n = max(n, int(*scaled))
	}
	if partitions := r.partitionLimit(); partitions > 0 {
		n = min(n, partitions)
	}
	return float64(n)
}

func (r *workerRun) totalHandlers() float64 {
	return r.activeWorkers() * float64(r.profile.Workers.Concurrency)
}

// These are shares of the time of the handlers, over the workers that received messages. A handler
// works, or holds a message while it waits for admission, or is idle.

func (r *workerRun) handlerBusyShare() float64 { return r.ofActiveHandlers(orNaN(r.util.Handlers)) }

func (r *workerRun) handlerAdmissionShare() float64 {
	return r.ofActiveHandlers(orNaN(r.util.Admission))
}

func (r *workerRun) handlerOccupiedShare() float64 {
	return r.ofActiveHandlers(orNaN(r.util.Handlers) + orZero(r.util.Admission))
}

// ofActiveHandlers converts a share of all handlers to a share of those that could receive messages. If 2 of 4 workers
// have a partition, 40 % becomes 80 %.
func (r *workerRun) ofActiveHandlers(share float64) float64 {
	return min(1, share*max(1, float64(r.profile.Workers.Count)/r.activeWorkers()))
}

// databaseTime returns the time that an attempt spends in the database.
func (r *workerRun) databaseTime() float64 { return r.serviceTime * orZero(r.util.Database) }

// statementTime is databaseTime without the simulated work that holds the connection.
func (r *workerRun) statementTime() float64 { return max(0, r.databaseTime()-r.workOnConnection()) }

func (r *run) workOnConnection() float64 { return r.profile.MeanDatabaseTime().Seconds() }

// databaseTrips returns the number of database round trips per attempt.
func (r *workerRun) databaseTrips() float64 {
	if r.profile.Inbox.Strategy == strategyTransaction && r.profile.Workers.Batch.Size == 0 {
		return 3 // BEGIN and claim; reserve; log and COMMIT
	}
	return 1
}

// Values of inbox.strategy.
const (
	strategyTransaction = "transaction"
	strategyStatement   = "statement"
	strategyBatch       = "batch"
)
