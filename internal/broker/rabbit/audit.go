package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

const (
	// auditPoll is how often the depths are looked at while reading.
	auditPoll = 50 * time.Millisecond
	// auditReturn bounds the wait for the messages to be ready again. They come back when the broker has seen the end of
	// the connection; one whose TTL ended meanwhile may be gone by then, so the wait ends without complaint.
	auditReturn = 5 * time.Second
	// auditQuiet is how many looks in a row must find every queue empty and nothing new read. A message on its way from
	// an expired tier to the work queue is in neither for about a round trip inside the broker.
	auditQuiet = 4
)

// ReadAll reads every message that lies in the queues, and leaves them there: each is held unsettled until all are read,
// and then given back. Queues are read together and held together, so a message that moves from one to another meanwhile
// (an expired retry) is found once at least; one that is found twice was delivered twice.
//
// It is complete when passive declares find nothing ready, several times in a row, and nothing new came. Messages that
// the broker itself keeps, until a delay of its own is over or until a dead-letter target takes them, cannot be read by anyone: see
// QueueDetails. So more is asked then, with what was found so far, while all of it is still held; as long as it says true, reading goes on. nil is
// never. Consumers must have gone before. Giving back counts as a return on brokers before 4.3, so a message at its delivery
// limit moves on after it was read; where returned messages are delayed, it waits again.
func (a *Admin) ReadAll(ctx context.Context, queues []string, more func(found map[string][]admin.Stored) bool) (map[string][]admin.Stored, error) {
	return (&audit{admin: a, more: more}).all(ctx, queues)
}

func (r *audit) all(ctx context.Context, queues []string) (map[string][]admin.Stored, error) {
	for _, name := range queues {
		r.queues = append(r.queues, &auditQueue{name: name})
	}
	if r.nothing(ctx) {
		return r.found(), nil
	}
	var err error
	if r.conn, err = r.admin.driver.dial(ctx, "spillway audit"); err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	stop := context.AfterFunc(ctx, r.conn.abort)
	defer stop()
	found, err := r.run(ctx)
	if closeErr := r.conn.close(ctx); err == nil {
		err = closeErr // the messages are back only when the connection is gone
	}
	r.wait()
	if ctx.Err() != nil { // the connection was cut by it, and says so in many ways
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	r.awaitReturn(ctx)
	return found, nil
}

// nothing reports whether there is nothing to read: no message is missing, none is on its way, and none is in any queue.
func (r *audit) nothing(ctx context.Context) bool {
	if !r.whole() || !broker.Wait(ctx, time.Until(r.arrived)) {
		return false
	}
	ready, err := r.ready(ctx)
	return err == nil && ready == 0
}

// whole reports whether it is known that no message is missing.
func (r *audit) whole() bool { return r.complete != nil && r.complete(r.found()) }

// awaitReturn waits until as many messages are ready as were read.
func (r *audit) awaitReturn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, auditReturn)
	defer cancel()
	for {
		ready, err := r.ready(ctx)
		if err != nil || int64(ready) >= r.read.Load() || !broker.Wait(ctx, auditPoll) {
			return
		}
	}
}

// audit is one reading of several queues over one connection. Its fields are owned by the goroutine that runs it.
type audit struct {
	admin  *Admin
	conn   *connection
	more   func(found map[string][]admin.Stored) bool
	queues []*auditQueue

	// Of queues between which nothing moves any more.
	complete func(found map[string][]admin.Stored) bool // whether no message is missing; nil where something may move
	arrived  time.Time                                  // by when those that had left a queue are in the next one

	readers []*auditReader
	read    atomic.Int64
}

// auditQueue is what was found in one queue.
type auditQueue struct {
	name     string
	waiting  bool         // it had ready messages at the last poll
	consumed bool         // it has had a reader
	current  *auditReader // the one that still has room
	mu       sync.Mutex
	stored   []admin.Stored // guarded by mu
}

// auditReader is one channel with one consumer, which takes up to broker.MaxPrefetch messages and holds them.
type auditReader struct {
	channel *amqp.Channel
	tag     string
	taken   atomic.Int64
	done    chan struct{}
}

// run reads until nothing is left, stops the consumers, looks again, and gives everything back.
func (r *audit) run(ctx context.Context) (map[string][]admin.Stored, error) {
	for {
		if err := r.readUntilQuiet(ctx); err != nil {
			return nil, err
		}
		if r.more != nil && r.more(r.found()) {
			r.complete = nil // what comes now has moved
			continue
		}
		if err := r.stopReaders(); err != nil {
			return nil, err
		}
		ready, err := r.ready(ctx)
		if err != nil {
			return nil, err
		}
		if ready == 0 {
			break
		}
	}
	return r.found(), r.giveBack()
}

func (r *audit) readUntilQuiet(ctx context.Context) error {
	if _, err := r.ready(ctx); err != nil {
		return err
	}
	before, quiet := int64(-1), 0
	for quiet < auditQuiet {
		if err := r.makeRoom(); err != nil {
			return err
		}
		if !broker.Wait(ctx, auditPoll) {
			return context.Cause(ctx)
		}
		ready, err := r.ready(ctx)
		if err != nil {
			return err
		}
		switch now := r.read.Load(); {
		case ready == 0 && time.Now().After(r.arrived) && r.whole():
			return nil
		case ready == 0 && now == before:
			quiet++
		default:
			before, quiet = now, 0
		}
	}
	return nil
}

// makeRoom gives every queue with ready messages a consumer that can take more. Empty queues get none, since a connection has only 2,047 channels.
func (r *audit) makeRoom() error {
	for _, q := range r.queues {
		if !q.waiting || q.current != nil && q.current.taken.Load() < broker.MaxPrefetch {
			continue
		}
		if err := r.addReader(q); err != nil {
			return channelError(fmt.Sprintf("read queue %q", q.name), err)
		}
	}
	return nil
}

func (r *audit) addReader(q *auditQueue) error {
	channel, err := r.conn.Channel()
	if err != nil {
		return err
	}
	if err := channel.Qos(broker.MaxPrefetch, 0, false); err != nil {
		return err
	}
	reader := &auditReader{channel: channel, tag: fmt.Sprintf("audit-%d", len(r.readers)), done: make(chan struct{})}
	deliveries, err := channel.Consume(q.name, reader.tag, false, false, false, false, nil)
	if err != nil {
		return err
	}
	q.current, q.consumed = reader, true
	r.readers = append(r.readers, reader)
	go r.take(q, reader, deliveries)
	return nil
}

func (r *audit) take(q *auditQueue, reader *auditReader, deliveries <-chan amqp.Delivery) {
	defer close(reader.done)
	run := "" // most messages are of one run: its id is kept once
	for d := range deliveries {
		m := storedOf(&d, r.admin.driver.config.ID)
		if m.Run != run {
			run = m.Run
		}
		m.Run = run
		q.mu.Lock()
		q.stored = append(q.stored, m)
		q.mu.Unlock()
		reader.taken.Add(1)
		r.read.Add(1)
	}
}

// storedOf returns what identifies a message. In one of others, headers with the names of ours mean something else. The broker keeps the property
// when it parks a message whose body nobody can read.
func storedOf(d *amqp.Delivery, place *envelope.IDPlace) admin.Stored {
	if place == nil {
		h := envelope.ParseHeaders(d.Headers)
		return admin.Stored{Seq: h.Seq, Run: h.Run, MessageID: d.MessageId}
	}
	header := func(name string) string {
		text, _ := d.Headers[name].(string)
		return text
	}
	return admin.Stored{Seq: envelope.NoSeq, MessageID: cmp.Or(place.Find(d.MessageId, d.CorrelationId, header, d.Body), d.MessageId)}
}

// ready returns how many messages are ready in all queues.
func (r *audit) ready(ctx context.Context) (int, error) {
	total := 0
	for _, q := range r.queues {
		depth, err := r.admin.Depth(ctx, q.name)
		if err != nil && (!q.consumed || !errors.Is(err, admin.ErrNotFound)) { // an auto-delete queue ends with its reader
			return 0, err
		}
		q.waiting = depth.Ready > 0
		total += depth.Ready
	}
	return total, nil
}

// stopReaders cancels the consumers and waits for what was in flight to them. The channels stay open and hold.
func (r *audit) stopReaders() error {
	for _, q := range r.queues {
		q.current = nil
	}
	for _, reader := range r.readers {
		select {
		case <-reader.done: // in an earlier round, or lost: the channel says which
			if reader.channel.IsClosed() {
				return fmt.Errorf("a reading channel ended: %w", broker.ErrClosed)
			}
			continue
		default:
		}
		if err := reader.channel.Cancel(reader.tag, false); err != nil {
			return channelError("stop reading", err)
		}
		<-reader.done
	}
	return nil
}

func (r *audit) found() map[string][]admin.Stored {
	found := make(map[string][]admin.Stored, len(r.queues))
	for _, q := range r.queues {
		q.mu.Lock()
		found[q.name] = q.stored
		q.mu.Unlock()
	}
	return found
}

// giveBack returns what is held by basic.nack, which RabbitMQ 4.3 does not count as a failed delivery, where the loss of
// the channel would.
func (r *audit) giveBack() error {
	for _, reader := range r.readers {
		if reader.taken.Load() == 0 {
			continue
		}
		if err := reader.channel.Nack(0, true, true); err != nil { // tag 0 with multiple is all that the channel holds
			return channelError("give messages back", err)
		}
	}
	return nil
}

// wait returns when the readers have ended; the connection must be closed.
func (r *audit) wait() {
	for _, reader := range r.readers {
		<-reader.done
	}
}
