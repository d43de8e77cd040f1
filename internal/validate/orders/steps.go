package orders

import (
	"slices"
	"strings"
)

// step is one of the producer's commits for a request.
type step struct {
	// writes identifies the step by what it does besides the outbox, such as "insert orders, change stock". It is
	// noWrites for a step that only adds an event.
	writes string

	outboxRows       int  // the rows that each such commit inserts into an outbox table
	times            int  // how often the request has made this commit
	isBookkeeping    bool // it writes only outbox and bookkeeping tables
	mayFinaliseDraft bool // it precedes an event in the reference, and may be what turns a draft into an order
}

const noWrites = ""

// onlyAddsEvent reports whether a step does nothing but put an event into the outbox. Such a step has no writes by
// which to identify it, so it is taken to belong to the step before.
func (s step) onlyAddsEvent() bool { return s.writes == noWrites }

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
	isByProducer := l.isProducerTransaction(t) || l.mayBeProducerUpdate(t)
	if !isByProducer {
		return step{}
	}
	s := l.describeWrites(t)
	if s.isBookkeeping && s.outboxRows == 0 {
		return step{}
	}
	// Say that a service inserts an order as a draft, and then updates it and adds its outbox row in a second commit.
	// That commit finalises the draft: it writes the order, and only then is an event due.
	known := l.reference[t.Shape] // nil if a fault has given it a new shape
	precedesPublish := known != nil && known.precedesPublish()
	precedesEvent := s.outboxRows > 0 || precedesPublish
	mayWriteOrder := !l.hasEffects || hasAny(t.Tables, l.order) // without service.writes.effects, any table counts
	s.mayFinaliseDraft = precedesEvent && !s.isBookkeeping && mayWriteOrder
	return s
}

// mayBeProducerUpdate reports whether a transaction only changes existing rows, and may still be the producer's, as
// when it finalises a draft. A relay changes rows too, but it does so in the outbox, or the response does not wait for
// it.
func (l *Layout) mayBeProducerUpdate(t *Transaction) bool {
	if len(t.Inserts) > 0 || slices.ContainsFunc(t.Tables, l.isOnlyOutbox) {
		return false
	}
	known := l.reference[t.Shape]
	isNewShape := known == nil
	return isNewShape || known.precedesResponse()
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
	if !m.HasCommits {
		return m.steps
	}
	for i := range r.Commits {
		s := m.roleOf(r.Commits[i].Transaction).step
		if s == (step{}) {
			continue
		}
		s.times = int(r.Commits[i].Times)
		// A bookkeeping step usually only adds the event of the step before. If that step has its
		// own event, the bookkeeping row, such as one in a history table, may itself be the order's
		// next state.
		previousLacksEvent := len(m.steps) > 0 && m.steps[len(m.steps)-1].outboxRows == 0
		if s.isBookkeeping && previousLacksEvent {
			s.writes = noWrites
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

	awaitsStep     bool // it lacks a step that may finalise a draft
	endsWithoutRow bool // the last step that it has reached has no outbox row
	rowIsAhead     bool // it lacks a step whose event may be the outbox row that was committed just before
}

// positionOf matches the steps of a request with the sequence, by what they write. A step that
// only adds an event counts as reached if the one before it is.
//
// Take the sequence "insert orders", an outbox row on its own, "change orders". A request with only the first commit
// has reached 1 step, and owes the row. If it has the row too, that row is ahead: it may announce the missing change.
func (usual *sequence) positionOf(own []step) (pos position) {
	unmatched := map[string]int{}
	for _, s := range own {
		unmatched[s.writes] += s.times
	}
	previousIsReached := true
	for i, s := range usual.steps {
		if s.onlyAddsEvent() {
			if previousIsReached {
				pos.reachStep(s, s.times)
			}
			continue
		}
		times := min(s.times, unmatched[s.writes])
		unmatched[s.writes] -= times
		if times > 0 {
			pos.reachStep(s, times)
		} else {
			followsOwedRow := previousIsReached && i > 0 && usual.steps[i-1].onlyAddsEvent()
			hasOwnRow := s.outboxRows > 0 // the row before it then announces something else
			if followsOwedRow && !hasOwnRow {
				pos.rowIsAhead = true
			}
			pos.awaitsStep = pos.awaitsStep || s.mayFinaliseDraft
		}
		previousIsReached = times > 0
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
