package workers

import (
	"context"
	"slices"
	"sort"

	"spillway/internal/broker"
)

// Ack is when a worker acks a delivery. Only the zero value keeps the promise of rule 3; the others are there to show what they
// lose when a worker dies.
type Ack uint8

// The points of an ack.
const (
	// AckAfterCommit acks once the effect is committed, or the broker has taken the copy that replaces the delivery.
	AckAfterCommit Ack = iota
	// AckBeforeCommit acks when all is done but the COMMIT.
	AckBeforeCommit
	// AckOnDelivery acks before the handler begins.
	AckOnDelivery
	// AckAuto lets the broker count a delivery as settled as soon as it is written to the socket.
	AckAuto
)

// Point is a moment in the life of a delivery at which one side has acted and the other does not know of it.
type Point string

// The points at which a worker may be killed.
const (
	// BeforeCommit: claim and effect lie in an open transaction.
	BeforeCommit Point = "before-commit"
	// AfterCommit: the effect is committed, the delivery not acked.
	AfterCommit Point = "after-commit"
	// AfterRetry: the broker has confirmed the copy in a tier, the original is not acked.
	AfterRetry Point = "after-retry"
)

// atPoint tells whoever wants to know that a delivery has come to a point.
func (s *Service) atPoint(p Point, seq int64) {
	if s.cfg.AtPoint != nil {
		s.cfg.AtPoint(p, seq)
	}
}

// early is a handler's wish to have its delivery acked now.
type early struct {
	tag  uint64
	seq  int64
	done chan struct{}
}

// ackNow has the owner of the channel ack a delivery, and returns when that is written, or can not be.
func (s *session) ackNow(channel context.Context, tag uint64, seq int64) {
	wish := early{tag, seq, make(chan struct{})}
	select {
	case s.early <- wish:
	case <-channel.Done():
		return
	}
	select {
	case <-wish.done:
	case <-channel.Done():
	}
}

// grant carries such a wish out.
func (s *session) grant(wish early) {
	if s.acks.remove(wish.tag) {
		s.service.cfg.Observer.Risked(wish.seq, s.service.cfg.Base.Now())
		s.ack(wish.tag, false, 1)
		s.flushAcks()
	}
	close(wish.done)
}

// flushAcks makes an early ack reach the broker before the work goes on. Left to the next periodic
// commit, it would arrive after the work is done and not be early at all.
func (s *session) flushAcks() {
	if consumer, ok := s.consumer.(broker.AckFlusher); ok {
		// The driver bounds the wait, and its next periodic commit repeats a failed one.
		_ = consumer.FlushAcks(context.Background())
	}
}

// acks gathers acknowledgements of one channel. Only contiguous finished tags may be acked with `multiple`: handlers finish
// out of order, and acking past an unfinished delivery would settle it, which loses it when its worker dies.
//
// open holds the deliveries that the broker counts as unacked, in tag order, so it is never longer than the prefetch. It
// belongs to the goroutine that owns the channel.
type acks struct {
	open     []openTag
	finished int // of open
}

type openTag struct {
	tag      uint64
	finished bool
}

// deliver notes a delivery. Tags rise by one on a channel.
func (a *acks) deliver(tag uint64) { a.open = append(a.open, openTag{tag: tag}) }

// finish notes that a delivery may be acked.
func (a *acks) finish(tag uint64) {
	if i, ok := a.index(tag); ok && !a.open[i].finished {
		a.open[i].finished = true
		a.finished++
	}
}

// remove forgets a delivery that is settled in another way. It reports false for one that was settled before.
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

// prefix takes out the contiguous finished deliveries from the oldest on, and returns the last of their tags and how many
// they are; n is 0 when there is none.
func (a *acks) prefix() (upTo uint64, n int) {
	for n < len(a.open) && a.open[n].finished {
		upTo = a.open[n].tag
		n++
	}
	if rest := a.open[n:]; len(rest) <= n { // few enough to move, which keeps the room
		a.open = append(a.open[:0], rest...)
	} else {
		a.open = rest
	}
	a.finished -= n
	return upTo, n
}

// remaining takes out the finished deliveries behind an unfinished one, to be acked one by one, so that a slow head of
// line does not hold up their acks.
func (a *acks) remaining() []uint64 {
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
	a.open, a.finished = rest, 0
	return tags
}

func (a *acks) index(tag uint64) (int, bool) {
	if i := a.finished; i < len(a.open) && a.open[i].tag == tag { // so it is while they finish in order
		return i, true
	}
	i := sort.Search(len(a.open), func(i int) bool { return a.open[i].tag >= tag })
	return i, i < len(a.open) && a.open[i].tag == tag
}
