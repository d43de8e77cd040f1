package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
)

// publisher is a broker.Publisher for the lifetime of one client. franz-go batches and retries the
// records as an idempotent producer, and run reports their outcomes.
type publisher struct {
	conn            *connection
	layout          *layout
	quota           *throttle
	responseTimeout time.Duration // a pending publish ends the connection if no broker responds for this long
	settled         func([]broker.Settlement)
	results         chan produceResult // capacity is the window, so that franz-go never blocks
	done            chan struct{}
	lastRoute       route // cached route of the last message; owned by the publishing goroutine

	mu        sync.Mutex
	slotFreed sync.Cond // signalled when a slot is freed or the connection ends
	window    []slot    // each slot's token and time are guarded by mu
	free      []*slot   // guarded by mu
}

// route is the queue for an exchange and routing key.
type route struct {
	exchange, key string
	queue         *queue // nil if unroutable
}

// produceResult is the outcome of one publish.
type produceResult struct {
	slot    *slot
	outcome broker.Outcome
	reason  string
	at      time.Time
}

// OpenPublisher implements broker.Driver. Quota throttling is reported to flow.
func (d *Driver) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	if err := broker.CheckWindow(window); err != nil {
		return nil, err
	}
	l, err := d.scope.load(ctx, d)
	if err != nil {
		return nil, fmt.Errorf("open publisher: %w", err)
	}
	quota := &throttle{flow: flow}
	c, err := d.connect(ctx, name, kgo.MaxBufferedRecords(window+1), kgo.WithHooks(quota), kgo.RecordPartitioner(evenPartitioner{}))
	if err != nil {
		quota.stop()
		return nil, err
	}
	p := &publisher{
		conn: c, quota: quota, layout: l, responseTimeout: d.config.Heartbeat * 3 / 2, settled: settled, results: make(chan produceResult, window), done: make(chan struct{}),
		window: make([]slot, window),
	}
	p.slotFreed.L = &p.mu
	for i := range p.window {
		s := &p.window[i]
		s.record = &kgo.Record{}
		s.promise = func(_ *kgo.Record, err error) { p.onProduced(s, err) }
		p.free = append(p.free, s)
	}
	go p.run()
	return p, nil
}

// Publish implements broker.Publisher. It blocks only while the window is full, which never happens
// to a caller that limits its in-flight messages.
func (p *publisher) Publish(ctx context.Context, token uint64, m *broker.Message) error {
	s := p.acquireSlot(ctx, token)
	if s == nil {
		return fmt.Errorf("publish: %w", broker.ErrClosed)
	}
	if cached := &p.lastRoute; cached.queue == nil || cached.exchange != m.Exchange || cached.key != m.RoutingKey {
		*cached = route{m.Exchange, m.RoutingKey, p.layout.route(m.Exchange, m.RoutingKey)}
	}
	q := p.lastRoute.queue
	if q == nil {
		p.results <- produceResult{s, broker.Returned, fmt.Sprintf("no queue is bound to key %q of exchange %q", m.RoutingKey, m.Exchange), time.Now()}
		return nil
	}
	p.conn.Produce(p.conn.ctx, s.pack(q.topic, m), s.promise)
	return nil
}

// onProduced is called by franz-go with the result of a produce.
func (p *publisher) onProduced(s *slot, err error) {
	outcome, reason := outcomeOf(err)
	p.results <- produceResult{s, outcome, reason, time.Now()}
}

// acquireSlot waits for a free slot in the window. It returns nil if the connection has ended.
func (p *publisher) acquireSlot(ctx context.Context, token uint64) (s *slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 && !p.conn.ended() {
		defer context.AfterFunc(ctx, p.Abort)()
	}
	for len(p.free) == 0 && !p.conn.ended() {
		p.slotFreed.Wait()
	}
	if p.conn.ended() { // checked even if a slot is free, because ending the connection frees slots too
		return nil
	}
	last := len(p.free) - 1
	s, p.free = p.free[last], p.free[:last]
	s.token, s.publishedAt = token, time.Now()
	return s
}

// prepare opens the connections and gets the producer id. franz-go would leave these round trips to the first message,
// whose age would then measure the client's start. After an error, that message repeats them, and reports it.
func (p *publisher) prepare() {
	if p.conn.EnsureProduceConnectionIsOpen(p.conn.ctx) == nil {
		_, _, _ = p.conn.ProducerID(p.conn.ctx)
	}
}

// run settles publishes until the connection ends, then settles the rest as unknown.
func (p *publisher) run() {
	var watching sync.WaitGroup
	watching.Go(p.watch)
	watching.Go(p.prepare)
	for !p.conn.ended() {
		select {
		case result := <-p.results:
			p.settle(result)
		case <-p.conn.ctx.Done():
		}
	}
	p.conn.Client.Close()
	watching.Wait()
	p.quota.stop()
	for len(p.results) > 0 {
		p.settle(<-p.results)
	}
	reason := "the connection was closed"
	if err := p.conn.failure(); err != nil {
		reason = err.Error()
	}
	p.mu.Lock()
	var unsettled []broker.Settlement
	for i := range p.window {
		if s := &p.window[i]; s.inUse() {
			unsettled = append(unsettled, broker.Settlement{Token: s.token, Outcome: broker.Unknown, At: time.Now(), Reason: reason})
		}
	}
	p.mu.Unlock()
	if len(unsettled) > 0 {
		p.settled(unsettled)
	}
	p.slotFreed.Broadcast()
	close(p.done)
}

// settle reports the result first, and those queued behind it, as one batch. An unknown outcome
// ends the connection, because the order of the records cannot be guaranteed after it.
func (p *publisher) settle(first produceResult) {
	batch := make([]broker.Settlement, 0, 1+len(p.results))
	p.mu.Lock()
	for result := first; ; result = <-p.results {
		batch = append(batch, broker.Settlement{Token: result.slot.token, Outcome: result.outcome, At: result.at, Reason: result.reason})
		result.slot.reset(result.outcome == broker.Confirmed)
		p.free = append(p.free, result.slot)
		if result.outcome == broker.Unknown {
			p.conn.end(errors.New(result.reason))
		}
		if len(batch) == cap(batch) || len(p.results) == 0 {
			break
		}
	}
	p.mu.Unlock()
	p.slotFreed.Broadcast()
	p.settled(batch)
}

const (
	watchInterval = 250 * time.Millisecond
	// probeAfter is how long a publish may be pending before the brokers are probed.
	probeAfter = time.Second
	// unreachableTimeout is how long all dials may fail, while a publish is pending, before the
	// connection ends.
	unreachableTimeout = 2 * time.Second
)

var errClusterTimeout = errors.New("no response from the cluster")

// watch ends the connection if a publish is pending and no broker responds. As long as one does,
// the client is kept, however long a failover or throttling lasts: it retries under the same
// producer id, so the brokers drop duplicates. A new client would get a new id.
func (p *publisher) watch() {
	var responded time.Time
	for broker.Wait(p.conn.ctx, watchInterval) {
		since, pending := p.oldest()
		if responded.After(since) {
			since = responded
		}
		if !pending || time.Since(since) < probeAfter {
			continue
		}
		ctx, cancel := context.WithDeadline(p.conn.ctx, since.Add(p.responseTimeout))
		err := p.conn.probe(ctx)
		cancel()
		downSince, dialErr := p.conn.unreachable()
		switch {
		case err == nil:
			responded = time.Now()
		case !downSince.IsZero() && min(time.Since(since), time.Since(downSince)) >= unreachableTimeout:
			p.conn.end(fmt.Errorf("%w: %w", errClusterTimeout, dialErr))
		case time.Since(since) >= p.responseTimeout:
			p.conn.end(fmt.Errorf("%w for %v", errClusterTimeout, time.Since(since).Round(time.Millisecond)))
		}
	}
}

// oldest returns when the oldest in-flight message was published, or false if there is none.
func (p *publisher) oldest() (publishedAt time.Time, pending bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.window {
		if s := &p.window[i]; s.inUse() && (!pending || s.publishedAt.Before(publishedAt)) {
			publishedAt, pending = s.publishedAt, true
		}
	}
	return publishedAt, pending
}

// Done implements broker.Publisher.
func (p *publisher) Done() <-chan struct{} { return p.done }

// Err implements broker.Publisher.
func (p *publisher) Err() error { return errOf(p.conn, p.done) }

// Abort implements broker.Publisher.
func (p *publisher) Abort() { p.conn.end(errAborted) }

// Close implements broker.Publisher. It waits for all in-flight publishes.
func (p *publisher) Close(ctx context.Context) error {
	return p.conn.closeAfter(ctx, "publisher", p.conn.Flush, p.done)
}
