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

// An open message is kept in one of two places. A slot (slots.go) has room for its first publish and its first
// attempt. Any other event goes through update, which moves the message to a shard (steps.go). There it is a list of
// steps, headed by the step called first. lockSlot returns nil for a message that is not in a slot; otherwise the
// caller unlocks the slot, or has update or unlockSlot do so.

// Arrived records that a message is due, if it is sampled. The records of other messages start with
// their publish.
func (r *Recorder) Arrived(e event.Arrival) {
	if !r.sampled(e.Seq) {
		return
	}
	if sl := r.lockSlot(e.Seq); sl != nil {
		sl.setDue(e.Scheduled, e.Warmup)
		sl.mu.Unlock()
		return
	}
	first := step{kind: published}
	first.setDue(e.Scheduled, e.Warmup)
	s := r.shard(e.Seq)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.begin(e.Seq, first) == nil { // the shard is full
		r.dropped.Add(1)
	}
}

// Shed ends a message that was due but never sent.
func (r *Recorder) Shed(seq int64, at time.Duration) {
	r.update(r.lockSlot(seq), seq, func(_ *shard, first *step) {
		first.to = at // without a publish, this is when the message was shed
		first.marks |= final | done | unsent
	})
}

// Settled records the outcome of a publish. A message that the broker returned as unroutable is
// done, because no worker will receive it.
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
	sl := r.lockSlot(e.Seq)
	if sl != nil && sl.sent == 0 { // the first publish fits in the slot
		sl.setDue(e.Scheduled, e.Warmup)
		sl.sent = e.Sent
		sl.settled = e.At
		sl.outcome = e.Outcome
		sl.marks |= m
		r.unlockSlot(sl, e.Seq)
		return
	}
	r.update(sl, e.Seq, func(s *shard, first *step) {
		first.setDue(e.Scheduled, e.Warmup)
		first.marks |= m
		if first.from == 0 { // no publish is recorded yet
			first.from = e.Sent
			first.to = e.At
			first.detail = uint8(e.Outcome)
			return
		}
		s.add(first, step{kind: published, from: e.Sent, to: e.At, detail: uint8(e.Outcome)})
	})
}

// Handled records one call of the handler. The wait since the delivery is recorded only with the
// delivery's first call.
func (r *Recorder) Handled(e event.Handled) {
	e.Started = cmp.Or(e.Started, e.Finished) // if only completion was observed
	e.Delivered = cmp.Or(e.Delivered, e.Started)
	var m marks
	switch e.Result {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		m = done
	default: // not finished yet
	}
	sl := r.lockSlot(e.Seq)
	if sl != nil && sl.finished == 0 && e.Attempt == 1 { // the first attempt fits in the slot
		sl.delivered = e.Delivered
		sl.started = e.Started
		sl.finished = e.Finished
		sl.result = e.Result
		sl.marks |= m
		r.unlockSlot(sl, e.Seq)
		return
	}
	found := r.update(sl, e.Seq, func(s *shard, first *step) {
		if s.hasDelivery(first, e.Delivered) { // a retry within the same delivery
			e.Delivered = e.Started
		}
		s.add(first, handledStep(&e))
		first.marks |= m
	})
	isLate := !found && e.Seq >= 0 // the message has already ended
	if isLate && r.sampled(e.Seq) {
		e.Delivered = e.Started // records no wait
		r.tryEnqueue(&message{seq: e.Seq, due: e.Scheduled, late: true, steps: []step{handledStep(&e)}})
	}
}

func handledStep(e *event.Handled) step {
	return step{kind: delivered, since: e.Delivered, from: e.Started, to: e.Finished, detail: uint8(e.Result), attempt: clampAttempt(e.Attempt)}
}

// Released records a delivery that went back to its queue without being settled.
func (r *Recorder) Released(e event.Released) {
	r.update(r.lockSlot(e.Seq), e.Seq, func(s *shard, first *step) {
		if !s.hasDelivery(first, e.Delivered) { // otherwise Handled has recorded it
			s.add(first, step{kind: delivered, since: e.Delivered, to: e.At, attempt: clampAttempt(e.Attempt)})
		}
	})
}

// Retried records a message's entry into a retry tier.
func (r *Recorder) Retried(e event.Retried) {
	r.update(r.lockSlot(e.Seq), e.Seq, func(s *shard, first *step) {
		s.add(first, step{kind: retried, from: e.At, to: e.At + e.Delay, detail: r.tierIndex(e.Tier), attempt: clampAttempt(e.Attempt)})
	})
}

// Parked records that a message was parked. Its steps are kept until the end of the run, because
// the message may be redriven.
func (r *Recorder) Parked(e event.Parked) {
	r.update(r.lockSlot(e.Seq), e.Seq, func(s *shard, first *step) {
		st := step{kind: parked, from: e.At, detail: uint8(slices.Index(reasons, retry.Reason(e.Reason)) + 1), attempt: clampAttempt(e.Attempt)}
		if e.ByBroker {
			st.marks = byBroker
		}
		s.add(first, st)
		first.marks |= reportedParked
	})
}

// reasons are the parking reasons. A step stores their 1-based index.
var reasons = retry.Reasons()

func (s *step) reason() string {
	if s.detail == 0 {
		return ""
	}
	return string(reasons[s.detail-1])
}

// tierIndex returns the index of a retry tier in the plan, or 255 (-1 as a byte) for an unknown tier.
func (r *Recorder) tierIndex(name string) uint8 {
	return uint8(slices.IndexFunc(r.cfg.Plan.Tiers, func(t topology.Tier) bool { return t.Name == name }))
}

func clampAttempt(n int) uint8 { return uint8(min(n, 255)) }

func (r *Recorder) shard(seq int64) *shard { return &r.shards[seq&(shards-1)] }

// hasEnded reports whether no more events are expected for a message: the producer will not publish it again (final),
// and a worker has finished it or none will receive it (done).
func (m marks) hasEnded() bool { return m&(final|done) == final|done }

// unlockSlot unlocks a message's slot. If the message has ended and may need a trace, it passes the
// message to handleEnded.
func (r *Recorder) unlockSlot(sl *slot, seq int64) {
	if !sl.marks.hasEnded() {
		sl.mu.Unlock()
		return
	}
	sl.open = false
	took := sl.sojourn()
	if !r.mayNeedTrace(seq, took) {
		sl.mu.Unlock()
		return
	}
	m := message{seq: seq, due: sl.due, tracedFor: Sampled, took: took, steps: sl.steps()}
	sl.mu.Unlock()
	r.handleEnded(&m)
}

// update applies change to an open message in its shard, and reports whether the message was found.
// If sl is not nil, it first evicts the message from that locked slot and unlocks it. If the change
// ends the message, it is removed, and passed to handleEnded if it may need a trace.
func (r *Recorder) update(sl *slot, seq int64, change func(*shard, *step)) (found bool) {
	if sl != nil {
		r.evict(sl, seq&(numSlots-1))
		sl.mu.Unlock()
	}
	if seq < 0 {
		return false
	}
	s := r.shard(seq)
	s.mu.Lock()
	i, found := s.open[seq]
	if !found {
		s.mu.Unlock()
		return false
	}
	first := s.at(i)
	change(s, first)
	if !first.marks.hasEnded() {
		s.mu.Unlock()
		return true
	}
	m := message{seq: seq, due: first.since, tracedFor: Sampled, took: s.sojourn(first)}
	wanted := r.mayNeedTrace(seq, m.took)
	if wanted {
		m.steps = s.steps(first)
	}
	s.forget(seq)
	s.mu.Unlock()
	if wanted {
		r.handleEnded(&m)
	}
	return true
}

// mayNeedTrace reports whether an ended message may need a trace.
func (r *Recorder) mayNeedTrace(seq int64, took time.Duration) bool {
	return r.slowest.qualifies(took) || r.sampled(seq)
}

// handleEnded queues an ended message for tracing if it is sampled, and keeps it if it is among the
// slowest. Its tracedFor is Sampled in both cases, since the slowest are known only at the end of the run.
func (r *Recorder) handleEnded(m *message) {
	if r.sampled(m.seq) {
		m.queued = r.tryEnqueue(m)
	}
	r.slowest.offer(m)
}

// sojourn returns the time from a message's due time to its effect, or 0 if it has no effect or is
// part of the warm-up.
func (s *shard) sojourn(first *step) time.Duration {
	if first.marks&warmup != 0 {
		return 0
	}
	for i := first.link; i != 0; i = s.at(i).link {
		st := s.at(i)
		if st.kind == delivered && tookEffect(event.Result(st.detail)) {
			return st.to - first.since
		}
	}
	return 0
}

// tryEnqueue queues a message for tracing without blocking, and reports whether there was capacity.
// A message with only late steps is not counted as traced, because its trace already was.
func (r *Recorder) tryEnqueue(m *message) bool {
	select {
	case r.queue <- *m:
		r.wakeWriter()
		if !m.late {
			r.traced.Add(1)
		}
		return true
	default:
		r.dropped.Add(1)
		return false
	}
}
