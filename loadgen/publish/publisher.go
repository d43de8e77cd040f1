// Package publish sends arrivals (messages that are due) to the broker. A [Publisher] is one
// connection with a bounded window of in-flight publishes, each of which holds one slot. It never
// slows the schedule: arrivals that cannot be sent wait here, and are shed (dropped and counted)
// once they are too late.
//
// Invariants: every offered arrival is either shed or reaches a final outcome. A message that is
// nacked or has an unknown outcome is republished with the same id, and keeps its window slot until
// the broker accepts it. So a broker that nacks applies the same backpressure as a slow one, and
// the number of pending republishes is bounded.
//
// After a pause, late arrivals are sent at up to 1.25 times the scheduled rate by default (see
// [CatchUp]). Dropping them would hide load, and sending them at once would add an unscheduled
// burst. The trade-off is that catching up on a 1 s pause takes another 4 s. The messages of a
// pause of up to 250 ms fit under that bound and are sent at once, so a CPU quota costs no rate.
package publish

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// Config configures a Publisher.
type Config struct {
	Name      string // connection name
	Driver    broker.Driver
	Base      *event.Clock // the run's clock; all times are offsets on it
	Factory   Messages
	Window    int                // maximum number of unconfirmed messages, 1 to 65535
	ShedAfter time.Duration      // an arrival that waited this long for a window slot is shed (dropped and counted)
	CatchUp   *CatchUp           // policy for late arrivals
	Replay    Replay             // the zero value replays nothing
	Observer  event.LoadObserver // receives the events of each message
	Links     event.LinkObserver // receives connection events
}

// Messages builds the messages of a run: Factory for spillway's own orders, Templates for the
// user's messages. It is safe for concurrent use.
type Messages interface {
	// Make builds a message in m. The same sequence number always gives the same message, except
	// for the send time. It uses body as a scratch buffer, and returns the possibly grown buffer.
	Make(m *broker.Message, body []byte, seq int64, scheduled, sent time.Duration) []byte
	// Head builds everything but the body in m.
	Head(m *broker.Message, seq int64, scheduled, sent time.Duration)
}

// Arrival is one due message.
type Arrival struct {
	Seq       int64
	Scheduled time.Duration
	Warmup    bool
}

// Publisher publishes the arrivals that it is offered. In a Closed load, do not call Offer, Finish
// or Run; the load drives it directly.
type Publisher struct {
	cfg         Config
	producer    *broker.Producer
	window      *window
	backlog     *backlog
	republishes *delayQueue[int]  // slots of the messages to republish
	replays     *delayQueue[slot] // confirmed messages to replay; they hold no slot while they wait
	selfDelay   selfDelay
	heldBack    atomic.Int64

	// turn is held by the publishing goroutine, except while it waits for work. Offer then takes its place.
	turn sync.Mutex

	// Scratch space of the publishing goroutine.
	timer     *time.Timer
	message   broker.Message
	body      []byte
	unflushed bool // the driver may have unflushed messages
}

// New returns a publisher; Run must be called for anything to be sent.
func New(cfg Config) *Publisher {
	p := &Publisher{
		cfg: cfg, window: newWindow(cfg.Window), backlog: newBacklog(), republishes: newDelayQueue[int](),
		replays: newDelayQueue[slot](), timer: time.NewTimer(never),
	}

	p.producer = broker.NewProducer(broker.ProducerConfig{
		Driver: cfg.Driver, Name: cfg.Name, Window: cfg.Window, Buffered: true, Backoff: broker.ReconnectBackoff, Settled: p.settled,
		Flow:        event.Flow{Links: cfg.Links, Clock: cfg.Base, Role: "producer"},
		OnConnState: func(why error) { cfg.Links.ConnChanged(event.ConnStateOf("producer", cfg.Name, cfg.Base.Now(), why)) },
		Reconnected: func() { cfg.Links.Reconnected("producer", cfg.Base.Now()) },
	})
	return p
}

// Finish signals that there are no more arrivals. Offer must not be called afterwards.
func (p *Publisher) Finish() { p.backlog.close() }

// Run publishes until every arrival has its final outcome, or until ctx is done (a hard stop).
// Unsent arrivals then count as shed, and sent ones keep their current outcome.
func (p *Publisher) Run(ctx context.Context) error { return p.run(ctx, p.loop) }

// run maintains the connection while work runs as the publishing goroutine.
func (p *Publisher) run(ctx context.Context, work func(context.Context)) error {
	group, ctx := errgroup.WithContext(ctx)
	producerCtx, stopProducer := context.WithCancel(ctx)
	group.Go(func() error {
		if err := p.producer.Run(producerCtx); ctx.Err() == nil && producerCtx.Err() == nil {
			return err
		}
		return nil
	})

	group.Go(func() error {
		defer stopProducer()
		work(ctx)
		// Nothing is in flight any more, so a failed close is harmless and must not stop other
		// publishers.
		_ = p.producer.Close(producerCtx)
		return nil
	})
	return group.Wait()
}

// loop sends messages until the window has drained. Republishes take priority over new arrivals.
func (p *Publisher) loop(ctx context.Context) {
	p.turn.Lock()
	defer p.turn.Unlock()

	for exhausted := false; ctx.Err() == nil; {
		wait := p.republishAndReplay(ctx)
		a, arrived, ended := p.backlog.take()
		if arrived {
			p.sendOrShed(ctx, a)
			continue
		}

		if ended && !exhausted {
			exhausted = true
			p.window.markExhausted()
		}

		p.flush()
		if drained := p.awaitWork(ctx, wait); drained {
			return
		}
	}

	p.abandon()
}

// awaitWork gives up the turn until there may be work, for at most wait. It reports whether the window
// has drained.
func (p *Publisher) awaitWork(ctx context.Context, wait time.Duration) (drained bool) {
	p.timer.Reset(wait)
	p.turn.Unlock()
	defer p.turn.Lock()

	select {
	case <-p.window.drained:
		return true
	case <-ctx.Done():
	case <-p.timer.C:
	case <-p.republishes.wake:
	case <-p.replays.wake:
	case <-p.backlog.wake:
	}
	return false
}

// flush writes the messages that the driver has buffered. It must precede every wait, because an
// unwritten message is never confirmed.
func (p *Publisher) flush() {
	if p.unflushed {
		p.unflushed = false
		p.producer.Flush()
	}
}

// republishDue republishes the messages whose backoff has expired, each in the slot that it kept, and
// returns the time until the next is due.
func (p *Publisher) republishDue(ctx context.Context) time.Duration {
	for {
		i, wait, ok := p.republishes.take()
		if !ok {
			return wait
		}
		p.send(ctx, i)
	}
}

// sendOrShed sends a new arrival once a slot is free, or sheds it.
func (p *Publisher) sendOrShed(ctx context.Context, a Arrival) {
	if !p.catchUp(ctx, a.Scheduled, p.cfg.Base.Now()-a.Scheduled) {
		p.shed(a)
		return
	}

	i, ok := p.acquireSlot(ctx, a.Scheduled+p.cfg.ShedAfter, nil)
	if !ok {
		p.shed(a)
		return
	}

	p.window.begin(i, a)
	p.send(ctx, i)
}

// catchUp applies the catch-up policy to an arrival, and reports whether to send it.
func (p *Publisher) catchUp(ctx context.Context, due, lag time.Duration) bool {
	ownLag := p.selfDelay.ownLag(lag)
	shouldSend := p.cfg.CatchUp.admit(ctx, due, lag, p.flush)
	if lag >= lateAfter {
		p.selfDelay.record(ownLag, !shouldSend)
		p.selfDelay.waited += p.cfg.Base.Now() - due - lag
	}
	return shouldSend
}

// acquireSlot waits for a free slot until deadline, an offset on the run's clock, or until stopped
// is closed. Messages that await a republish may hold every slot, so it keeps republishing while it
// waits.
func (p *Publisher) acquireSlot(ctx context.Context, deadline time.Duration, stopped <-chan struct{}) (int, bool) {
	if i, ok := p.window.acquire(); ok {
		return i, true
	}

	started := p.cfg.Base.Now()
	defer func() { p.selfDelay.waited += p.cfg.Base.Now() - started }()

	for {
		wait := p.republishDue(ctx)
		p.flush()
		p.timer.Reset(min(wait, deadline-p.cfg.Base.Now()))

		select {
		case <-p.window.freed:
		case <-p.republishes.wake:
		case <-p.timer.C:
		case <-stopped:
			return 0, false
		case <-ctx.Done():
			return 0, false
		}

		if i, ok := p.window.acquire(); ok {
			return i, true
		}
		if p.cfg.Base.Now() >= deadline {
			return 0, false
		}
	}
}

// send publishes the message in slot i. If the producer has stopped, the outcome is Unknown, as for
// any publish that will get no response.
func (p *Publisher) send(ctx context.Context, i int) {
	now := p.cfg.Base.Now()
	p.sendAt(ctx, i, now)
	p.selfDelay.sent(p.cfg.Base.Now() - now)
}

// sendAt is like send, with now as the send time.
func (p *Publisher) sendAt(ctx context.Context, i int, now time.Duration) {
	p.prepare(i, now)
	p.unflushed = true
	if err := p.producer.Publish(ctx, uint64(i), &p.message); err != nil { // fails only because of our own shutdown, so the settlement has no reason
		p.settled([]broker.Settlement{{Token: uint64(i), Outcome: broker.Unknown, At: time.Now()}})
	}
}

// prepare builds the message of slot i. It reports the Sent event before the write, because the confirm could
// otherwise be reported first.
func (p *Publisher) prepare(i int, now time.Duration) {
	s := &p.window.slots[i]
	s.sent = now
	s.tries++
	a := s.arrival
	p.body = p.cfg.Factory.Make(&p.message, p.body, a.Seq, a.Scheduled, now)
	p.cfg.Observer.Sent(event.Sent{Seq: a.Seq, Scheduled: a.Scheduled, At: now, Republish: s.tries > 1, Warmup: a.Warmup})
	if immediate := p.cfg.Replay.Immediate; s.tries == 1 && immediate != nil && immediate(a.Seq) {
		s.race = &race{}
		p.replays.add(*s, 0)
	}
}

// settled receives the outcomes of publishes, on the driver's goroutine.
func (p *Publisher) settled(settlements []broker.Settlement) {
	finals := 0
	for i := range settlements {
		if p.settle(&settlements[i]) {
			finals++
		}
	}
	p.window.release(settlements, finals)
}

// settle records one outcome, and reports whether it is the message's final one.
func (p *Publisher) settle(e *broker.Settlement) (final bool) {
	s := p.window.slots[e.Token]
	if e.Outcome != broker.Confirmed {
		p.cfg.Links.Unconfirmed("producer", e.Outcome, e.Reason)
	}

	isFirstConfirm := e.Outcome == broker.Confirmed && !s.replay
	replay := isFirstConfirm && p.cfg.Replay.Chosen != nil && p.cfg.Replay.Chosen(s.arrival.Seq)
	final = !replay && !needsRepublish(e.Outcome)
	if s.race != nil {
		replay = false
		s.replay, final = s.race.settle(e.Outcome)
	}

	p.cfg.Observer.Settled(event.Settled{
		Seq: s.arrival.Seq, Scheduled: s.arrival.Scheduled, Sent: s.sent, At: p.cfg.Base.Offset(e.At), Outcome: e.Outcome,
		Warmup: s.arrival.Warmup, Final: final, Replay: s.replay,
	})

	switch {
	case replay:
		s.replay = true
		p.replays.add(s, p.cfg.Replay.After)
	case needsRepublish(e.Outcome):
		p.republishes.add(int(e.Token), republishDelay(s.tries))
	}
	return final
}

func (p *Publisher) shed(a Arrival) { p.cfg.Observer.Shed(a.Seq, p.cfg.Base.Now()) }

// abandon sheds all unsent arrivals after a hard stop. It keeps shedding new ones until Finish is
// called, which follows soon.
func (p *Publisher) abandon() {
	for {
		switch a, arrived, ended := p.backlog.take(); {
		case arrived:
			p.shed(a)
		case ended:
			return
		default:
			<-p.backlog.wake
		}
	}
}
