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
	// auditPoll is the interval at which queue depths are polled while reading.
	auditPoll = 50 * time.Millisecond
	// auditRequeueTimeout limits the wait for the messages that were read to be ready again, which
	// happens when the broker sees the connection close. A message whose TTL expired meanwhile may
	// be gone, so the timeout is not an error.
	auditRequeueTimeout = 5 * time.Second
	// auditQuietPolls is the number of consecutive polls that must find every queue empty and no
	// new message before reading ends. One is not enough, because a message that moves from a retry
	// tier to the work queue is in neither for about one round trip inside the broker.
	auditQuietPolls = 4
)

// ReadAll reads every message in the queues without removing any: it holds each one unacked until
// all are read, then requeues them. All queues are read and held at the same time, so a message
// that moves between them (an expired retry) is found at least once. One that is found twice was
// delivered twice. All consumers must have stopped.
//
// Reading is complete when several consecutive passive declares find nothing ready and no new
// message has arrived. But the broker does not deliver messages that wait for a delayed retry or
// for a dead-letter target; see QueueDetails. So ReadAll then calls keepReading, if it is not nil,
// with the messages found so far, and continues while it returns true.
//
// Before RabbitMQ 4.3 a requeue counts as a failed delivery, so a message at its delivery limit is
// dead-lettered after it was read. In a queue with delayed retry, a requeued message is delayed
// again.
func (a *Admin) ReadAll(ctx context.Context, queues []string, keepReading func(found map[string][]admin.Stored) bool) (map[string][]admin.Stored, error) {
	return (&audit{admin: a, keepReading: keepReading}).readAll(ctx, queues)
}

func (a *audit) readAll(ctx context.Context, queues []string) (map[string][]admin.Stored, error) {
	for _, name := range queues {
		a.queues = append(a.queues, &auditQueue{name: name})
	}
	if a.isEmpty(ctx) {
		return a.found(), nil
	}
	var err error
	if a.conn, err = a.admin.driver.dial(ctx, "spillway audit"); err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	stop := context.AfterFunc(ctx, a.conn.abort)
	defer stop()
	found, err := a.run(ctx)
	if closeErr := a.conn.close(ctx); err == nil {
		err = closeErr // the messages are requeued only once the connection is closed
	}
	a.awaitReaders()
	if ctx.Err() != nil { // cancellation aborted the connection, which causes various errors
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("audit: %w", err)
	}
	a.awaitRequeue(ctx)
	return found, nil
}

// isEmpty reports whether there is nothing to read: the caller expects no message, and none is
// ready once those in transit have had time to arrive.
func (a *audit) isEmpty(ctx context.Context) bool {
	if !a.isComplete() || !broker.Wait(ctx, time.Until(a.arrivedBy)) {
		return false
	}
	ready, err := a.pollReady(ctx)
	return err == nil && ready == 0
}

// isComplete reports whether every message that the caller expects has been found. It is false if
// that cannot be known.
func (a *audit) isComplete() bool { return a.allFound != nil && a.allFound(a.found()) }

// awaitRequeue waits until as many messages are ready as were read.
func (a *audit) awaitRequeue(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, auditRequeueTimeout)
	defer cancel()
	for {
		ready, err := a.pollReady(ctx)
		if err != nil || int64(ready) >= a.readCount.Load() || !broker.Wait(ctx, auditPoll) {
			return
		}
	}
}

// audit reads the messages of several queues over one connection, without removing them (see
// ReadAll). The goroutine that runs it owns its fields.
type audit struct {
	admin       *Admin
	conn        *connection
	keepReading func(found map[string][]admin.Stored) bool
	queues      []*auditQueue

	// The next two fields let reading end without auditQuietPolls. They are set only if no message
	// will leave one queue for another any more (see namespace.MarkQuiescent).
	allFound  func(found map[string][]admin.Stored) bool // reports whether every expected message is in found
	arrivedBy time.Time                                  // by when the last message in transit between queues will have arrived

	readers   []*auditReader
	readCount atomic.Int64
}

// auditQueue holds the messages found in one queue.
type auditQueue struct {
	name      string
	hasReady  bool         // the queue had ready messages at the last poll
	hadReader bool         // the queue has had a reader
	current   *auditReader // the newest reader, the only one that may be below its prefetch; nil if none
	mu        sync.Mutex
	stored    []admin.Stored // guarded by mu
}

// auditReader is one channel with one consumer, which holds up to broker.MaxPrefetch messages
// unacked.
type auditReader struct {
	channel  *amqp.Channel
	tag      string
	received atomic.Int64
	done     chan struct{}
}

// run reads until the queues are empty, stops the consumers, checks the depths again, and requeues
// everything.
func (a *audit) run(ctx context.Context) (map[string][]admin.Stored, error) {
	for {
		if err := a.readUntilQuiet(ctx); err != nil {
			return nil, err
		}
		if a.keepReading != nil && a.keepReading(a.found()) {
			a.allFound = nil // a message that arrives now has moved, so the queues are not quiescent
			continue
		}
		if err := a.stopReaders(); err != nil {
			return nil, err
		}
		ready, err := a.pollReady(ctx)
		if err != nil {
			return nil, err
		}
		if ready == 0 {
			break
		}
	}
	return a.found(), a.requeue()
}

func (a *audit) readUntilQuiet(ctx context.Context) error {
	if _, err := a.pollReady(ctx); err != nil {
		return err
	}
	previousCount, quietPolls := int64(-1), 0
	for quietPolls < auditQuietPolls {
		if err := a.addReaders(); err != nil {
			return err
		}
		if !broker.Wait(ctx, auditPoll) {
			return context.Cause(ctx)
		}
		ready, err := a.pollReady(ctx)
		if err != nil {
			return err
		}
		switch count := a.readCount.Load(); {
		case ready == 0 && time.Now().After(a.arrivedBy) && a.isComplete():
			return nil
		case ready == 0 && count == previousCount:
			quietPolls++
		default:
			previousCount, quietPolls = count, 0
		}
	}
	return nil
}

// addReaders ensures that every queue with ready messages has a consumer below its prefetch. Empty
// queues get none, since a connection has only 2,047 channels.
func (a *audit) addReaders() error {
	for _, q := range a.queues {
		if !q.hasReady || (q.current != nil && q.current.received.Load() < broker.MaxPrefetch) {
			continue
		}
		if err := a.addReader(q); err != nil {
			return channelError(fmt.Sprintf("read queue %q", q.name), err)
		}
	}
	return nil
}

func (a *audit) addReader(q *auditQueue) error {
	channel, err := a.conn.Channel()
	if err != nil {
		return err
	}
	if err := channel.Qos(broker.MaxPrefetch, 0, false); err != nil {
		return err
	}
	reader := &auditReader{channel: channel, tag: fmt.Sprintf("audit-%d", len(a.readers)), done: make(chan struct{})}
	deliveries, err := channel.Consume(q.name, reader.tag, false, false, false, false, nil)
	if err != nil {
		return err
	}
	q.current, q.hadReader = reader, true
	a.readers = append(a.readers, reader)
	go a.collect(q, reader, deliveries)
	return nil
}

func (a *audit) collect(q *auditQueue, reader *auditReader, deliveries <-chan amqp.Delivery) {
	defer close(reader.done)
	runID := "" // most messages have the same run id, so they share one copy of the string
	for d := range deliveries {
		m := storedOf(&d, a.admin.driver.config.ID)
		if identify := a.admin.identify; identify != nil {
			m.MessageID = identify(contentOf(&d))
		}
		if m.Run != runID {
			runID = m.Run
		}
		m.Run = runID
		q.mu.Lock()
		q.stored = append(q.stored, m)
		q.mu.Unlock()
		reader.received.Add(1)
		a.readCount.Add(1)
	}
}

// storedOf returns what identifies a message. idPlace is nil for spillway's own messages, which
// their headers identify. For a user-defined message, those header names mean something else, so
// the id is read from idPlace. The fallback is message_id, which is still there when the broker has
// parked a message with an unparsable body.
func storedOf(d *amqp.Delivery, idPlace *envelope.IDPlace) admin.Stored {
	if idPlace == nil {
		h := envelope.ParseHeaders(d.Headers)
		return admin.Stored{Seq: h.Seq, Run: h.Run, MessageID: d.MessageId}
	}
	header := func(name string) string {
		text, _ := d.Headers[name].(string)
		return text
	}
	return admin.Stored{Seq: envelope.NoSeq, MessageID: cmp.Or(idPlace.Find(d.MessageId, d.CorrelationId, header, d.Body), d.MessageId)}
}

var _ admin.Identifier = (*namespace)(nil)

// IdentifyBy implements admin.Identifier.
func (ns *namespace) IdentifyBy(id func(*envelope.Content) string) { ns.admin.identify = id }

func contentOf(d *amqp.Delivery) *envelope.Content {
	c := &envelope.Content{Exchange: d.Exchange, RoutingKey: d.RoutingKey, MessageID: d.MessageId, CorrelationID: d.CorrelationId, Body: d.Body}
	for name, value := range d.Headers {
		if bytes, ok := value.([]byte); ok {
			value = string(bytes)
		}
		c.Headers = append(c.Headers, [2]string{name, fmt.Sprint(value)})
	}
	return c
}

// pollReady returns the total number of ready messages in the queues, and updates each queue's
// hasReady.
func (a *audit) pollReady(ctx context.Context) (int, error) {
	depths, err := a.depths(ctx)
	if err != nil {
		return 0, err
	}

	total := 0
	for i, q := range a.queues {
		q.hasReady = depths[i].Ready > 0
		total += depths[i].Ready
	}
	return total, nil
}

// depths returns the depth of each queue. An auto-delete queue disappears when its reader stops, and is then empty.
func (a *audit) depths(ctx context.Context) ([]admin.Depth, error) {
	names := make([]string, len(a.queues))
	for i, q := range a.queues {
		names[i] = q.name
	}
	depths, err := a.admin.Depths(ctx, names)
	if !errors.Is(err, admin.ErrNotFound) {
		return depths, err
	}

	depths = make([]admin.Depth, len(a.queues))
	for i, q := range a.queues {
		depths[i], err = a.admin.Depth(ctx, q.name)
		if isGone := q.hadReader && errors.Is(err, admin.ErrNotFound); err != nil && !isGone {
			return nil, err
		}
	}
	return depths, nil
}

// stopReaders cancels the consumers and waits for deliveries in transit. The channels stay open, so
// the messages stay unacked.
func (a *audit) stopReaders() error {
	for _, q := range a.queues {
		q.current = nil
	}
	for _, reader := range a.readers {
		select {
		case <-reader.done: // stopped in an earlier round, or its channel closed
			if reader.channel.IsClosed() {
				return fmt.Errorf("read queues: %w", broker.ErrClosed)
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

func (a *audit) found() map[string][]admin.Stored {
	found := make(map[string][]admin.Stored, len(a.queues))
	for _, q := range a.queues {
		q.mu.Lock()
		found[q.name] = q.stored
		q.mu.Unlock()
	}
	return found
}

// requeue requeues the held messages with basic.nack. RabbitMQ 4.3 does not count that as a failed
// delivery, unlike closing the channel.
func (a *audit) requeue() error {
	for _, reader := range a.readers {
		if reader.received.Load() == 0 {
			continue
		}
		if err := reader.channel.Nack(0, true, true); err != nil { // tag 0 with multiple means all unacked messages
			return channelError("requeue messages", err)
		}
	}
	return nil
}

// awaitReaders waits for the readers to exit. The connection must be closed first.
func (a *audit) awaitReaders() {
	for _, reader := range a.readers {
		<-reader.done
	}
}
