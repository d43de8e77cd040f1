package orders

// This file judges a request that a fault may have stopped between two commits. It owes the outbox rows that a
// reference sequence inserts with the steps that the request has reached. If the sequence is "insert orders" with one
// row and then "change orders" with another, a request with only the first commit owes one row, and is sound with one
// event.

// progress is the result of comparing a request's steps with a reference sequence. A greater value
// is stronger evidence of a defect.
type progress uint8

const (
	// complete means that the steps give no reason to change the state that stateOfKind found.
	complete progress = iota
	// stopped means that the request ended early. It has the outbox rows of the commits that it
	// made, and lacks later commits together with their rows.
	stopped
	// lastWithoutRow means that the last commit has no outbox row. Either the order is still a draft, or
	// it needs the event that a later commit would have added.
	lastWithoutRow
	// otherKind means that the request has no outbox row, although its first commit has one in the
	// sequence. It is taken for a different kind of request.
	otherKind
	// rowAhead means that an outbox row was committed on its own, and the change that follows it in
	// the sequence was not committed.
	rowAhead
	// lacksRow means that the request has fewer outbox rows than it owes.
	lacksRow
)

// comparison is the result of comparing a request with the reference sequences that it follows
// furthest.
type comparison struct {
	progress      // the most favourable one among those sequences
	needed   int  // the number of events that its outbox rows call for
	hasRows  bool // it has inserted into an outbox table

	mayLackRow bool // at least one of those sequences gives lacksRow
}

// compareWithSequences compares a request, which has the given number of events, with every
// sequence. Only the sequences in which it reaches the most steps count. The result is complete if
// it follows none.
func (m *Model) compareWithSequences(r *Request, events int) (c comparison) {
	isOwnReference := len(m.Profile.Faults) == 0 && r.Class == Accepted
	if r.Class == Refused || isOwnReference { // only accepted requests have sequences to compare with
		return comparison{progress: complete}
	}
	steps := m.stepsOf(r)
	outbox := outboxOf(steps)
	furthest := 0
	for i := range m.sequences {
		usual := &m.sequences[i]
		pos := usual.positionOf(steps)
		if pos.reached == 0 || pos.reached < furthest {
			continue
		}
		next := m.progressIn(usual, pos, outbox, events)
		if pos.reached > furthest { // discard the earlier sequences
			furthest = pos.reached
			c = comparison{progress: next, hasRows: outbox.rows > 0}
		}
		if next <= c.progress {
			c.progress = next
			c.needed = m.eventsOfRows(usual, outbox.rows)
		}
		c.mayLackRow = c.mayLackRow || next == lacksRow
	}
	return c
}

// eventsOfRows returns how many events the given number of outbox rows should produce, at the
// sequence's ratio of events to rows, and at least 1. If the service publishes batches, one event
// may carry all the rows.
func (m *Model) eventsOfRows(usual *sequence, rows int) int {
	if len(m.batched) > 0 || usual.outboxRows == 0 {
		return 1
	}
	return max(1, rows*usual.events/usual.outboxRows)
}

// progressIn compares a request with one sequence. Unless the service has swallowed an error, a
// commit with fewer outbox rows than usual is taken for another kind of request, such as an order
// with fewer items.
func (m *Model) progressIn(usual *sequence, pos position, outbox outboxCount, events int) progress {
	// Extra events without an outbox row may come from a direct publish after a failed insert.
	hasOtherEvents := len(m.batched) == 0 && events-outbox.rows > usual.events-usual.outboxRows
	// The request is short of rows if it lacks a commit that only writes to the outbox, and no
	// other commit makes up for it. After a swallowed error, any missing row counts.
	lacksOutboxCommit := outbox.separate < pos.owed.separate && outbox.commits < pos.owed.commits
	lacksRowAfterError := m.Swallowed > 0 && outbox.rows < pos.owed.rows
	isShort := lacksOutboxCommit || lacksRowAfterError
	switch {
	case isShort && !hasOtherEvents:
		return lacksRow
	case pos.rowIsAhead:
		return rowAhead
	case hasOtherEvents:
		return complete
	default:
		return usual.progressOfPart(pos, outbox)
	}
}

// progressOfPart decides the cases that progressIn leaves open, in which no outbox row is certain
// to be missing.
func (usual *sequence) progressOfPart(pos position, outbox outboxCount) progress {
	// A later commit without its usual outbox row may record a failure instead of the usual change.
	recordsFailure := pos.reached > 1 && outbox.commits < pos.owed.commits
	// The sequence has further outbox rows in steps that the request has not reached.
	awaitsRow := usual.outboxRows > pos.owed.rows
	owesNoRowYet := pos.awaitsStep && pos.owed.rows == 0
	mayStillBeDraft := recordsFailure || owesNoRowYet
	hasAllRows := !recordsFailure && !awaitsRow
	switch {
	case outbox.rows == 0 && mayStillBeDraft:
		return lastWithoutRow
	case outbox.rows == 0 && pos.owed.rows > 0:
		return otherKind
	case outbox.rows == 0 || hasAllRows:
		return complete
	case awaitsRow && pos.endsWithoutRow:
		return lastWithoutRow
	default:
		return stopped
	}
}

// stateOf judges a request that has the given number of events. It first compares the request with
// others of its kind. If the request has written to its order, its steps may correct that state.
func (m *Model) stateOf(r *Request, summary commitSummary, events int) state {
	s := m.stateOfKind(r, summary, events)
	if !m.writesOrder(summary.form) {
		return s
	}
	c := m.compareWithSequences(r, events)
	s = m.stateOfSteps(r, c, s, events)
	if m.Swallowed <= 0 || m.isUnlisted(r) {
		return s
	}
	// The service has swallowed a failed outbox insert, which may have been this request's even if it looks sound.
	looksSound := s == published || s == withoutEvent
	mayHaveUnseenOutbox := s == withoutEvent && !m.HasOutbox()
	mayLackRow := c.mayLackRow || mayHaveUnseenOutbox
	if looksSound && mayLackRow {
		return mayBeSwallowed
	}
	return s
}

// isUnlisted reports whether service.committed leaves a request out, which says that it has no final order.
func (m *Model) isUnlisted(r *Request) bool { return m.HasQuery && !r.Listed }

// stateOfSteps corrects s, the result of stateOfKind, with the comparison of the request's steps.
func (m *Model) stateOfSteps(r *Request, c comparison, s state, events int) state {
	switch c.progress {
	case lacksRow:
		hasWholeOrder := s != lacksOrder && s != partOfOrder
		needsEvent := c.hasRows || hasWholeOrder
		if needsEvent && !m.isUnlisted(r) {
			return lacksEvent
		}
	case rowAhead:
		if s == published {
			return eventAhead
		}
	case stopped, lastWithoutRow:
		if c.hasRows {
			return m.stateOfPart(r, c, events)
		}
		if events == 0 && m.mayBeDraft(r, s) {
			return draft
		}
	}
	return s
}

// stateOfPart judges a request that has some commits with their outbox rows, and lacks the later
// ones.
func (m *Model) stateOfPart(r *Request, c comparison, events int) state {
	switch {
	case events < c.needed || m.missingEvent(r) != nil:
		return lacksEvent
	case r.Class == Accepted:
		return unfinished
	case c.progress == lastWithoutRow && !m.isUnlisted(r):
		return draft
	default:
		return published
	}
}

// mayBeDraft reports whether a request's commits are the only sign that it has an order. Neither
// its response nor a query of the profile says so.
func (m *Model) mayBeDraft(r *Request, s state) bool {
	looksIncomplete := s == lacksEvent || s == partOfOrder
	hasOtherEvidence := r.Class == Accepted || m.HasQuery || r.Pending
	return looksIncomplete && !hasOtherEvidence
}
