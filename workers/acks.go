package workers

import (
	"context"
	"slices"
	"sort"
	"time"

	"spillway/internal/broker"
)

// Ack selects when a worker acks a delivery. Only the zero value guarantees that no message is
// lost. The others ack early, and exist to demonstrate what is lost when a worker dies. A delivery
// that is acked early is reported to Config.Observer as Risked, that is, at risk of loss.
type Ack uint8

// Ack points.
const (
	// AckAfterCommit acks once the effect is committed, or the broker has confirmed the copy that
	// replaces the delivery.
	AckAfterCommit Ack = iota
	// AckBeforeCommit acks just before the COMMIT.
	AckBeforeCommit
	// AckOnDelivery acks before the handler starts.
	AckOnDelivery
	// AckAuto lets the broker consider a delivery acked as soon as it writes it to the socket.
	AckAuto
)

// Point is a step in the handling of a delivery at which a worker can be killed, between two
// operations that are not atomic together, such as the COMMIT and the ack.
type Point string

// Points at which a worker can be killed.
const (
	// BeforeCommit means that the inbox claim and the effect are in an open transaction.
	BeforeCommit Point = "before-commit"
	// AfterCommit means that the effect is committed, but the delivery is not acked.
	AfterCommit Point = "after-commit"
	// AfterRetry means that the broker has confirmed the retry copy, but the original is not acked.
	AfterRetry Point = "after-retry"
)

// callKillHook calls the AtPoint hook, if there is one. A fault uses it to kill the worker at p.
func (s *Pool) callKillHook(p Point, seq int64) {
	if s.cfg.AtPoint != nil {
		s.cfg.AtPoint(p, seq)
	}
}

// earlyAck is a handler's request to ack its delivery immediately.
type earlyAck struct {
	tag  uint64
	seq  int64
	done chan struct{}
}

// requestEarlyAck asks the session goroutine (see session) to ack a delivery, and returns when the ack has
// been sent or the channel has ended. It runs in a handler goroutine.
func (s *session) requestEarlyAck(channelCtx context.Context, tag uint64, seq int64) {
	req := earlyAck{tag, seq, make(chan struct{})}
	select {
	case s.earlyAcks <- req:
	case <-channelCtx.Done():
		return
	}

	select {
	case <-req.done:
		s.awaitAcksSent() // waits here, not in the session goroutine, so that the acks of several handlers can go in one request
	case <-channelCtx.Done():
	}
}

// serveEarlyAck serves a request from requestEarlyAck. It reports the message as at risk of loss
// (Risked), because the broker forgets it before its work is committed.
func (s *session) serveEarlyAck(req earlyAck) {
	if s.acks.remove(req.tag) {
		s.pool.cfg.Observer.Risked(req.seq, s.pool.cfg.Base.Now())
		s.ack(req.tag, false, 1)
	}
	close(req.done)
}

// awaitAcksSent waits until the acks have reached the broker, if the driver sends them in the
// background. Otherwise an early ack could arrive after the work is done, and not be early at all.
func (s *session) awaitAcksSent() {
	if consumer, ok := s.consumer.(broker.AckFlusher); ok {
		_ = consumer.FlushAcks() // the driver retries a failed ack, or ends the channel
	}
}

// ackTicker ticks at multiples of an interval, but only once for each call of arm. Hundreds of idle workers thus cost no
// CPU time.
type ackTicker struct {
	*time.Timer
	start    time.Time
	interval time.Duration
	isArmed  bool // the receiver of a tick clears it
}

func newAckTicker(interval time.Duration) *ackTicker {
	t := &ackTicker{Timer: time.NewTimer(interval), start: time.Now(), interval: interval}
	t.Stop()
	return t
}

func (t *ackTicker) arm() {
	if !t.isArmed && t.interval > 0 {
		t.Reset(t.interval - time.Since(t.start)%t.interval)
		t.isArmed = true
	}
}

// acks batches the acknowledgements of one channel. Only a contiguous prefix of finished tags may
// be acked with `multiple`: handlers finish out of order, and acking past an unfinished delivery
// would lose it if its worker died.
//
// open holds the unacked deliveries in tag order, so the prefetch limits its length. The session
// goroutine owns it.
type acks struct {
	open     []openTag
	finished int // number of finished tags in open
}

type openTag struct {
	tag      uint64
	finished bool
}

// deliver records a delivery. Tags are consecutive within a channel.
func (a *acks) deliver(tag uint64) { a.open = append(a.open, openTag{tag: tag}) }

// finish marks a delivery as ready to be acked.
func (a *acks) finish(tag uint64) {
	if i, ok := a.index(tag); ok && !a.open[i].finished {
		a.open[i].finished = true
		a.finished++
	}
}

// remove drops a delivery that is settled some other way. It returns false if the delivery was
// already settled.
func (a *acks) remove(tag uint64) bool {
	i, ok := a.index(tag)
	if !ok {
		return false
	}
	if a.open[i].finished {
		a.finished--
	}
	a.open = slices.Delete(a.open, i, i+1)
	return true
}

// takeFinishedPrefix removes the finished deliveries that precede the oldest unfinished one, and returns their
// last tag and their number, which may be 0.
func (a *acks) takeFinishedPrefix() (upTo uint64, n int) {
	for n < len(a.open) && a.open[n].finished {
		upTo = a.open[n].tag
		n++
	}

	if rest := a.open[n:]; len(rest) <= n { // few are left, so move them to the front, which keeps the slice's capacity
		a.open = append(a.open[:0], rest...)
	} else {
		a.open = rest
	}

	a.finished -= n
	return upTo, n
}

// takeFinished removes and returns the tags of all finished deliveries. After takeFinishedPrefix,
// those are the ones behind an unfinished delivery. They are acked individually, so that one slow
// handler does not hold up their acks.
func (a *acks) takeFinished() []uint64 {
	if a.finished == 0 {
		return nil
	}

	var tags []uint64
	rest := a.open[:0]
	for _, t := range a.open {
		if t.finished {
			tags = append(tags, t.tag)
		} else {
			rest = append(rest, t)
		}
	}

	a.open = rest
	a.finished = 0
	return tags
}

func (a *acks) index(tag uint64) (int, bool) {
	if i := a.finished; i < len(a.open) && a.open[i].tag == tag { // fast path for handlers that finish in order
		return i, true
	}
	i := sort.Search(len(a.open), func(i int) bool { return a.open[i].tag >= tag })
	return i, i < len(a.open) && a.open[i].tag == tag
}
