package codec

import (
	"errors"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// Observers are those to whom a Reader tells what it reads. The zero value is nobody.
type Observers struct {
	Load     event.Load
	Work     event.Work
	Links    event.Links
	Breakers event.Breakers
}

// Reader reads what one Writer has written. It belongs to one goroutine.
type Reader struct {
	from codec
	to   Observers
}

// NewReader returns a reader that tells the given observers.
func NewReader(to Observers) *Reader {
	return &Reader{codec{reads: true, words: map[string]string{}}, to}
}

// ErrBroken is returned for bytes that no Writer has written.
var ErrBroken = errors.New("these are no events, or not all of their bytes")

// Read tells all events that were taken from a Writer at once, in their order. An error wraps ErrBroken; the events before the broken one were told.
func (r *Reader) Read(taken []byte) error {
	r.from = codec{bytes: taken, reads: true, words: r.from.words}
	for c := &r.from; c.next < len(c.bytes); {
		k := kind(c.bytes[c.next])
		c.next++
		switch {
		case k < delivered:
			r.load(k)
		case k < linked:
			r.work(k)
		default:
			r.links(k)
		}
	}
	if r.from.broken {
		return ErrBroken
	}
	return nil
}

// tell reads an event and tells it, unless it is broken.
func tell[E any](c *codec, read func(*codec, *E) bool, to func(E)) {
	var e E
	if read(c, &e) {
		to(e)
	}
}

// tellTwo is tell for an event of two values.
func tellTwo[A, B any](c *codec, read func(*codec, *A, *B) bool, to func(A, B)) {
	var a A
	var b B
	if read(c, &a, &b) {
		to(a, b)
	}
}

func (r *Reader) load(k kind) {
	c, o := &r.from, r.to.Load
	switch k {
	case arrived:
		tell(c, (*codec).arrival, o.Arrived)
	case shed:
		tellTwo(c, (*codec).message, o.Shed)
	case sent:
		tell(c, (*codec).sent, o.Sent)
	default:
		tell(c, (*codec).settled, o.Settled)
	}
}

func (r *Reader) work(k kind) {
	c, o := &r.from, r.to.Work
	switch k {
	case delivered:
		tell(c, (*codec).delivered, o.Delivered)
	case handled:
		tell(c, (*codec).handled, o.Handled)
	case retried:
		tell(c, (*codec).retried, o.Retried)
	case parked:
		tell(c, (*codec).parked, o.Parked)
	case risked:
		tellTwo(c, (*codec).message, o.Risked)
	case released:
		tell(c, (*codec).released, o.Released)
	case acked:
		tellTwo(c, (*codec).acked, o.Acked)
	default:
		tellTwo(c, (*codec).republished, o.Republished)
	}
}

func (r *Reader) links(k kind) {
	c, o := &r.from, r.to.Links
	switch k {
	case linked:
		tell(c, (*codec).linked, o.Linked)
	case unconfirmed:
		var role, why string
		var outcome broker.Outcome
		if c.unconfirmed(&role, &outcome, &why) {
			o.Unconfirmed(role, outcome, why)
		}
	case reconnected:
		tellTwo(c, (*codec).changed, o.Reconnected)
	case cancelled:
		var at time.Duration
		if c.times(&at); !c.broken {
			o.ConsumerCancelled(at)
		}
	case blocked:
		var role string
		var on bool
		var at time.Duration
		if c.blocked(&role, &on, &at) {
			o.Blocked(role, on, at)
		}
	case breakerChanged:
		tellTwo(c, (*codec).changed, r.to.Breakers.BreakerChanged)
	default:
		c.fail()
	}
}
