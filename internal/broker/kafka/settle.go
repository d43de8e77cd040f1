package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ack implements broker.Consumer. The next commit makes the ack durable.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", tag, multiple, func(at recordRef) { at.partition.finish(at.offset) })
}

// FlushAcks implements broker.AckFlusher with a synchronous offset commit.
func (c *consumer) FlushAcks() error { return c.commitNow(c.conn.ctx) }

// Nack implements broker.Consumer. The message is redelivered immediately, ahead of the rest of its
// partition, and its delivery count increases.
func (c *consumer) Nack(tag uint64) error { return c.settle("nack", tag, false, requeueNow) }

// NackAll requeues every unsettled delivery, as Nack does. It implements broker.Consumer.
func (c *consumer) NackAll() error { return c.settle("nack", ^uint64(0), true, requeueNow) }

func requeueNow(at recordRef) { at.partition.requeue(at.offset, time.Now()) }

// Reject implements broker.Consumer. Without requeue, the message is finished once it has been
// copied to the parking queue, and redelivered if that fails.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	var all []recordRef
	err := c.settle("reject", tag, false, func(at recordRef) {
		if r := at.partition.at(at.offset); r != nil && !at.partition.dropped {
			r.state = parking
			all = append(all, at)
		}
	})
	for _, at := range all {
		c.park(at)
	}
	return err
}

func (c *consumer) settle(what string, tag uint64, multiple bool, apply func(recordRef)) error {
	return settle(c.consumerBase, &c.state.open, what, tag, multiple, apply)
}

// parkRetryDelay is the delay before a message that could not be parked is redelivered.
const parkRetryDelay = time.Second

// park copies a record to the parking queue and finishes it when the copy is confirmed.
func (c *consumer) park(at recordRef) {
	parkingQueue := c.layout.queues[c.layout.plan.Parking]
	c.mu.Lock()
	d := at.partition.at(at.offset).message // not nil: only this function finishes a record in state parking
	c.mu.Unlock()
	c.conn.Produce(c.conn.ctx, recordOf(parkingQueue.topic, parkedCopyOf(d, c.layout.plan.ParkingKey)), func(_ *kgo.Record, err error) {
		c.mu.Lock()
		if err == nil {
			at.partition.finish(at.offset)
		} else {
			at.partition.requeueStuck(at.offset, time.Now().Add(parkRetryDelay))
		}
		c.mu.Unlock()
		wake(c.wakeup)
	})
}
