package jetstream

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
)

// publisher is a broker.Publisher for the lifetime of one connection. Publish gives each message a
// numbered reply subject, and run matches the replies to their publishes.
type publisher struct {
	session
	scope   *scope
	layout  *layout
	window  int
	settled func([]broker.Settlement)
	inbox   string         // prefix of the reply subjects
	replies chan *nats.Msg // capacity is twice the window, so that late replies to expired publishes cause no drops

	// Owned by the publishing goroutine.
	headers    headerBuilder
	lastNumber uint64 // number of the last publish
	lastRoute  route  // cached route of the last message

	mu        sync.Mutex
	slotFreed sync.Cond         // signalled when the window has space or the session ends
	pending   map[uint64]uint64 // caller's token by publish number; guarded by mu
	stopped   bool              // no more publishes are accepted; guarded by mu
}

// route is the queue and subject for an exchange and routing key.
type route struct {
	exchange, key string
	queue         *queue // nil if unroutable
	subject       string
}

// OpenPublisher implements broker.Driver. NATS never asks a publisher to pause, so the Flow is
// unused.
func (d *Driver) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), _ broker.Flow) (broker.Publisher, error) {
	if err := broker.CheckWindow(window); err != nil {
		return nil, err
	}
	c, err := d.connect(ctx, name)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, c.abort)
	p := &publisher{
		session: session{conn: c, done: make(chan struct{})}, scope: d.scope, window: window, settled: settled, inbox: nats.NewInbox(),
		replies: make(chan *nats.Msg, 2*window), pending: map[uint64]uint64{},
	}
	p.slotFreed.L = &p.mu
	if p.layout, err = d.scope.load(ctx, c); err == nil {
		_, err = c.ChanSubscribe(p.inbox+".*", p.replies)
	}
	if err != nil || !stop() {
		c.abort()
		return nil, fmt.Errorf("open publisher: %w", errors.Join(err, context.Cause(ctx)))
	}
	go p.run()
	return p, nil
}

// Publish implements broker.Publisher. It also blocks while the window is full, which never happens
// to a caller that keeps its unsettled publishes within the window.
func (p *publisher) Publish(ctx context.Context, token uint64, m *broker.Message) error {
	defer context.AfterFunc(ctx, p.Abort)()
	n, ok := p.add(token)
	if !ok {
		return fmt.Errorf("publish: %w", broker.ErrClosed)
	}
	reply := p.inbox + "." + strconv.FormatUint(n, 10)
	subject, header := p.subjectAndHeader(m, n)
	if subject == "" {
		p.replies <- localStatus(reply, statusNoResponders, fmt.Sprintf("no queue is bound to key %q of exchange %q", m.RoutingKey, m.Exchange))
		return nil
	}
	p.scope.terminations.Load().publishing(m.MessageID, reply)
	err := p.conn.PublishMsg(&nats.Msg{Subject: subject, Reply: reply, Header: header, Data: m.Body})
	switch {
	case err == nil:
	case errors.Is(err, nats.ErrMaxPayload), errors.Is(err, nats.ErrBadHeaderMsg): // nothing was written
		p.replies <- localStatus(reply, statusBadRequest, err.Error())
	default:
		p.conn.closeSocket()
		if p.withdraw(n) {
			return fmt.Errorf("publish to exchange %q: %w: %w", m.Exchange, broker.ErrClosed, err)
		} // otherwise run has settled it as unknown, and an error would report it twice
	}
	return nil
}

// subjectAndHeader returns the subject and headers of publish number n, or "" if it is unroutable. A message
// for a retry tier is scheduled for the work queue after the tier's delay. Each such message gets a
// unique subject, because a schedule replaces an earlier one on the same subject.
func (p *publisher) subjectAndHeader(m *broker.Message, n uint64) (subject string, header nats.Header) {
	if cached := &p.lastRoute; cached.queue == nil || cached.exchange != m.Exchange || cached.key != m.RoutingKey {
		cached.exchange, cached.key = m.Exchange, m.RoutingKey
		cached.queue, cached.subject = p.layout.route(m.Exchange, m.RoutingKey)
	}
	q, subject := p.lastRoute.queue, p.lastRoute.subject
	if q == nil {
		return "", nil
	}
	header = p.headers.build(m)
	if q.delay > 0 {
		work := p.layout.queues[p.layout.plan.Work]
		subject = fmt.Sprintf("%s.%s.%d", q.subject, strings.TrimPrefix(p.inbox, nats.InboxPrefix), n)
		p.headers.put(headerSchedule, "@at "+time.Now().Add(q.delay).UTC().Format(time.RFC3339Nano))
		p.headers.put(headerScheduleTarget, work.subject+"."+escapeKey(work.Name))
	}
	return subject, header
}

// add waits for space in the window, registers a publish and returns its number. It returns false
// if the session has ended.
func (p *publisher) add(token uint64) (n uint64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for !p.stopped && len(p.pending) >= p.window {
		p.slotFreed.Wait()
	}
	if p.stopped {
		return 0, false
	}
	p.lastNumber++
	p.pending[p.lastNumber] = token
	return p.lastNumber, true
}

// withdraw removes a pending publish. It returns false if it was already settled as unknown.
func (p *publisher) withdraw(n uint64) (wasPending bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, wasPending = p.pending[n]
	delete(p.pending, n)
	return wasPending
}

// Close implements broker.Publisher.
func (p *publisher) Close(ctx context.Context) error {
	p.closing.Store(true)
	err := p.conn.close(ctx)
	<-p.done
	return err
}

// run settles publishes until the connection ends, then settles the rest as unknown. A single
// server always replies, but a cluster may not, so there each tick expires the publishes that were
// already pending at the previous tick.
func (p *publisher) run() {
	expiryTick, expireUpTo := p.conn.tickIfClustered(p.conn.responseTimeout), uint64(0)
	for open := true; open; {
		select {
		case m := <-p.replies:
			p.settle(m)
		case <-expiryTick:
			expireUpTo = p.expire(expireUpTo, "no publish acknowledgement: the stream leader may be down")
		case <-p.conn.closed: // all received replies are in the channel
			for len(p.replies) > 0 {
				p.settle(<-p.replies)
			}
			open = false
		}
	}
	p.err = p.endError()
	reason := "the connection was closed"
	if p.err != nil {
		reason = p.err.Error()
	}
	p.mu.Lock()
	p.stopped = true
	p.mu.Unlock()
	p.expire(math.MaxUint64, reason)
	close(p.done)
}

// expire settles the pending publishes numbered up to upTo as unknown. It returns the number of the
// latest publish.
func (p *publisher) expire(upTo uint64, reason string) (last uint64) {
	p.mu.Lock()
	var expired []broker.Settlement
	for n, token := range p.pending {
		if n <= upTo {
			delete(p.pending, n)
			expired = append(expired, broker.Settlement{Token: token, Outcome: broker.Unknown, At: time.Now(), Reason: reason})
		}
	}
	last = p.lastNumber
	p.mu.Unlock()
	if len(expired) > 0 {
		p.settled(expired)
	}
	p.slotFreed.Broadcast()
	return last
}

// settle reports the reply first, and all replies queued behind it, as one batch.
func (p *publisher) settle(first *nats.Msg) {
	at := time.Now()
	batch, noResponders := make([]broker.Settlement, 0, 1+len(p.replies)), unrouted{}
	p.mu.Lock()
	for m := first; ; m = <-p.replies {
		n, err := strconv.ParseUint(strings.TrimPrefix(m.Subject, p.inbox+"."), 10, 64)
		if token, open := p.pending[n]; err == nil && open {
			delete(p.pending, n)
			p.scope.terminations.Load().replied(m.Subject, m.Data)
			outcome, reason := outcomeOf(m)
			if reason == reasonNoStream {
				noResponders.add(m.Header.Get(jetstream.SubjectHeader), len(batch))
			}
			batch = append(batch, broker.Settlement{Token: token, Outcome: outcome, At: at, Reason: reason})
		}
		if len(batch) == cap(batch) || len(p.replies) == 0 {
			break
		}
	}
	p.mu.Unlock()
	p.slotFreed.Broadcast()
	if len(batch) > 0 {
		noResponders.reclassify(batch, p.isUnbound)
		p.settled(batch)
	}
}

const (
	// lookupTimeout bounds the request of isUnbound. If the server is gone, the connection ends
	// sooner.
	lookupTimeout = 10 * time.Second
	// clusterLookupTimeout is short because a cluster does not respond during an election, and the
	// lookup blocks other settlements.
	clusterLookupTimeout = time.Second
)

// isUnbound reports whether the server confirms that no stream has the subject.
func (p *publisher) isUnbound(subject string) bool {
	timeout := lookupTimeout
	if p.conn.clustered() {
		timeout = clusterLookupTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	api, err := jetstream.New(p.conn.Conn)
	if err == nil {
		_, err = api.StreamNameBySubject(ctx, subject)
	}
	return errors.Is(err, jetstream.ErrStreamNotFound)
}
