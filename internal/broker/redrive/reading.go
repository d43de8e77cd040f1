package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// Reading is what a redrive knows of the parking lot when nothing has come from there for a while.
type Reading struct {
	Whole  bool // everything was seen that lay there at the start
	Full   bool // the reader keeps as much as it may have
	Ending bool // the reader was told to end
	Ended  bool // it has, and all that the broker had sent it has come
	Ready  int  // messages that the broker has ready for others
	Alone  bool // there are no others while there is a reader: what it has not had came later
}

// Step is what a redrive does next.
type Step uint8

// The steps.
const (
	Wait   Step = iota
	End         // tell the reader to end
	ReadOn      // with another reader
	Over        // what is still missing has gone
)

// Next decides what to do. With nothing ready, the rest of what lay there is on its way here, on a thin link for long, or has gone, expired or taken by
// others. The end of the reader tells which: everything that the broker has sent comes before it. What it was about to send is ready again after
// that.
func (r Reading) Next() Step {
	switch {
	case r.Whole, r.Ending && !r.Ended:
		return Wait
	case r.Ended && (r.Ready == 0 || r.Alone):
		return Over
	case r.Ended, r.Ready > 0 && r.Full:
		return ReadOn
	case r.Ready == 0:
		return End
	default:
		return Wait
	}
}

// read opens a reader, or has the one that there is take more where the broker knows no second one.
func (r *redriver) read(ctx context.Context) error {
	if alone := r.alone(); alone != nil {
		r.kept = 0
		alone.Widen(prefetch)
		return nil
	}
	c, err := r.o.Driver.OpenConsumer(ctx, "spillway-redrive", broker.ConsumerOptions{Queue: r.o.From, Tag: fmt.Sprintf("redrive-%d", len(r.readers)), Prefetch: prefetch})
	if err != nil {
		return err
	}
	r.readers, r.incoming, r.kept, r.ending, r.heard = append(r.readers, c), c.Deliveries(), 0, false, time.Now()
	return nil
}

// alone returns the reader where there can be no other; nil otherwise, and before the first.
func (r *redriver) alone() broker.Widener {
	if len(r.readers) == 0 {
		return nil
	}
	reader, _ := r.readers[len(r.readers)-1].(broker.Widener)
	return reader
}

// more is asked when nothing has come for a while.
func (r *redriver) more(ctx context.Context) error {
	ready, err := r.o.Ready(ctx)
	if err != nil {
		return err
	}
	now := Reading{Whole: r.sum.Whole(), Full: r.kept == prefetch, Ending: r.ending, Ended: r.ending && r.incoming == nil, Ready: ready, Alone: r.alone() != nil}
	switch now.Next() {
	case ReadOn:
		return r.read(ctx)
	case End:
		r.ending = true
		go r.readers[len(r.readers)-1].Cancel() //nolint:errcheck // the end of the deliveries tells
	case Over:
		r.sum.Parked = r.sum.Seen
	case Wait:
		resting := r.checking() || len(r.chosen) == 0 && len(r.free) == window // else it may hold as much as it may have
		if resting && !now.Ending && time.Since(r.heard) > patience {
			return fmt.Errorf("%w for %v, where %d messages are ready: whoever reads it beside this redrive keeps them from it; end that, and try again", errTaken, patience, ready)
		}
	}
	return nil
}

// patience is how long a reader may get nothing while messages are ready. A dead consumer keeps a queue of Kafka for half as long.
const patience = time.Minute

var errTaken = errors.New("nothing has come from the parking queue")

// take notes what the last reader gives, and its end.
func (r *redriver) take(ctx context.Context, batch []*broker.Delivery, open bool) error {
	reader := r.readers[len(r.readers)-1]
	r.heard = time.Now()
	switch {
	case open:
		return r.takeAll(ctx, reader, batch)
	case !r.ending || reader.Err() != nil:
		return fmt.Errorf("%w: %w", errLost, reader.Err())
	default:
		r.incoming = nil // more looks once again
	}
	return nil
}

// takeAll notes deliveries, and chooses among those that lay there at the start.
func (r *redriver) takeAll(ctx context.Context, from broker.Consumer, all []*broker.Delivery) error {
	for _, d := range all {
		r.received++
		if r.sum.Seen >= r.sum.Parked || r.limited() {
			r.kept++
			continue
		}
		r.sum.Seen++
		id, failedAt := r.o.idOf(d), r.o.failedAt(d)
		delete(r.absent, id)
		if d.Headers.Failure.Class == "" {
			r.sum.Unclassified++
		} else if slices.Contains(r.o.Filter.ErrorClasses, d.Headers.Failure.Class) {
			r.sum.OfClass++
		}
		if !r.o.Filter.Matches(d, id, failedAt, time.Now()) {
			r.kept++
			continue
		}
		if err := r.choose(ctx, from, d, id, failedAt); err != nil {
			return err
		}
	}
	return nil
}

// choose removes a message that the filter has chosen, or queues its copy.
func (r *redriver) choose(ctx context.Context, from broker.Consumer, d *broker.Delivery, id string, failedAt time.Time) error {
	r.sum.Chosen++
	if r.o.Chosen != nil {
		r.o.Chosen(d, id, failedAt)
	}
	if r.o.Remove && !r.o.DryRun {
		if err := from.Ack(d.Tag, false); err != nil {
			return fmt.Errorf("%w: %w", errLost, err)
		}
		r.sum.Moved++
		return nil
	}
	m, err := r.prepare(ctx, d, id)
	stays := m == nil || r.o.DryRun
	if stays || r.checking() {
		r.kept++
	}
	if !stays {
		r.chosen = append(r.chosen, chosen{from, d, nameOf(id, r.sum.Seen), m})
	}
	return err
}

// giveBack returns what was not moved. By nack that does not count as a failed delivery (RabbitMQ 4.3), where the end of a connection would:
// whoever looks at a parking lot often must not push messages over its delivery limit. One nack for all: a queue's client in the broker
// keeps many single ones back, and forgets them when the channel closes.
func (r *redriver) giveBack(ctx context.Context) {
	for _, c := range r.readers {
		stop := context.AfterFunc(ctx, c.Abort)
		_ = c.Cancel()  // else they would come again at once
		_ = c.NackAll() // a connection that is lost has given them back
		stop()
	}
}

const (
	// returnWithin bounds the wait for what was not moved. Others may have taken it, or it has expired.
	returnWithin = 5 * time.Second
	returnPoll   = 50 * time.Millisecond
)

// awaitReturn waits until what was not moved is ready again, which is some time after the end of the connections: who asks next must not miss it.
func (r *redriver) awaitReturn(ctx context.Context) {
	if r.o.Count != nil { // no count would show it
		return
	}
	ctx, cancel := context.WithTimeout(ctx, returnWithin)
	defer cancel()
	for left := max(r.received, r.sum.Parked) - r.sum.Moved; left > 0; {
		ready, err := r.o.Ready(ctx)
		if err != nil || int64(ready) >= left || !broker.Wait(ctx, returnPoll) {
			return
		}
	}
}

// idOf returns the id by which a message is chosen.
func (o *Options) idOf(d *broker.Delivery) string {
	header := func(name string) string { return o.Header(d, name) }
	return cmp.Or(o.IDAt.Find(d.MessageID, d.CorrelationID, header, d.Body), d.MessageID)
}

// Filter chooses among parked messages. What is left empty chooses all; several values of one kind choose any of them, and
// several kinds what all of them choose.
type Filter struct {
	Types        []string            // message types
	ErrorClasses []string            // classes of the last failure: transient, permanent, unknown
	IDs          map[string]struct{} // message ids; there may be as many as messages
	Run          string              // that sent the message; "" is any, and nobody
	OlderThan    time.Duration       // first failed longer ago; 0 is any
	YoungerThan  time.Duration       // first failed more recently; 0 is any
}

// Matches reports whether a message with an id that failed first at an instant is chosen, at a moment. One of which that is not known, with the zero
// time, is neither old nor young.
func (f *Filter) Matches(d *broker.Delivery, id string, failedAt, now time.Time) bool {
	if _, wanted := f.IDs[id]; len(f.IDs) > 0 && !wanted {
		return false
	}
	if f.Run != "" && envelope.Sequence(f.Run, &d.Headers, id) == envelope.NoSeq {
		return false
	}
	if failedAt.IsZero() && (f.OlderThan != 0 || f.YoungerThan != 0) {
		return false
	}
	age := now.Sub(failedAt)
	return among(f.Types, d.Type) && among(f.ErrorClasses, d.Headers.Failure.Class) &&
		(f.OlderThan == 0 || age > f.OlderThan) && (f.YoungerThan == 0 || age < f.YoungerThan)
}

func among(wanted []string, have string) bool {
	return len(wanted) == 0 || slices.Contains(wanted, have)
}

// failedAt is since when a message is in trouble: its first failure, or what is known instead when the broker parked it; zero when nothing is.
func (o *Options) failedAt(d *broker.Delivery) time.Time {
	for _, micros := range []int64{d.Headers.Failure.FirstFailedAt, d.Headers.ScheduledAt} {
		if envelope.IsMicros(micros) {
			return time.UnixMicro(micros)
		}
	}
	if o.DiedAt != nil {
		if died := o.DiedAt(d); !died.IsZero() {
			return died
		}
	}
	return d.Timestamp
}
