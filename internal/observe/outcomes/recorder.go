// Package outcomes counts what a user's service did with its messages: how many wrote each table, had an effect,
// published an event, were parked or vanished. It judges nothing. Package gate compares the counts of two builds.
//
// A message has vanished if it left the queues without a commit or another effect. A sighting is a message's first
// write to a table, or its first event on a route.
//
// Invariant: a message whose outcome may be still to come is open: it neither has the outcome nor lacks it.
package outcomes

import (
	"maps"
	"math"
	"sync"
	"time"

	"spillway/internal/observe/attribution"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

// Recorder follows the tables that each message writes. It is safe for concurrent use.
type Recorder struct {
	rules rows.Rules

	mu          sync.Mutex // guards all below
	tables      map[string]*sightings
	firstCommit map[int64]time.Time // by message
	lastMessage int64               // the highest sequence number in firstCommit
}

// sightings are the messages that were seen to write one table, or to publish to one route.
type sightings struct {
	has    sparse.Table[bool]
	count  int64
	last   int64     // the highest sequence number
	newest time.Time // when count last rose
	// follows means that some sighting was not part of a message's first commit. A job or a relay may cause it.
	follows bool
	lag     time.Duration // the longest time by which a sighting followed that commit
}

// NewRecorder returns an empty recorder.
func NewRecorder(rules rows.Rules) *Recorder {
	return &Recorder{rules: rules, tables: map[string]*sightings{}, firstCommit: map[int64]time.Time{}}
}

// Committed records a commit of the service.
func (r *Recorder) Committed(tx *attribution.Transaction, at time.Time) {
	messages := tx.Messages()
	if len(messages) == 0 || messages[0] >= result.MaxOutcomeMessages {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for table, seq := range tx.Writers() {
		if seq >= result.MaxOutcomeMessages {
			continue
		}
		s := r.sightingsOf(table)
		first, hadCommit := r.firstCommit[seq]
		if s != nil && s.add(seq, at) && hadCommit {
			s.follows = true
			s.lag = max(s.lag, at.Sub(first))
		}
	}
	for _, seq := range messages {
		if _, hadCommit := r.firstCommit[seq]; !hadCommit && seq < result.MaxOutcomeMessages {
			r.firstCommit[seq] = at
			r.lastMessage = max(r.lastMessage, seq)
		}
	}
}

// sightingsOf returns nil for a table that is not followed.
func (r *Recorder) sightingsOf(table string) *sightings {
	if r.tables[table] == nil && len(r.tables) < result.MaxOutcomeTables && !r.rules.IgnoresTable(table) {
		r.tables[table] = &sightings{}
	}
	return r.tables[table]
}

// add reports whether the sighting is the first of its message.
func (s *sightings) add(seq int64, at time.Time) bool {
	if s.has.At(seq) {
		return false
	}
	s.has.Set(seq, true)
	s.count++
	s.last = max(s.last, seq)
	if at.After(s.newest) {
		s.newest = at
	}
	return true
}

// routesOf returns the sightings of events, by route. It leaves out the routes from which a message came back, since
// those lead to a retry queue.
func routesOf(published *followups.Run) map[string]*sightings {
	routes := map[string]*sightings{}
	retries := map[string]bool{}
	for seq, m := range published.Messages {
		for route, events := range m.Events {
			retries[route] = retries[route] || events.CameBack
			if events.Count == 0 || seq >= result.MaxOutcomeMessages {
				continue
			}
			if routes[route] == nil {
				routes[route] = &sightings{follows: true}
			}
			s := routes[route]
			s.add(seq, events.First)
			s.lag = max(s.lag, events.First.Sub(m.Began()))
		}
	}
	maps.DeleteFunc(routes, func(route string, _ *sightings) bool { return retries[route] })
	return routes
}

// CompleteAt returns the time from which no further outcome is expected of a service that has drained. published is
// nil if the events are not recorded.
func (r *Recorder) CompleteAt(drained time.Time, published *followups.Run) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	complete := drained
	expect := func(t time.Time) {
		if t.After(complete) {
			complete = t
		}
	}
	for _, s := range r.tables {
		expect(s.completeAt(int64(len(r.firstCommit)), r.lastMessage))
	}
	if published == nil {
		return complete
	}
	messages := min(int64(len(published.Messages)), result.MaxOutcomeMessages)
	for _, s := range routesOf(published) {
		expect(s.completeAt(messages, messages-1))
	}
	for _, events := range published.Untraced {
		if n := len(published.Messages); events > n/2 && events < n { // most messages have one, so more may come
			expect(drained.Add(result.StallTime))
		}
	}
	return complete
}

// completeAt returns when to stop waiting for further sightings among some messages, the last of which has the
// sequence number lastMessage.
func (s *sightings) completeAt(messages, lastMessage int64) time.Time {
	if !s.follows || s.count >= messages {
		return time.Time{}
	}
	// If half of the messages up to s.last had a sighting, the next 10 all lack one with a chance of 0.5^10. Such an
	// unlikely gap means that a periodic job has not reached the last messages yet, so the wait is longer.
	const unlikely = 0.001
	share := float64(s.count) / float64(s.last+1)
	chanceOfGap := math.Pow(1-share, float64(lastMessage-s.last))
	if chanceOfGap < unlikely {
		return s.newest.Add(max(2*s.lag, result.StallTime))
	}
	return s.newest.Add(2 * s.lag)
}
