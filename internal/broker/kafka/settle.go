package kafka

import (
	"time"

	"spillway/internal/sys/notify"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ack implements broker.Consumer. The next commit makes the ack durable.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", tag, multiple, func(ref recordRef) { ref.partition.finish(ref.offset) })
}

// FlushAcks implements broker.AckFlusher with a synchronous offset commit.
func (c *consumer) FlushAcks() error { return c.commitNow(c.conn.ctx) }

// Nack implements broker.Consumer. The message is redelivered immediately, ahead of the rest of its
// partition, and its delivery count increases.
func (c *consumer) Nack(tag uint64) error { return c.settle("nack", tag, false, requeueNow) }

// NackAll requeues every unsettled delivery, as Nack does. It implements broker.Consumer.
func (c *consumer) NackAll() error { return c.settle("nack", ^uint64(0), true, requeueNow) }

func requeueNow(ref recordRef) { ref.partition.requeue(ref.offset, time.Now()) }

// Reject implements broker.Consumer. Without requeue, the message is finished once it has been
// copied to the parking queue, and redelivered if that fails.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	var toPark []recordRef
	err := c.settle("reject", tag, false, func(ref recordRef) {
		if r := ref.partition.recordAt(ref.offset); r != nil && !ref.partition.dropped {
			r.state = parking
			toPark = append(toPark, ref)
		}
	})
	for _, ref := range toPark {
		c.park(ref)
	}
	return err
}

func (c *consumer) settle(operation string, tag uint64, multiple bool, apply func(recordRef)) error {
	return settle(c.consumerBase, &c.state.open, operation, tag, multiple, apply)
}

// parkRetryDelay is the delay before a message that could not be parked is redelivered.
const parkRetryDelay = time.Second

// park copies a record to the parking queue and finishes it when the copy is confirmed.
func (c *consumer) park(ref recordRef) {
	parkingQueue := c.layout.queues[c.layout.plan.Parking]
	c.mu.Lock()
	d := ref.partition.recordAt(ref.offset).message // not nil: only this function finishes a record in state parking
	c.mu.Unlock()
	c.conn.Produce(c.conn.ctx, recordOf(parkingQueue.topic, parkedCopyOf(d, c.layout.plan.ParkingKey)), func(_ *kgo.Record, err error) {
		c.mu.Lock()
		if err == nil {
			ref.partition.finish(ref.offset)
		} else {
			ref.partition.requeueStuck(ref.offset, time.Now().Add(parkRetryDelay))
		}
		c.mu.Unlock()
		notify.Send(c.wakeup)
	})
}
