package sqs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

const (
	// auditHold is the visibility timeout of the audit's receives. It is longer than maxAuditWait,
	// so that no message reappears while the audit waits.
	auditHold = 5 * time.Minute
	// auditPolls is how many receives read one standard queue concurrently.
	auditPolls = 4
	// auditTimeout bounds the retries of one batch, and the wait for the next message of a FIFO
	// queue.
	auditTimeout = 30 * time.Second
)

// reader receives the messages of one queue for an audit, and holds them (keeps them hidden) until
// release.
type reader struct {
	client  *client
	idPlace *envelope.IDPlace // location of the id in a user's messages; nil for spillway's own
	queue   *queue

	counts         queueAttributes // the queue's counts after the last read
	overLimit      bool            // the last read ended at the in-flight limit
	foundAtRelease int             // len(found) at the last release
	rotated        bool            // the queue is FIFO, and rotate has read it to its end

	copies map[string]bool // the message IDs of the copies that readGroups has made; nil if it does not read the queue

	mu    sync.Mutex      // guards the fields below during a read
	seen  map[string]bool // by SQS message ID, since a message may be received twice
	found []admin.Stored
	held  []*message
	run   string // interned run id, which most messages share
}

// read receives until a response is empty, and then updates the counts. From a FIFO queue it
// receives only one batch, because SQS delivers no more while that is held; see rotate.
func (r *reader) read(ctx context.Context) (err error) {
	switch {
	case r.rotated:
		return nil
	case r.copies != nil:
		err = r.readGroups(ctx)
	case r.queue.SingleActive():
		_, err = r.receive(ctx, pollWait)
	default:
		err = r.receiveAll(ctx)
	}
	r.overLimit = errors.Is(err, errOverLimit)
	if err != nil && !r.overLimit {
		return err
	}
	r.counts, err = r.client.fetchAttributes(ctx, r.queue)
	return err
}

// receiveAll receives until the queue appears empty. It ends with a short poll, because at the
// in-flight limit a long poll is merely empty, whereas a short poll reports the limit.
func (r *reader) receiveAll(ctx context.Context) error {
	problems := make([]error, auditPolls)
	var polls sync.WaitGroup
	for i := range problems {
		polls.Go(func() {
			for more := true; more && problems[i] == nil; {
				more, problems[i] = r.receive(ctx, pollWait)
			}
		})
	}
	polls.Wait()
	if err := cmp.Or(problems...); err != nil || len(r.held) == 0 {
		return err
	}
	_, err := r.receive(ctx, 0)
	return err
}

// receive receives one batch and holds it.
func (r *reader) receive(ctx context.Context, wait time.Duration) (more bool, err error) {
	out, err := call(ctx, r.client, wait, r.client.ReceiveMessage, &api.ReceiveMessageInput{
		QueueUrl: &r.queue.url, MaxNumberOfMessages: maxBatch, VisibilityTimeout: int32(auditHold / time.Second), WaitTimeSeconds: int32(wait / time.Second),
		MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameMessageGroupId},
	})
	if err != nil {
		return false, fmt.Errorf("read queue %q: %w", r.queue.sqsName, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range out.Messages {
		if id := aws.ToString(m.MessageId); !r.seen[id] {
			r.seen[id] = true
			r.found = append(r.found, r.stored(&m))
		}
		if !r.queue.SingleActive() { // keep only the receipt handle: there may be millions of messages, and only rotate needs their content
			m = types.Message{ReceiptHandle: m.ReceiptHandle}
		}
		r.held = append(r.held, &message{Message: &m})
	}
	return len(out.Messages) > 0, nil
}

func (r *reader) stored(m *types.Message) admin.Stored {
	if r.idPlace != nil {
		attribute := func(name string) string { return aws.ToString(m.MessageAttributes[name].StringValue) }
		return admin.Stored{Seq: envelope.NoSeq, MessageID: broker.FindID(r.idPlace, attribute, []byte(aws.ToString(m.Body)))}
	}
	wireHeaders := headersIn(m)
	var parser envelope.HeaderReader
	for key, value := range wireHeaders {
		parser.Parse(key, broker.Unquoted(value))
	}
	h := parser.Headers()
	if h.Run != r.run {
		r.run = h.Run
	}
	return admin.Stored{Seq: h.Seq, Run: r.run, MessageID: broker.Unquoted(wireHeaders[broker.HeaderMessageID])}
}

// release makes all held messages visible again.
func (r *reader) release(ctx context.Context) (err error) {
	releases := newBatcher(maxConcurrentBatches, nil, func(batch []visibilityChange) {
		batchErr := r.client.changeVisibility(ctx, r.queue, auditTimeout, batch)
		r.mu.Lock()
		defer r.mu.Unlock()
		err = cmp.Or(err, batchErr)
	})
	for _, m := range r.held {
		releases.add(visibilityChange{message: m})
	}
	releases.flush()
	r.held, r.foundAtRelease = nil, len(r.found)
	if err != nil {
		return fmt.Errorf("release the messages of queue %q: %w", r.queue.sqsName, err)
	}
	return nil
}

// rotate reads a FIFO queue to its end: it copies each message to the tail and then deletes it,
// until the first copy is at the head. The queue then has the same messages in the same order, with
// new receive counts.
func (r *reader) rotate(ctx context.Context) error {
	copies := map[string]bool{}
	for progress := time.Now(); ; {
		originals := slices.IndexFunc(r.held, func(m *message) bool { return copies[aws.ToString(m.MessageId)] })
		r.rotated = originals >= 0
		if !r.rotated {
			originals = len(r.held)
		}
		if err := r.moveToTail(ctx, r.held[:originals], copies); err != nil {
			return fmt.Errorf("rotate FIFO queue %q: %w", r.queue.sqsName, err)
		}
		r.held = r.held[originals:]
		if r.rotated {
			return r.release(ctx)
		}
		more, err := r.receive(ctx, pollWait)
		switch {
		case err != nil:
			return err
		case more:
			progress = time.Now()
		case time.Since(progress) > auditTimeout:
			return fmt.Errorf("rotate FIFO queue %q: no message for %v", r.queue.sqsName, auditTimeout)
		}
	}
}

// moveToTail sends a copy of each message to the tail of the queue, adds the copies' ids to copies,
// and deletes the originals. It sends them one by one, because if an entry of a batch failed, the
// later ones would overtake it.
func (r *reader) moveToTail(ctx context.Context, batch []*message, copies map[string]bool) error {
	if len(batch) == 0 {
		return nil
	}
	for _, m := range batch {
		entry := types.SendMessageBatchRequestEntry{
			Id: aws.String("0"), MessageBody: m.Body, MessageAttributes: m.MessageAttributes,
			MessageGroupId: aws.String(cmp.Or(m.Attributes[string(types.MessageSystemAttributeNameMessageGroupId)], fifoGroup)), MessageDeduplicationId: aws.String(rand.Text()),
		}
		id, err := r.sendCopy(ctx, entry)
		if err != nil {
			return err
		}
		copies[id], r.seen[id] = true, true
	}
	return r.client.deleteMessages(ctx, r.queue, auditTimeout, batch)
}

// sendCopy sends one message and returns its ID.
func (r *reader) sendCopy(ctx context.Context, entry types.SendMessageBatchRequestEntry) (id string, err error) {
	reason := ""
	err = retryEntries(ctx, r.client, auditTimeout, []types.SendMessageBatchRequestEntry{entry},
		func(entries []types.SendMessageBatchRequestEntry) ([]types.BatchResultErrorEntry, error) {
			out, err := call(ctx, r.client, 0, r.client.SendMessageBatch, &api.SendMessageBatchInput{QueueUrl: &r.queue.url, Entries: entries})
			if err != nil {
				return nil, err
			}
			for _, sent := range out.Successful {
				id = aws.ToString(sent.MessageId)
			}
			for _, failed := range out.Failed {
				reason = aws.ToString(failed.Code) + ": " + aws.ToString(failed.Message)
			}
			return out.Failed, nil
		})
	if err == nil && id == "" {
		err = fmt.Errorf("a copy was %w: %s", errRefused, reason)
	}
	return id, err
}
