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

// publisher is one publishing epoch. The client library sends what Publish gives it, several messages at a time, and repeats what may have been lost, which
// the brokers notice. run tells what came of each.
type publisher struct {
	conn    *connection
	layout  *layout
	quota   *throttle
	silence time.Duration // of all brokers, after which a waiting publish ends the epoch
	settled func([]broker.Settlement)
	answers chan answer // has room for one to each publish in the window, so that the client library never waits
	done    chan struct{}
	way     way // of the last message, since most go where that went; of the publishing goroutine

	mu     sync.Mutex
	room   sync.Cond // signalled when there is a place in the window, or the epoch is over
	window []parcel  // guarded by mu: which are open, and for whom
	free   []*parcel // of the window; guarded by mu
}

// way is where messages of an exchange and a key go.
type way struct {
	exchange, key string
	queue         *queue // nil for none
}

// answer is what came of a publish.
type answer struct {
	to      *parcel
	outcome broker.Outcome
	reason  string
	at      time.Time
}

// OpenPublisher implements broker.Driver. flow hears of the pauses that a quota imposes.
func (d *Driver) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	if err := broker.CheckWindow(window); err != nil {
		return nil, err
	}
	l, err := d.scope.of(ctx, d)
	if err != nil {
		return nil, fmt.Errorf("open a publisher: %w", err)
	}
	quota := &throttle{flow: flow}
	c, err := d.connect(ctx, name, kgo.MaxBufferedRecords(window+1), kgo.WithHooks(quota))
	if err != nil {
		quota.stop()
		return nil, err
	}
	p := &publisher{
		conn: c, quota: quota, layout: l, silence: d.config.Heartbeat * 3 / 2, settled: settled, answers: make(chan answer, window), done: make(chan struct{}),
		window: make([]parcel, window),
	}
	p.room.L = &p.mu
	for i := range p.window {
		one := &p.window[i]
		one.record = &kgo.Record{}
		one.settled = func(_ *kgo.Record, err error) { p.answer(one, err) }
		p.free = append(p.free, one)
	}
	go p.run()
	return p, nil
}

// Publish implements broker.Publisher. It waits only while the window is full, which a caller that counts its own in-flight messages never meets.
func (p *publisher) Publish(ctx context.Context, token uint64, m *broker.Message) error {
	one := p.take(ctx, token)
	if one == nil {
		return fmt.Errorf("publish: %w", broker.ErrClosed)
	}
	if w := &p.way; w.queue == nil || w.exchange != m.Exchange || w.key != m.RoutingKey {
		*w = way{m.Exchange, m.RoutingKey, p.layout.route(m.Exchange, m.RoutingKey)}
	}
	q := p.way.queue
	if q == nil {
		p.answers <- answer{one, broker.Returned, fmt.Sprintf("no queue takes key %q of exchange %q", m.RoutingKey, m.Exchange), time.Now()}
		return nil
	}
	p.conn.Produce(p.conn.ctx, one.pack(q.topic, m), one.settled)
	return nil
}

// answer hears from the client library.
func (p *publisher) answer(one *parcel, err error) {
	outcome, reason := outcomeOf(err)
	p.answers <- answer{one, outcome, reason, time.Now()}
}

// take takes a place in the window for a message. It waits for one, and returns none when the epoch is over.
func (p *publisher) take(ctx context.Context, token uint64) (one *parcel) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 && !p.conn.ended() {
		defer context.AfterFunc(ctx, p.Abort)()
	}
	for len(p.free) == 0 && !p.conn.ended() {
		p.room.Wait()
	}
	if p.conn.ended() { // also with a free place: an abort frees them
		return nil
	}
	last := len(p.free) - 1
	one, p.free = p.free[last], p.free[:last]
	one.token, one.at = token, time.Now()
	return one
}

// run settles publishes until the connection has ended, and then the rest as unknown.
func (p *publisher) run() {
	var watching sync.WaitGroup
	watching.Go(p.watch)
	for !p.conn.ended() {
		select {
		case a := <-p.answers:
			p.settle(a)
		case <-p.conn.ctx.Done():
		}
	}
	p.conn.Client.Close()
	watching.Wait()
	p.quota.stop()
	for len(p.answers) > 0 {
		p.settle(<-p.answers)
	}
	lost := "the connection was closed"
	if err := p.conn.failure(); err != nil {
		lost = err.Error()
	}
	p.mu.Lock()
	var rest []broker.Settlement
	for i := range p.window {
		if one := &p.window[i]; one.open() {
			rest = append(rest, broker.Settlement{Token: one.token, Outcome: broker.Unknown, At: time.Now(), Reason: lost})
		}
	}
	p.mu.Unlock()
	if len(rest) > 0 {
		p.settled(rest)
	}
	p.room.Broadcast()
	close(p.done)
}

// settle tells what an answer says, with those that have come behind it. One that leaves open what came of a message ends the epoch: the order of what was
// sent is lost.
func (p *publisher) settle(first answer) {
	batch := make([]broker.Settlement, 0, 1+len(p.answers))
	p.mu.Lock()
	for a := first; ; a = <-p.answers {
		batch = append(batch, broker.Settlement{Token: a.to.token, Outcome: a.outcome, At: a.at, Reason: a.reason})
		a.to.clear(a.outcome == broker.Confirmed)
		p.free = append(p.free, a.to)
		if a.outcome == broker.Unknown {
			p.conn.end(errors.New(a.reason))
		}
		if len(batch) == cap(batch) || len(p.answers) == 0 {
			break
		}
	}
	p.mu.Unlock()
	p.room.Broadcast()
	p.settled(batch)
}

const (
	watchEvery = 250 * time.Millisecond
	// probeAfter is how long a publish waits for its answer before the brokers are probed.
	probeAfter = time.Second
	// goneAfter is how long all brokers may refuse connections while a publish waits.
	goneAfter = 2 * time.Second
)

var errSilent = errors.New("the cluster does not answer")

// watch ends the epoch when a publish waits and no broker responds. While any does, the client is kept, however long a failover or a quota takes: it
// retries under its producer id, which lets the brokers drop duplicates. A new client would have a new id.
func (p *publisher) watch() {
	var responded time.Time
	for broker.Wait(p.conn.ctx, watchEvery) {
		since, waits := p.oldest()
		if responded.After(since) {
			since = responded
		}
		if !waits || time.Since(since) < probeAfter {
			continue
		}
		ctx, cancel := context.WithDeadline(p.conn.ctx, since.Add(p.silence))
		err := p.conn.probe(ctx)
		cancel()
		away, why := p.conn.unreachable()
		switch {
		case err == nil:
			responded = time.Now()
		case !away.IsZero() && min(time.Since(since), time.Since(away)) >= goneAfter:
			p.conn.end(fmt.Errorf("%w: %w", errSilent, why))
		case time.Since(since) >= p.silence:
			p.conn.end(fmt.Errorf("%w for %v", errSilent, time.Since(since).Round(time.Millisecond)))
		}
	}
}

// oldest returns when the oldest unanswered message was published; false if there is none.
func (p *publisher) oldest() (at time.Time, waits bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.window {
		if one := &p.window[i]; one.open() && (!waits || one.at.Before(at)) {
			at, waits = one.at, true
		}
	}
	return at, waits
}

// Done implements broker.Publisher.
func (p *publisher) Done() <-chan struct{} { return p.done }

// Err implements broker.Publisher.
func (p *publisher) Err() error { return errOf(p.conn, p.done) }

// Abort implements broker.Publisher.
func (p *publisher) Abort() { p.conn.end(errAborted) }

// Close implements broker.Publisher. It waits for the answers to all that was published.
func (p *publisher) Close(ctx context.Context) error {
	return p.conn.closeAfter(ctx, "publisher", p.conn.Flush, p.done)
}
