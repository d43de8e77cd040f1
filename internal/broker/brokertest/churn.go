package brokertest

import (
	"context"
	"sync"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// testConsumerChurn has three consumers join and leave repeatedly while messages arrive. In the
// first rounds, half of them abort without acking anything.
func testConsumerChurn(t testing.TB, r *run) {
	const members, messages = 3, 300
	c := &consumerPool{run: r, unhandled: map[int64]bool{}, done: make(chan struct{})}
	all := r.orders(messages)
	for _, m := range all {
		c.unhandled[m.Headers.Seq] = true
	}
	var group sync.WaitGroup
	defer group.Wait()
	for i := range members {
		group.Go(func() {
			for n := i; !notify.IsClosed(c.done); n++ {
				if err := c.consumeOnce(n < 2*members && n%2 == 0); err != nil {
					t.Errorf("consumer: %v", err)
					return
				}
			}
		})
	}
	r.publishConfirmed(t, all...)
}

// consumerPool is a set of consumers that share a queue.
type consumerPool struct {
	*run
	mu        sync.Mutex // guards unhandled
	unhandled map[int64]bool
	done      chan struct{} // closed when unhandled is empty
}

// consumeOnce opens a consumer and receives one batch. If dies is true, it then aborts. Otherwise
// it acks all deliveries but the last (or the only one), and closes.
func (c *consumerPool) consumeOnce(dies bool) error {
	member, err := c.openConsumer(c.plan.Work, 20)
	if err != nil {
		return err
	}
	defer abortConsumer(member)
	var batch []*broker.Delivery
	select {
	case batch = <-member.Deliveries():
	case <-c.done:
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
	if dies || len(batch) == 0 {
		return nil
	}
	handled := batch[:max(1, len(batch)-1)]
	if err := member.Ack(handled[len(handled)-1].Tag, true); err != nil {
		return err
	}
	if err := member.Close(c.ctx); err != nil {
		return err
	}
	c.record(handled)
	return nil
}

func (c *consumerPool) record(handled []*broker.Delivery) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := len(c.unhandled)
	for _, d := range handled {
		delete(c.unhandled, d.Headers.Seq)
	}
	if before > 0 && len(c.unhandled) == 0 {
		close(c.done)
	}
}
