package codec

import (
	"errors"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// Observers receive the events that a Reader decodes. The zero value discards them.
type Observers struct {
	Load     event.Load
	Work     event.Work
	Links    event.Links
	Breakers event.Breakers
}

// Reader decodes the output of one Writer. It is not safe for concurrent use.
type Reader struct {
	decoder codec
	to      Observers
}

// NewReader returns a reader that emits to the given observers.
func NewReader(to Observers) *Reader {
	return &Reader{codec{decoding: true, interned: map[string]string{}}, to}
}

// ErrMalformed is returned for input that a Writer cannot have produced.
var ErrMalformed = errors.New("malformed or truncated event data")

// Read decodes one batch from Writer.Take and emits its events in order. An error wraps
// ErrMalformed; the events before the malformed one have been emitted.
func (r *Reader) Read(batch []byte) error {
	r.decoder = codec{bytes: batch, decoding: true, interned: r.decoder.interned}
	for c := &r.decoder; c.next < len(c.bytes); {
		k := kind(c.bytes[c.next])
		c.next++
		switch {
		case k < delivered:
			r.emitLoad(k)
		case k < connChanged:
			r.emitWork(k)
		default:
			r.emitLinkOrBreaker(k)
		}
	}
	if r.decoder.malformed {
		return ErrMalformed
	}
	return nil
}

// emit decodes an event and passes it on, unless it is malformed.
func emit[E any](c *codec, read func(*codec, *E) bool, to func(E)) {
	var e E
	if read(c, &e) {
		to(e)
	}
}

// emit2 is emit for an event with two arguments.
func emit2[A, B any](c *codec, read func(*codec, *A, *B) bool, to func(A, B)) {
	var a A
	var b B
	if read(c, &a, &b) {
		to(a, b)
	}
}

func (r *Reader) emitLoad(k kind) {
	c := &r.decoder
	o := r.to.Load
	switch k {
	case arrived:
		emit(c, (*codec).arrival, o.Arrived)
	case shed:
		emit2(c, (*codec).seqAndTime, o.Shed)
	case sent:
		emit(c, (*codec).sent, o.Sent)
	default:
		emit(c, (*codec).settled, o.Settled)
	}
}

func (r *Reader) emitWork(k kind) {
	c := &r.decoder
	o := r.to.Work
	switch k {
	case delivered:
		emit(c, (*codec).delivered, o.Delivered)
	case handled:
		emit(c, (*codec).handled, o.Handled)
	case retried:
		emit(c, (*codec).retried, o.Retried)
	case parked:
		emit(c, (*codec).parked, o.Parked)
	case risked:
		emit2(c, (*codec).seqAndTime, o.Risked)
	case released:
		emit(c, (*codec).released, o.Released)
	case acked:
		emit2(c, (*codec).acked, o.Acked)
	default:
		emit2(c, (*codec).republished, o.Republished)
	}
}

func (r *Reader) emitLinkOrBreaker(k kind) {
	c := &r.decoder
	o := r.to.Links
	switch k {
	case connChanged:
		emit(c, (*codec).connState, o.ConnChanged)
	case unconfirmed:
		var role, why string
		var outcome broker.Outcome
		if c.unconfirmed(&role, &outcome, &why) {
			o.Unconfirmed(role, outcome, why)
		}
	case reconnected:
		emit2(c, (*codec).nameAndTime, o.Reconnected)
	case cancelled:
		var at time.Duration
		if c.times(&at); !c.malformed {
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
		emit2(c, (*codec).nameAndTime, r.to.Breakers.BreakerChanged)
	default:
		c.fail()
	}
}
