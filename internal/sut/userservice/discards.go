package userservice

import (
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/validate"
)

// newDiscards returns the rule for invalid messages that end nowhere, with the evidence that the broker offers. Call it
// before the load starts.
func (ev *evidence) newDiscards() validate.Discards {
	isBad := func(seq int64) bool { return ev.wiring.Load().IsBad(seq) }
	d := validate.Discards{Profile: ev.Profile, IsBad: isBad, GaveUp: ev.wasDeadLettered}
	if namespace, ok := ev.Namespace.(admin.Terminating); ok && len(ev.Profile.Load.Bad) > 0 {
		d.GaveUp = namespace.WatchTerminations(func(messageID string) (int64, bool) {
			seq := envelope.Sequence(ev.RunID, &envelope.Headers{Seq: envelope.NoSeq}, messageID)
			return seq, seq != envelope.NoSeq && isBad(seq)
		})
	}
	return d
}

// wasDeadLettered reports whether the service rejected the last delivery of a message from a queue whose dead letters
// have a route to a queue.
func (ev *evidence) wasDeadLettered(seq int64) bool {
	if !ev.seesDeliveries() {
		return false
	}
	queue, wasRejected := ev.recorder.RejectedFrom(seq)
	return wasRejected && ev.vhost.DeadLettering()[queue]
}
