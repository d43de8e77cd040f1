package requests

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/validate/orders"
)

// This file tells the commit of an order from the others that name its request: those of a relay, of a
// consumer, or of a log of requests.

// shapes numbers the shapes of the transactions that insert; see attribution.Transaction.Shape.
type shapes struct{ shapeNames []string }

// commit is a transaction that has named a request.
type commit struct {
	at    time.Duration
	shape uint8
}

// Both limits are far above what a service needs for one kind of request.
const maxShapes, maxCommits = 64, 8

const inserts = " (insert"

// Committed records a commit that names a request.
func (t *Tracker) Committed(seq int64, at time.Duration, shape string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, i := t.at(seq), slices.Index(t.shapeNames, shape)
	if r == nil || !strings.Contains(shape, inserts) || len(r.commits) == maxCommits || i < 0 && len(t.shapeNames) == maxShapes {
		return
	}
	if i < 0 {
		i, t.shapeNames = len(t.shapeNames), append(t.shapeNames, shape)
	}
	if len(r.commits) == 0 {
		t.progressAt = max(t.progressAt, at)
	}
	r.commits = append(r.commits, commit{at, uint8(i)})
}

// shapes returns the set of the shapes that were committed for a request until a time.
func (r *request) shapes(until time.Duration) (set uint64) {
	for _, c := range r.commits {
		if c.at <= until {
			set |= 1 << c.shape
		}
	}
	return set
}

// orderShapes returns the shapes that together make an order, or 0 if that is unknown. Such a shape precedes
// the 2xx response of nine in ten requests with any commit. It must also be known not to be a consumer's,
// which never precedes the delivery. The caller holds mu.
func (t *Tracker) orderShapes() (set uint64) {
	if !t.wiring.Commits.MayName() {
		return 0
	}
	var total int
	var beforeResponse, beforeDelivery [maxShapes]int
	for i := range t.requests {
		r := &t.requests[i]
		if r.class != orders.Accepted || len(r.commits) == 0 {
			continue
		}
		total++
		early, undelivered := r.shapes(r.responded), r.shapes(cmp.Or(r.deliveredAt, math.MaxInt64))
		for shape := range t.shapeNames {
			beforeResponse[shape] += int(early >> shape & 1)
			beforeDelivery[shape] += int(undelivered >> shape & 1)
		}
	}
	for shape := range t.shapeNames {
		if 10*beforeResponse[shape] >= 9*total && 10*beforeDelivery[shape] > total { // a tenth allows for the error of the clocks
			set |= 1 << shape
		}
	}
	return set
}

// OrderTable returns a table into which only the commit of an order inserts, or "" if none is known yet.
func (t *Tracker) OrderTable() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	orders, others := t.orderShapes(), ""
	if orders == 0 && t.cfg.Profile.Service.Committed != "" {
		return t.tableOfQuery()
	}
	for i, shape := range t.shapeNames {
		if orders>>i&1 == 0 {
			others += ", " + shape
		}
	}
	for i, shape := range slices.Backward(t.shapeNames) {
		for _, table := range insertedTables(shape) {
			if orders>>i&1 == 1 && !strings.Contains(others, ", "+table+inserts) {
				return table
			}
		}
	}
	return ""
}

// tableOfQuery returns a table that has had inserts, and that service.committed mentions.
func (t *Tracker) tableOfQuery() string {
	words := strings.FieldsFunc(t.cfg.Profile.Service.Committed, func(r rune) bool { return strings.ContainsRune(" \t\r\n,;()\"", r) })
	for _, shape := range t.shapeNames {
		for _, table := range insertedTables(shape) {
			if slices.Contains(words, table) {
				return table
			}
		}
	}
	return ""
}

func insertedTables(shape string) (tables []string) {
	for part := range strings.SplitSeq(shape, "), ") {
		if table, _, inserted := strings.Cut(part, inserts); inserted {
			tables = append(tables, table)
		}
	}
	return tables
}

// overtakenBy is how long after a later order a commit counts as overtaken. postgres.commit-delay takes 1 s.
const overtakenBy = 300 * time.Millisecond

// eachOvertaken calls each for the requests whose first commit came well after that of a later one.
func (t *Tracker) eachOvertaken(each func(seq int64)) {
	earliest := time.Duration(math.MaxInt64)
	for seq := len(t.requests) - 1; seq >= 0; seq-- {
		if commits := t.requests[seq].commits; len(commits) > 0 {
			if commits[0].at-overtakenBy > earliest {
				each(int64(seq))
			}
			earliest = min(earliest, commits[0].at)
		}
	}
}

// Overtaken returns the number of those requests.
func (t *Tracker) Overtaken() (n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.eachOvertaken(func(int64) { n++ })
	return n
}
