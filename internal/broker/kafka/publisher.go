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
	silence time.Duration // after which a publish without an answer ends the epoch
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

// OpenPublisher implements broker.Driver. A Kafka broker never asks a publisher to pause, so nobody hears of back pressure.
func (d *Driver) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), _ broker.Flow) (broker.Publisher, error) {
	if err := broker.CheckWindow(window); err != nil {
		return nil, err
	}
	l, err := d.scope.of(ctx, d)
	if err != nil {
		return nil, fmt.Errorf("open a publisher: %w", err)
	}
	c, err := d.connect(ctx, name, kgo.MaxBufferedRecords(window+1))
	if err != nil {
		return nil, err
	}
	p := &publisher{
		conn: c, layout: l, silence: d.config.Heartbeat * 3 / 2, settled: settled, answers: make(chan answer, window), done: make(chan struct{}),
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

// watchEvery is how often run looks whether answers still come.
const watchEvery = 250 * time.Millisecond

// run settles publishes until the connection has ended, and then the rest as unknown.
func (p *publisher) run() {
	ticker := time.Tick(watchEvery)
	for !p.conn.ended() {
		select {
		case a := <-p.answers:
			p.settle(a)
		case <-ticker:
			if err := p.silent(time.Now()); err != nil {
				p.conn.end(err)
			}
		case <-p.conn.ctx.Done():
		}
	}
	p.conn.Client.Close()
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

// goneAfter is how long no broker may take a connection while a publish waits for its answer.
const goneAfter = 2 * time.Second

var errSilent = errors.New("the cluster does not answer")

// silent returns why the oldest publish will get no answer; nil while it may.
func (p *publisher) silent(now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var waits time.Duration
	for i := range p.window {
		if one := &p.window[i]; one.open() {
			waits = max(waits, now.Sub(one.at))
		}
	}
	if since, why := p.conn.unreachable(); !since.IsZero() && min(waits, now.Sub(since)) >= goneAfter {
		return fmt.Errorf("%w: %w", errSilent, why)
	}
	if waits >= p.silence {
		return fmt.Errorf("%w for %v", errSilent, waits.Round(time.Millisecond))
	}
	return nil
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
