package sqs

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// change is a new visibility time-out, in whole seconds; 0 returns the message.
type change struct {
	*message
	to time.Duration
}

// Ack implements broker.Consumer. It does not wait for the service.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", func() { c.deletes.add(c.take(tag, multiple)...) })
}

// Reject implements broker.Consumer. Without requeue the message is gone when the parking queue has a copy.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	return c.settle("reject", func() { c.parks.add(c.take(tag, false)...) })
}

// Nack implements broker.Consumer. The service counts it as a delivery, like everything that comes back.
func (c *consumer) Nack(tag uint64) error {
	return c.settle("nack", func() { c.giveBack(tag, false) })
}

// NackAll implements broker.Consumer.
func (c *consumer) NackAll() error { return c.settle("nack", c.returnAll) }

func (c *consumer) settle(what string, how func()) error {
	if c.ended() {
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	}
	how()
	return nil
}

func (c *consumer) returnAll() { c.giveBack(^uint64(0), true) }

// giveBack returns messages, at once or after the delay of their queue.
func (c *consumer) giveBack(tag uint64, multiple bool) {
	c.changing.Lock()
	defer c.changing.Unlock()
	var all []change
	for _, m := range c.take(tag, multiple) {
		all = append(all, change{m, c.queue.Pause(m.deliveries())})
	}
	c.changes.add(all...)
}

// renew lets the time of what is held begin anew in time, until the epoch ends.
func (c *consumer) renew() {
	every := c.lease / 4
	ticker := time.Tick(every)
	for {
		select {
		case at := <-ticker:
			c.changing.Lock()
			var all []change
			for _, m := range c.due(at.Add(-every)) {
				all = append(all, change{m, c.lease})
			}
			c.changes.add(all...)
			c.changing.Unlock()
		case <-c.ctx.Done():
			return
		}
	}
}

// change carries out changes of time-outs. It retries for a lease: after that, somebody else has the messages.
func (c *consumer) change(batch []change) {
	c.endUnlessAnswered(c.client.changeVisibility(c.ctx, c.queue, c.lease, batch))
}

// delete removes messages that are done, and retries as change does.
func (c *consumer) delete(batch []*message) {
	c.endUnlessAnswered(c.client.deleteMessages(c.ctx, c.queue, c.lease, batch))
}

func (c *client) changeVisibility(ctx context.Context, q *queue, patience time.Duration, batch []change) error {
	return retryEntries(ctx, c, patience, batch, func(batch []change) ([]types.BatchResultErrorEntry, error) {
		entries := make([]types.ChangeMessageVisibilityBatchRequestEntry, len(batch))
		for i, one := range batch {
			entries[i] = types.ChangeMessageVisibilityBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: one.ReceiptHandle, VisibilityTimeout: int32(one.to / time.Second)}
		}
		out, err := ask(ctx, c, 0, c.ChangeMessageVisibilityBatch, &api.ChangeMessageVisibilityBatchInput{QueueUrl: &q.url, Entries: entries})
		if err != nil {
			return nil, err
		}
		return out.Failed, nil
	})
}

func (c *client) deleteMessages(ctx context.Context, q *queue, patience time.Duration, batch []*message) error {
	return retryEntries(ctx, c, patience, batch, func(batch []*message) ([]types.BatchResultErrorEntry, error) {
		entries := make([]types.DeleteMessageBatchRequestEntry, len(batch))
		for i, m := range batch {
			entries[i] = types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle}
		}
		out, err := ask(ctx, c, 0, c.DeleteMessageBatch, &api.DeleteMessageBatchInput{QueueUrl: &q.url, Entries: entries})
		if err != nil {
			return nil, err
		}
		return out.Failed, nil
	})
}

// endUnlessAnswered ends the epoch after a request that got no answer, was denied, or failed for too long. What it was about comes again when its time is over.
func (c *consumer) endUnlessAnswered(err error) {
	if err != nil && !errors.Is(err, errRefused) && !errors.Is(err, admin.ErrNotFound) {
		c.end(err)
	}
}

// parkPause is how long a message waits that could not be parked.
const parkPause = time.Second

// park copies messages to the parking queue, and deletes those whose copy is there. The others come again.
func (c *consumer) park(batch []*message) {
	lot := c.layout.queues[c.layout.plan.Parking]
	entries := make([]types.SendMessageBatchRequestEntry, len(batch))
	for i, m := range batch {
		entries[i] = types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), MessageBody: m.Body, MessageAttributes: withAttributes(m.Message, c.layout.parked(m.Message))}
	}
	out, err := ask(c.ctx, c.client, 0, c.client.SendMessageBatch, &api.SendMessageBatchInput{QueueUrl: &lot.url, Entries: entries})
	answers := make([]broker.Settlement, len(batch))
	if err == nil {
		readAnswers(out, answers)
	}
	for i, m := range batch {
		if answers[i].Outcome == broker.Confirmed {
			c.deletes.add(m)
		} else {
			c.changes.add(change{m, parkPause})
		}
	}
	if !isTransient(err) {
		c.endUnlessAnswered(err)
	}
}
