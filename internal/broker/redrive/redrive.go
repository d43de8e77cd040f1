// Package redrive moves selected messages from the parking queue back to the work queue at a
// limited rate. They keep their ids and get a new retry budget. A parked message is acked only
// after the broker has confirmed its copy, so a crash can duplicate messages but not lose them; the
// inbox deduplicates their effects.
//
// A foreign message, one that spillway did not publish, is copied verbatim. With Options.Prepare,
// all selected messages are checked before the first one moves.
//
// Messages that are not selected stay unacked until the end and are then requeued. That must not count
// towards a delivery limit. It does not in the parking queue that a run declares; for any other, call
// admin.Namespace.CheckRead first.
package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// Options configure a redrive.
type Options struct {
	Driver broker.Driver
	From   string                                 // the parking queue
	To     string                                 // the work queue; no other queue receives the copies
	Ready  func(ctx context.Context) (int, error) // number of ready messages in From
	// CountByReceiving counts the messages of From by receiving them. Set it only if the broker's counts are
	// approximate. With a Limit, it is called only if the queue runs dry before the limit is reached.
	CountByReceiving func(ctx context.Context) (int, error)
	Filter           Filter
	Rate             float64 // messages per second, above 0
	Limit            int64   // maximum number of messages to move; 0 is all
	DryRun           bool    // nothing is moved
	// IDPlace is where messages carry the id that Filter.IDs matches. The fallback is the property
	// message_id.
	IDPlace envelope.IDPlace
	// Header returns the value of a header; see admin.Namespace. It is required if IDPlace is a
	// header.
	Header func(d *broker.Delivery, name string) string
	Remove bool // deletes the selected messages instead of moving them; Rate, To and StopShare are ignored
	// DiedAt, if set, returns when the broker first dead-lettered a message, or zero if it never
	// did.
	DiedAt func(d *broker.Delivery) time.Time
	// OnSelect, if set, is called for each selected message with its id and the time of its first
	// failure, which is zero if unknown.
	OnSelect func(d *broker.Delivery, id string, failedAt time.Time)
	// BeforeMove, if set, is called before each copy is published, since a worker may receive the
	// copy immediately.
	BeforeMove func(d *broker.Delivery)
	// Prepare sets the exchange and routing key of each selected message's copy, and checks the
	// copy; see admin.Route. If nil, To is the routing key.
	Prepare func(ctx context.Context, d *broker.Delivery, m *broker.Message) error
	// Rewind, if set, is called before Prepare sees the messages of a long queue for the second time.
	Rewind func()
	// OnSkip, if set, is called for each selected message that stays parked, with an error that
	// names the message and the reason.
	OnSkip func(why error)
	// StopShare stops the redrive when more than this fraction of the moved messages has been
	// parked again; 0 disables the check.
	StopShare float64
	Progress  func(Summary) // if set, called once a second
}

// Summary is what a redrive saw and did.
type Summary struct {
	Parked         int64 // messages parked at the start
	Seen           int64 // subset of Parked that was read
	Selected       int64 // subset of Seen that the filter selected
	Moved          int64 // confirmed in the work queue and acked in parking, or deleted
	Skipped        int64 // selected but left parked, for example because of their size
	Unclassified   int64 // seen, without an error class
	ClassMatches   int64 // seen, with one of the filter's error classes
	NewlyParked    int64 // messages parked during the redrive
	OtherConsumers int   // other consumers of the parking queue, whose deliveries are not counted; set by the caller of Run
	// AbsentIDs lists the filter's ids that no message has, sorted. It is nil unless all messages were
	// seen.
	AbsentIDs []string
}

// Complete reports whether every message that was parked at the start has been seen.
func (s *Summary) Complete() bool { return s.Seen >= s.Parked }

var (
	// ErrParkedAgain is returned when the redrive stopped because moved messages were parked again.
	ErrParkedAgain = errors.New("the messages are parked again")
	// ErrRefused is returned when the broker does not accept a copy. The original stays parked.
	ErrRefused        = errors.New("the broker refused the message")
	errConnectionLost = errors.New("the connection to the parking queue was lost")
)

const (
	window           = 100                    // maximum number of unconfirmed copies
	prefetch         = 10_000                 // deliveries that one reader can hold
	idleAfter        = 200 * time.Millisecond // time without a delivery before the queue depth is polled
	progressInterval = time.Second
	// drainTimeout limits how long a cancelled redrive waits for the confirms of in-flight copies.
	drainTimeout = 10 * time.Second
	// minSample is the number of moved messages below which StopShare is not checked.
	minSample   = 20
	maxAttempts = 5 // publishes of one copy
)

// Run redrives until it has seen every message that was parked at the start, or until ctx is
// cancelled. After cancellation it starts no new move, but completes those in flight if the broker
// confirms them. The summary is valid even with an error.
func Run(ctx context.Context, o Options) (Summary, error) {
	r := &redriver{o: o, limiter: rate.NewLimiter(rate.Limit(o.Rate), 1), settlements: make(chan broker.Settlement, window), absent: maps.Clone(o.Filter.IDs)}
	if o.Remove {
		r.limiter.SetLimit(rate.Inf)
	}

	ready, err := r.count(ctx)
	if err != nil {
		return r.summary, fmt.Errorf("redrive: %w", err)
	}
	r.summary.Parked = int64(ready)
	if r.sawAll() {
		r.recordAbsent()
		return r.summary, nil
	}

	exceedsPrefetch := ready > prefetch && (o.Limit == 0 || o.Limit > prefetch)
	if o.Prepare != nil && !o.DryRun && exceedsPrefetch {
		if err := checkAll(ctx, o); err != nil {
			return r.summary, err
		}
		r.checked = true
	}
	r.producer = broker.NewProducer(broker.ProducerConfig{
		Driver: o.Driver, Name: "spillway-redrive", Window: window, Backoff: broker.ReconnectBackoff, Flow: ignoreFlow{},
		Settled: func(batch []broker.Settlement) {
			for _, s := range batch {
				r.settlements <- s // never blocks: the buffer is as large as the window
			}
		},
	})
	graceCtx, release := broker.WithGracePeriod(ctx, drainTimeout)
	defer release()
	producerCtx, stopProducer := context.WithCancel(graceCtx)
	defer stopProducer()
	var publishing errgroup.Group
	publishing.Go(func() error { return r.producer.Run(producerCtx) })
	err = r.run(ctx, graceCtx)
	r.recordAbsent()
	err = cmp.Or(err, r.flushAcks(graceCtx))
	closeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	r.requeueRest(closeCtx)
	for _, c := range r.readers {
		_ = c.Close(closeCtx) // forced after the timeout; unacked messages are requeued anyway
	}
	_ = r.producer.Close(closeCtx) // nothing is in flight
	stopProducer()
	_ = publishing.Wait() // the error only reports the cancellation
	r.awaitRequeue(context.WithoutCancel(ctx))
	if err == nil && r.summary.Skipped > 0 {
		err = fmt.Errorf("%w: %d skipped", ErrSkipped, r.summary.Skipped)
	}
	if err != nil {
		return r.summary, fmt.Errorf("redrive: %w", err)
	}
	return r.summary, nil
}

const closeTimeout = 5 * time.Second

// flushAcks waits for the acks that a driver sends in the background. Closing would drop those that take
// longer than closeTimeout, and their messages would be both moved and parked.
func (r *redriver) flushAcks(ctx context.Context) error {
	for _, c := range r.readers {
		flusher, ok := c.(broker.AckFlusher)
		if !ok || r.summary.Moved == 0 {
			continue
		}
		stop := context.AfterFunc(ctx, c.Abort)
		err := flusher.FlushAcks()
		stop()
		if cmp.Or(err, c.Err()) != nil {
			return fmt.Errorf("%w, so some moved messages may also still be parked: %w", errConnectionLost, cmp.Or(err, c.Err()))
		}
	}
	return nil
}

// count returns the number of parked messages. If counting means receiving them all, a redrive with a
// limit starts with the broker's estimate.
func (r *redriver) count(ctx context.Context) (int, error) {
	count := r.o.Ready
	if r.o.CountByReceiving != nil {
		r.o.Ready = r.notReceived
		r.estimated = r.o.Limit > 0
		if !r.estimated {
			count = r.o.CountByReceiving
		}
	}
	return count(ctx)
}

// notReceived stands in for Options.Ready when the broker's counts are approximate. It returns the
// number of messages counted at the start that have not arrived yet.
func (r *redriver) notReceived(context.Context) (int, error) {
	return int(max(0, r.summary.Parked-r.received)), nil
}

// recordAbsent lists the requested ids that were not found, if all messages were seen.
func (r *redriver) recordAbsent() {
	if r.sawAll() && !r.limitReached() {
		r.summary.AbsentIDs = slices.Sorted(maps.Keys(r.absent))
	}
}
