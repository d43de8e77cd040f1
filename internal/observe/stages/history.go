package stages

import (
	"math"
	"time"

	"spillway/internal/event"
)

// never is an instant after all others.
const never time.Duration = math.MaxInt64

// history divides the time of one message into stages, from its first known delivery on. Its cursor
// only moves forward, and each move is charged to one stage, so spent always adds up to cursor -
// firstDelivery. It has at most 128 bytes, since a map allocates each larger value.
type history struct {
	firstDelivery time.Duration // time of the first known delivery; 0 if none was seen
	cursor        time.Duration // the time up to which the stages are charged
	readyAt       time.Duration // while waiting: when it is back in the work queue
	waiting       bool          // the message has failed or was released, and has not been delivered since
	inTier        bool          // readyAt is the end of a retry delay, which the broker may exceed
	partial       bool          // there were attempts before the first known delivery
	hasFailed     bool          // an attempt has, and the message is not known to be of the warm-up
	batch         int32         // see event.Handled; of the last attempt
	spent         [numStages]time.Duration

	beforePublish, transit time.Duration // from due to sent, and on to firstDelivery; known once a built-in handler has failed
}

func (h *history) advance(to time.Duration, stage Stage) {
	if to > h.cursor {
		h.spent[stage] += to - h.cursor
		h.cursor = to
	}
}

// deliver advances to a delivery. takenAt is when a handler took the message. For a retry within
// the handler, which has no new delivery, takenAt ends the retry delay.
func (h *history) deliver(delivered, takenAt time.Duration) {
	switch {
	case !h.waiting: // no failure or release explains the time since the cursor
		h.advance(delivered, Unseen)
	case delivered > h.cursor: // a new delivery after a failure or a release
		h.advance(min(h.readyAt, delivered), RetryDelay)
		h.advance(delivered, Ready)
	default: // a retry within the handler
		h.advance(min(h.readyAt, takenAt), RetryDelay)
	}
	h.waiting = false
}

// attempt advances to the end of an attempt.
func (h *history) attempt(e *event.Handled) {
	if e.Started == 0 { // only completion was observed
		return
	}
	// Delivered, Started and Finished are instants. Admission (the wait for a rate limit or a breaker), PoolWait and
	// Database are durations, which end at Started or at Finished.
	takenAt := e.Started - e.Admission
	h.deliver(e.Delivered, takenAt)
	h.advance(takenAt, Prefetch)
	h.advance(e.Started, Admission)
	h.advance(e.Finished-e.Database-e.PoolWait, Handler)
	h.advance(e.Finished-e.Database, Pool)
	h.advance(e.Finished, Database)
	h.batch = int32(e.Batch)
	h.waiting = true  // matters only if the attempt failed
	h.readyAt = never // until Retried gives the delay
}

// release advances to the moment when a consumer released the message. What the consumer did with
// it is unknown, except for the wait for admission.
func (h *history) release(e *event.Released) {
	if e.Delivered > h.cursor {
		h.deliver(e.Delivered, e.Delivered)
	}
	stage := Unseen
	if h.waiting { // no delivery has followed its last attempt, so it was waiting for a retry in the handler
		stage = RetryDelay
	}
	h.advance(e.At-e.Admission, stage)
	h.advance(e.At, Admission)
	h.waiting = true
	h.readyAt = e.At
}

// fit stretches or shrinks the history to the length end - first. Missing time is charged to
// Unseen. A history can be too long if two copies were handled concurrently, or if clocks differ;
// the excess is taken from the earliest stages.
func (h *history) fit(first, end time.Duration) {
	excess := h.cursor - h.firstDelivery - (end - first)
	if excess <= 0 {
		h.spent[Unseen] -= excess
		return
	}
	for stage, d := range h.spent {
		cut := min(d, excess)
		h.spent[stage] = d - cut
		excess -= cut
	}
}
