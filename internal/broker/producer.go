package broker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// ErrProducerStopped is returned by Producer.Publish when the producer stopped before anything was
// written.
var ErrProducerStopped = errors.New("the producer has stopped")

// ProducerConfig configures a Producer.
type ProducerConfig struct {
	Driver   Driver
	Name     string // connection name shown by the broker
	Window   int    // maximum unsettled publishes; see Driver.OpenPublisher
	Buffered bool   // buffer messages until Flush; see BufferedPublisher
	Backoff  Backoff
	// Settled receives the outcome of every publish, in batches. It must be safe for concurrent
	// use, must not block and must not retain the slice.
	Settled func([]Settlement)
	Flow    Flow
	// OnConnState, if set, is called with the result of each connection attempt (nil on success)
	// and with the error that ended an open connection.
	OnConnState func(why error)
	// Reconnected, if set, is called for each connection after the first.
	Reconnected func()
}

// Producer publishes through successive Publishers, each on a new connection. When a connection
// ends, the Producer reconnects with backoff until Run returns. Publishes that were in flight
// settle as Unknown; the caller decides whether to republish them.
type Producer struct {
	cfg       ProducerConfig
	writeLock chan struct{} // a mutex made of a channel, so that waiting for it can be cancelled

	// stopped is cancelled by Close and when Run returns, so that Publish does not wait for a
	// publisher that will never open.
	stopped context.Context
	stop    context.CancelFunc

	mu        sync.Mutex    // guards publisher and changed
	publisher Publisher     // nil while disconnected
	changed   chan struct{} // closed and replaced whenever publisher is set
}

// NewProducer returns a producer, which connects when Run is called.
func NewProducer(cfg ProducerConfig) *Producer {
	p := &Producer{cfg: cfg, writeLock: make(chan struct{}, 1), changed: make(chan struct{})}
	p.stopped, p.stop = context.WithCancel(context.Background())
	return p
}

// Run keeps a publisher open until ctx is cancelled or Close is called. Cancelling ctx is the hard
// stop: the socket is closed, and in-flight publishes settle as Unknown before Run returns. If ctx
// is cancelled while disconnected, Run returns the error of the last connection attempt; otherwise
// it returns nil.
func (p *Producer) Run(ctx context.Context) error {
	defer p.stop()
	openCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.stopped, cancel)() // Close must not wait for an unreachable broker
	for openedBefore := false; ; openedBefore = true {
		publisher, err := p.open(openCtx)
		if err != nil {
			if ctx.Err() == nil {
				return nil // Close was called
			}
			return fmt.Errorf("connect %s: %w", p.cfg.Name, err)
		}
		if openedBefore && p.cfg.Reconnected != nil {
			p.cfg.Reconnected()
		}
		if p.serve(ctx, publisher) {
			return nil
		}
	}
}

// open retries until a publisher is open or ctx is cancelled.
func (p *Producer) open(ctx context.Context) (Publisher, error) {
	for tries := 0; ; tries++ {
		publisher, err := p.cfg.Driver.OpenPublisher(ctx, p.cfg.Name, p.cfg.Window, p.cfg.Settled, p.cfg.Flow)
		p.reportConnState(ctx, err)
		if buffered, ok := publisher.(BufferedPublisher); ok && p.cfg.Buffered {
			buffered.EnableBuffering()
		}
		if err == nil || !Wait(ctx, p.cfg.Backoff.Delay(tries, rand.Float64())) {
			return publisher, err
		}
	}
}

// reportConnState calls OnConnState, except for errors caused by the producer's own shutdown.
func (p *Producer) reportConnState(ctx context.Context, err error) {
	if p.cfg.OnConnState != nil && (err == nil || ctx.Err() == nil) {
		p.cfg.OnConnState(err)
	}
}

// serve makes a publisher available to Publish until it ends, and reports whether the producer has
// stopped.
func (p *Producer) serve(ctx context.Context, publisher Publisher) (stopped bool) {
	if !p.setPublisher(publisher) {
		publisher.Abort()
		<-publisher.Done()
		return true
	}
	select {
	case <-publisher.Done():
	case <-ctx.Done():
		publisher.Abort()
		<-publisher.Done()
	}
	p.setPublisher(nil)
	if ctx.Err() != nil || p.stopped.Err() != nil {
		return true
	}
	if err := publisher.Err(); err != nil {
		p.reportConnState(ctx, err)
	}
	return false
}

// Publish writes one message on the current publisher, waiting for one if necessary. If it returns
// nil, exactly one settlement with this token is reported. If it returns an error, because ctx was
// cancelled or the producer stopped, nothing was written and no settlement is reported.
//
// If ctx is cancelled during a blocked write, the publisher ends, because nothing can follow a
// partially written message, and the outcome is Unknown. Publish is safe for concurrent use.
func (p *Producer) Publish(ctx context.Context, token uint64, m *Message) error {
	select {
	case p.writeLock <- struct{}{}: // fast path: much cheaper than a select on two channels
	default:
		select {
		case p.writeLock <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer func() { <-p.writeLock }()
	publisher, err := p.awaitPublisher(ctx)
	if err != nil {
		return err
	}
	p.publishOn(ctx, publisher, token, m)
	return nil
}

func (p *Producer) publishOn(ctx context.Context, publisher Publisher, token uint64, m *Message) {
	if err := publisher.Publish(ctx, token, m); err != nil { // the broker may have received the message
		p.cfg.Settled([]Settlement{{Token: token, Outcome: Unknown, At: time.Now(), Reason: err.Error()}})
	}
}

// TryPublish is Publish of up to limit messages and one Flush, for a caller that must not block. It calls
// build with 0, 1 and so on, as long as the connection is open and idle and build returns a message.
// It returns the number of messages that it has published.
func (p *Producer) TryPublish(limit int, build func(n int) (token uint64, m *Message)) (published int) {
	select {
	case p.writeLock <- struct{}{}:
		defer func() { <-p.writeLock }()
	default:
		return 0
	}
	publisher := p.buffered()
	for ; publisher != nil && published < limit && publisher.Idle(); published++ {
		token, m := build(published)
		if m == nil {
			break
		}
		p.publishOn(context.Background(), publisher, token, m)
	}
	if published > 0 {
		publisher.Flush()
	}
	return published
}

// Flush writes the buffered messages; see ProducerConfig.Buffered. Messages buffered in a publisher
// that has ended settle as Unknown.
func (p *Producer) Flush() {
	if publisher := p.buffered(); publisher != nil {
		publisher.Flush()
	}
}

// buffered returns the open publisher, or nil if there is none or it cannot buffer.
func (p *Producer) buffered() BufferedPublisher {
	p.mu.Lock()
	defer p.mu.Unlock()
	publisher, _ := p.publisher.(BufferedPublisher)
	return publisher
}

// Close closes the current publisher gracefully, within ctx, and makes Run return. While
// disconnected it returns immediately, and a waiting Publish returns ErrProducerStopped.
func (p *Producer) Close(ctx context.Context) error {
	p.mu.Lock()
	p.stop()
	publisher := p.publisher
	p.mu.Unlock()
	if publisher == nil {
		return nil
	}
	return publisher.Close(ctx)
}

// awaitPublisher returns the open publisher, waiting for one if necessary.
func (p *Producer) awaitPublisher(ctx context.Context) (Publisher, error) {
	for {
		p.mu.Lock()
		publisher, changed := p.publisher, p.changed
		p.mu.Unlock()
		if p.stopped.Err() != nil {
			return nil, ErrProducerStopped
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if publisher != nil {
			return publisher, nil
		}
		select {
		case <-changed:
		case <-p.stopped.Done():
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// setPublisher sets the current publisher, or clears it if publisher is nil. It returns false, and
// does not set the publisher, if the producer has stopped.
func (p *Producer) setPublisher(publisher Publisher) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if publisher != nil && p.stopped.Err() != nil {
		return false
	}
	p.publisher = publisher
	close(p.changed)
	p.changed = make(chan struct{})
	return true
}

// WithGracePeriod returns a context that outlives ctx by grace, so that work in progress can
// finish. Call release when that work is done.
func WithGracePeriod(ctx context.Context, grace time.Duration) (extended context.Context, release func()) {
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return extended, func() {
		stop()
		cancel()
	}
}

// Backoff is the delay between reconnection attempts. It doubles from Min to Max, and each delay is
// drawn from the upper half of that value, so that clients that lost the same broker do not all
// reconnect together. The zero value is invalid.
type Backoff struct {
	Min, Max time.Duration
}

// ReconnectBackoff is the backoff between the connection attempts of every client in a run. It starts
// short, so that a broker restart costs little, and is capped, so that recovery is detected within
// seconds.
var ReconnectBackoff = Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}

// Delay returns the delay before retry n, counted from 0. draw is a random number in [0, 1).
func (b Backoff) Delay(n int, draw float64) time.Duration {
	ceiling := b.Max
	if b.Min <= b.Max>>n { // otherwise Min<<n exceeds Max or overflows
		ceiling = b.Min << n
	}
	return ceiling/2 + time.Duration(draw*float64(ceiling/2))
}
