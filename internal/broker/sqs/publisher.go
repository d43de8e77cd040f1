package sqs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// publisher is one publishing epoch. Publish gathers messages in batches, and the answer to a batch settles each of them.
type publisher struct {
	*epoch
	layout  *layout
	window  int
	settled func([]broker.Settlement)

	// Of the publishing goroutine.
	batches map[*queue]*batches[publish] // by the queue that messages lie in
	unique  string                       // begins what no other message has
	last    uint64

	settling sync.Mutex // held while settled is called

	mu   sync.Mutex // guards the fields below
	room *sync.Cond // signalled when something was settled, or the epoch is over
	open int        // publishes that are not settled
}

// publish is one message on its way.
type publish struct {
	token uint64
	entry types.SendMessageBatchRequestEntry
	size  int
}

// maxSends is how many batches are under way to one queue. Ten messages take about as long as one.
const maxSends = 16

// OpenPublisher implements broker.Driver. The publisher counts as blocked while one of its requests is throttled.
func (d *Driver) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	if err := broker.CheckWindow(window); err != nil {
		return nil, err
	}
	e, l, err := d.begin(ctx, name, func(ctx context.Context, c *client, l *layout) error {
		q, err := l.queue(l.plan.WorkQueues()[0])
		if err == nil {
			_, err = c.look(ctx, q)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("open a publisher: %w", err)
	}
	e.client.pressure.flow = flow
	p := &publisher{epoch: e, layout: l, window: window, settled: settled, batches: map[*queue]*batches[publish]{}, unique: rand.Text() + "-"}
	p.room = sync.NewCond(&p.mu)
	go p.run()
	return p, nil
}

// Publish implements broker.Publisher. It waits only while the window is full, which a caller that counts its own in-flight messages never meets.
func (p *publisher) Publish(ctx context.Context, token uint64, m *broker.Message) error {
	if !p.enter(ctx) {
		return fmt.Errorf("publish: %w", broker.ErrClosed)
	}
	q := p.layout.route(m.Exchange, m.RoutingKey)
	if q == nil {
		p.refuse(token, broker.Returned, fmt.Sprintf("no queue takes key %q of exchange %q", m.RoutingKey, m.Exchange))
		return nil
	}
	one := p.write(token, m, q)
	if one.size > maxBytes {
		p.refuse(token, broker.Nacked, fmt.Sprintf("%d bytes with headers, and a message may have %d", one.size, maxBytes))
		return nil
	}
	p.to(q.to).add(one)
	return nil
}

// refuse settles a publish that the service need not see. It does not wait: the caller may hold what settled wants.
func (p *publisher) refuse(token uint64, as broker.Outcome, why string) {
	go p.settle([]broker.Settlement{{Token: token, Outcome: as, At: time.Now(), Reason: why}})
}

// enter waits for a place in the window, and reports false when the epoch is over.
func (p *publisher) enter(ctx context.Context) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open >= p.window && !p.ended() {
		defer context.AfterFunc(ctx, p.Abort)()
	}
	for p.open >= p.window && !p.ended() {
		p.room.Wait()
	}
	if p.ended() { // also with a free place: an abort frees them
		return false
	}
	p.open++
	return true
}

// to returns what gathers the messages to a queue.
func (p *publisher) to(q *queue) *batches[publish] {
	b := p.batches[q]
	if b == nil {
		most := maxSends
		if q.SingleActive() {
			most = 1
		}
		b = newBatches(most, func(one publish) int { return one.size }, func(batch []publish) { p.send(q, batch) })
		b.eager = true
		p.batches[q] = b
	}
	return b
}

// group is the one group of a queue that keeps the order, which one consumer at a time has.
const group = "all"

func (p *publisher) write(token uint64, m *broker.Message, q *queue) publish {
	one := publish{token: token, entry: types.SendMessageBatchRequestEntry{DelaySeconds: int32(q.delay / time.Second)}}
	if original, ok := m.Native.(*types.Message); ok && m.Verbatim {
		one.entry.MessageBody, one.entry.MessageAttributes = original.Body, verbatim(original, m)
	} else if p.layout.plan.Hosted {
		one.entry.MessageBody, one.entry.MessageAttributes = aws.String(string(m.Body)), nativeAttributes(m)
	} else {
		body, attributes := written(m.Body, p.layout.headersOf(m, q))
		one.entry.MessageBody, one.entry.MessageAttributes = &body, attributesOf(attributes)
	}
	one.size = sizeOf(one.entry.MessageBody, one.entry.MessageAttributes)
	if q.SingleActive() { // a text that was there before would let the service take this message for a duplicate, and drop it
		p.last++
		one.entry.MessageGroupId, one.entry.MessageDeduplicationId = aws.String(group), aws.String(p.unique+strconv.FormatUint(p.last, 10))
	}
	return one
}

// sizeOf returns how much a message counts: body, and name, type and value of each attribute.
func sizeOf(body *string, attributes map[string]types.MessageAttributeValue) int {
	size := len(aws.ToString(body))
	for name, value := range attributes {
		size += len(name) + len(aws.ToString(value.DataType)) + len(aws.ToString(value.StringValue)) + len(value.BinaryValue)
	}
	return size
}

// send publishes a batch and settles its messages.
func (p *publisher) send(q *queue, batch []publish) {
	entries := make([]types.SendMessageBatchRequestEntry, len(batch))
	for i := range batch {
		entries[i] = batch[i].entry
		entries[i].Id = aws.String(strconv.Itoa(i))
	}
	out, err := ask(p.ctx, p.client, 0, p.client.SendMessageBatch, &api.SendMessageBatchInput{QueueUrl: &q.url, Entries: entries})
	answers := make([]broker.Settlement, len(batch))
	outcome, reason := outcomeOf(err)
	if outcome == broker.Unknown && err != nil {
		p.end(err)
	}
	for i := range batch {
		answers[i] = broker.Settlement{Token: batch[i].token, Outcome: outcome, At: time.Now(), Reason: reason}
	}
	if err == nil {
		readAnswers(out, answers)
	}
	p.settle(answers)
}

// outcomeOf returns what came of all messages of a batch that got no answer of their own.
func outcomeOf(err error) (outcome broker.Outcome, reason string) {
	switch {
	case err == nil:
		return broker.Unknown, "the answer does not name it"
	case errors.Is(err, admin.ErrNotFound):
		return broker.Returned, "the queue is gone"
	case errors.Is(err, errRefused), errors.Is(err, errThrottled):
		return broker.Nacked, err.Error()
	default:
		return broker.Unknown, err.Error()
	}
}

// readAnswers notes what came of each message. A batch is answered without an error although some of it failed.
func readAnswers(out *api.SendMessageBatchOutput, answers []broker.Settlement) {
	note := func(id *string, outcome broker.Outcome, reason string) {
		if i, err := strconv.Atoi(aws.ToString(id)); err == nil && i >= 0 && i < len(answers) {
			answers[i].Outcome, answers[i].Reason = outcome, reason
		}
	}
	for _, one := range out.Successful {
		note(one.Id, broker.Confirmed, "")
	}
	for _, one := range out.Failed {
		note(one.Id, broker.Nacked, aws.ToString(one.Code)+": "+aws.ToString(one.Message))
	}
}

func (p *publisher) settle(answers []broker.Settlement) {
	p.settling.Lock()
	p.settled(answers)
	p.settling.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open -= len(answers)
	p.room.Broadcast()
}

// run waits for the end of the epoch, after which every request fails at once, and settles its publishes.
func (p *publisher) run() {
	<-p.ctx.Done()
	p.mu.Lock()
	p.room.Broadcast()
	p.mu.Unlock()
	p.await()
	p.finish()
}

// await returns when every publish is settled.
func (p *publisher) await() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.open > 0 {
		p.room.Wait()
	}
}

// Close implements broker.Publisher.
func (p *publisher) Close(ctx context.Context) error { return p.closeWhen(ctx, p.await) }
