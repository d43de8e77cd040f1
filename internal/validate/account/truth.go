package account

import "spillway/internal/sys/sparse"

// Truth is what the servers hold at the end of a run, by sequence number: effects and claims (ids
// in the inbox) from PostgreSQL, and queued messages from the broker. The audit, which reads the
// servers after the run, fills it from one goroutine, and Account reads it once. It takes two bytes
// per message, and almost nothing for consecutive messages that ended alike.
//
// The zero value is not usable; call NewTruth.
type Truth struct {
	Job Job // set before any effect is judged
	// Late has the messages of a drill that were acked or committed after a newer event of their order.
	Late map[int64]bool

	marks                                    sparse.Table[mark]
	span                                     int64 // exclusive upper bound of the run's sequence numbers
	duplicateEffects                         int64 // effects beyond the first, over all ids
	unattributedRepeats, unattributedMissing int64 // see Unattributed

	hasOrders       bool                  // the producer commits a row in the orders table with each message
	requestProblems sparse.Table[Problem] // see Flag
	foreign         int64                 // rows and messages without a sequence number of this run
	foreignParked   int64                 // those of them in a parking queue

	queues     map[string]*foundQueue // by name
	queuesRead bool

	unreadable int64 // messages that the broker holds but that cannot be read

	unreadParked, unreadQueued int64 // growth of a running service's queues during the run

	unaudited      []string
	databaseUnread bool
	inconclusive   []string // reasons why a message's absence proves nothing
	unchecked      bool     // the run does not check effects

	dropped, undecided sparse.Table[bool] // see Dropped and Undecided
	whyUndecided       []string

	drops                Drops              // see MayDrop
	removed              int64              // see Removed
	undelivered, givenUp sparse.Table[bool] // see Undelivered and GivenUpIn
}

// mark records where a message was found.
type mark uint16

const (
	markApplied mark = 1 << iota
	markRefused
	markClaimed
	markParked
	markWork
	markTier
	markOrdered   // its order is committed
	markUnsent    // its outbox row is unsent
	markExpirable // it was parked for longer than the retention
	markIgnored
	markNoEffect        // it was handled, and had no effect
	markConfirmed       // confirmed by the broker; set by Account if effects are unchecked
	markEffect          // it has a row in the effect log
	markDuplicateEffect // it has more than one row in the effect log
	markIncomplete      // it lacks an effect that it has in a reference run
	markDiffers         // it wrote something else than in a reference run

	markEffectRows = markEffect | markDuplicateEffect
	markHandled    = markApplied | markRefused | markIgnored
)

// Place is a kind of queue in which the audit found a message.
type Place uint8

// The kinds of queue.
const (
	InWork Place = iota
	InTier
	InParking
)

// NewTruth returns an empty Truth for the sequence numbers 0 to span-1; see Ledger.Span.
func NewTruth(span int64) *Truth {
	return &Truth{Late: map[int64]bool{}, span: span, queues: map[string]*foundQueue{}}
}

// Effects records a message's applied and refused rows in the effect log.
func (t *Truth) Effects(seq int64, applied, refused int64) {
	if !t.inRange(seq) {
		t.foreign += applied + refused
		return
	}
	m := mark(0)
	if applied > 0 {
		m |= markApplied
	}
	if refused > 0 {
		m |= markRefused
	}
	t.countEffectRows(seq, m, applied+refused)
}

// Ignored records a message's ignored rows in the effect log.
func (t *Truth) Ignored(seq, rows int64) {
	if rows == 0 {
		return
	}
	if !t.inRange(seq) {
		t.foreign += rows
		return
	}
	t.countEffectRows(seq, markIgnored, rows)
}

// countEffectRows adds marks to a message, and counts its rows in the effect log. Its first row is its effect, and each
// further row is a duplicate.
func (t *Truth) countEffectRows(seq int64, m mark, rows int64) {
	before := t.marks.At(seq)
	m |= before
	if rows > 0 && before&markEffect == 0 {
		m |= markEffect
		rows--
	}
	if rows > 0 {
		m |= markDuplicateEffect
		t.duplicateEffects += rows
	}
	t.marks.Set(seq, m)
}

// Claimed records a message whose id is in the inbox.
func (t *Truth) Claimed(seq int64) { t.markOrCountForeign(seq, markClaimed) }

// Stored records a message found in a queue.
func (t *Truth) Stored(seq int64, where Place) {
	t.markOrCountForeign(seq, [...]mark{InWork: markWork, InTier: markTier, InParking: markParked}[where])
	switch {
	case !t.inRange(seq) && where == InParking:
		t.foreignParked++
	case t.inRange(seq) && t.givenUp.At(seq): // this copy will be delivered
		t.givenUp.Set(seq, false)
	}
}

// Ordered records a message for which the producer committed a row in the orders table. Only modes
// that publish through a database have orders.
func (t *Truth) Ordered(seq int64) {
	t.hasOrders = true
	t.markOrCountForeign(seq, markOrdered)
}

// Pending records a message whose outbox row is not marked sent.
func (t *Truth) Pending(seq int64) { t.markOrCountForeign(seq, markUnsent) }

// Expirable records a message that was parked for longer than the retention, so that its absence
// counts as expiry; see Ledger.Expired.
func (t *Truth) Expirable(seq int64) { t.markOrCountForeign(seq, markExpirable) }

// Unreadable records how many messages the broker holds that cannot be read, because they await the
// broker's own delay or a dead-letter target. Their ids are unknown.
func (t *Truth) Unreadable(n int64) { t.unreadable = n }

// Unread records by how many messages the parking queue and the other queues of an already running
// service grew during the run. Such a service's queues are only counted, so the ids are unknown.
func (t *Truth) Unread(parked, queued int64) {
	t.unreadParked = parked
	t.unreadQueued = queued
}

// Unaudited records a place that could not be read. Such a run never passes.
func (t *Truth) Unaudited(what string) { t.unaudited = append(t.unaudited, what) }

// Inconclusive records why a missing message need not be lost: for example, the query for effects
// found no message at all, or a place cannot be read. Unlike Unaudited, it has no consequence if
// every message is found.
func (t *Truth) Inconclusive(reason string) { t.inconclusive = append(t.inconclusive, reason) }

// Unchecked records that the run does not check effects. A message that is not found is then only
// known to have left the queues.
func (t *Truth) Unchecked() { t.unchecked = true }

// ChecksEffects reports whether Unchecked was not called.
func (t *Truth) ChecksEffects() bool { return !t.unchecked }

// UnreadDatabase records that claims and effects could not be read, so their absence proves
// nothing.
func (t *Truth) UnreadDatabase(reason string) {
	t.databaseUnread = true
	t.Unaudited("the database: " + reason)
}

// Found reports whether the audit found an effect of the message, or a copy in a queue.
func (t *Truth) Found(seq int64) bool {
	return t.marks.At(seq)&(markHandled|markParked|markWork|markTier|markExpirable) != 0
}

// Span returns the span given to NewTruth.
func (t *Truth) Span() int64 { return t.span }

// NoEffect records that a message counts as applied, but its business effect is missing.
func (t *Truth) NoEffect(seq int64) {
	if t.inRange(seq) {
		t.addMark(seq, markNoEffect)
	}
}

// TookEffect reports whether a message was applied and is not marked by NoEffect.
func (t *Truth) TookEffect(seq int64) bool {
	return t.marks.At(seq)&(markApplied|markNoEffect) == markApplied
}

// Settled reports whether a message left the queues in a run that does not check effects. It is
// valid after Log.Account.
func (t *Truth) Settled(seq int64) bool {
	if !t.unchecked || t.marks.At(seq)&markConfirmed == 0 {
		return false
	}
	return !t.Found(seq) && !t.dropped.At(seq) && !t.undecided.At(seq)
}

// Parked reports whether a message is in the parking queue, or has expired from it.
func (t *Truth) Parked(seq int64) bool {
	return t.marks.At(seq)&(markParked|markExpirable) != 0
}

func (t *Truth) markOrCountForeign(seq int64, m mark) {
	if !t.inRange(seq) {
		t.foreign++
		return
	}
	t.addMark(seq, m)
}

func (t *Truth) addMark(seq int64, m mark) { t.marks.Set(seq, t.marks.At(seq)|m) }

func (t *Truth) inRange(seq int64) bool { return seq >= 0 && seq < t.span }

// ExternalStatus is the status of an applied message's side effect outside the database.
type ExternalStatus uint8

const (
	// EffectDone: the downstream has performed the effect.
	EffectDone ExternalStatus = iota
	// EffectPending: a row requests the effect, and a relay will perform it.
	EffectPending
	// EffectMissing: the effect was not performed, and nothing requests it.
	EffectMissing
)

// ExternalStatusOf returns the status, given whether the downstream has the effect and whether a
// row still requests it. A call can succeed before its row is marked.
func ExternalStatusOf(done, pending bool) ExternalStatus {
	switch {
	case done:
		return EffectDone
	case pending:
		return EffectPending
	default:
		return EffectMissing
	}
}

// Repeated records that a message had a second effect. It counts once, however many writes show it.
func (t *Truth) Repeated(seq int64) {
	if t.marks.At(seq)&markDuplicateEffect == 0 {
		t.duplicateEffects++
		t.addMark(seq, markDuplicateEffect)
	}
}

// Incomplete records that a message lacks an effect.
func (t *Truth) Incomplete(seq int64) { t.addMark(seq, markIncomplete) }

// Differs records that a message wrote something else than in a reference run, which need not be an effect.
func (t *Truth) Differs(seq int64) { t.addMark(seq, markDiffers) }

// Unattributed records repeated and missing effects whose messages are unknown. They may be the same as
// those of another call, or of the marked messages, so the highest count stands.
func (t *Truth) Unattributed(repeated, missing int64) {
	t.unattributedRepeats = max(t.unattributedRepeats, repeated)
	t.unattributedMissing = max(t.unattributedMissing, missing)
}

// Complete reports whether every place was read, so that a message that was not found is nowhere.
func (t *Truth) Complete() bool {
	return len(t.unaudited)+len(t.inconclusive) == 0 && t.unreadable == 0
}

// Held reports whether a queue has a copy of a message.
func (t *Truth) Held(seq int64) bool { return t.marks.At(seq)&(markParked|markWork|markTier) != 0 }

// HadEffect withdraws NoEffect, since the message had an effect elsewhere.
func (t *Truth) HadEffect(seq int64) { t.marks.Set(seq, t.marks.At(seq)&^markNoEffect) }

// Flag records the problems that package orders has found with a request.
func (t *Truth) Flag(seq int64, p Problem) { t.requestProblems.Set(seq, p) }

// Flags returns what Flag has recorded.
func (t *Truth) Flags(seq int64) Problem { return t.requestProblems.At(seq) }
