package requests

import (
	"math"
	"slices"
	"time"

	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/orders"
)

// This file keeps the events of each request.

// eventOf returns the index of the event that a message is a copy of, or -1.
func (r *request) eventOf(route *orders.Route, o *wiretap.Origin) int {
	id := hashOf(o.EventID)
	return slices.IndexFunc(r.Events, func(e orders.Event) bool { return e.Route == route && e.ID == id && e.Body == o.Body })
}

// arrive records that a message has reached the queue.
func (r *request) arrive(o *wiretap.Origin) {
	for i, id := 0, hashOf(o.EventID); i < len(r.Events); i++ {
		if e := &r.Events[i]; e.ToQueue && e.ID == id && e.Body == o.Body {
			e.Arrived = true
		}
	}
}

// addPublish records a publish, and returns the index of its event, or -1 if the request has too many.
func (r *request) addPublish(route *orders.Route, p *wiretap.Event, isOwn, isMention bool) int {
	i := r.eventOf(route, &p.Origin)
	if i < 0 && len(r.Events) < orders.MaxEvents {
		i = len(r.Events)
		r.Events = append(r.Events, orders.Event{Route: route, ID: hashOf(p.EventID), Body: p.Body, Early: r.DeliveredAt == 0, Foreign: true, Mention: isMention})
	}
	if i < 0 || (!isOwn && !r.Events[i].Foreign) { // a consumer's copy
		return -1
	}
	e := &r.Events[i]
	e.Foreign = !isOwn
	e.Transient = !p.Persistent
	e.Doubtful = false
	e.Publishes = min(e.Publishes, math.MaxUint16-1) + 1
	switch {
	case e.State == orders.Confirmed:
	case p.Confirming:
		e.State = orders.Unconfirmed
	default:
		e.State = orders.WithoutConfirms
	}
	return i
}

// addOutcome records the broker's response to a publish.
func (r *request) addOutcome(route *orders.Route, o *wiretap.Origin, next orders.PublishState) {
	i := r.eventOf(route, o)
	if i < 0 {
		return
	}
	e := &r.Events[i]
	if next != orders.Confirmed {
		e.Refusals = min(e.Refusals, e.Publishes-1) + 1
	}
	if e.State != orders.Confirmed {
		e.State = next
	}
}

// closingWindow is how long before the end of its connection a publish without confirms may have been lost.
const closingWindow = time.Second

// connection is what the tracker knows of one of the service's connections.
type connection struct {
	produces, consumes bool
	unsafe             []unsafePublish // those within closingWindow of the last
}

// unsafePublish is one without confirms, in a run with faults.
type unsafePublish struct {
	seq   int64
	event int
	at    time.Duration
}

func (c *connection) addUnsafe(p unsafePublish) {
	for len(c.unsafe) > 0 && p.at-c.unsafe[0].at > closingWindow {
		c.unsafe = c.unsafe[1:]
	}
	c.unsafe = append(c.unsafe, p)
}

func (t *Tracker) connection(id int) *connection {
	if t.connections[id] == nil {
		t.connections[id] = &connection{}
	}
	return t.connections[id]
}

func (t *Tracker) disconnected(id int, at time.Duration) {
	c := t.connection(id)
	t.reconnects = t.reconnects || c.produces
	for _, p := range c.unsafe {
		if at-p.at < closingWindow {
			t.at(p.seq).Events[p.event].Doubtful = true
		}
	}
	c.unsafe = nil
}

// isProducers reports whether a publish is the producer's, and not a consumer's retry or a further step.
func (t *Tracker) isProducers(r *request, route *orders.Route, p *wiretap.Event) bool {
	c := t.connection(p.Connection)
	hasBody := slices.ContainsFunc(r.Events, func(e orders.Event) bool { return e.Body == p.Body })
	hasID := slices.ContainsFunc(r.Events, func(e orders.Event) bool { return e.ID == hashOf(p.EventID) && e.ID != 0 })
	switch {
	case r.DeliveredAt == 0, route.ToQueue && r.state == orders.Unconfirmed: // a relay that has missed a confirm publishes again
		return true
	case c.produces:
		return r.held == 0 || !hasBody
	case c.consumes:
		return false
	default: // a second event, or a relay that has lost its connection before it marked the row
		if !route.ToQueue {
			return false
		}
		isSecondEvent := !hasBody && !hasID
		return isSecondEvent || (t.reconnects && r.eventOf(route, &p.Origin) >= 0)
	}
}
