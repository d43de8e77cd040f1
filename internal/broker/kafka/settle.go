package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Ack implements broker.Consumer. The group hears of it with the next commit.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", tag, multiple, func(at place) { at.partition.finish(at.offset) })
}

// FlushAcks implements broker.AckFlusher with a synchronous offset commit.
func (c *consumer) FlushAcks(ctx context.Context) error { return c.commitNow(ctx) }

// Nack implements broker.Consumer. The message comes again at once, before all others of its partition, and is counted like everything that comes back.
func (c *consumer) Nack(tag uint64) error { return c.settle("nack", tag, false, giveBack) }

// NackAll implements broker.Consumer.
func (c *consumer) NackAll() error { return c.settle("nack", ^uint64(0), true, giveBack) }

func giveBack(at place) { at.partition.giveBack(at.offset, time.Now()) }

// Reject implements broker.Consumer. Without requeue the message is finished when the parking queue has a copy, and comes again where that takes none.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	var all []place
	err := c.settle("reject", tag, false, func(at place) {
		if r := at.partition.at(at.offset); r != nil && !at.partition.gone {
			r.state = parking
			all = append(all, at)
		}
	})
	for _, at := range all {
		c.park(at)
	}
	return err
}

func (c *consumer) settle(what string, tag uint64, multiple bool, with func(place)) error {
	return settle(c.epoch, &c.has.open, what, tag, multiple, with)
}

// parkPause is how long a message waits that could not be parked.
const parkPause = time.Second

// park copies a record to the parking queue, and finishes it when the copy is there.
func (c *consumer) park(at place) {
	lot := c.layout.queues[c.layout.plan.Parking]
	c.mu.Lock()
	d := at.partition.at(at.offset).message // nobody else finishes what is being parked
	c.mu.Unlock()
	c.conn.Produce(c.conn.ctx, recordOf(lot.topic, parked(d, c.layout.plan.ParkingKey)), func(_ *kgo.Record, err error) {
		c.mu.Lock()
		if err == nil {
			at.partition.finish(at.offset)
		} else {
			at.partition.stick(at.offset, time.Now().Add(parkPause))
		}
		c.mu.Unlock()
		wake(c.turn)
	})
}
