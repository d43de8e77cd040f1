package storm

import "spillway/internal/event"

// RetryOnRedelivery wraps a Meter or Recorder so that it counts a retry as back from its delay (a return)
// when the message is delivered again. It is for a user's service, whose delays are not known in
// advance.
type RetryOnRedelivery struct{ event.WorkObserver }

// Retried does nothing: Delivered counts the return instead.
func (RetryOnRedelivery) Retried(event.Retried) {}

// Delivered counts a return for every attempt after the first.
func (o RetryOnRedelivery) Delivered(e event.Delivered) {
	if e.Attempt > 1 {
		o.WorkObserver.Retried(event.Retried{Seq: e.Seq, At: e.At})
	}
}
