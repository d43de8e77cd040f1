package ledger

import (
	"math"
	"slices"
	"sync"
	"time"
)

// never is later than any real time, and stands for "none" in a minimum of times.
const never = time.Duration(math.MaxInt64)

// page holds the records of pageSize consecutive messages. Once all are closed (no more events are
// expected), it is compacted to one byte each, or to a single byte if all ended alike, as they do
// in a run without failures. A message that is reopened after that, as by a redrive, gets its own
// record until it closes again.
type page struct {
	active bool // listed in Ledger.active; guarded by Ledger.scanMu

	first   int64               // sequence number of the first record
	classOf func(seq int64) int // nil without classes

	mu       sync.Mutex      // guards all below
	records  []record        // nil before the first event and after compaction
	compact  []state         // after compaction: pageSize states, or one shared by all
	reopened map[int]*record // messages reopened after compaction
	used     int             // records from this index on have had no event
	closed   int             // number of closed records
	dirty    bool            // records changed since the last scan
	cached   pageSummary     // result of the last scan
	late     lateness        // what that scan knew of late returns

	// After compaction: the earliest due time of the messages that were closed without a result. One that is
	// delivered after all ages from this time, so its age is never too low.
	givenUpDue time.Duration
}

// pageSummary is a snapshot of the ages and counts of one page.
type pageSummary struct {
	oldestDue     time.Duration // earliest due time of the unsettled messages, or never
	oldestEntered time.Duration // earliest entry into the work queue, of the messages in it
	nextReadyAt   time.Duration // when the next message leaves its tier, which makes the summary stale
	readySince    time.Duration // start of the longest unbroken stay in the work queue; see goneBefore in summary
	pending       int           // due, and not known to be at the broker
	backlog       int           // in the work queue
	held          int
	overdue       int           // in a tier, although their delay has expired
	tiers         []tierSummary // up to the last tier that has a message

	classes []classSummary // up to the last class that has a message
}

type tierSummary struct {
	oldest time.Duration
	count  int
}

// tier returns the i-th tier, adding it if needed.
func (s *pageSummary) tier(i int) *tierSummary {
	for len(s.tiers) <= i {
		s.tiers = append(s.tiers, tierSummary{oldest: never})
	}
	return &s.tiers[i]
}

func newPage(first int64, classOf func(seq int64) int) *page {
	return &page{first: first, classOf: classOf, dirty: true}
}

// update changes one record, and reports whether that reopened a compacted page.
func (p *page) update(i int, change func(*record)) (reopened bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dirty = true
	if p.compact != nil {
		return p.reopen(i, change)
	}
	if p.records == nil {
		p.records = make([]record, pageSize)
	}
	p.used = max(p.used, i+1)
	r := &p.records[i]
	before := r.closed()
	change(r)
	if after := r.closed(); after != before {
		p.countClosed(after)
	}
	return false
}

// reopen changes a record of a compacted page. It reports whether that gave the page its first open record, so that the
// ledger has to scan the page again. The caller holds the lock.
func (p *page) reopen(i int, change func(*record)) (reopened bool) {
	r, open := p.reopened[i]
	if !open {
		closed := p.compactState(i).record(p.givenUpDue)
		r = &closed
	}
	change(r)
	if r.closed() {
		p.setCompactState(i, r.state())
		delete(p.reopened, i)
		return false
	}
	if open {
		return false
	}
	if p.reopened == nil {
		p.reopened = map[int]*record{}
	}
	p.reopened[i] = r
	return len(p.reopened) == 1
}

// compactState returns the state of the i-th message of a compacted page. The caller holds the lock.
func (p *page) compactState(i int) state {
	if len(p.compact) == 1 {
		return p.compact[0]
	}
	return p.compact[i]
}

// setCompactState replaces the state of the i-th message of a compacted page. The caller holds the lock.
func (p *page) setCompactState(i int, s state) {
	if p.compactState(i) == s {
		return
	}
	if len(p.compact) == 1 {
		p.compact = slices.Repeat(p.compact, pageSize)
	}
	p.compact[i] = s
}

// countClosed updates the number of closed records after one has closed or, if closed is false,
// reopened. It compacts the page when the last record closes. The
// caller holds the lock.
func (p *page) countClosed(closed bool) {
	if !closed {
		p.closed--
		return
	}
	p.closed++
	if p.closed < pageSize {
		return
	}
	p.compact = statesOf(p.records)
	p.givenUpDue = earliestDueWithoutResult(p.records)
	p.records = nil
}

// earliestDueWithoutResult returns never if there is no such message, apart from those that were shed.
func earliestDueWithoutResult(records []record) time.Duration {
	earliest := never
	for i := range records {
		if r := &records[i]; r.reportedResult == reportedNone && !r.has(wasShed) {
			due, _ := r.ageStarts()
			earliest = min(earliest, due)
		}
	}
	return earliest
}

// statesOf returns the states of records, or a single state if all are equal.
func statesOf(records []record) []state {
	states := make([]state, len(records))
	equal := true
	for i := range records {
		states[i] = records[i].state()
		equal = equal && states[i] == states[0]
	}
	if equal {
		return []state{states[0]}
	}
	return states
}

// state returns the state of the i-th record.
func (p *page) state(i int) state {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch r, open := p.reopened[i]; {
	case p.records != nil:
		return p.records[i].state()
	case open:
		return r.state()
	case p.compact != nil:
		return p.compactState(i)
	default: // no events yet
		return 0
	}
}

// due returns when the i-th message was due, or never if the page no longer knows.
func (p *page) due(i int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.records == nil {
		return never
	}
	due, _ := p.records[i].ageStarts()
	return due
}

// summary returns the page's summary at the given time. done is true for a compacted page without reopened messages.
//
// The broker has reported an empty work queue since goneBefore. A message that should have been waiting there from an
// earlier time is therefore gone, and is left out.
func (p *page) summary(now, goneBefore time.Duration, late lateness) (s pageSummary, done bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.compact != nil && len(p.reopened) == 0 {
		return emptySummary(), true
	}
	delayExpired := now >= p.cached.nextReadyAt
	countsGoneMessage := p.cached.readySince < goneBefore
	hasChanged := p.dirty || late != p.late
	if hasChanged || delayExpired || countsGoneMessage {
		p.late = late
		p.cached = p.summarise(now, goneBefore)
		p.dirty = false
	}
	return p.cached, false
}

func emptySummary() pageSummary {
	return pageSummary{oldestDue: never, oldestEntered: never, nextReadyAt: never, readySince: never}
}

func (p *page) summarise(now, goneBefore time.Duration) pageSummary {
	s := emptySummary()
	add := func(i int, r *record) {
		isGone := r.place == ready && r.readyAt < goneBefore
		if r.place == unseen || r.place == finished || isGone {
			return
		}
		if r.place == inTier {
			observed := *r
			observed.readyAt = p.late.leftTier(r.readyAt, never)
			r = &observed
			if r.readyAt == never {
				s.overdue++
			}
		}
		s.add(r, now)
		if p.classOf != nil {
			s.class(p.classOf(p.first+int64(i))).add(r, now)
		}
	}
	if p.records != nil {
		for i := range p.records[:p.used] {
			add(i, &p.records[i])
		}
	}
	for i, r := range p.reopened {
		add(i, r)
	}
	return s
}

// add adds the record of an unsettled message to the summary.
func (s *pageSummary) add(r *record, now time.Duration) {
	due, entered := r.ageStarts()
	s.oldestDue = min(s.oldestDue, due)

	switch r.place {
	case pending:
		s.pending++
	case ready:
		s.backlog++
		s.oldestEntered = min(s.oldestEntered, entered)
		s.readySince = min(s.readySince, r.readyAt)
	case held:
		s.held++
	case inTier:
		s.addInTier(r, now)
	}
}

// addInTier adds a message that was sent to a tier. From its readyAt on, it counts
// as in the work queue, although the broker may still be moving it there.
func (s *pageSummary) addInTier(r *record, now time.Duration) {
	if now >= r.readyAt {
		s.backlog++
		s.oldestEntered = min(s.oldestEntered, r.readyAt)
		return
	}
	s.nextReadyAt = min(s.nextReadyAt, r.readyAt)
	t := s.tier(int(r.tier))
	t.count++
	t.oldest = min(t.oldest, r.entered)
}

// merge adds the ages and counts of another page to this summary.
func (s *pageSummary) merge(o pageSummary) {
	s.oldestDue = min(s.oldestDue, o.oldestDue)
	s.oldestEntered = min(s.oldestEntered, o.oldestEntered)
	s.pending += o.pending
	s.backlog += o.backlog
	s.held += o.held
	s.overdue += o.overdue
	for i, other := range o.classes {
		s.class(i).merge(other)
	}
	for i, other := range o.tiers {
		t := s.tier(i)
		t.count += other.count
		t.oldest = min(t.oldest, other.oldest)
	}
}

// addUnfinishedRetries adds the messages that were delivered and have no result to a histogram of retries.
func (p *page) addUnfinishedRetries(messages map[int]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	add := func(r *record) {
		if r.has(delivered) && r.place != finished && !r.has(retriesCounted) {
			messages[min(max(int(r.attempt), 1)-1, maxRetriesCounted)]++
		}
	}

	for i := range p.records {
		add(&p.records[i])
	}
	for _, r := range p.reopened {
		add(r)
	}
}
