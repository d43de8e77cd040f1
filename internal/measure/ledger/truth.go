package ledger

import "spillway/internal/measure/sparse"

// Truth is what the servers really hold at the end of a run, by sequence: effects and claims from PostgreSQL, messages
// lying in queues from the broker. It is filled by the audit, one goroutine, and read once by Account. It takes two bytes
// a message, and next to nothing where neighbours ended alike.
//
// The zero value is not usable; call NewTruth.
type Truth struct {
	marks   sparse.Table[mark]
	span    int64 // sequences from here on are none of the run's
	excess  int64 // effects above the first, over all ids
	ordered bool  // there are orders
	foreign int64 // things found that carry no sequence of this run

	queues     map[string]*foundQueue // by name
	queuesRead bool

	kept int64 // messages that the broker keeps where nobody can read them

	unreadParked, unreadQueued int64 // messages more than before the run, in queues of others

	unaudited      []string
	databaseUnread bool
	silent         []string // why the absence of a message proves nothing
	unwatched      bool     // nobody was to tell of effects
}

// mark says where a message was found.
type mark uint16

const (
	markApplied mark = 1 << iota
	markRefused
	markClaimed
	markParked
	markWork
	markTier
	markOrdered   // its order is committed
	markPending   // its outbox row is unsent
	markExpirable // it was parked for longer than parking keeps messages
	markIgnored
	markIdle      // it was handled, and had no effect
	markConfirmed // the broker has taken it; Account says so, where nobody tells of effects
	markEffect    // the effect log has a row of it
	markEffects   // and another one

	markRows    = markEffect | markEffects
	markHandled = markApplied | markRefused | markIgnored
)

// Place is a kind of queue in which the audit found a message.
type Place uint8

// The kinds of queue.
const (
	InWork Place = iota
	InTier
	InParking
)

// NewTruth makes room for the sequences 0 to span-1; see Ledger.Span.
func NewTruth(span int64) *Truth { return &Truth{span: span, queues: map[string]*foundQueue{}} }

// Effects notes the rows of one message in the effect log.
func (t *Truth) Effects(seq int64, applied, refused int64) {
	if !t.known(seq) {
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
	t.count(seq, m, applied+refused)
}

// Ignored notes the rows of one message in the effect log that say that it was let be.
func (t *Truth) Ignored(seq, rows int64) {
	if rows == 0 {
		return
	}
	if !t.known(seq) {
		t.foreign += rows
		return
	}
	t.count(seq, markIgnored, rows)
}

// count notes rows of the effect log, and what they say.
func (t *Truth) count(seq int64, m mark, rows int64) {
	before := t.marks.At(seq)
	m |= before
	if rows > 0 && before&markEffect == 0 {
		m |= markEffect
		rows--
	}
	if rows > 0 {
		m |= markEffects
		t.excess += rows
	}
	t.marks.Set(seq, m)
}

// Claimed notes a message whose id is in the inbox.
func (t *Truth) Claimed(seq int64) { t.mark(seq, markClaimed) }

// Stored notes a message found in a queue.
func (t *Truth) Stored(seq int64, where Place) {
	t.mark(seq, [...]mark{InWork: markWork, InTier: markTier, InParking: markParked}[where])
}

// Ordered notes a message whose order is committed. Only ways of publishing through a database have orders.
func (t *Truth) Ordered(seq int64) {
	t.ordered = true
	t.mark(seq, markOrdered)
}

// Pending notes a message whose outbox row is not marked sent.
func (t *Truth) Pending(seq int64) { t.mark(seq, markPending) }

// Expirable notes a message that was parked for longer than the parking lot keeps messages, so that its absence there is an expiry; see
// Ledger.Expired.
func (t *Truth) Expirable(seq int64) { t.mark(seq, markExpirable) }

// Kept notes how many messages the broker keeps where nobody can read them: until a delay of its own is over, or until a dead-letter target
// takes them. Their ids cannot be told.
func (t *Truth) Kept(n int64) { t.kept = n }

// Unread notes how many messages more than before the run lie in queues of others, where nobody has read which they are: parked, and on their way.
func (t *Truth) Unread(parked, queued int64) { t.unreadParked, t.unreadQueued = parked, queued }

// Unaudited notes a place that could not be read. A run with one is never passed.
func (t *Truth) Unaudited(what string) { t.unaudited = append(t.unaudited, what) }

// Silent notes why a message that is found nowhere need not be lost: the source of effects knows no message at all, or a place cannot be read. Unlike
// Unaudited, it changes nothing if every message is found.
func (t *Truth) Silent(why string) { t.silent = append(t.silent, why) }

// Unwatched notes that nobody was to tell of effects. So of a message that is found nowhere it is known that it has left the queues, and no more.
func (t *Truth) Unwatched() { t.unwatched = true }

// UnreadDatabase notes that claims and effects could not be read: nothing follows from not having seen one.
func (t *Truth) UnreadDatabase(why string) {
	t.databaseUnread = true
	t.Unaudited("the database: " + why)
}

// Found reports whether anything is left of a message: an effect, or a copy in a queue.
func (t *Truth) Found(seq int64) bool {
	return t.marks.At(seq)&(markApplied|markRefused|markIgnored|markParked|markWork|markTier|markExpirable) != 0
}

// Span returns how many sequences there is room for.
func (t *Truth) Span() int64 { return t.span }

// Idle notes of a message that counts as applied that it had no effect.
func (t *Truth) Idle(seq int64) {
	if t.known(seq) {
		t.add(seq, markIdle)
	}
}

// TookEffect reports whether a message was applied, and nobody knows that it had no effect.
func (t *Truth) TookEffect(seq int64) bool {
	return t.marks.At(seq)&(markApplied|markIdle) == markApplied
}

// Settled reports whether a message has left the queues, and nobody was to tell of its effects. It is known after Ledger.Account.
func (t *Truth) Settled(seq int64) bool {
	return t.unwatched && t.marks.At(seq)&markConfirmed != 0 && !t.Found(seq)
}

// Parked reports whether a message is in the parking lot, or was there for longer than that keeps messages.
func (t *Truth) Parked(seq int64) bool {
	return t.marks.At(seq)&(markParked|markExpirable) != 0
}

func (t *Truth) mark(seq int64, m mark) {
	if !t.known(seq) {
		t.foreign++
		return
	}
	t.add(seq, m)
}

func (t *Truth) add(seq int64, m mark) { t.marks.Set(seq, t.marks.At(seq)|m) }

func (t *Truth) known(seq int64) bool { return seq >= 0 && seq < t.span }

// Beyond says how an effect beyond the database stands, of a message that was applied there.
type Beyond uint8

const (
	// EffectHad: the service has had it.
	EffectHad Beyond = iota
	// EffectPending: a row asks for it, and a relay will see to it.
	EffectPending
	// EffectMissing: nobody will ever ask for it.
	EffectMissing
)

// EffectBeyond decides by whether the service has the effect, and whether a row still asks for it. A call may be answered before its row is marked.
func EffectBeyond(had, waits bool) Beyond {
	switch {
	case had:
		return EffectHad
	case waits:
		return EffectPending
	default:
		return EffectMissing
	}
}
