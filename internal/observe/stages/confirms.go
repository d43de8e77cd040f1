package stages

import "time"

// ringSize is the number of slots in a shard's ring. All rings together take 4 MiB, and hold a
// backlog of 262,144 messages.
const ringSize = 4096

// confirms splits the transit of a message, from sent to delivered, in two: its confirm latency is
// charged to the Broker stage, and the rest to a later stage. Either the confirm latency or the
// transit may be known first, so the earlier one waits in a ring. If a later message has
// overwritten the confirm latency, the transit is split at the shard's mean confirm latency.
type confirms struct {
	ring    [ringSize]slot
	pending time.Duration // sum of the transit times that wait in the ring
	sum     time.Duration // sum of n confirm latencies
	n       int64
}

// slot holds a confirm latency or a transit.
type slot struct {
	length time.Duration
	lap    uint32 // which pass over the ring wrote the slot, from 1; 0 is an unused slot
	holds  content
	target // for a transit
}

// target is the stage that is charged with the time after a confirm, and the class of the message.
type target struct {
	stage Stage
	class uint8
}

type content uint8

const (
	empty content = iota
	confirmLatency
	transitTime
)

// transit is a transit time after the split: the Broker stage's part, and the rest with its stage.
type transit struct {
	broker, rest time.Duration
	target
}

func split(length, confirm time.Duration, to target) transit {
	return transit{broker: min(length, confirm), rest: max(0, length-confirm), target: to}
}

func (c *confirms) slot(seq int64) (s *slot, lap uint32) {
	i := seq / numShards
	return &c.ring[i%ringSize], uint32(i/ringSize) + 1
}

// addConfirm records a message's confirm latency. It returns a transit to charge: the message's own
// if that was waiting, one that the confirm displaced from its slot, or the zero transit.
func (c *confirms) addConfirm(seq int64, latency time.Duration) transit {
	c.sum += latency
	c.n++
	s, lap := c.slot(seq)
	switch {
	case s.lap > lap: // a later message has taken the slot
		return transit{}
	case s.lap == lap && s.holds == transitTime:
		own := split(s.length, latency, s.target)
		c.replace(s, slot{lap: lap})
		return own
	default:
		return c.replace(s, slot{length: latency, lap: lap, holds: confirmLatency})
	}
}

// addTransit records a message's transit time. It returns a transit to charge: the message's own if
// that can already be split, one that it displaced from its slot, or the zero transit.
func (c *confirms) addTransit(seq int64, length time.Duration, to target) transit {
	s, lap := c.slot(seq)
	if s.lap > lap || (s.lap == lap && s.holds == confirmLatency) {
		return split(length, c.latencyOf(seq), to)
	}
	c.pending += length
	return c.replace(s, slot{length: length, lap: lap, holds: transitTime, target: to})
}

// latencyOf returns the confirm latency of a message if the ring has it, and else the mean.
func (c *confirms) latencyOf(seq int64) time.Duration {
	if s, lap := c.slot(seq); s.lap == lap && s.holds == confirmLatency {
		return s.length
	}
	return c.sum / time.Duration(max(1, c.n))
}

// replace overwrites a slot. If a transit was still waiting there for its confirm, replace returns it, attributed
// entirely to the broker.
func (c *confirms) replace(s *slot, next slot) (old transit) {
	if s.holds == transitTime {
		c.pending -= s.length
		old = transit{broker: s.length, target: s.target}
	}
	*s = next
	return old
}
