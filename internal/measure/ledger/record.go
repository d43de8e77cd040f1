package ledger

import (
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// place is where a message lies, as far as the events tell.
type place uint8

const (
	unseen   place = iota // not offered yet
	pending               // due, not (yet, or no longer) at the broker
	ready                 // in the work queue
	held                  // delivered, unsettled
	waiting               // in a retry tier, until due
	finished              // applied, refused or parked, never to arrive, or gone with its worker
)

// reportedResult is what the workers say came of a message. The verdict does not use it, but for what no queue shows: see Account.
type reportedResult uint8

const (
	reportedNone reportedResult = iota
	reportedDone
	reportedParked
)

// record is the state of one message: 32 bytes. All changes are small transitions. A message may be published again after its
// confirm, and come back after its end: no transition takes back what is settled for good, and redrive begins a new life.
type record struct {
	scheduled      time.Duration // when it was due or, after a redrive, when that put it back
	entered        time.Duration // when it entered its place; for ready, the work queue
	due            time.Duration // waiting: when its tier lets it go, which no event tells; ready: since when it has been there without a break
	tier           uint16
	place          place
	attempt        uint8 // the last attempt delivered, capped
	outcome        broker.Outcome
	reportedResult reportedResult
	marks          marks
}

// marks are what is either so or not.
type marks uint8

const (
	final     marks = 1 << iota // nothing more will be published for it
	wasShed                     // never sent
	delivered                   // once at least
	counted                     // its retries are
	risked                      // the broker counts it as settled before its work is done: if the worker dies, it is gone
	awaited                     // a user's service has settled it, and a result or another delivery may follow
)

func (r *record) is(m marks) bool { return r.marks&m != 0 }

func (r *record) set(m marks, on bool) {
	if on {
		r.marks |= m
	} else {
		r.marks &^= m
	}
}

func (r *record) arrive(scheduled time.Duration) {
	r.scheduled = scheduled
	if r.place == unseen {
		r.place, r.entered = pending, scheduled
	}
}

func (r *record) shed() {
	r.place = finished
	r.set(wasShed|final, true)
}

// settle notes the outcome of a publish. A message that the broker has confirmed once is the broker's to keep, whatever becomes of other
// publishes of it. If this one was confirmed, the message entered the queue after it was sent. A worker may have had it
// before we see the confirm; until then it counts as having entered when it was due.
func (r *record) settle(e *event.Settled) {
	if r.outcome != broker.Confirmed {
		r.outcome = e.Outcome
		if e.Outcome == broker.Confirmed && r.entered == r.scheduled {
			r.entered = e.Sent
		}
	}
	r.set(final, e.Final)
	switch {
	case r.place == pending && e.Outcome == broker.Confirmed:
		r.place, r.entered, r.due = ready, e.Sent, e.At
	case r.place == pending && e.Final:
		r.place = finished
	}
}

// deliver notes a delivery and reports whether it is the message's first.
func (r *record) deliver(attempt int) (first bool) {
	first = !r.is(delivered)
	r.set(delivered, true)
	if r.reportedResult != reportedNone {
		return first // a copy of something that is done
	}
	r.attempt = uint8(min(max(attempt, int(r.attempt)), 255))
	if r.place == waiting { // it left the tier when that let it go, and lay in the work queue since
		r.entered = r.due
	}
	r.place = held
	r.set(risked, false)
	return first
}

// retry notes a confirmed copy in a tier. With a short tier the copy may have been delivered already; then it says nothing
// new.
func (r *record) retry(tier uint16, attempt int, at, due time.Duration) {
	if r.reportedResult != reportedNone || int(r.attempt) > attempt {
		return
	}
	r.place, r.tier, r.entered, r.due = waiting, tier, at, due
}

// risk notes that the broker will not give a held message out again.
func (r *record) risk() { r.set(risked, r.place == held) }

// release notes that the worker of a held message has let it go: it is back in the work queue, with the time it first entered it. Where the broker has
// counted it as settled it is gone, until the producer publishes it again.
func (r *record) release(at time.Duration) {
	switch {
	case r.place != held:
	case r.is(risked) && r.is(final):
		r.place = finished
	case r.is(risked):
		r.place, r.entered, r.attempt = pending, r.scheduled, 0
	default:
		r.place, r.due = ready, at
	}
}

// leave notes that a user's service has settled the message with the broker. If it is delivered again, it goes on with its old times.
func (r *record) leave(expected bool) {
	if r.reportedResult == reportedNone {
		r.place = finished
		r.set(awaited, expected)
	}
}

// finish notes what came of a message at an attempt, which need not have been a delivery of its own, and returns its retries; first is false
// when they were counted before.
func (r *record) finish(attempt int, f reportedResult) (retries int, first bool) {
	if r.reportedResult != reportedNone {
		return 0, false
	}
	r.reportedResult, r.place = f, finished
	r.set(awaited, false)
	r.attempt = uint8(min(max(attempt, int(r.attempt)), 255))
	first = !r.is(counted)
	r.set(counted, true)
	return max(int(r.attempt), 1) - 1, first
}

// redrive puts a parked message back into the work queue: a new life, whose ages count from now. Of one that the broker has parked, at a delivery
// limit that was not known, nobody has told.
func (r *record) redrive(at time.Duration) {
	if r.reportedResult == reportedDone {
		return
	}
	r.reportedResult, r.place, r.attempt = reportedNone, ready, 0
	r.scheduled, r.entered, r.due = at, at, at
}

// closed reports whether nothing more is expected: the producer is through with the message, and it was worked on, or it
// never reached a queue.
func (r *record) closed() bool { return r.marks&(final|awaited) == final && r.place == finished }

// state is what stays of a closed record, and what the account needs of any: one byte.
type state byte

// Bits of a state.
const (
	stateOutcome   state = 0b0000_0111
	stateShed      state = 0b0000_1000
	stateOffered   state = 0b0001_0000
	stateDelivered state = 0b0010_0000
	stateReported  state = 0b1100_0000 // none, done, parked, or:
	stateWaiting   state = 0b1100_0000 // not closed: the broker keeps it, in a tier or given back
)

const stateReportedShift = 6

func (r *record) state() state {
	s := state(r.outcome) | state(r.reportedResult)<<stateReportedShift
	if r.is(wasShed) {
		s |= stateShed
	}
	if r.place != unseen {
		s |= stateOffered
	}
	if r.is(delivered) {
		s |= stateDelivered
	}
	if r.place == waiting || r.place == ready && r.is(delivered) { // from there the delivery limit may have taken it
		s |= stateWaiting
	}
	return s
}

func (s state) outcome() broker.Outcome { return broker.Outcome(s & stateOutcome) }

func (s state) reportedResult() reportedResult { return reportedResult(s >> stateReportedShift) }

// waits reports whether the broker was last told to keep the message: for its next attempt, or for the parking lot, to which a rejected one may still be
// on its way.
func (s state) waits() bool {
	return s.reportedResult() == reportedParked || s&stateReported == stateWaiting
}

// record returns a closed record that stands for the one that the state was taken of: all that a later event can ask of it.
func (s state) record() record {
	r := record{place: finished, outcome: s.outcome(), reportedResult: s.reportedResult(), marks: final}
	r.set(wasShed, s&stateShed != 0)
	r.set(delivered, s&stateDelivered != 0)
	r.set(counted, r.reportedResult != reportedNone)
	return r
}
