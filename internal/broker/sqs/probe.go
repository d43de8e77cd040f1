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
	// creationWait is the delay that Amazon requires between CreateQueue and the first use of the
	// queue.
	creationWait = time.Second
	// creationTimeout bounds the wait for a queue that still does not exist after creationWait.
	creationTimeout = 20 * time.Second
	creationPoll    = 200 * time.Millisecond
)

// awaitQueues waits until the queues that were just created can be used.
func (ns *namespace) awaitQueues(ctx context.Context, created []*queue) error {
	if !broker.Wait(ctx, creationWait) {
		return context.Cause(ctx)
	}
	deadline := time.Now().Add(creationTimeout)
	for _, q := range created {
		for {
			_, err := ns.client.fetchAttributes(ctx, q)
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

// probePermissions tries each action that a run needs on its empty parking queue, and returns an
// error that lists the denied ones. The message and the receipt handles are deliberately invalid,
// so nothing is stored. sqs:DeleteQueue cannot be probed.
func (ns *namespace) probePermissions(ctx context.Context, q *queue) error {
	c, invalid := ns.client, aws.String("probe")
	var denied []error
	record := func(action string) func(any, error) {
		return func(_ any, err error) {
			if errors.Is(err, broker.ErrPermissionDenied) {
				denied = append(denied, fmt.Errorf("%s on queue %q: %w", action, q.sqsName, err))
			}
		}
	}
	record("sqs:GetQueueUrl")(call(ctx, c, 0, c.GetQueueUrl, &api.GetQueueUrlInput{QueueName: &q.sqsName}))
	record("sqs:ListQueueTags")(call(ctx, c, 0, c.ListQueueTags, &api.ListQueueTagsInput{QueueUrl: &q.url}))
	record("sqs:TagQueue")(call(ctx, c, 0, c.TagQueue, &api.TagQueueInput{QueueUrl: &q.url, Tags: newLastSeenTag()}))
	record("sqs:ReceiveMessage")(call(ctx, c, 0, c.ReceiveMessage, &api.ReceiveMessageInput{QueueUrl: &q.url}))
	record("sqs:SendMessage")(call(ctx, c, 0, c.SendMessageBatch, &api.SendMessageBatchInput{
		QueueUrl: &q.url, Entries: []types.SendMessageBatchRequestEntry{{Id: invalid, MessageBody: aws.String("\x00"), DelaySeconds: int32(maxDelay/time.Second) + 1}},
	}))
	record("sqs:ChangeMessageVisibility")(call(ctx, c, 0, c.ChangeMessageVisibilityBatch, &api.ChangeMessageVisibilityBatchInput{
		QueueUrl: &q.url, Entries: []types.ChangeMessageVisibilityBatchRequestEntry{{Id: invalid, ReceiptHandle: invalid}},
	}))
	record("sqs:DeleteMessage")(call(ctx, c, 0, c.DeleteMessageBatch, &api.DeleteMessageBatchInput{
		QueueUrl: &q.url, Entries: []types.DeleteMessageBatchRequestEntry{{Id: invalid, ReceiptHandle: invalid}},
	}))
	return errors.Join(denied...)
}
