package orders

// progress is what the steps of a request say about it. A greater value says more against the service.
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

// comparison is a request beside the sequences that it follows furthest.
type comparison struct {
	progress      // the best for the service
	needed   int  // events, for the outbox rows that it has
	hasRows  bool // in an outbox table

	mayLackRow bool // it does in some sequence
}

func (m *Model) compare(r *Request, events int) (c comparison) {
	if r.Class == Refused || len(m.Profile.Faults) == 0 && r.Class == Accepted { // the latter is its own reference
		return c
	}
	own := m.stepsOf(r)
	has := outboxOf(own)
	furthest := 0
	for i := range m.sequences {
		q := &m.sequences[i]
		p := q.positionOf(own)
		if p.reached == 0 || p.reached < furthest {
			continue
		}
		next := m.progressIn(q, p, has, events)
		if p.reached > furthest {
			furthest = p.reached
			c = comparison{progress: lacksRow, hasRows: has.rows > 0}
		}
		if next <= c.progress {
			c.progress = next
			c.needed = m.eventsOfRows(q, has.rows)
		}
		c.mayLackRow = c.mayLackRow || next == lacksRow
	}
	return c
}

// eventsOfRows returns the share of a sequence's events that some outbox rows have. Batches count once.
func (m *Model) eventsOfRows(q *sequence, rows int) int {
	if len(m.batched) > 0 || q.rows == 0 {
		return 1
	}
	return max(1, rows*q.events/q.rows)
}

// progressIn compares a request with one sequence. Without a swallowed error, a commit with fewer rows than
// usual is of another kind, such as an order with fewer items.
func (m *Model) progressIn(q *sequence, p position, has outboxCount, events int) progress {
	hasOtherEvents := len(m.batched) == 0 && events-has.rows > q.events-q.rows // such as a direct publish, if the insert fails
	isShort := has.separate < p.owed.separate && has.commits < p.owed.commits || m.Swallowed > 0 && has.rows < p.owed.rows
	switch {
	case isShort && !hasOtherEvents:
		return lacksRow
	case p.rowIsAhead:
		return rowAhead
	case hasOtherEvents:
		return complete
	default:
		return q.progressOfPart(p, has)
	}
}

// progressOfPart is progressIn for a request that owes no outbox row for certain.
func (q *sequence) progressOfPart(p position, has outboxCount) progress {
	recordsFailure := p.reached > 1 && has.commits < p.owed.commits // it may have, in place of the usual change
	awaitsRow := q.rows > p.owed.rows
	switch {
	case has.rows == 0 && (recordsFailure || p.awaitsStep && p.owed.rows == 0):
		return unsettled
	case has.rows == 0 && p.owed.rows > 0:
		return otherKind
	case has.rows == 0 || !recordsFailure && !awaitsRow:
		return complete
	case awaitsRow && p.endsWithoutRow:
		return unsettled
	default:
		return stopped
	}
}

// stateOf judges a request that has a number of events: by its kind, and then by its steps.
func (m *Model) stateOf(r *Request, t tally, events int) state {
	s := m.stateOfKind(r, t, events)
	if t.transactions&m.orderBits == 0 {
		return s
	}
	c := m.compare(r, events)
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
	case events < c.needed || m.missing(r) != nil:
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
