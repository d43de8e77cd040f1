package wiretap

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

var errUnknownConsumer = errors.New("the queue of a delivery is unknown, because the broker never reported the name of the queue or consumer")

type consumer struct {
	tag      string
	queue    string
	autoAck  bool
	prefetch int // the consumer's own limit; 0 is unlimited
}

// consumers holds the consumers of one channel.
type consumers struct {
	prefetch       int // limit of each new consumer
	globalPrefetch int // limit shared by all consumers

	starting  []*consumer          // awaiting basic.consume-ok
	running   map[string]*consumer // by tag; "" holds a no-wait consumer with a generated tag until its first delivery
	cancelled []*consumer          // the last maxCancelled, oldest first
}

func (cs *consumers) count() int { return len(cs.starting) + len(cs.running) + len(cs.cancelled) }

// limit returns a consumer's maximum number of unacked deliveries; 0 is unlimited.
func (cs *consumers) limit(one *consumer) int {
	if one.autoAck {
		return 0
	}
	return min(cmp.Or(one.prefetch, cs.globalPrefetch), cmp.Or(cs.globalPrefetch, one.prefetch))
}

func (cs *consumers) runningTags() []string { return slices.Sorted(maps.Keys(cs.running)) }

// qos handles basic.qos as RabbitMQ does (rabbit_channel.erl): a limit per consumer applies only to
// new consumers, and removes the global limit.
func (c *channel) qos(m *frame.Method) {
	all := &c.consumers
	before := *all
	if m.Global && !c.session.noGlobalQos {
		all.globalPrefetch = m.Prefetch
	} else {
		all.prefetch, all.globalPrefetch = m.Prefetch, 0
	}
	if all.globalPrefetch == before.globalPrefetch {
		return
	}
	for _, tag := range all.runningTags() {
		if one := all.running[tag]; all.limit(one) != before.limit(one) {
			c.emit(&Event{Kind: PrefetchChanged, Seq: envelope.NoSeq, Queue: one.queue, Prefetch: all.limit(one)})
		}
	}
}

func (c *channel) consume(m *frame.Method) error {
	one := &consumer{tag: strings.Clone(m.ConsumerTag), queue: c.tracker.intern(m.Queue), autoAck: m.NoAck, prefetch: c.consumers.prefetch}
	switch {
	case !m.NoWait:
		c.consumers.starting = append(c.consumers.starting, one)
	case one.queue == "" && len(c.declares) > 0, one.tag == "" && c.consumers.running[""] != nil:
		return errUnknownConsumer
	default:
		c.start(one)
	}
	return nil
}

// consumeOk starts the consumer that a basic.consume-ok answers. Each queue sends this response
// itself, so responses arrive in any order, and are matched by tag. Failing that, the tag is a
// generated one, for the oldest request without a tag.
func (c *channel) consumeOk(tag string) error {
	all := &c.consumers
	i := slices.IndexFunc(all.starting, func(one *consumer) bool { return one.tag == tag })
	if i < 0 {
		i = slices.IndexFunc(all.starting, func(one *consumer) bool { return one.tag == "" })
	}
	if i < 0 {
		return errUnrequested
	}
	one := all.starting[i]
	all.starting = slices.Delete(all.starting, i, i+1)
	one.tag = strings.Clone(tag)
	c.start(one)
	return nil
}

func (c *channel) start(one *consumer) {
	all := &c.consumers
	c.cancel(one.tag) // a reused tag means that the broker cancelled its previous consumer, without notifying a client that opted out
	if all.running == nil {
		all.running = map[string]*consumer{}
	}
	one.queue = cmp.Or(one.queue, c.lastQueue)
	all.running[one.tag] = one
	c.emit(&Event{Kind: Consuming, Seq: envelope.NoSeq, Queue: one.queue, AutoAck: one.autoAck, Prefetch: all.limit(one)})
}

// find returns the consumer of a delivery, or nil.
func (cs *consumers) find(tag string) *consumer {
	if one := cs.running[tag]; one != nil {
		return one
	}
	for _, one := range slices.Backward(cs.cancelled) {
		if one.tag == tag {
			return one
		}
	}
	one := cs.running[""]
	if one != nil {
		delete(cs.running, "")
		one.tag = strings.Clone(tag)
		cs.running[one.tag] = one
	}
	return one
}

// cancel ends a consumer. Its deliveries stay unacked.
func (c *channel) cancel(tag string) {
	all := &c.consumers
	one := all.running[tag]
	if one == nil {
		return
	}
	delete(all.running, tag)
	if len(all.cancelled) == maxCancelled {
		all.cancelled = slices.Delete(all.cancelled, 0, 1)
	}
	all.cancelled = append(all.cancelled, one)
	c.emit(&Event{Kind: Cancelled, Seq: envelope.NoSeq, Queue: one.queue})
}

func (c *channel) cancelAll() {
	for _, tag := range c.consumers.runningTags() {
		c.cancel(tag)
	}
}
