package ledger

import (
	"math"
	"slices"
	"sync"
	"time"
)

// never stands for "no such time" in minima.
const never = time.Duration(math.MaxInt64)

// page holds the records of pageSize consecutive messages, or, when all of them are closed, one byte each; or one byte for
// all, when they ended alike, as they do on a path where nothing breaks. A message that comes back after that has a record of its own
// until it is closed again.
type page struct {
	asked bool // is in Ledger.open, and guarded with it

	mu      sync.Mutex      // guards all below
	records []record        // nil before the first of them has an event, and once compact
	compact []state         // pageSize states once compact, or a single one that all share
	back    map[int]*record // of a compact page: messages that came back
	used    int             // records from here on had no event
	closed  int             // how many records are closed
	dirty   bool            // records changed since the last look
	seen    pageSummary     // the last look
}

// pageSummary is what one page has to say about ages and places at an instant.
type pageSummary struct {
	unsettled time.Duration // earliest scheduled among unsettled, never when none
	ready     time.Duration // earliest entry among those in the work queue
	nextDue   time.Duration // when the next waiting message leaves its tier: the look is stale from then on
	longest   time.Duration // since when the first of those in the work queue has been there: stale when the queue was empty after
	inFlight  int           // pending: due and not known to be at the broker
	backlog   int           // in the work queue
	held      int
	tiers     []tierLook // up to the last tier that has a message
}

type tierLook struct {
	oldest time.Duration
	count  int
}

// tier returns the i-th tier, which may be new.
func (l *pageSummary) tier(i int) *tierLook {
	for len(l.tiers) <= i {
		l.tiers = append(l.tiers, tierLook{oldest: never})
	}
	return &l.tiers[i]
}

func newPage() *page { return &page{dirty: true} }

// update changes one record, and reports whether it is the first message to come back to a compact page.
func (p *page) update(i int, change func(*record)) (back bool) {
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
		p.close(after)
	}
	return false
}

// reopen changes a record of a compact page. The caller holds the lock.
func (p *page) reopen(i int, change func(*record)) (back bool) {
	r, open := p.back[i]
	if !open {
		closed := p.at(i).record()
		r = &closed
	}
	change(r)
	switch {
	case !r.closed() && !open:
		if p.back == nil {
			p.back = map[int]*record{}
		}
		p.back[i] = r
		return len(p.back) == 1
	case !r.closed():
		return false
	}
	p.put(i, r.state())
	delete(p.back, i)
	return false
}

// at returns a state of a compact page. The caller holds the lock.
func (p *page) at(i int) state {
	if len(p.compact) == 1 {
		return p.compact[0]
	}
	return p.compact[i]
}

// put replaces a state of a compact page. The caller holds the lock.
func (p *page) put(i int, s state) {
	if p.at(i) == s {
		return
	}
	if len(p.compact) == 1 {
		p.compact = slices.Repeat(p.compact, pageSize)
	}
	p.compact[i] = s
}

// close counts a record that became closed (or, never seen so far, open again) and compacts the page with the last one.
// The caller holds the lock.
func (p *page) close(closed bool) {
	if !closed {
		p.closed--
		return
	}
	p.closed++
	if p.closed < pageSize {
		return
	}
	p.compact = statesOf(p.records)
	p.records = nil
}

// statesOf returns the states of records, or the one that they all have.
func statesOf(records []record) []state {
	states := make([]state, len(records))
	alike := true
	for i := range records {
		states[i] = records[i].state()
		alike = alike && states[i] == states[0]
	}
	if alike {
		return []state{states[0]}
	}
	return states
}

// state returns what the account needs of the i-th record.
func (p *page) state(i int) state {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch r, open := p.back[i]; {
	case p.records != nil:
		return p.records[i].state()
	case open:
		return r.state()
	case p.compact != nil:
		return p.at(i)
	default: // none had an event
		return 0
	}
}

// pageSummary returns the page's view at an instant; the last one serves as long as nothing changed and no tier let go. done is
// true for a compact page to which nothing came back: it has nothing to say.
func (p *page) pageSummary(now, emptied time.Duration) (l pageSummary, done bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.compact != nil && len(p.back) == 0 {
		return emptySummary(), true
	}
	if p.dirty || now >= p.seen.nextDue || p.seen.longest < emptied {
		p.seen, p.dirty = p.survey(now, emptied), false
	}
	return p.seen, false
}

func emptySummary() pageSummary {
	return pageSummary{unsettled: never, ready: never, nextDue: never, longest: never}
}

func (p *page) survey(now, emptied time.Duration) pageSummary {
	l := emptySummary()
	if p.records != nil {
		for i := range p.records[:p.used] {
			l.add(&p.records[i], now, emptied)
		}
	}
	for _, r := range p.back {
		l.add(r, now, emptied)
	}
	return l
}

// add takes one record into the view.
func (l *pageSummary) add(r *record, now, emptied time.Duration) {
	if r.place == unseen || r.place == finished || r.place == ready && r.due < emptied {
		return
	}
	l.unsettled = min(l.unsettled, r.scheduled)
	switch r.place {
	case pending:
		l.inFlight++
	case ready:
		l.backlog++
		l.ready, l.longest = min(l.ready, r.entered), min(l.longest, r.due)
	case held:
		l.held++
	case waiting:
		l.addWaiting(r, now)
	}
}

// addWaiting takes a message of a tier into the view: past its due time it lies in the work queue, or the broker has it on the way there.
func (l *pageSummary) addWaiting(r *record, now time.Duration) {
	if now >= r.due {
		l.backlog++
		l.ready = min(l.ready, r.due)
		return
	}
	l.nextDue = min(l.nextDue, r.due)
	t := l.tier(int(r.tier))
	t.count++
	t.oldest = min(t.oldest, r.entered)
}

// merge joins another page's view to this one.
func (l *pageSummary) merge(o pageSummary) {
	l.unsettled = min(l.unsettled, o.unsettled)
	l.ready = min(l.ready, o.ready)
	l.nextDue = min(l.nextDue, o.nextDue)
	l.inFlight += o.inFlight
	l.backlog += o.backlog
	l.held += o.held
	for i, other := range o.tiers {
		t := l.tier(i)
		t.count, t.oldest = t.count+other.count, min(t.oldest, other.oldest)
	}
}
