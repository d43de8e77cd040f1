// Package redrive moves messages from the parking lot back to the work queue: the chosen ones, at a bounded rate, under the same
// ids, each with a new budget. A message is acked in parking only once the broker has confirmed the copy, so a redrive that dies
// leaves two of some and none of nothing; the inbox sees to it that two have one effect.
//
// A foreign message is copied verbatim. With Options.Prepare, all chosen messages are checked before the first one moves.
//
// What is not chosen is held unsettled until the end and goes back then. Brokers before 4.3 count that as a failed delivery, so there the
// parking lot's delivery limit must be lifted, as the topology here does.
package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"spillway/internal/broker"
	"spillway/internal/envelope"
)

// Options is what a redrive needs.
type Options struct {
	Driver broker.Driver
	From   string                                 // the parking lot
	To     string                                 // the work queue; messages go straight to it, and to no other queue bound to their key
	Ready  func(ctx context.Context) (int, error) // how many messages of From are ready
	// Count is for a broker whose Ready is approximate; nil otherwise. It counts the messages of From by receiving them, once, and Ready is not called.
	Count  func(ctx context.Context) (int, error)
	Filter Filter
	Rate   float64 // messages per second, above 0
	Limit  int64   // most messages to be moved; 0 is all
	DryRun bool    // nothing is moved
	// IDAt is where the message ids of the filter stand. Where a message has none there, the property message_id counts.
	IDAt envelope.IDPlace
	// Header returns the text of a header, see admin.Site; it is needed where IDAt is one.
	Header func(d *broker.Delivery, name string) string
	Remove bool // what is chosen is removed for good, and not moved; Rate, To and StopShare mean nothing then
	// DiedAt says when the broker first dead-lettered a message; zero is never, and nil does not know.
	DiedAt func(d *broker.Delivery) time.Time
	// Chosen hears of every message that the filter chooses, its id, and when it failed first, zero for unknown; nil is nobody.
	Chosen func(d *broker.Delivery, id string, failedAt time.Time)
	// Moving hears of every message before its copy is written: a worker may have that at once. nil is nobody.
	Moving func(d *broker.Delivery)
	// Prepare addresses and checks the copy of each chosen message, see admin.Route; nil sends it to To under that name.
	Prepare func(ctx context.Context, d *broker.Delivery, m *broker.Message) error
	// Skipped is called for each chosen message that stays parked, with its name and the reason; nil discards that.
	Skipped func(why error)
	// StopShare ends the redrive when more than this share of what was moved has been parked again; 0 never does.
	StopShare float64
	Progress  func(Summary) // once a second; nil is nobody
}

// Summary is what a redrive saw and did.
type Summary struct {
	Parked       int64 // messages that lay in parking at the start
	Seen         int64 // of these, read
	Chosen       int64 // of these, by the filter
	Moved        int64 // confirmed in the work queue and gone from parking, or removed
	Skipped      int64 // chosen, and left in parking, such as for their size
	Unclassified int64 // seen, and without an error class
	OfClass      int64 // seen, and of an error class of the filter
	Back         int64 // messages that came to parking meanwhile
	Others       int   // consumers of parking beside this one; what they hold is not counted here
	// Absent are the ids of the filter that no message has, sorted. It is nil unless all was seen.
	Absent []string
}

// Whole reports whether everything was looked at that lay there.
func (s *Summary) Whole() bool { return s.Seen >= s.Parked }

var (
	// ErrParkedAgain is returned when the redrive was ended since its messages came back.
	ErrParkedAgain = errors.New("the messages are parked again")
	// ErrRefused is returned when the broker does not take a copy. Its original stays parked.
	ErrRefused = errors.New("the broker does not take the message")
	errLost    = errors.New("the connection to the parking lot was lost")
)

const (
	window    = 100 // copies unconfirmed at once
	prefetch  = 10_000
	idleAfter = 200 * time.Millisecond // without a delivery, the queue is asked for what it has
	tellEvery = time.Second
	// endWithin bounds how long a redrive that was told to stop waits for the answers to copies that are on their way.
	endWithin = 10 * time.Second
	// fewMoved is how many must have been moved for a share of them to say something.
	fewMoved = 20
	maxTries = 5
)

// Run redrives until everything that lay in parking at the start was seen, or ctx ends. Then no other message is moved, but those that are on their
// way arrive and leave parking, as far as the broker answers. The summary holds what was done, also with an error.
func Run(ctx context.Context, o Options) (Summary, error) {
	r := &redriver{o: o, limit: rate.NewLimiter(rate.Limit(o.Rate), 1), answers: make(chan broker.Settlement, window), absent: maps.Clone(o.Filter.IDs)}
	count := o.Ready
	if o.Count != nil {
		count, r.o.Ready = o.Count, r.notReceived
	}
	ready, err := count(ctx)
	if err != nil {
		return r.sum, fmt.Errorf("redrive: %w", err)
	}
	r.sum.Parked = int64(ready)
	if ready == 0 {
		r.noteAbsent()
		return r.sum, nil
	}
	if o.Prepare != nil && !o.DryRun && ready > prefetch && (o.Limit == 0 || o.Limit > prefetch) {
		if err := checkAll(ctx, o); err != nil {
			return r.sum, err
		}
		r.checked = true
	}
	r.producer = broker.NewProducer(broker.ProducerConfig{
		Driver: o.Driver, Name: "spillway-redrive", Window: window, Backoff: broker.Reconnect, Flow: deaf{},
		Settled: func(all []broker.Settlement) {
			for _, s := range all {
				r.answers <- s // there are no more than the window has room for
			}
		},
	})
	writing, release := broker.Outlive(ctx, endWithin)
	defer release()
	link, unlink := context.WithCancel(writing)
	defer unlink()
	var publishing errgroup.Group
	publishing.Go(func() error { return r.producer.Run(link) })
	err = r.run(ctx, writing)
	r.noteAbsent()
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	r.giveBack(closing)
	for _, c := range r.readers {
		_ = c.Close(closing) // by force when the bound is over; what is unsettled goes back either way
	}
	_ = r.producer.Close(closing) // nothing is open
	unlink()
	_ = publishing.Wait() // its error is that end
	r.awaitReturn(context.WithoutCancel(ctx))
	if err == nil && r.sum.Skipped > 0 {
		err = fmt.Errorf("%w: %d skipped", ErrSkipped, r.sum.Skipped)
	}
	if err != nil {
		return r.sum, fmt.Errorf("redrive: %w", err)
	}
	return r.sum, nil
}

const closeTimeout = 5 * time.Second

// notReceived stands in for an approximate count: the messages that were counted at the start and have not come yet.
func (r *redriver) notReceived(context.Context) (int, error) {
	return int(max(0, r.sum.Parked-r.received)), nil
}

// noteAbsent lists the ids that were asked for and are nowhere, once all was seen.
func (r *redriver) noteAbsent() {
	if r.sum.Whole() && !r.limited() {
		r.sum.Absent = slices.Sorted(maps.Keys(r.absent))
	}
}

// redriver is one redrive. One goroutine owns it. It reads all the time, whatever the rate at which it moves, since what comes to
// parking meanwhile must be seen at once; the prefetch bounds what it holds for that.
type redriver struct {
	o        Options
	sum      Summary
	received int64 // deliveries, those of what came meanwhile too
	limit    *rate.Limiter
	producer *broker.Producer
	answers  chan broker.Settlement
	readers  []broker.Consumer // the last one reads; those before are full of what was not chosen
	incoming <-chan []*broker.Delivery
	kept     int                 // by the last one
	ending   bool                // the last one was told to end, since nothing was ready any more
	heard    time.Time           // when it last gave something
	absent   map[string]struct{} // ids that were asked for and not seen
	chosen   []chosen            // and not on their way yet
	stopping bool                // what the broker does not take stays parked at once
	checked  bool                // checkAll has passed
	refusal  error               // the first reason to move nothing
	refused  int64               // messages with such a reason
	under    [window]move
	free     []int
}

// chosen is one message that is to be moved.
type chosen struct {
	from broker.Consumer
	*broker.Delivery
	name    string
	message *broker.Message
}

// move is one message on its way.
type move struct {
	from    broker.Consumer
	tag     uint64
	name    string
	message *broker.Message
	tries   int
}

// run moves until it is through or ctx ends; writing lasts longer.
func (r *redriver) run(ctx, writing context.Context) error {
	for i := range r.under {
		r.free = append(r.free, i)
	}
	if err := r.read(ctx); err != nil {
		return err
	}
	idle, tell, next := time.NewTimer(idleAfter), time.NewTicker(tellEvery), time.NewTimer(time.Hour)
	defer idle.Stop()
	defer tell.Stop()
	defer next.Stop()
	for waiting := false; !r.through(); {
		waiting = r.schedule(next, waiting)
		var err error
		select {
		case <-next.C:
			waiting = false
			err = r.move(writing)
		case batch, open := <-r.incoming:
			err = r.take(ctx, batch, open)
			idle.Reset(idleAfter)
		case s := <-r.answers:
			err = r.settle(writing, s)
		case <-idle.C:
			err = r.more(ctx)
			idle.Reset(idleAfter)
		case <-tell.C:
			err = r.watch(ctx)
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err = cmp.Or(err, r.verdict()); err != nil {
			r.stopping = true
			if later := r.await(writing); !errors.Is(later, ErrRefused) { // one such message is enough to be told
				err = errors.Join(err, later)
			}
			return err
		}
	}
	if r.o.DryRun {
		return nil
	}
	return r.watch(ctx)
}

// schedule sets the timer of the next move, unless it is set or there is nothing to move.
func (r *redriver) schedule(next *time.Timer, waiting bool) bool {
	if waiting || len(r.chosen) == 0 || len(r.free) == 0 || r.checking() {
		return waiting
	}
	next.Reset(r.limit.Reserve().Delay())
	return true
}

// through reports whether everything was seen that lay there, or as much was chosen as is wanted, and all of it was moved.
func (r *redriver) through() bool {
	return (r.sum.Whole() || r.limited()) && len(r.chosen) == 0 && len(r.free) == window
}

func (r *redriver) limited() bool { return r.o.Limit > 0 && r.sum.Chosen >= r.o.Limit }

// move publishes the next chosen message.
func (r *redriver) move(ctx context.Context) error {
	next := r.chosen[0]
	r.chosen[0] = chosen{} // frees the body after the move
	r.chosen = r.chosen[1:]
	i := r.free[len(r.free)-1]
	r.free = r.free[:len(r.free)-1]
	if r.o.Moving != nil {
		r.o.Moving(next.Delivery)
	}
	next.message.Headers.RedrivenAt = time.Now().UnixMicro()
	r.under[i] = move{from: next.from, tag: next.Tag, name: next.name, message: next.message}
	return r.publish(ctx, i)
}

func (r *redriver) publish(ctx context.Context, i int) error {
	r.under[i].tries++
	return r.producer.Publish(ctx, uint64(i), r.under[i].message)
}

var tryAgain = broker.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}

// settle acks the original of a confirmed copy, and tries others again.
func (r *redriver) settle(ctx context.Context, s broker.Settlement) error {
	i := int(s.Token)
	m := &r.under[i]
	if s.Outcome == broker.Confirmed {
		r.free = append(r.free, i)
		if err := m.from.Ack(m.tag, false); err != nil {
			return fmt.Errorf("%w: %w", errLost, err)
		}
		r.sum.Moved++
		return nil
	}
	if r.stopping || m.tries >= maxTries || !broker.Wait(ctx, tryAgain.Delay(m.tries-1, rand.Float64())) {
		r.free = append(r.free, i) // no answer is to come for it
		return fmt.Errorf("%w: %s: %s %s after %d tries", ErrRefused, m.name, s.Outcome, s.Reason, m.tries)
	}
	return r.publish(ctx, i)
}

// await waits for every answer that is still to come: of a copy that the broker took, the original must go.
func (r *redriver) await(ctx context.Context) (err error) {
	for len(r.free) < window {
		select {
		case s := <-r.answers:
			if err = r.settle(ctx, s); err != nil && !errors.Is(err, ErrRefused) {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return err
}

// watch tells how far it is, and ends it when the messages come back.
func (r *redriver) watch(ctx context.Context) error {
	ready, err := r.o.Ready(ctx)
	if err != nil {
		return err
	}
	r.sum.Back = max(0, int64(ready)+r.received-r.sum.Parked)
	if r.o.Progress != nil {
		r.o.Progress(r.sum)
	}
	if r.o.StopShare > 0 && !r.o.Remove && r.sum.Moved >= fewMoved && float64(r.sum.Back) > r.o.StopShare*float64(r.sum.Moved) {
		return fmt.Errorf("%w: %d of the %d that were moved; mend what they fail of first", ErrParkedAgain, r.sum.Back, r.sum.Moved)
	}
	return nil
}

// deaf does not listen to the broker's back pressure: a redrive that is blocked waits.
type deaf struct{}

// Blocked implements broker.Flow.
func (deaf) Blocked(bool, string, time.Time) {}
