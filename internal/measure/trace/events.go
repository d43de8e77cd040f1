package trace

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/workers/retry"
)

// Arrived implements event.LoadObserver. Of all others what is noted begins with their publish.
func (r *Recorder) Arrived(e event.Arrival) {
	if !r.sampled(e.Seq) {
		return
	}
	if u := r.usual(e.Seq); u != nil {
		u.isDue(e.Scheduled, e.Warmup)
		u.mu.Unlock()
		return
	}
	first := note{kind: published}
	first.isDue(e.Scheduled, e.Warmup)
	s := r.shard(e.Seq)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begin(e.Seq, first) == nil {
		r.leftOut.Add(1)
	}
}

// Shed implements event.LoadObserver.
func (r *Recorder) Shed(seq int64, at time.Duration) {
	r.note(r.usual(seq), seq, func(_ *shard, first *note) {
		first.to = at
		first.marks |= final | done | unsent
	})
}

// Settled implements event.LoadObserver. A message that no queue took has no worker to wait for.
func (r *Recorder) Settled(e event.Settled) {
	var m marks
	if e.Outcome == broker.Confirmed {
		m |= confirmed
	}
	if e.Final {
		m |= final
	}
	if e.Final && e.Outcome == broker.Returned {
		m |= done
	}
	u := r.usual(e.Seq)
	if u != nil && u.sent == 0 {
		u.isDue(e.Scheduled, e.Warmup)
		u.sent, u.answered, u.outcome = e.Sent, e.At, e.Outcome
		u.marks |= m
		r.noted(u, e.Seq)
		return
	}
	r.note(u, e.Seq, func(s *shard, first *note) {
		first.isDue(e.Scheduled, e.Warmup)
		first.marks |= m
		if first.from == 0 {
			first.from, first.to, first.what = e.Sent, e.At, uint8(e.Outcome)
			return
		}
		s.add(first, note{kind: published, from: e.Sent, to: e.At, what: uint8(e.Outcome)})
	})
}

// Handled implements event.WorkObserver. The delivery is noted with its first attempt.
func (r *Recorder) Handled(e event.Handled) {
	e.Started = cmp.Or(e.Started, e.Finished) // where only its end was seen
	e.Delivered = cmp.Or(e.Delivered, e.Started)
	var m marks
	switch e.Result {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		m = done
	default: // it goes on
	}
	u := r.usual(e.Seq)
	if u != nil && u.finished == 0 && e.Attempt == 1 {
		u.delivered, u.started, u.finished, u.result = e.Delivered, e.Started, e.Finished, e.Result
		u.marks |= m
		r.noted(u, e.Seq)
		return
	}
	known := r.note(u, e.Seq, func(s *shard, first *note) {
		if s.has(first, e.Delivered) { // it is an attempt in place of the last one
			e.Delivered = e.Started
		}
		s.add(first, handled(&e))
		first.marks |= m
	})
	if !known && e.Seq >= 0 && r.sampled(e.Seq) {
		e.Delivered = e.Started
		r.tryToMake(&message{seq: e.Seq, due: e.Scheduled, late: true, notes: []note{handled(&e)}})
	}
}

func handled(e *event.Handled) note {
	return note{kind: delivered, since: e.Delivered, from: e.Started, to: e.Finished, what: uint8(e.Result), attempt: attempt(e.Attempt)}
}

// Released implements event.WorkObserver.
func (r *Recorder) Released(e event.Released) {
	r.note(r.usual(e.Seq), e.Seq, func(s *shard, first *note) {
		if !s.has(first, e.Delivered) { // else its handler has told of it
			s.add(first, note{kind: delivered, since: e.Delivered, to: e.At, attempt: attempt(e.Attempt)})
		}
	})
}

// Retried implements event.WorkObserver.
func (r *Recorder) Retried(e event.Retried) {
	r.note(r.usual(e.Seq), e.Seq, func(s *shard, first *note) {
		s.add(first, note{kind: retried, from: e.At, to: e.At + e.Delay, what: r.tier(e.Tier), attempt: attempt(e.Attempt)})
	})
}

// Parked implements event.WorkObserver. The notes stay until the run is over: the message may be redriven.
func (r *Recorder) Parked(e event.Parked) {
	r.note(r.usual(e.Seq), e.Seq, func(s *shard, first *note) {
		n := note{kind: parked, from: e.At, what: uint8(slices.Index(reasons, retry.Reason(e.Reason)) + 1), attempt: attempt(e.Attempt)}
		if e.ByBroker {
			n.marks = byBroker
		}
		s.add(first, n)
		first.marks |= inLot
	})
}

// reasons are those for parking, from 1 on in a note.
var reasons = retry.Reasons()

func (n *note) reason() string {
	if n.what == 0 {
		return ""
	}
	return string(reasons[n.what-1])
}

// tier returns the place of a retry tier in the plan; one that is not there is named as the last.
func (r *Recorder) tier(name string) uint8 {
	return uint8(slices.IndexFunc(r.cfg.Plan.Tiers, func(t topology.Tier) bool { return t.Name == name }))
}

func attempt(n int) uint8 { return uint8(min(n, 255)) }

func (r *Recorder) shard(seq int64) *shard { return &r.shards[seq&(shards-1)] }

// ended is what a message is marked with when nothing more is expected of it.
const ended = final | done

// noted unlocks the place of a message. When nothing more is expected of the message, its trace is made, if it is to have one.
func (r *Recorder) noted(u *usual, seq int64) {
	if u.marks&ended != ended {
		u.mu.Unlock()
		return
	}
	u.open = false
	took := u.took()
	if !r.wanted(seq, took) {
		u.mu.Unlock()
		return
	}
	m := message{seq: seq, due: u.due, why: Sampled, took: took, notes: u.notes()}
	u.mu.Unlock()
	r.end(&m)
}

// note changes what is noted of an open message in its shard, where it goes if it has a place among the usual ones, which is unlocked. It reports
// whether there is such a message. For its end see noted.
func (r *Recorder) note(u *usual, seq int64, change func(*shard, *note)) (known bool) {
	if u != nil {
		r.leave(u, seq&(places-1))
		u.mu.Unlock()
	}
	if seq < 0 {
		return false
	}
	s := r.shard(seq)
	s.mu.Lock()
	i, known := s.open[seq]
	if !known {
		s.mu.Unlock()
		return false
	}
	first := s.at(i)
	change(s, first)
	if first.marks&ended != ended {
		s.mu.Unlock()
		return true
	}
	m := message{seq: seq, due: first.since, why: Sampled, took: s.sojourn(first)}
	wanted := r.wanted(seq, m.took)
	if wanted {
		m.notes = s.notes(first)
	}
	s.forget(seq)
	s.mu.Unlock()
	if wanted {
		r.end(&m)
	}
	return true
}

// wanted reports whether a message that has ended may have a trace.
func (r *Recorder) wanted(seq int64, took time.Duration) bool {
	return r.slowest.mayHave(took) || r.sampled(seq)
}

// end has the trace of a message made that has ended, or keeps it for later.
func (r *Recorder) end(m *message) {
	if r.sampled(m.seq) {
		m.made = r.tryToMake(m)
	}
	r.slowest.offer(m)
}

// sojourn returns the time from when a message was due to its effect; 0 when it has none, or is not measured.
func (s *shard) sojourn(first *note) time.Duration {
	if first.marks&warmup != 0 {
		return 0
	}
	for i := first.next; i != 0; i = s.at(i).next {
		n := s.at(i)
		if n.kind == delivered && (event.Result(n.what) == event.Applied || event.Result(n.what) == event.Refused) {
			return n.to - first.since
		}
	}
	return 0
}

// tryToMake hands a message over to have its trace made, and reports whether there was room for it. What comes late belongs to a trace that was
// counted before.
func (r *Recorder) tryToMake(m *message) bool {
	select {
	case r.toMake <- *m:
		r.wake()
		if !m.late {
			r.made.Add(1)
		}
		return true
	default:
		r.leftOut.Add(1)
		return false
	}
}
