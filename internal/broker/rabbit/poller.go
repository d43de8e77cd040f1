package rabbit

import (
	"context"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/sys/notify"
)

// poller is a polled consumer. A subscription would push further messages during a round, so it asks for each with
// basic.get. It settles them as a consumer does.
type poller struct {
	*consumer

	size       int
	request    []byte                // an encoded basic.get
	polls      chan struct{}         // capacity 1
	replies    chan *broker.Delivery // nil stands for basic.get-empty; capacity 1, since one request is open at a time
	cancelled  chan struct{}
	cancelOnce sync.Once
}

func newPoller(conn *connection, o broker.ConsumerOptions) (*poller, error) {
	channel, err := conn.Channel()
	if err != nil {
		return nil, err
	}
	if _, err := channel.QueueDeclarePassive(o.Queue, false, false, false, false, nil); err != nil { // as basic.consume would fail
		return nil, err
	}

	p := &poller{
		consumer: &consumer{
			session:    session{conn: conn, channelClosed: channel.NotifyClose(make(chan *amqp.Error, 1)), done: make(chan struct{})},
			deliveries: make(chan []*broker.Delivery, 1),
		},
		size: o.Prefetch, polls: make(chan struct{}, 1), replies: make(chan *broker.Delivery, 1), cancelled: make(chan struct{}),
	}
	p.channelNumber = conn.socket.setFastChannel(p)
	p.request = frame.AppendGet(nil, p.channelNumber, o.Queue, o.AutoAck)
	return p, nil
}

// start serves polls until Cancel or the end of the channel.
func (p *poller) start() {
	go func() {
		p.err = p.endError(<-p.channelClosed)
		close(p.done)
		p.closeAfterChannel()
	}()

	go func() {
		defer close(p.deliveries)
		for isSignalled(p, p.polls) {
			batch := p.getAvailable()
			for len(batch) == 0 && isSignalled(p, time.After(broker.EmptyPollPause)) {
				batch = p.getAvailable()
			}
			if len(batch) > 0 {
				p.deliveries <- batch // the worker has received the last one, or it would not have polled
			}
		}
	}()
}

// isSignalled waits for a signal. It returns false once the poller is cancelled or has ended.
func isSignalled[T any](p *poller, signal <-chan T) bool {
	select {
	case <-signal:
		return true
	case <-p.cancelled:
		return false
	case <-p.done:
		return false
	}
}

// getAvailable gets messages until the queue is empty, the batch is full, or the channel ends.
func (p *poller) getAvailable() (batch []*broker.Delivery) {
	for len(batch) < p.size && p.conn.socket.send(context.Background(), p.request, false) == nil {
		select {
		case d := <-p.replies:
			if d == nil {
				return batch
			}
			batch = append(batch, d)
		case <-p.done:
			return batch
		}
	}
	return batch
}

// handleFrame implements fastChannel.
func (p *poller) handleFrame(f *frame.Frame) (bool, error) {
	switch f.Kind() {
	case frame.GetEmpty:
		p.reply(nil)
		return true, nil
	case frame.GetOk:
		return true, p.incoming.begin(f)
	default:
		return p.incoming.handleFrame(f)
	}
}

// endOfRead implements fastChannel.
func (p *poller) endOfRead(readAt time.Time) {
	for _, d := range p.incoming.takeBatch(readAt) {
		p.reply(d)
	}
}

func (p *poller) reply(d *broker.Delivery) {
	select {
	case p.replies <- d:
	default: // a reply without a request
		p.conn.socket.fail(errPrefetchExceeded)
	}
}

// Poll implements broker.Consumer.
func (p *poller) Poll() {
	notify.Send(p.polls)
}

// Cancel implements broker.Consumer. A poll that has got messages still delivers them.
func (p *poller) Cancel() error {
	p.cancelOnce.Do(func() { close(p.cancelled) })
	return nil
}
