package publish

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// ScheduleStep is the resolution of a schedule that has more than one arrival in this time. The
// arrivals of a step are offered together, so that one system call writes them and the broker reads
// them at once.
const ScheduleStep = 250 * time.Microsecond

// maxOwnLag is the lag up to which the caller of Offer sends an arrival itself. A caller that is
// later has no time to spare.
const maxOwnLag = ScheduleStep + 200*time.Microsecond

// Offer submits one arrival. It never blocks, and is safe for concurrent use.
func (p *Publisher) Offer(a Arrival) { p.OfferAll([]Arrival{a}) }

// OfferAll is Offer for arrivals that are due together. It does not retain the slice.
func (p *Publisher) OfferAll(arrivals []Arrival) {
	for _, a := range arrivals {
		p.cfg.Observer.Arrived(event.Arrival(a))
	}
	for _, a := range arrivals[p.sendAtOnce(arrivals):] {
		p.enqueue(a)
	}
}

// sendAtOnce sends arrivals on the caller's goroutine, as long as that involves no wait and overtakes
// no other, and returns their number. Waking the publishing goroutine would cost more than the send.
func (p *Publisher) sendAtOnce(arrivals []Arrival) (sent int) {
	if !p.turn.TryLock() {
		return 0
	}
	defer p.turn.Unlock()

	if !p.backlog.empty() || p.cfg.CatchUp.mayDelayPunctual() {
		return 0
	}

	return p.producer.TryPublish(len(arrivals), func(n int) (uint64, *broker.Message) {
		a := arrivals[n]
		now := p.cfg.Base.Now()
		if now-a.Scheduled > maxOwnLag {
			return 0, nil
		}

		i, ok := p.window.acquire()
		if !ok {
			return 0, nil
		}

		p.catchUp(context.Background(), a.Scheduled, now-a.Scheduled) // a punctual arrival passes at once
		p.window.begin(i, a)
		p.prepare(i, now)
		return uint64(i), &p.message
	})
}

// enqueue leaves an arrival to the publishing goroutine, or sheds it if too many wait.
func (p *Publisher) enqueue(a Arrival) {
	windowFull := !p.window.hasFreeSlot()
	if windowFull {
		p.heldBack.Add(1)
	}

	if p.backlog.add(a) {
		return
	}

	p.shed(a)
	if !windowFull {
		p.selfDelay.slow.Add(1)
	}
}

// HeldBack returns the number of arrivals that were offered while the window was full. It is safe for
// concurrent use.
func (p *Publisher) HeldBack() int64 { return p.heldBack.Load() }
