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
func (cs *consumers) limit(cons *consumer) int {
	if cons.autoAck {
		return 0
	}
	// The lower of the two limits applies. A limit that is not set (0) is replaced by the other.
	return min(cmp.Or(cons.prefetch, cs.globalPrefetch), cmp.Or(cs.globalPrefetch, cons.prefetch))
}

func (cs *consumers) runningTags() []string { return slices.Sorted(maps.Keys(cs.running)) }

// qos handles basic.qos as RabbitMQ does (rabbit_channel.erl): a limit per consumer applies only to
// new consumers, and removes the global limit.
func (c *channel) qos(m *frame.Method) {
	cs := &c.consumers
	before := *cs
	if m.Global && !c.session.noGlobalQos {
		cs.globalPrefetch = m.Prefetch
	} else {
		cs.prefetch = m.Prefetch
		cs.globalPrefetch = 0
	}
	if cs.globalPrefetch == before.globalPrefetch {
		return
	}
	for _, tag := range cs.runningTags() {
		if cons := cs.running[tag]; cs.limit(cons) != before.limit(cons) {
			c.emit(&Event{Kind: PrefetchChanged, Seq: envelope.NoSeq, Queue: cons.queue, Prefetch: cs.limit(cons)})
		}
	}
}

func (c *channel) consume(m *frame.Method) error {
	cons := &consumer{tag: strings.Clone(m.ConsumerTag), queue: c.tracker.intern(m.Queue), autoAck: m.NoAck, prefetch: c.consumers.prefetch}
	switch {
	case !m.NoWait:
		c.consumers.starting = append(c.consumers.starting, cons)
	case cons.queue == "" && len(c.declares) > 0, cons.tag == "" && c.consumers.running[""] != nil:
		return errUnknownConsumer
	default:
		c.start(cons)
	}
	return nil
}

// consumeOk starts the consumer that a basic.consume-ok answers. Each queue sends this response
// itself, so responses arrive in any order, and are matched by tag. Failing that, the tag is a
// generated one, for the oldest request without a tag.
func (c *channel) consumeOk(tag string) error {
	cs := &c.consumers
	i := slices.IndexFunc(cs.starting, func(cons *consumer) bool { return cons.tag == tag })
	if i < 0 {
		i = slices.IndexFunc(cs.starting, func(cons *consumer) bool { return cons.tag == "" })
	}
	if i < 0 {
		return errUnrequested
	}
	cons := cs.starting[i]
	cs.starting = slices.Delete(cs.starting, i, i+1)
	cons.tag = strings.Clone(tag)
	c.start(cons)
	return nil
}

func (c *channel) start(cons *consumer) {
	cs := &c.consumers
	c.cancel(cons.tag) // a reused tag means that the broker cancelled its previous consumer, without notifying a client that opted out
	if cs.running == nil {
		cs.running = map[string]*consumer{}
	}
	cons.queue = cmp.Or(cons.queue, c.lastQueue)
	cs.running[cons.tag] = cons
	c.emit(&Event{Kind: Consuming, Seq: envelope.NoSeq, Queue: cons.queue, AutoAck: cons.autoAck, Prefetch: cs.limit(cons)})
}

// find returns the consumer of a delivery, or nil.
func (cs *consumers) find(tag string) *consumer {
	if cons := cs.running[tag]; cons != nil {
		return cons
	}
	for _, cons := range slices.Backward(cs.cancelled) {
		if cons.tag == tag {
			return cons
		}
	}
	cons := cs.running[""]
	if cons != nil {
		delete(cs.running, "")
		cons.tag = strings.Clone(tag)
		cs.running[cons.tag] = cons
	}
	return cons
}

// cancel ends a consumer. Its deliveries stay unacked.
func (c *channel) cancel(tag string) {
	cs := &c.consumers
	cons := cs.running[tag]
	if cons == nil {
		return
	}
	delete(cs.running, tag)
	if len(cs.cancelled) == maxCancelled {
		cs.cancelled = slices.Delete(cs.cancelled, 0, 1)
	}
	cs.cancelled = append(cs.cancelled, cons)
	c.emit(&Event{Kind: Cancelled, Seq: envelope.NoSeq, Queue: cons.queue})
}

func (c *channel) cancelAll() {
	for _, tag := range c.consumers.runningTags() {
		c.cancel(tag)
	}
}
