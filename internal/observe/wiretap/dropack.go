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

// dropRequest is a pending call of DropAck or DropConfirm.
type dropRequest struct {
	afterPublish bool
	confirm      bool          // it waits for the broker's ack
	done         chan struct{} // closed when an ack has been dropped
}

// DropAck waits for the next ack of one of the run's messages, does not forward it, and closes its
// connection on both sides. With afterPublish it waits for an ack of a message that the service has
// published again since its delivery, on any connection, as it does for a retry. The delivery is
// Released, not Acked. DropAck reports whether it dropped an ack; if ctx ends first, it returns
// false and no error.
func (p *Proxy) DropAck(ctx context.Context, afterPublish bool) (bool, error) {
	return p.drop(ctx, &dropRequest{afterPublish: afterPublish})
}

// DropConfirm is DropAck for the broker's next confirm of one of the run's messages. That publish gets no
// Confirmed event.
func (p *Proxy) DropConfirm(ctx context.Context) (bool, error) {
	return p.drop(ctx, &dropRequest{confirm: true})
}

func (p *Proxy) drop(ctx context.Context, d *dropRequest) (bool, error) {
	if ctx.Err() != nil {
		return false, nil //nolint:nilerr // the end of the wait is no failure
	}
	p.tracker.addDrop(d)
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

func (t *tracker) addDrop(d *dropRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d.done = make(chan struct{})
	t.drops = append(t.drops, d)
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
	return t.takeDrop(func(d *dropRequest) bool {
		return !d.confirm && slices.ContainsFunc(covered, func(e entry[delivery]) bool {
			if e.removed || e.value.seq == envelope.NoSeq {
				return false
			}
			return !d.afterPublish || t.republished(&e.value)
		})
	})
}

// dropsConfirm is dropsAck for DropConfirm.
func (t *tracker) dropsConfirm(covered []entry[publish]) bool {
	return t.takeDrop(func(d *dropRequest) bool {
		return d.confirm && slices.ContainsFunc(covered, func(e entry[publish]) bool {
			isOfRun := e.value.seq != envelope.NoSeq || e.value.origin.Key != ""
			return !e.removed && !e.value.returned && isOfRun
		})
	})
}

func (t *tracker) takeDrop(waits func(*dropRequest) bool) bool {
	i := slices.IndexFunc(t.drops, waits)
	if i >= 0 {
		close(t.drops[i].done)
		t.drops = slices.Delete(t.drops, i, i+1)
	}
	return i >= 0
}
