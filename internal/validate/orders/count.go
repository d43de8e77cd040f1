package orders

import (
	"iter"
	"maps"
	"slices"
)

// counter counts the events of a request. It learns from the reference requests which events count.
type counter struct {
	// otherRoutes has the producer's routes that do not lead to service.queue, and whether their
	// events count. They count only if some event there preceded its request's delivery; otherwise
	// a consumer may have published them.
	otherRoutes map[string]bool
	// An event may name several requests, and is then a Mention for all but the last. There are two cases, by route:
	//   - mentioning: the event of order 8 refers to order 7, which has an event of its own. It counts only for 8.
	//   - batched: one event announces both 7 and 8. It counts for both.
	mentioning, batched map[string]bool
	sharesIDs           bool // the events of a request do not each have an id of their own
}

func newCounter(reference, run iter.Seq[*Request]) counter {
	c := counter{otherRoutes: map[string]bool{}, mentioning: map[string]bool{}, batched: map[string]bool{}}
	for r := range reference {
		for i := range r.Events {
			c.learnEvent(r, &r.Events[i])
		}
	}
	// A route with signs of both cases is batched.
	maps.DeleteFunc(c.mentioning, func(route string, _ bool) bool { return c.batched[route] })
	// A relay may batch only when it has a backlog, so the run can show batches that the reference lacks.
	for r := range run {
		for i := range r.Events {
			if e := &r.Events[i]; e.Mention && !c.mentioning[e.Name] {
				c.batched[e.Name] = true
			}
		}
	}
	return c
}

func (c *counter) learnEvent(r *Request, e *Event) {
	if e.Foreign {
		return
	}
	if !e.ToQueue {
		c.otherRoutes[e.Name] = c.otherRoutes[e.Name] || e.Early
	}
	isOwn := func(other Event) bool { return other.Name == e.Name && !other.Mention }
	switch {
	case !e.Mention:
	case slices.ContainsFunc(r.Events, isOwn):
		c.mentioning[e.Name] = true
	default:
		c.batched[e.Name] = true
	}
	c.sharesIDs = c.sharesIDs || slices.ContainsFunc(r.Events, func(other Event) bool {
		return !other.Foreign && other.Name == e.Name && other.ID == e.ID && other.Body != e.Body
	})
}

// isOwed reports whether an event is one that the producer owes.
func (c *counter) isOwed(e *Event) bool {
	if e.Mention && c.mentioning[e.Name] { // it belongs to a later request
		return false
	}
	isOwnForQueue := e.ToQueue && !e.Foreign
	return isOwnForQueue || c.otherRoutes[e.Name]
}

// isCopyByID reports whether two events have the same id, and ids tell events apart.
func (c *counter) isCopyByID(a, b *Event) bool {
	return a.ID == b.ID && a.ID != 0 && !c.sharesIDs
}

// countEvents returns the number of a request's events that meet a condition. A copy does not count, even if it has
// another time in its body. Batches count once, since the relay may divide the events among them in any way.
func (c *counter) countEvents(r *Request, qualifies func(*Event) bool) (n int) {
	counts := func(e *Event) bool { return c.isOwed(e) && qualifies(e) }
	for i := range r.Events {
		e := &r.Events[i]
		isCopy := func(earlier Event) bool {
			countsOnce := c.batched[e.Name] || c.isCopyByID(&earlier, e)
			return counts(&earlier) && earlier.Name == e.Name && countsOnce
		}
		if counts(e) && !slices.ContainsFunc(r.Events[:i], isCopy) {
			n++
		}
	}
	if len(r.Events) == 0 && r.HasEvent() {
		return 1 // an event has reached the queue, although the wire observer saw no publish
	}
	return n
}

// missingEvent returns the last owed event of a request that the audit has not found, not even as a copy, or nil.
func (c *counter) missingEvent(r *Request) *Event {
	for i := range slices.Backward(r.Events) {
		e := &r.Events[i]
		replacesIt := func(other Event) bool {
			isCopy := other.Body == e.Body || c.isCopyByID(&other, e)
			return other.existsAtAudit() && other.Name == e.Name && isCopy
		}
		if c.isOwed(e) && !slices.ContainsFunc(r.Events, replacesIt) {
			return e
		}
	}
	return nil
}

// countPublishes returns the publishes of a request that the broker has not refused, and how many ids they have.
func (c *counter) countPublishes(r *Request) (publishes, ids int) {
	for i := range r.Events {
		e := &r.Events[i]
		isTaken := func(e *Event) bool { return c.isOwed(e) && !e.Foreign && e.Publishes > e.Refusals }
		if !isTaken(e) {
			continue
		}
		publishes += int(e.Publishes - e.Refusals)
		if !slices.ContainsFunc(r.Events[:i], func(earlier Event) bool { return isTaken(&earlier) && earlier.ID == e.ID }) {
			ids++
		}
	}
	return publishes, ids
}
