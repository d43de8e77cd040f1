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

// ClosedConfig configures a closed-loop load.
type ClosedConfig struct {
	Base       *event.Clock    // the run's clock; all times are offsets on it
	Begin      <-chan struct{} // closed when Base is valid and the load may start; nil starts at once. Publishers connect without waiting for it
	Start      time.Duration   // offset of the first message on Base
	Warmup     time.Duration   // messages before Start + Warmup are warm-up
	Span       time.Duration   // total duration, including the warm-up
	Publishers []*Publisher    // at least one; they take their sequence numbers from one counter

	// Instances is the number of spillway processes that share the load, and Instance is this one's
	// 0-based index. The zero values mean a single instance.
	Instance, Instances int
}

// Closed is a closed-loop load: it has no schedule, and sends the next message whenever a slot is
// free, so the windows are always full. It finds the maximum throughput. Its latencies suffer from
// coordinated omission: they count from the send time, and omit the messages that a slow broker
// kept from being sent.
type Closed struct {
	cfg             ClosedConfig
	messagesStarted atomic.Int64
	endedCtx        context.Context // cancelled at the end of the span, or by Stop
	end             context.CancelFunc
	endTimer        sync.Once // starts the timer for the end of the span
}

// NewClosed returns a closed-loop load.
func NewClosed(cfg ClosedConfig) *Closed {
	c := &Closed{cfg: cfg}
	c.endedCtx, c.end = context.WithCancel(context.Background())
	return c
}

// blockBits is the log2 of the size of a block: a range of consecutive sequence numbers that only
// one instance uses, so that instances never collide. A block is one page of the ledger (the run's
// record of every message), so each page belongs to one instance.
const blockBits = 12

// nextSeq returns the next sequence number. Each of n instances uses every n-th block.
func (c *Closed) nextSeq() int64 {
	n := c.messagesStarted.Add(1) - 1
	block := n>>blockBits*int64(max(1, c.cfg.Instances)) + int64(c.cfg.Instance)
	return block<<blockBits + n&(1<<blockBits-1)
}

// Run offers load for the entire span and returns when every message has its final outcome.
// Cancelling ctx is a hard stop; Stop is the graceful one.
func (c *Closed) Run(ctx context.Context) error {
	defer c.end()
	group, ctx := errgroup.WithContext(ctx)
	for _, p := range c.cfg.Publishers {
		group.Go(func() error { return p.run(ctx, func(ctx context.Context) { c.fill(ctx, p) }) })
	}
	return group.Wait()
}

// Walked returns a channel that is closed when the load has stopped offering messages, at the end
// of its span or after Stop. It is named after loadgen.Generator.Walked, which signals the end of a
// schedule. A publisher that has just started a message may still report it afterwards.
func (c *Closed) Walked() <-chan struct{} { return c.endedCtx.Done() }

// Stop stops offering messages. Those already offered still reach their final outcome. It may be
// called at any time, and more than once.
func (c *Closed) Stop() { c.end() }

// waitForStart waits for the start of the load. It returns false if the load ends first.
func (c *Closed) waitForStart(ctx context.Context) bool {
	if c.cfg.Begin != nil {
		select {
		case <-c.cfg.Begin:
		case <-c.endedCtx.Done():
			return false
		case <-ctx.Done():
			return false
		}
	}

	c.endTimer.Do(func() { time.AfterFunc(c.cfg.Start+c.cfg.Span-c.cfg.Base.Now(), c.end) }) // ends the load by a timer, so that a stalled broker cannot prolong it
	return broker.Wait(ctx, c.cfg.Start-c.cfg.Base.Now())
}

// fill keeps one publisher's window full. Republishes take priority.
func (c *Closed) fill(ctx context.Context, p *Publisher) {
	for more := c.waitForStart(ctx); more; {
		p.republishAndReplay(ctx)
		i, ok := p.acquireSlot(ctx, never, c.endedCtx.Done())
		more = ok && c.send(ctx, p, i)
	}
	p.Finish()
	p.loop(ctx) // wait for the in-flight messages, as in an open load
}

// send sends the next message in slot i. If the load has ended, it frees the slot and returns
// false.
func (c *Closed) send(ctx context.Context, p *Publisher, i int) bool {
	now := c.cfg.Base.Now()
	if now >= c.cfg.Start+c.cfg.Span || c.endedCtx.Err() != nil {
		p.window.releaseUnused(i)
		return false
	}
	a := Arrival{Seq: c.nextSeq(), Scheduled: now, Warmup: now < c.cfg.Start+c.cfg.Warmup}
	p.cfg.Observer.Arrived(event.Arrival(a))
	p.window.begin(i, a)
	p.sendAt(ctx, i, now)
	return true
}
