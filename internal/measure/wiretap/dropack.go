package wiretap

import (
	"context"
	"errors"
	"slices"

	"spillway/internal/envelope"
)

// ErrClosed is returned by DropAck when the proxy is closed before an ack comes.
var ErrClosed = errors.New("the AMQP proxy is closed")

// errAckDropped tells the session that the current frame must not be forwarded.
var errAckDropped = errors.New("ack dropped")

// dropRequest is a pending call of DropAck.
type dropRequest struct {
	afterPublish bool
	done         chan struct{} // closed when an ack has been dropped
}

// DropAck waits for the next ack of one of the run's messages, does not forward it, and closes its
// connection on both sides. With afterPublish it waits for an ack of a message that the service has
// published again since its delivery, on any connection, as it does for a retry. The delivery is
// Released, not Acked. DropAck reports whether it dropped an ack; if ctx ends first, it returns
// false and no error.
func (p *Proxy) DropAck(ctx context.Context, afterPublish bool) (bool, error) {
	if ctx.Err() != nil {
		return false, nil //nolint:nilerr // the end of the wait is no failure
	}
	d := p.tracker.addDrop(afterPublish)
	var err error
	select {
	case <-d.done:
	case <-ctx.Done():
	case <-p.stopped:
		err = ErrClosed
	}
	if p.tracker.removeDrop(d) {
		return false, err
	}
	return true, nil
}

func (t *tracker) addDrop(afterPublish bool) *dropRequest {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := &dropRequest{afterPublish: afterPublish, done: make(chan struct{})}
	t.drops = append(t.drops, d)
	return d
}

// removeDrop cancels d, and reports whether it was still waiting.
func (t *tracker) removeDrop(d *dropRequest) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.Index(t.drops, d)
	if i >= 0 {
		t.drops = slices.Delete(t.drops, i, i+1)
	}
	return i >= 0
}

// dropsAck reports whether a call of DropAck waits for an ack of these deliveries, and ends that wait.
func (t *tracker) dropsAck(covered []entry[delivery]) bool {
	for i, d := range t.drops {
		if slices.ContainsFunc(covered, func(e entry[delivery]) bool {
			return !e.removed && e.value.seq != envelope.NoSeq && (!d.afterPublish || t.republished(&e.value))
		}) {
			t.drops = slices.Delete(t.drops, i, i+1)
			close(d.done)
			return true
		}
	}
	return false
}
