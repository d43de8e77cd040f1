package traffic

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/loadgen"
	"spillway/loadgen/arrival"
	"spillway/loadgen/publish"
)

// Fill publishes load.backlog as fast as the broker confirms it and Config.BacklogRate allows, on separate
// connections, and returns how many messages were offered and confirmed. It gives up when offerCtx is
// done, or when nothing is confirmed for load.shed_after. In-flight publishes then continue until
// sendCtx is done, and Run waits for them. Call it once, before Begin.
func (ld *Load) Fill(offerCtx, sendCtx context.Context) (offered, confirmed int64) {
	backlog := ld.cfg.Profile.Load.TotalBacklog()
	return ld.publishBacklog(offerCtx, sendCtx, func(_ context.Context, seq int64) bool { return seq < backlog })
}

// publishBacklog is Fill, for as many messages as isNeeded asks for.
func (ld *Load) publishBacklog(offerCtx, sendCtx context.Context, isNeeded func(ctx context.Context, seq int64) bool) (offered, confirmed int64) {
	l := &ld.cfg.Profile.Load
	window := &fillWindow{LoadObserver: ld.cfg.Observers(), slots: make(chan struct{}, l.Publishers*l.ConfirmWindow), timeout: l.ShedAfter, warmup: !l.BacklogOnly()}
	publishers := make([]*publish.Publisher, l.Publishers)
	for i := range publishers {
		p := publish.New(publish.Config{
			Name: fmt.Sprintf("spillway-producer-backlog-%d", i), Driver: ld.cfg.Driver, Base: ld.cfg.Base, Factory: ld.messages,
			Window: l.ConfirmWindow, ShedAfter: l.ShedAfter, Observer: window, Links: ld.cfg.Links,
		})
		publishers[i] = p
		ld.prefill.Go(func() { _ = p.Run(sendCtx) }) // fails only when sendCtx is done
	}
	defer func() {
		for _, p := range publishers {
			p.Finish()
		}
	}()
	broker.Wait(offerCtx, lifecycle.LeadTime-ld.cfg.Base.Now())

	// A burst makes up for a late timer, and adds at most 1 % and one message to a second.
	pace := rate.NewLimiter(cmp.Or(rate.Limit(ld.cfg.BacklogRate), rate.Inf), 1+int(min(ld.cfg.BacklogRate, 1e9)/100))
	for ; isNeeded(offerCtx, offered); offered++ {
		if pace.Wait(offerCtx) != nil || !window.acquire(offerCtx) {
			return offered, window.confirmed.Load()
		}
		publishers[offered%int64(len(publishers))].Offer(publish.Arrival{Seq: offered, Scheduled: ld.cfg.Base.Now()})
	}
	for range cap(window.slots) { // all slots are free when the last message has its outcome
		if !window.acquire(offerCtx) {
			break
		}
	}
	return offered, window.confirmed.Load()
}

// fillWindow limits the in-flight messages of a backlog. It is safe for concurrent use.
type fillWindow struct {
	event.LoadObserver
	slots     chan struct{} // one token per message without an outcome
	timeout   time.Duration
	warmup    bool // marks the publishes as warm-up: their window is always full, which would distort a later load's latencies
	confirmed atomic.Int64
}

// acquire waits for a free slot. It returns false on timeout or when ctx is done.
func (w *fillWindow) acquire(ctx context.Context) bool {
	select {
	case w.slots <- struct{}{}:
		return true
	default:
	}
	select {
	case w.slots <- struct{}{}:
		return true
	case <-time.After(w.timeout):
		return false
	case <-ctx.Done():
		return false
	}
}

// Sent implements event.LoadObserver.
func (w *fillWindow) Sent(e event.Sent) {
	e.Warmup = w.warmup
	w.LoadObserver.Sent(e)
}

// Settled implements event.LoadObserver. A message's final outcome frees its slot.
func (w *fillWindow) Settled(e event.Settled) {
	e.Warmup = w.warmup
	w.LoadObserver.Settled(e)
	if !e.Final {
		return
	}
	if e.Outcome == broker.Confirmed {
		w.confirmed.Add(1)
	}
	<-w.slots
}

// Shed implements event.LoadObserver.
func (w *fillWindow) Shed(seq int64, at time.Duration) {
	w.LoadObserver.Shed(seq, at)
	<-w.slots
}

// Postpone delays the schedule until after a backlog, and starts its sequences at firstSeq. Call it
// before Begin.
func (ld *Load) Postpone(delay time.Duration, firstSeq int64) {
	if g, ok := ld.generator.(*loadgen.Generator); ok {
		g.Postpone(delay, firstSeq)
	}
	if shape, ok := ld.shape.(*postponedShape); ok {
		shape.delay.Store(int64(delay))
	}
	if ld.sent != nil {
		ld.sent.start += delay
	}
}

// postponedShape is a shape with rate 0 until a delay that becomes known during the run. It is safe for
// concurrent use.
type postponedShape struct {
	shape arrival.Shape
	delay atomic.Int64 // a time.Duration
}

func newPostponed(shape arrival.Shape) *postponedShape {
	p := &postponedShape{shape: shape}
	p.delay.Store(math.MaxInt64 / 2) // not known yet; halved so that sums do not overflow
	return p
}

func (p *postponedShape) start() time.Duration { return time.Duration(p.delay.Load()) }

// Rate implements arrival.Shape.
func (p *postponedShape) Rate(t time.Duration) float64 {
	t -= p.start()
	if t >= 0 {
		return p.shape.Rate(t)
	}
	return 0
}

// Integral implements arrival.Shape.
func (p *postponedShape) Integral(t time.Duration) float64 {
	return p.shape.Integral(max(0, t-p.start()))
}

// Invert implements arrival.Shape.
func (p *postponedShape) Invert(n float64) time.Duration { return p.start() + p.shape.Invert(n) }

// Span implements arrival.Shape.
func (p *postponedShape) Span() time.Duration { return p.start() + p.shape.Span() }

// idleGenerator is the generator after a backlog if load.rate is 0. It offers nothing but what
// tops the backlog up, and lasts for load.duration or until Stop.
type idleGenerator struct {
	begin    <-chan struct{}
	duration time.Duration
	topUp    func(offerCtx, sendCtx context.Context) // nil without Config.AwaitRoom
	endedCtx context.Context
	end      context.CancelFunc
}

func (ld *Load) newIdle() (*idleGenerator, error) {
	g := &idleGenerator{begin: ld.begin, duration: ld.cfg.Profile.Load.Duration}
	g.endedCtx, g.end = context.WithCancel(context.Background())
	if ld.cfg.AwaitRoom != nil {
		g.topUp = func(offerCtx, sendCtx context.Context) { ld.publishBacklog(offerCtx, sendCtx, ld.cfg.AwaitRoom) }
	}
	_, err := ld.buildMessages() // the backlog needs the messages
	return g, err
}

// Run implements generator.
func (i *idleGenerator) Run(ctx context.Context) error {
	defer i.end()
	defer context.AfterFunc(ctx, i.end)()
	select {
	case <-i.begin:
		defer time.AfterFunc(i.duration, i.end).Stop()
		if i.topUp != nil {
			i.topUp(i.endedCtx, ctx)
			return ctx.Err()
		}
		<-i.endedCtx.Done()
	case <-i.endedCtx.Done():
	}
	return ctx.Err()
}

// Walked implements generator. The channel is closed when the duration has passed, or on Stop.
func (i *idleGenerator) Walked() <-chan struct{} { return i.endedCtx.Done() }

// Stop implements generator.
func (i *idleGenerator) Stop() { i.end() }
