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

// ReadState is the state of a redrive after the parking queue has delivered nothing for a while.
type ReadState struct {
	Complete     bool // every message that was parked at the start has been seen, or the limit is reached
	PrefetchFull bool // the reader (a consumer of the parking queue) has reached its prefetch, and no move frees it
	Cancelling   bool // the reader's cancel was requested
	Cancelled    bool // the cancel is complete, and all deliveries in transit have arrived
	Ready        int  // ready messages in the queue
	SoleReader   bool // the broker allows only one reader, so any message that it did not get was parked after the start
}

// Step is what a redrive does next.
type Step uint8

// The possible steps.
const (
	Wait         Step = iota
	CancelReader      // cancel the reader
	OpenReader        // open another reader
	Done              // finish: the unseen messages are gone
)

// Next returns the next step. If no message is ready, the unseen ones are either in transit, which
// can take long on a slow link, or gone: expired or taken by another consumer. Cancelling the
// reader distinguishes the two, because everything that the broker has sent arrives before the
// cancel completes. Messages that it was about to send become ready again.
func (r ReadState) Next() Step {
	switch {
	case r.Complete, r.Cancelling && !r.Cancelled:
		return Wait
	case r.Cancelled && (r.Ready == 0 || r.SoleReader):
		return Done
	case r.Cancelled, r.Ready > 0 && r.PrefetchFull:
		return OpenReader
	case r.Ready == 0:
		return CancelReader
	default:
		return Wait
	}
}

// openReader opens a reader, or raises the prefetch of the current one if the broker allows only one.
func (r *redriver) openReader(ctx context.Context) error {
	r.credit = r.nextPrefetch()
	if sole := r.soleReader(); sole != nil {
		sole.RaisePrefetch(r.credit)
		return nil
	}

	r.cancelReader(ctx) // otherwise its acks would bring it deliveries that nobody reads
	c, err := r.o.Driver.OpenConsumer(ctx, "spillway-redrive", broker.ConsumerOptions{Queue: r.o.From, Tag: fmt.Sprintf("redrive-%d", len(r.readers)), Prefetch: r.credit})
	if err != nil {
		return err
	}
	r.readers, r.incoming, r.cancelling, r.lastDelivery = append(r.readers, c), c.Deliveries(), false, time.Now()
	return nil
}

// cancelReader stops the deliveries to the current reader, if there is one.
func (r *redriver) cancelReader(ctx context.Context) {
	if len(r.readers) == 0 || r.cancelling {
		return
	}
	r.cancelling = true
	reader := r.readers[len(r.readers)-1]
	graceCtx, release := broker.WithGracePeriod(ctx, closeTimeout) // an abort would count as a failed delivery
	defer release()
	defer context.AfterFunc(graceCtx, reader.Abort)()
	_ = reader.Cancel() // the next ack reports a lost connection
}

// soleReader returns the current reader if the broker allows only one, and otherwise nil.
func (r *redriver) soleReader() broker.PrefetchRaiser {
	if len(r.readers) == 0 {
		return nil
	}
	reader, _ := r.readers[len(r.readers)-1].(broker.PrefetchRaiser)
	return reader
}

// handleIdle is called when no delivery has arrived for idleAfter.
func (r *redriver) handleIdle(ctx context.Context) error {
	ready, err := r.o.Ready(ctx)
	if err != nil {
		return err
	}
	if r.estimated { // only an empty read shows the end of the queue
		ready = r.pendingMoves()
	}
	r.starved = true

	state := ReadState{Complete: r.doneReading(), PrefetchFull: r.isPrefetchFull(), Cancelling: r.cancelling, Cancelled: r.cancelling && r.incoming == nil, Ready: ready, SoleReader: r.soleReader() != nil}
	switch state.Next() {
	case OpenReader:
		return r.openReader(ctx)
	case CancelReader:
		r.cancelling = true
		go r.readers[len(r.readers)-1].Cancel() //nolint:errcheck // the end of the deliveries tells
	case Done:
		return r.countRest(ctx)
	case Wait:
		expectsDeliveries := r.checking() || r.pendingMoves() == 0 // otherwise the reader may be silent because pending moves fill its prefetch
		if expectsDeliveries && !state.Cancelling && time.Since(r.lastDelivery) > stallTimeout {
			return fmt.Errorf("%w for %v, although %d messages are ready: another consumer holds the queue; stop it and try again", errStalled, stallTimeout, ready)
		}
	}
	return nil
}

// countRest corrects the number of parked messages after the queue has run dry.
func (r *redriver) countRest(ctx context.Context) error {
	r.summary.Parked = r.summary.Seen
	if !r.estimated {
		return nil
	}

	r.estimated = false
	if err := r.flushAcks(ctx); err != nil { // a FIFO queue hides what is behind an unacked message
		return err
	}
	rest, err := r.o.CountByReceiving(ctx)
	r.summary.Parked += int64(rest)
	return err
}

// stallTimeout is how long a reader may receive nothing while messages are ready. It is twice the
// time for which a dead consumer can keep a Kafka queue from others.
const stallTimeout = time.Minute

var errStalled = errors.New("the parking queue delivered nothing")

// receive handles a batch from the current reader, or the close of its channel.
func (r *redriver) receive(ctx context.Context, batch []*broker.Delivery, open bool) error {
	reader := r.readers[len(r.readers)-1]
	r.lastDelivery = time.Now()
	switch {
	case open:
		if err := r.handleBatch(ctx, reader, batch); err != nil {
			return err
		}
		return r.adjustReader(ctx)
	case !r.cancelling || reader.Err() != nil:
		return fmt.Errorf("%w: %w", errConnectionLost, reader.Err())
	default:
		r.incoming = nil // handleIdle checks the queue again
	}
	return nil
}

// handleBatch counts deliveries and applies the filter to those that were parked at the start.
func (r *redriver) handleBatch(ctx context.Context, from broker.Consumer, batch []*broker.Delivery) error {
	for _, d := range batch {
		r.received++
		r.credit--
		if r.doneReading() {
			continue
		}
		r.summary.Seen++
		r.summary.Parked = max(r.summary.Parked, r.summary.Seen) // an estimate may be too low
		id, failedAt := r.o.idOf(d), r.o.failedAt(d)
		delete(r.absent, id)
		if d.Headers.Failure.Class == "" {
			r.summary.Unclassified++
		} else if slices.Contains(r.o.Filter.ErrorClasses, d.Headers.Failure.Class) {
			r.summary.ClassMatches++
		}
		if !r.o.Filter.Matches(d, id, failedAt, time.Now()) {
			continue
		}
		if err := r.handleMatch(ctx, from, d, id, failedAt); err != nil {
			return err
		}
	}
	return nil
}

// handleMatch queues a message that the filter selected for its move.
func (r *redriver) handleMatch(ctx context.Context, from broker.Consumer, d *broker.Delivery, id string, failedAt time.Time) error {
	r.summary.Selected++
	if r.o.OnSelect != nil {
		r.o.OnSelect(d, id, failedAt)
	}
	m, err := r.prepare(ctx, d, id)
	if m != nil && !r.o.DryRun {
		r.selected = append(r.selected, selection{from, d, nameOf(id, r.summary.Seen), m})
	}
	return err
}

// ack removes a message from the parking queue.
func (r *redriver) ack(from broker.Consumer, tag uint64) error {
	if err := from.Ack(tag, false); err != nil {
		return fmt.Errorf("%w: %w", errConnectionLost, err)
	}
	if from == r.readers[len(r.readers)-1] {
		r.credit++
	}
	r.summary.Moved++
	return nil
}

// requeueRest requeues the messages that were not moved. It nacks them, because on RabbitMQ 4.3
// closing the connection counts as a failed delivery and a nack does not: repeated inspection must
// not push messages over the delivery limit. It sends one nack for all, because RabbitMQ buffers
// single nacks between the channel and the queue when there are many, and drops them when the
// channel closes.
func (r *redriver) requeueRest(ctx context.Context) {
	for _, c := range r.readers {
		stop := context.AfterFunc(ctx, c.Abort)
		_ = c.Cancel()  // prevents immediate redelivery
		_ = c.NackAll() // if this fails, the connection was lost, which requeued them
		stop()
	}
}

const (
	// requeueTimeout limits the wait for requeued messages, which may have expired or gone to
	// another consumer.
	requeueTimeout      = 5 * time.Second
	requeuePollInterval = 50 * time.Millisecond
)

// awaitRequeue waits until the messages that were not moved are ready again, which happens some
// time after the connections close. Otherwise the next command could miss them.
func (r *redriver) awaitRequeue(ctx context.Context) {
	if r.o.CountByReceiving != nil { // an approximate count would not show the requeue
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requeueTimeout)
	defer cancel()
	for unmoved := max(r.received, r.summary.Parked) - r.summary.Moved; unmoved > 0; {
		ready, err := r.o.Ready(ctx)
		if err != nil || int64(ready) >= unmoved || !broker.Wait(ctx, requeuePollInterval) {
			return
		}
	}
}

// idOf returns the id that the filter matches against.
func (o *Options) idOf(d *broker.Delivery) string {
	header := func(name string) string { return o.Header(d, name) }
	return cmp.Or(o.IDPlace.Find(d.MessageID, d.CorrelationID, header, d.Body), d.MessageID)
}

// Filter selects parked messages. An empty field matches everything. A message must match every
// field, and any one of the values within a field.
type Filter struct {
	Types        []string            // message types
	ErrorClasses []string            // classes of the last failure: transient, permanent, unknown
	IDs          map[string]struct{} // message ids; there may be as many as messages
	Run          string              // run that published the message; "" matches all
	OlderThan    time.Duration       // minimum time since the first failure; 0 is any
	YoungerThan  time.Duration       // maximum time since the first failure; 0 is any
}

// Matches reports whether the filter selects a message at time now. failedAt is its first failure;
// if that is zero (unknown), the message matches neither OlderThan nor YoungerThan.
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
	isOldEnough := f.OlderThan == 0 || age > f.OlderThan
	isYoungEnough := f.YoungerThan == 0 || age < f.YoungerThan
	matchesAge := isOldEnough && isYoungEnough
	return matchesAny(f.Types, d.Type) && matchesAny(f.ErrorClasses, d.Headers.Failure.Class) && matchesAge
}

func matchesAny(wanted []string, have string) bool {
	return len(wanted) == 0 || slices.Contains(wanted, have)
}

// failedAt returns when a message first failed. A message that the broker parked has no such
// header, so the fallbacks are, in order, when it was due to be published, when it was
// dead-lettered, and its timestamp. The result is zero if all are unknown.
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
