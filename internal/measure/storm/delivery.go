package storm

import "spillway/internal/event"

// OnDelivery makes a Meter or Recorder count a return when a message is delivered again. It is for
// a user's service, whose delays are not known in advance.
type OnDelivery struct{ event.WorkObserver }

// Retried implements event.WorkObserver: the return is counted when it happens.
func (OnDelivery) Retried(event.Retried) {}

// Delivered implements event.WorkObserver.
func (o OnDelivery) Delivered(e event.Delivered) {
	if e.Attempt > 1 {
		o.WorkObserver.Retried(event.Retried{Seq: e.Seq, At: e.At})
	}
}
