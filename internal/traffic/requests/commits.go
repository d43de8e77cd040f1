package requests

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/validate/orders"
)

// Both limits are far above what a service needs for its kinds of request.
const maxTransactions, maxCommits = 4096, 64

// transactions has each transaction that has named a request, once.
type transactions struct {
	byText   map[string]*orders.Transaction
	overflow bool // a commit was dropped
}

// Committed records a commit that names a request.
func (t *Tracker) Committed(seq int64, at time.Duration, tx *orders.Transaction) {
	text := fmt.Sprint(tx.Shape, tx.Inserts)
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.at(seq)
	if r == nil {
		return
	}
	if t.byText[text] == nil && len(t.byText) < maxTransactions {
		t.byText[text] = tx
	}
	if len(r.Commits) == 0 {
		t.progressAt = max(t.progressAt, at)
	}
	switch i := slices.IndexFunc(r.Commits, func(c orders.Commit) bool { return c.Transaction == t.byText[text] }); {
	case i >= 0:
		r.Commits[i].Times++
	case t.byText[text] == nil || len(r.Commits) == maxCommits:
		t.overflow = true
	default:
		r.Commits = append(r.Commits, orders.Commit{Transaction: t.byText[text], At: at, Times: 1})
	}
}

// OrderTables returns a table of each transaction of the order and its outbox, or none if they are not known yet.
// The commits need not name a request if a query has their table.
func (t *Tracker) OrderTables() []string {
	shapes, _ := t.wiring.Commits.Shapes()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := &t.cfg.Profile.Service
	layout := t.evidence().LearnLayout()
	tables := layout.Targets()
	if len(tables) == 0 {
		tables = appendMentioned(tables, shapes, s.Committed)
	}
	if len(tables) > 0 && !layout.HasOutbox() {
		tables = appendMentioned(tables, shapes, s.Pending)
	}
	return tables
}

// EventTables returns the tables in which the producer may keep its events, or none if they are not known yet.
func (t *Tracker) EventTables() []string {
	shapes, _ := t.wiring.Commits.Shapes()
	t.mu.Lock()
	defer t.mu.Unlock()
	layout := t.evidence().LearnLayout()
	if layout.HasOutbox() {
		return layout.EventTables()
	}
	if pending := appendMentioned(nil, shapes, t.cfg.Profile.Service.Pending); len(pending) > 0 {
		return pending
	}
	return appendMentioned(layout.EventTables(), shapes, t.cfg.Profile.Service.Committed)
}

// HasSeveralRows reports whether a request is known to insert more than one row into a table of the outbox.
func (t *Tracker) HasSeveralRows(table string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.evidence().LearnLayout().HasSeveralRows(table)
}

// appendMentioned appends the first table that a query mentions and a shape inserts into, unless that shape has one
// of the tables already.
func appendMentioned(tables, shapes []string, query string) []string {
	for _, shape := range shapes {
		var inserted []string
		for part := range strings.SplitSeq(shape, "), ") {
			if table, _, inserts := strings.Cut(part, " (insert"); inserts {
				inserted = append(inserted, table)
			}
		}
		i := slices.IndexFunc(inserted, func(table string) bool { return orders.Mentions(query, table) })
		if i >= 0 && !slices.ContainsFunc(inserted, func(table string) bool { return slices.Contains(tables, table) }) {
			return append(tables, inserted[i])
		}
	}
	return tables
}

// overtakenBy is how long after a later order a commit counts as overtaken. postgres.commit-delay takes 1 s.
const overtakenBy = 300 * time.Millisecond

// Overtaken marks the requests that have inserted well after a later one did the same, and returns their number.
func (t *Tracker) Overtaken() (n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	earliest := map[string]time.Duration{} // by shape
	for i := range slices.Backward(t.requests) {
		r := &t.requests[i]
		r.Overtaken = false
		for _, c := range r.Commits {
			later, seen := earliest[c.Shape]
			if !seen {
				later = math.MaxInt64
			}
			r.Overtaken = r.Overtaken || (r.isProducersInsert(c) && c.At-overtakenBy > later)
			earliest[c.Shape] = min(later, c.At)
		}
		if r.Overtaken {
			n++
		}
	}
	return n
}

// waitsForProof is for how many slow commits a relay must have waited, with nothing older left to publish, to
// count as one that does so on purpose. Once may be a pause of a busy machine.
const waitsForProof = 4

// RelayMetSlowCommit reports whether the relay has shown what it does while a commit is overtaken: it has
// published a later order first, or it waits for such commits. It reads the marks of the last call of Overtaken.
// It is also true if no event names its request, since waiting would show nothing.
func (t *Tracker) RelayMetSlowCommit() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	const never = time.Duration(math.MaxInt64)
	waits := 0
	laterPublishedAt := never
	var slowCommitAt time.Duration // of the next request, if that was overtaken
	for i := range slices.Backward(t.requests) {
		r := &t.requests[i]
		if len(r.Commits) == 0 {
			continue
		}
		publishedAt := cmp.Or(r.PublishedAt, never)
		if publishedAt < slowCommitAt-overtakenBy {
			waits++
		}
		slowCommitAt = 0
		if r.Overtaken {
			slowCommitAt = r.lastInsertAt()
		}
		if laterPublishedAt < slowCommitAt {
			return true
		}
		laterPublishedAt = min(laterPublishedAt, publishedAt)
	}
	return waits >= waitsForProof || laterPublishedAt == never
}

// lastInsertAt returns when the producer last inserted a row for the request, or 0.
func (r *request) lastInsertAt() (at time.Duration) {
	for _, c := range r.Commits {
		if r.isProducersInsert(c) {
			at = max(at, c.At)
		}
	}
	return at
}

func (r *request) isProducersInsert(c orders.Commit) bool {
	isConsumers := r.DeliveredAt > 0 && c.At > r.DeliveredAt
	return len(c.Inserts) > 0 && !isConsumers
}
