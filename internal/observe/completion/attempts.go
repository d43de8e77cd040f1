package completion

import (
	"slices"
	"time"

	"spillway/internal/observe/latency"
	"spillway/internal/result"
)

// maxRetries bounds the retries of a message that are told apart, for a service that retries for ever.
const maxRetries = 1000

// attempts measures how long a service's attempts take, and how long messages wait between them.
type attempts struct {
	succeeded, failed *latency.Recorder
	retries           []result.ServiceRetry // the first retry of each message, the second, and so on

	wasEmpty  bool         // the work queue, at the last poll
	sincePoll map[int]bool // indexes of the retries that came back since then
}

func newAttempts() attempts {
	return attempts{succeeded: latency.NewRecorder("succeeded"), failed: latency.NewRecorder("failed"), retries: []result.ServiceRetry{}, sincePoll: map[int]bool{}}
}

// succeed records the attempt that finished a message at the given time.
func (a *attempts) succeed(last *delivery, at time.Duration) {
	if last.attempt > 0 && at >= last.delivered {
		a.succeeded.Record(at - last.delivered)
	}
}

// retry records that a message has come back at the given time. A redelivery after a lost connection is no retry.
func (a *attempts) retry(last *delivery, at time.Duration) {
	if last.handedBack == 0 || last.failures >= maxRetries {
		return
	}
	held := last.handedBack - last.delivered
	wait := at - last.handedBack
	a.failed.Record(held)
	if last.failures == len(a.retries) {
		a.retries = append(a.retries, result.ServiceRetry{MinHeldSeconds: held.Seconds(), MinWaitSeconds: wait.Seconds()})
	}
	r := &a.retries[last.failures]
	r.Messages++
	r.MinHeldSeconds = min(r.MinHeldSeconds, held.Seconds())
	r.MinWaitSeconds = min(r.MinWaitSeconds, wait.Seconds())
	a.sincePoll[last.failures] = true
	last.failures++
}

// polled records a poll of the work queue. A retry that came back between two polls of an empty queue did not wait
// there, so its wait is the service's retry delay.
func (a *attempts) polled(empty bool) {
	if a.wasEmpty && empty {
		for i := range a.sincePoll {
			a.retries[i].QueueEmpty = true
		}
	}
	clear(a.sincePoll)
	a.wasEmpty = empty
}

// attemptsSeen returns the service's attempts, or nil unless the proxy has seen every delivery.
func (w *Watcher) attemptsSeen() *result.ServiceAttempts {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.seesDeliveries() {
		return nil
	}
	a := &w.wire.attempts
	return &result.ServiceAttempts{SuccessSeconds: fastestFifth(a.succeeded), FailureSeconds: fastestFifth(a.failed), Retries: slices.Clone(a.retries)}
}

// fastestFifth returns the mean seconds of the fastest fifth of the attempts, which waited least in a prefetch buffer.
func fastestFifth(r *latency.Recorder) *float64 {
	if means := r.PartMeans(5); len(means) > 0 {
		return result.Seconds(means[0])
	}
	return nil
}
