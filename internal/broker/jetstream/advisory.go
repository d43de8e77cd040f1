package jetstream

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// advisories is the subscription through which a consumer learns of messages that have reached
// MaxDeliver, in order to park them. The server stops delivering such a message, leaves it in the
// stream, and publishes one advisory, which is not stored. If no worker is connected then, the
// message stays in the work queue, where the audit finds it given up.
type advisories struct {
	sub  *nats.Subscription
	done chan struct{} // closed when the subscription has ended
}

const maxDeliveriesSubject = "$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES."

func (q *queue) advisorySubject() string { return maxDeliveriesSubject + q.stream + "." + q.consumer }

// subscribeToAdvisories joins the queue group in which one worker gets each advisory.
func (c *consumer) subscribeToAdvisories(ctx context.Context, api jetstream.JetStream) error {
	stream, err := openStream(ctx, c.conn, api, c.queue.stream)
	if err != nil {
		return apiError(c.conn, "get stream info", err)
	}
	sub, err := c.conn.QueueSubscribe(c.queue.advisorySubject(), workerGroup, func(m *nats.Msg) { c.parkExhausted(stream, m.Data) })
	if err != nil {
		return err
	}
	done := make(chan struct{})
	closeDone := sync.OnceFunc(func() { close(done) })
	sub.SetClosedHandler(func(string) { closeDone() })
	c.advisories = &advisories{sub, done}
	return nil
}

// parkExhausted moves the message of an advisory to the parking queue. After any error the message
// stays in its stream.
func (c *consumer) parkExhausted(stream jetstream.Stream, advisory []byte) {
	var exhausted streamMessage
	if json.Unmarshal(advisory, &exhausted) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*parkTimeout)
	defer cancel()
	m, err := stream.GetMsg(ctx, exhausted.Seq)
	if err == nil && c.copyToParking(&nats.Msg{Header: m.Header, Data: m.Data}) {
		_ = stream.DeleteMsg(ctx, exhausted.Seq)
	}
}

// drain handles the advisories that have arrived, and unsubscribes. A nil receiver does nothing.
func (a *advisories) drain(ctx context.Context, conn *connection) {
	if a == nil || a.sub.Drain() != nil {
		return
	}
	select {
	case <-a.done:
	case <-conn.closed:
	case <-ctx.Done():
	}
}
