package orders

// progress is the result of comparing a request's steps with a reference sequence. A greater value
// is stronger evidence of a defect.
type progress uint8

const (
	// complete means that the steps add nothing to what the request's kind says.
	complete progress = iota
	// stopped means that each commit has its outbox rows, and that later ones with theirs are missing.
	stopped
	// unsettled means that the last commit has no outbox row. Either it is a draft, or it owes the event
	// that comes with a later commit.
	unsettled
	// otherKind means that the request has no outbox row, although its first commit has one in the sequence.
	otherKind
	// rowAhead means that an outbox row was committed alone, and the change after it was not.
	rowAhead
	// lacksRow means that its commits have more outbox rows in the sequence.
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

func (m *Model) compareWithSequences(r *Request, events int) (c comparison) {
	if r.Class == Refused || len(m.Profile.Faults) == 0 && r.Class == Accepted { // without faults, an accepted request is its own reference
		return c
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
		if pos.reached > furthest {
			furthest = pos.reached
			c = comparison{progress: lacksRow, hasRows: outbox.rows > 0}
		}
		if next <= c.progress {
			c.progress = next
			c.needed = m.eventsOfRows(usual, outbox.rows)
		}
		c.mayLackRow = c.mayLackRow || next == lacksRow
	}
	return c
}

// eventsOfRows returns the share of a sequence's events that some outbox rows have. Batches count once.
func (m *Model) eventsOfRows(usual *sequence, rows int) int {
	if len(m.batched) > 0 || usual.rows == 0 {
		return 1
	}
	return max(1, rows*usual.events/usual.rows)
}

// progressIn compares a request with one sequence. Unless the service has swallowed an error, a
// commit with fewer outbox rows than usual is taken for another kind of request, such as an order
// with fewer items.
func (m *Model) progressIn(usual *sequence, pos position, outbox outboxCount, events int) progress {
	hasOtherEvents := len(m.batched) == 0 && events-outbox.rows > usual.events-usual.rows // such as a direct publish, if the insert fails
	isShort := outbox.separate < pos.owed.separate && outbox.commits < pos.owed.commits || m.Swallowed > 0 && outbox.rows < pos.owed.rows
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

// progressOfPart is progressIn for a request that owes no outbox row for certain.
func (usual *sequence) progressOfPart(pos position, outbox outboxCount) progress {
	recordsFailure := pos.reached > 1 && outbox.commits < pos.owed.commits // a commit may record a failure in place of the usual change
	awaitsRow := usual.rows > pos.owed.rows
	switch {
	case outbox.rows == 0 && (recordsFailure || pos.awaitsStep && pos.owed.rows == 0):
		return unsettled
	case outbox.rows == 0 && pos.owed.rows > 0:
		return otherKind
	case outbox.rows == 0 || !recordsFailure && !awaitsRow:
		return complete
	case awaitsRow && pos.endsWithoutRow:
		return unsettled
	default:
		return stopped
	}
}

// stateOf judges a request that has a number of events: by its kind, and then by its steps.
func (m *Model) stateOf(r *Request, tally commitTally, events int) state {
	s := m.stateOfKind(r, tally, events)
	if tally.transactions&m.orderBits == 0 {
		return s
	}
	c := m.compareWithSequences(r, events)
	s = m.stateOfSteps(r, c, s, events)
	mayLackRow := c.mayLackRow || s == withoutEvent && !m.HasOutbox()
	if (s == published || s == withoutEvent) && mayLackRow && m.Swallowed > 0 && !m.isUnlisted(r) {
		return mayBeSwallowed
	}
	return s
}

// isUnlisted reports whether service.committed leaves a request out.
func (m *Model) isUnlisted(r *Request) bool { return m.HasQuery && !r.Listed }

// stateOfSteps corrects the state s that a request has by its kind.
func (m *Model) stateOfSteps(r *Request, c comparison, s state, events int) state {
	switch c.progress {
	case lacksRow:
		if !m.isUnlisted(r) && (c.hasRows || s != lacksOrder && s != partOfOrder) {
			return lacksEvent
		}
	case rowAhead:
		if s == published {
			return eventAhead
		}
	case stopped, unsettled:
		if c.hasRows {
			return m.stateOfPart(r, c, events)
		}
		if events == 0 && m.mayBeDraft(r, s) {
			return draft
		}
	case complete, otherKind:
	}
	return s
}

// stateOfPart judges a request that has some commits with their outbox rows, and lacks the later ones.
func (m *Model) stateOfPart(r *Request, c comparison, events int) state {
	switch {
	case events < c.needed || m.missingEvent(r) != nil:
		return lacksEvent
	case r.Class == Accepted:
		return unfinished
	case c.progress == unsettled && !m.isUnlisted(r):
		return draft
	default:
		return published
	}
}

// mayBeDraft reports whether only its commits suggest that a request has an order: not its response, and no query.
func (m *Model) mayBeDraft(r *Request, s state) bool {
	return (s == lacksEvent || s == partOfOrder) && r.Class != Accepted && !m.HasQuery && !r.Pending
}
