package deliveries

import (
	"time"

	"spillway/internal/observe/wiretap"
)

// connections tracks what the broker does to the open connections that have received messages of the run, by their number.
type connections map[int]*connection

type connection struct {
	queue     *queue    // of its first delivery
	blockedAt time.Time // zero unless an alarm blocks it
}

func (cs connections) delivered(e *wiretap.Event, q *queue) {
	if cs[e.Connection] == nil {
		cs[e.Connection] = &connection{queue: q}
	}
}

// changed handles the events Blocked, Unblocked and Disconnected.
func (cs connections) changed(e *wiretap.Event) {
	c := cs[e.Connection]
	if c == nil {
		return
	}
	c.unblock(e.At)
	switch e.Kind {
	case wiretap.Blocked:
		c.blockedAt = e.At
	case wiretap.Disconnected:
		delete(cs, e.Connection)
	default:
	}
	if e.MissedHeartbeat > 0 {
		c.queue.Heartbeat = e.MissedHeartbeat
		c.queue.Silences++
	}
}

func (c *connection) unblock(at time.Time) {
	if !c.blockedAt.IsZero() {
		c.queue.BlockedFor = max(c.queue.BlockedFor, at.Sub(c.blockedAt))
	}
	c.blockedAt = time.Time{}
}
