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

// visibilityChange is a new visibility timeout for a message, in whole seconds. The message is redelivered
// when that expires, so 0 requeues it immediately.
type visibilityChange struct {
	*message
	timeout time.Duration
}

// Ack deletes messages in the background, without waiting for the server. It implements
// broker.Consumer.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", func() { c.deletes.add(c.remove(tag, multiple)...) })
}

// FlushAcks implements broker.AckFlusher. It waits for the pending deletes, which are retried for
// at most one visibility timeout.
func (c *consumer) FlushAcks() error { return c.settle("flush acks", c.deletes.flush) }

// Reject implements broker.Consumer. Without requeue, the message is deleted once the parking queue
// has a copy.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	return c.settle("reject", func() { c.parks.add(c.remove(tag, false)...) })
}

// Nack requeues a message. Unlike on RabbitMQ, that counts towards the delivery limit, because SQS
// counts every receive. It implements broker.Consumer.
func (c *consumer) Nack(tag uint64) error {
	return c.settle("nack", func() { c.requeue(tag, false) })
}

// NackAll requeues every unsettled message. It implements broker.Consumer.
func (c *consumer) NackAll() error { return c.settle("nack", c.requeueAll) }

func (c *consumer) settle(operation string, apply func()) error {
	if c.ended() {
		return fmt.Errorf("%s: %w", operation, broker.ErrClosed)
	}
	apply()
	return nil
}

func (c *consumer) requeueAll() { c.requeue(^uint64(0), true) }

// requeue makes messages visible again, immediately or after their queue's retry delay.
func (c *consumer) requeue(tag uint64, multiple bool) {
	c.changeMu.Lock()
	defer c.changeMu.Unlock()
	var changes []visibilityChange
	for _, m := range c.remove(tag, multiple) {
		changes = append(changes, visibilityChange{m, c.queue.RedeliveryDelay(m.receiveCount())})
	}
	c.changes.add(changes...)
}

// renew extends the visibility timeouts of held messages before they expire, until the session ends.
func (c *consumer) renew() {
	interval := c.lease / 4
	ticker := time.Tick(interval)
	for {
		select {
		case now := <-ticker:
			c.changeMu.Lock()
			var changes []visibilityChange
			for _, m := range c.markRenewed(now.Add(-interval)) {
				changes = append(changes, visibilityChange{m, c.lease})
			}
			c.changes.add(changes...)
			c.changeMu.Unlock()
		case <-c.ctx.Done():
			return
		}
	}
}

// sendVisibilityChanges sends visibility changes to SQS. It retries for one visibility timeout, after which SQS
// has made the messages available to other consumers anyway.
func (c *consumer) sendVisibilityChanges(batch []visibilityChange) {
	c.endIfFatal(c.client.changeVisibility(c.ctx, c.queue, c.lease, batch))
}

// delete deletes finished messages. It retries for one visibility timeout.
func (c *consumer) delete(batch []*message) {
	for _, m := range batch {
		m.isDeleted.Store(true)
	}
	c.endIfFatal(c.client.deleteMessages(c.ctx, c.queue, c.lease, batch))
}

func (c *client) changeVisibility(ctx context.Context, q *queue, retryFor time.Duration, batch []visibilityChange) error {
	return retryEntries(ctx, c, retryFor, batch, func(batch []visibilityChange) ([]types.BatchResultErrorEntry, error) {
		entries := make([]types.ChangeMessageVisibilityBatchRequestEntry, len(batch))
		for i, update := range batch {
			entries[i] = types.ChangeMessageVisibilityBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: update.ReceiptHandle, VisibilityTimeout: int32(update.timeout / time.Second)}
		}
		out, err := call(ctx, c, 0, c.ChangeMessageVisibilityBatch, &api.ChangeMessageVisibilityBatchInput{QueueUrl: &q.url, Entries: entries})
		if errors.Is(err, errRefused) {
			c.retries.addRefusedChanges(len(batch), "the whole request", err.Error())
		}
		if err != nil {
			return nil, err
		}

		c.countRefusedChanges(batch, out.Failed)
		return out.Failed, nil
	})
}

// countRefusedChanges counts the entries that retryEntries drops. Such a message returns after its earlier timeout.
func (c *client) countRefusedChanges(batch []visibilityChange, failed []types.BatchResultErrorEntry) {
	for _, entry := range failed {
		code := aws.ToString(entry.Code)
		i, err := strconv.Atoi(aws.ToString(entry.Id))
		isOfDeleted := err == nil && i >= 0 && i < len(batch) && batch[i].isDeleted.Load()
		if entry.SenderFault && !isThrottle(code) && !isOfDeleted {
			c.retries.addRefusedChanges(1, code, c.endpoint.redact(aws.ToString(entry.Message)))
		}
	}
}

func (c *client) deleteMessages(ctx context.Context, q *queue, retryFor time.Duration, batch []*message) error {
	return retryEntries(ctx, c, retryFor, batch, func(batch []*message) ([]types.BatchResultErrorEntry, error) {
		entries := make([]types.DeleteMessageBatchRequestEntry, len(batch))
		for i, m := range batch {
			entries[i] = types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle}
		}
		out, err := call(ctx, c, 0, c.DeleteMessageBatch, &api.DeleteMessageBatchInput{QueueUrl: &q.url, Entries: entries})
		if err != nil {
			return nil, err
		}
		return out.Failed, nil
	})
}

// endIfFatal ends the session after a request that got no response, was denied, or kept failing.
// The session's messages reappear when their visibility timeout expires.
func (c *consumer) endIfFatal(err error) {
	if err != nil && !errors.Is(err, errRefused) && !errors.Is(err, admin.ErrNotFound) {
		c.end(err)
	}
}

// parkRetryDelay is the delay before a message that could not be parked is redelivered.
const parkRetryDelay = time.Second

// park copies messages to the parking queue and deletes those whose copy is confirmed. The others
// are redelivered.
func (c *consumer) park(batch []*message) {
	parking := c.layout.queues[c.layout.plan.Parking]
	entries := make([]types.SendMessageBatchRequestEntry, len(batch))
	for i, m := range batch {
		entries[i] = types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), MessageBody: m.Body, MessageAttributes: attributesWithHeaders(m.Message, c.layout.parkedHeaders(m.Message))}
	}
	out, err := call(c.ctx, c.client, 0, c.client.SendMessageBatch, &api.SendMessageBatchInput{QueueUrl: &parking.url, Entries: entries})
	results := make([]broker.Settlement, len(batch))
	if err == nil {
		readResults(out, results)
	}
	for i, m := range batch {
		if results[i].Outcome == broker.Confirmed {
			c.deletes.add(m)
		} else {
			c.changes.add(visibilityChange{m, parkRetryDelay})
		}
	}
	if !isTransient(err) {
		c.endIfFatal(err)
	}
}
