package orders

import (
	"slices"
	"strings"
)

// step is one of the producer's commits for a request.
type step struct {
	writes           string // what it does besides the outbox; "" if it only adds the event of the step before
	outboxRows       int    // the rows that each such commit inserts into an outbox table
	times            int    // how often the request has made this commit
	isBookkeeping    bool   // it writes only outbox and bookkeeping tables
	mayFinaliseDraft bool   // it precedes an event in the reference, and may be what turns a draft into an order
}

func (s step) onlyAddsEvent() bool { return s.writes == "" }

// sequence is the steps of some reference requests, in the order of their first commits.
type sequence struct {
	steps      []step
	outboxRows int // of all steps
	events     int // the most events of any such request
}

// maxSequences bounds the comparisons for each request. A service has a few sequences, times the number
// of outbox rows that a request can have.
const maxSequences = 256

// stepOf returns the step that a transaction is, or the zero value for that of a relay, a consumer or a log.
func (l *Layout) stepOf(t *Transaction) step {
	known := l.reference[t.Shape] // nil if a fault has given it a new shape
	followsResponse := known != nil && !known.precedesResponse()
	isOfRelay := slices.ContainsFunc(t.Tables, l.isOnlyOutbox) || followsResponse
	mayBeProducersUpdate := len(t.Inserts) == 0 && !isOfRelay
	if !l.isProducerTransaction(t) && !mayBeProducersUpdate {
		return step{}
	}
	s := l.describeWrites(t)
	if s.isBookkeeping && s.outboxRows == 0 {
		return step{}
	}
	precedesPublish := known != nil && known.precedesPublish()
	precedesEvent := s.outboxRows > 0 || precedesPublish
	mayWriteOrder := !l.hasEffects || hasAny(t.Tables, l.order)
	s.mayFinaliseDraft = precedesEvent && !s.isBookkeeping && mayWriteOrder
	return s
}

// isOnlyOutbox reports whether a table is the outbox, and not that of orders which a relay marks as published.
func (l *Layout) isOnlyOutbox(table string) bool {
	return slices.Contains(l.outbox, table) && !slices.Contains(l.order, table)
}

// describeWrites returns what a transaction writes.
func (l *Layout) describeWrites(t *Transaction) (s step) {
	var writes, bookkeeping []string
	significant := l.significantTables(t)
	for _, table := range t.Tables {
		switch {
		case l.isOnlyOutbox(table):
			s.outboxRows += t.Inserts[table]
		case !slices.Contains(significant, table):
			bookkeeping = append(bookkeeping, table)
		case t.Inserts[table] > 0:
			writes = append(writes, "insert "+table)
		default:
			writes = append(writes, "change "+table)
		}
	}
	s.isBookkeeping = len(writes) == 0
	s.writes = strings.Join(firstNonEmpty(writes, bookkeeping), ", ")
	return s
}

// stepsOf returns the steps of a request. They are valid until the next call.
func (m *Model) stepsOf(r *Request) []step {
	m.steps = m.steps[:0]
	for i := 0; i < len(r.Commits) && m.HasCommits; i++ {
		s := m.roleOf(r.Commits[i].Transaction).step
		if s == (step{}) {
			continue
		}
		s.times = int(r.Commits[i].Times)
		// A bookkeeping step usually only adds the event of the step before. If that step has its
		// own event, the bookkeeping row, such as one in a history table, may itself be the order's
		// next state.
		if s.isBookkeeping && len(m.steps) > 0 && m.steps[len(m.steps)-1].outboxRows == 0 {
			s.writes = ""
		}
		m.steps = append(m.steps, s)
	}
	return m.steps
}

// addSequence records the steps of an accepted reference request.
func (m *Model) addSequence(steps []step, events int) {
	i := slices.IndexFunc(m.sequences, func(known sequence) bool { return slices.Equal(known.steps, steps) })
	if i >= 0 {
		m.sequences[i].events = max(m.sequences[i].events, events)
	} else if len(m.sequences) < maxSequences {
		m.sequences = append(m.sequences, sequence{steps: slices.Clone(steps), outboxRows: outboxOf(steps).rows, events: events})
	}
}

// outboxCount counts what steps have inserted into the outbox.
type outboxCount struct {
	rows, commits int
	separate      int // commits that did nothing else
}

func (c *outboxCount) addStep(s step, times int) {
	if s.outboxRows == 0 {
		return
	}
	c.rows += s.outboxRows * times
	c.commits += times
	if s.onlyAddsEvent() {
		c.separate += times
	}
}

func outboxOf(steps []step) (c outboxCount) {
	for _, s := range steps {
		c.addStep(s, s.times)
	}
	return c
}

// position is how far a request has come in a sequence.
type position struct {
	reached int         // steps, without those that only add an event
	owed    outboxCount // what the sequence inserts with the reached steps, or just after them

	awaitsStep     bool // it lacks a step that may confirm a draft
	endsWithoutRow bool // the last step that it has reached has no outbox row
	rowIsAhead     bool // it has committed an outbox row on its own, but not the next step, which has no such row
}

// positionOf matches the steps of a request with the sequence, by what they write. A step that
// only adds an event counts as reached if the one before it is.
func (usual *sequence) positionOf(own []step) (pos position) {
	unmatched := map[string]int{}
	for _, s := range own {
		unmatched[s.writes] += s.times
	}
	isReached := true
	afterOutboxOnlyStep := false
	for _, s := range usual.steps {
		times := s.times
		if !s.onlyAddsEvent() {
			times = min(times, unmatched[s.writes])
			unmatched[s.writes] -= times
			isReached = times > 0
		}
		if isReached {
			pos.reachStep(s, times)
		} else if !s.onlyAddsEvent() {
			pos.awaitsStep = pos.awaitsStep || s.mayFinaliseDraft
			followsItsRow := afterOutboxOnlyStep && s.outboxRows == 0
			pos.rowIsAhead = pos.rowIsAhead || followsItsRow
		}
		afterOutboxOnlyStep = isReached && s.onlyAddsEvent()
	}
	return pos
}

func (p *position) reachStep(s step, times int) {
	if !s.onlyAddsEvent() {
		p.reached++
	}
	p.owed.addStep(s, times)
	p.endsWithoutRow = s.outboxRows == 0
}
