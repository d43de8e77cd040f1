package sqs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

const (
	// creationWait is what Amazon asks for between CreateQueue and the first use of the queue.
	creationWait = time.Second
	// creationTimeout bounds the wait for a queue that still does not exist then.
	creationTimeout = 20 * time.Second
	creationPoll    = 200 * time.Millisecond
)

// awaitQueues waits until the queues that were just created can be used.
func (s *site) awaitQueues(ctx context.Context, created []*queue) error {
	if !broker.Wait(ctx, creationWait) {
		return context.Cause(ctx)
	}
	deadline := time.Now().Add(creationTimeout)
	for _, q := range created {
		for {
			_, err := s.client.look(ctx, q)
			if err == nil {
				break
			}
			if !errors.Is(err, admin.ErrNotFound) || time.Now().After(deadline) || !broker.Wait(ctx, creationPoll) {
				return err
			}
		}
	}
	return nil
}

// probeRights tries the actions that a run needs on its empty parking queue, and returns those that are denied. The message and the receipts are
// invalid, so nothing is stored. sqs:DeleteQueue cannot be probed.
func (s *site) probeRights(ctx context.Context, q *queue) error {
	c, invalid := s.client, aws.String("probe")
	var denied []error
	note := func(right string) func(any, error) {
		return func(_ any, err error) {
			if errors.Is(err, broker.ErrRightMissing) {
				denied = append(denied, fmt.Errorf("%s on queue %q: %w", right, q.called, err))
			}
		}
	}
	note("sqs:GetQueueUrl")(ask(ctx, c, 0, c.GetQueueUrl, &api.GetQueueUrlInput{QueueName: &q.called}))
	note("sqs:ListQueueTags")(ask(ctx, c, 0, c.ListQueueTags, &api.ListQueueTagsInput{QueueUrl: &q.url}))
	note("sqs:TagQueue")(ask(ctx, c, 0, c.TagQueue, &api.TagQueueInput{QueueUrl: &q.url, Tags: seenNow()}))
	note("sqs:ReceiveMessage")(ask(ctx, c, 0, c.ReceiveMessage, &api.ReceiveMessageInput{QueueUrl: &q.url}))
	note("sqs:SendMessage")(ask(ctx, c, 0, c.SendMessageBatch, &api.SendMessageBatchInput{
		QueueUrl: &q.url, Entries: []types.SendMessageBatchRequestEntry{{Id: invalid, MessageBody: aws.String("\x00"), DelaySeconds: int32(longestDelay/time.Second) + 1}},
	}))
	note("sqs:ChangeMessageVisibility")(ask(ctx, c, 0, c.ChangeMessageVisibilityBatch, &api.ChangeMessageVisibilityBatchInput{
		QueueUrl: &q.url, Entries: []types.ChangeMessageVisibilityBatchRequestEntry{{Id: invalid, ReceiptHandle: invalid}},
	}))
	note("sqs:DeleteMessage")(ask(ctx, c, 0, c.DeleteMessageBatch, &api.DeleteMessageBatchInput{
		QueueUrl: &q.url, Entries: []types.DeleteMessageBatchRequestEntry{{Id: invalid, ReceiptHandle: invalid}},
	}))
	return errors.Join(denied...)
}
