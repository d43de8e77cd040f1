package ledger

import (
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/validate/account"
)

// place is the location of a message, according to events.
type place uint8

const (
	unseen   place = iota // not offered yet
	pending               // due, but not at the broker
	ready                 // in the work queue
	held                  // delivered, unsettled
	inTier                // in a retry tier, until readyAt
	finished              // applied, refused, parked, undeliverable, or lost with its worker
)

// reportedResult is a message's result as reported by the workers. The verdict uses it only for
// messages that no queue shows; see Account.
type reportedResult uint8

const (
	reportedNone reportedResult = iota
	reportedDone
	reportedParked
)

// record is the state of one message, in 32 bytes. A message may be republished after its confirm,
// and redelivered after it finished. No transition undoes a final result, except redrive, which
// restarts the message's life cycle.
type record struct {
	scheduled      time.Duration // when it was due, or last redriven; see hasDueTime
	entered        time.Duration // when it entered its place; for ready, the work queue
	readyAt        time.Duration // in a tier: when the delay expires; in the work queue: since when it has been there continuously
	tier           uint16
	place          place
	attempt        uint8 // the last attempt delivered, capped
	outcome        broker.Outcome
	reportedResult reportedResult
	marks          marks
}

// marks are the boolean flags of a record.
type marks uint8

const (
	lastPublish    marks = 1 << iota // no further publish follows
	wasShed                          // never sent
	delivered                        // delivered at least once
	retriesCounted                   // its retries have been counted
	ackedEarly                       // acked before its work is done: lost if the worker dies
	awaitingResult                   // settled by a user's service; a result or redelivery may follow

	// hasDueTime is set once scheduled is known. On several machines, the events of a worker may reach the
	// lead before those of the publisher. The message has no age until then.
	hasDueTime
)

func (r *record) has(m marks) bool { return r.marks&m != 0 }

func (r *record) set(m marks, on bool) {
	if on {
		r.marks |= m
	} else {
		r.marks &^= m
	}
}

// ageStarts returns the times from which the message's age and its stay in its place count, or never.
func (r *record) ageStarts() (due, entered time.Duration) {
	if !r.has(hasDueTime) {
		return never, never
	}
	return r.scheduled, r.entered
}

// arrive records the due time. It also stands in for the entry time, unless a worker has reported a later one.
func (r *record) arrive(scheduled time.Duration) {
	r.scheduled = scheduled
	r.set(hasDueTime, true)
	r.entered = max(r.entered, scheduled)

	if r.place == unseen {
		r.place = pending
	}
}

func (r *record) shed() {
	r.place = finished
	r.set(wasShed|lastPublish, true)
}

// settle records the outcome of a publish. One confirm makes the broker responsible for the
// message, whatever happens to its other publishes. The time of entry into the work queue is taken
// to be when the confirmed publish was sent.
func (r *record) settle(e *event.Settled) {
	if r.outcome != broker.Confirmed {
		r.outcome = e.Outcome
		// A delivery can overtake the confirm. The message is then no longer pending, but still has the due time that
		// arrive put in place of its entry time.
		lacksEntryTime := r.entered == r.scheduled
		if e.Outcome == broker.Confirmed && lacksEntryTime {
			r.entered = e.Sent
		}
	}
	r.set(lastPublish, e.Final)
	switch {
	case r.place == pending && e.Outcome == broker.Confirmed:
		r.place = ready
		r.entered = e.Sent
		r.readyAt = e.At
	case r.place == pending && e.Final: // the producer has given up
		r.place = finished
	}
}

// deliver records a delivery and reports whether it is the message's first.
func (r *record) deliver(attempt int) (first bool) {
	first = !r.has(delivered)
	r.set(delivered, true)
	if r.reportedResult != reportedNone {
		return first // a duplicate of a finished message
	}
	r.attempt = uint8(min(max(attempt, int(r.attempt)), 255))
	if r.place == inTier { // it has been in the work queue since the tier's delay expired
		r.entered = r.readyAt
	}
	r.place = held
	r.set(ackedEarly, false)
	return first
}

// retry records a confirmed copy in a tier. With a short delay, the copy may already have been
// delivered; the event is then ignored.
func (r *record) retry(tier uint16, attempt int, at, readyAt time.Duration) {
	if r.reportedResult != reportedNone || int(r.attempt) > attempt {
		return
	}
	r.place = inTier
	r.tier = tier
	r.entered = at
	r.readyAt = readyAt
}

// ackEarly records that a held message was acked early, so the broker will not redeliver it.
func (r *record) ackEarly() { r.set(ackedEarly, r.place == held) }

// release records that a worker gave up a held message. The message goes back to the work queue
// with its original entry time. If it was already acked, it is gone until the producer publishes it
// again.
func (r *record) release(at time.Duration) {
	switch {
	case r.place != held: // another event has already moved it on
	case r.has(ackedEarly) && r.has(lastPublish):
		r.place = finished
	case r.has(ackedEarly):
		r.place = pending
		r.entered = r.scheduled
		r.attempt = 0
	default:
		r.place = ready
		r.readyAt = at
	}
}

// settleByService records that a user's service acked or rejected the message. If moreExpected is
// set, the record stays open for a result or a redelivery. A redelivered message keeps its earlier
// times.
func (r *record) settleByService(moreExpected bool) {
	if r.reportedResult == reportedNone {
		r.place = finished
		r.set(awaitingResult, moreExpected)
	}
}

// finish records the final result of a message at the given attempt. That attempt need not have had
// its own delivery, because a handler can retry in place. It returns the number of retries; first
// is false if they were already counted, as for a message that finishes again after a redrive.
func (r *record) finish(attempt int, reported reportedResult, at time.Duration) (retries int, first bool) {
	if r.reportedResult != reportedNone {
		return 0, false
	}
	r.reportedResult = reported
	r.place = finished
	r.entered = at
	r.set(awaitingResult, false)
	r.attempt = uint8(min(max(attempt, int(r.attempt)), 255))
	first = !r.has(retriesCounted)
	r.set(retriesCounted, true)
	return max(int(r.attempt), 1) - 1, first
}

// redrive returns a parked message to the work queue and restarts its ages. The message need not
// have been reported as parked: the broker may have parked it at a delivery limit that the workers do not know.
func (r *record) redrive(at time.Duration) {
	if r.reportedResult == reportedDone {
		return
	}
	r.reportedResult = reportedNone
	r.place = ready
	r.attempt = 0
	r.scheduled = at
	r.set(hasDueTime, true)
	r.entered = at
	r.readyAt = at
}

// closed reports whether no more events are expected: the producer is done with the message, and it
// was either handled or never reached a queue.
func (r *record) closed() bool {
	return r.has(lastPublish) && !r.has(awaitingResult) && r.place == finished
}

// state is the one-byte form of a record. It is all that the account needs, and all that is kept
// after compaction.
type state byte

// Bits of a state. The top two hold a reportedResult (0 to 2). A message that waits at the broker for another attempt
// has no result, so the spare value 3 marks it.
const (
	stateOutcome   state = 0b0000_0111
	stateShed      state = 0b0000_1000
	stateOffered   state = 0b0001_0000
	stateDelivered state = 0b0010_0000
	stateReported  state = 0b1100_0000 // the mask of the top two bits
	stateWaiting   state = 0b1100_0000 // their value 3: in a tier, or released to the broker
)

const stateReportedShift = 6

func (r *record) state() state {
	s := state(r.outcome) | state(r.reportedResult)<<stateReportedShift
	if r.has(wasShed) {
		s |= stateShed
	}
	if r.place != unseen {
		s |= stateOffered
	}
	if r.has(delivered) {
		s |= stateDelivered
	}
	// A released message counts as waiting, since a delivery limit may have moved it out of the work queue unseen.
	wasReleased := r.place == ready && r.has(delivered)
	if r.place == inTier || wasReleased {
		s |= stateWaiting
	}
	return s
}

func (s state) outcome() broker.Outcome { return broker.Outcome(s & stateOutcome) }

func (s state) reportedResult() reportedResult { return reportedResult(s >> stateReportedShift) }

// record expands the state into a closed record with everything that a later event needs. A state has no times, so
// the caller supplies the due time.
func (s state) record(due time.Duration) record {
	r := record{
		scheduled: due, entered: due, place: finished,
		outcome: s.outcome(), reportedResult: s.reportedResult(), marks: lastPublish | hasDueTime,
	}
	r.set(wasShed, s&stateShed != 0)
	r.set(delivered, s&stateDelivered != 0)
	r.set(retriesCounted, r.reportedResult != reportedNone)
	return r
}

// entry returns what the account needs of the state.
func (s state) entry() account.Entry {
	parked := s.reportedResult() == reportedParked
	return account.Entry{
		Offered: s&stateOffered != 0, Shed: s&stateShed != 0, Outcome: s.outcome(),
		Parked: parked, Waiting: parked || s&stateReported == stateWaiting,
	}
}
