package completion

import (
	"time"

	"spillway/internal/result"
	"spillway/internal/validate"
)

// timekeeper decides when a handled message took effect, which is where its latency ends. It prefers the time of the
// message's commit, then that of its event or effect, then the later of its row and its ack. It has no lock of its
// own: Watcher.mu guards it until the polls have ended.
type timekeeper struct {
	cfg            *WatcherConfig
	seesDeliveries func() bool // see Watcher.seesDeliveries

	ends      map[string]int64 // messages by what ended their latency
	earlyAcks int64            // messages that were acked before their first commit
}

// observation is a handled message whose time may not be known yet.
type observation struct {
	Row
	seen       time.Duration // when a poll first returned it
	notBefore  time.Duration // the start of the last poll that did not; 0 if that failed
	fromCommit bool          // a commit has named it, rather than service.done
}

// maxPostponed is how long a handled message waits for its ack, or for its next commit. A later one is not
// part of its latency.
const maxPostponed = 2 * time.Second

// postponed reports whether it is too early to tell when a message took effect. After the last poll, it
// reports that a message has only left a trace, and was not applied.
func (k *timekeeper) postponed(s *observation, m *message, now time.Duration, last bool) bool {
	if s.fromCommit {
		return k.mayCommitAgain(s, m, now, last)
	}
	awaitsAck := !last && s.End == "" && m.held && k.seesDeliveries() && now-s.seen < maxPostponed
	return awaitsAck && !k.hasCommit(s.Seq)
}

func (k *timekeeper) hasCommit(seq int64) bool {
	return !k.cfg.Commits.Times(seq, time.Time{}, time.Time{}).First.IsZero()
}

// mayCommitAgain reports whether a message that a commit has named may get a further commit.
func (k *timekeeper) mayCommitAgain(s *observation, m *message, now time.Duration, last bool) bool {
	recent := !last && now-k.cfg.Base.Offset(s.At) < maxPostponed
	if !s.Partial {
		return recent && m.held
	}
	awaited := !last && k.cfg.AwaitsRest != nil && k.cfg.AwaitsRest(s.Seq)
	return recent || awaited || m.held || m.retried || m.parked > 0
}

// timeOf returns when a message took effect, and what marks that time: one of result.EndCommit and the
// others. If nothing does, it returns the time of the poll and "".
func (k *timekeeper) timeOf(s *observation, m *message) (at time.Duration, end string) {
	if at, ok := k.commitTime(s, m); ok {
		return at, result.EndCommit
	}
	ack := m.settled
	onWire := m.attempt > 0 && k.seesDeliveries()
	if m.held { // the row was seen before the ack
		ack = s.seen
	}
	switch {
	case s.End != "":
		return k.cfg.Base.Offset(s.At), s.End
	case s.At.IsZero() && !onWire:
		return s.seen, ""
	case s.At.IsZero(): // an ack before a poll that did not find the row was too early
		return max(ack, s.notBefore), result.EndAck
	case !onWire || k.cfg.Base.Offset(s.At) > ack:
		return k.cfg.Base.Offset(s.At), result.EndRow
	default:
		return ack, result.EndAck
	}
}

// commitTime returns the time of the commit that finished a message: the last one before its ack. A commit
// after that counts if it made the row of service.done.sql visible or, without that query, if it wrote a
// further table. That includes a job that applies stored messages, but not a relay that marks them as sent.
func (k *timekeeper) commitTime(s *observation, m *message) (at time.Duration, ok bool) {
	base := k.cfg.Base
	var from, ack time.Time
	if _, byQuery := k.cfg.Done.(*Queries); byQuery {
		from = s.At
		if from.IsZero() && s.notBefore > 0 {
			from = base.Wall(s.notBefore)
		}
	}
	switch {
	case m.acked > 0:
		ack = base.Wall(m.acked)
	case m.held:
		ack = time.Now()
	}
	t := k.cfg.Commits.Times(s.Seq, from, ack)
	if t.First.IsZero() {
		return 0, false
	}
	if m.ackedAsFinished() && t.First.Sub(ack) > k.cfg.Commits.ClockError(t.First) {
		k.earlyAcks++
	}
	furtherTableCounts := s.fromCommit || ack.IsZero()
	if furtherTableCounts && t.Grown.After(t.BeforeAck) {
		return base.Offset(t.Grown), true
	}
	return base.Offset(t.BeforeAck), true
}

// report says where the latencies end, and warns of acks that came before their commits.
func (k *timekeeper) report(res *result.Result, f *validate.Findings) {
	var dated int64
	for _, end := range []string{result.EndRow, result.EndEvent, result.EndEffect, result.EndAck, result.EndCommit} {
		dated += k.ends[end]
		if k.ends[end] > k.ends[res.Service.LatencyEnd] {
			res.Service.LatencyEnd = end
		}
	}
	if k.earlyAcks > 0 {
		f.Warn(result.CodeAckBeforeCommit, "at least %s of %s messages were acked before their first commit",
			result.NumberText(float64(k.earlyAcks)), result.NumberText(float64(dated))).
			WithWhy("a crash or an error in between loses the message").WithFix("ack after the commit")
	}
}

// ackedAsFinished reports whether the service has acked a message without ever retrying or forwarding it.
func (m *message) ackedAsFinished() bool {
	return m.acked > 0 && !m.autoAcked && m.attempt == 1 && !m.copied && !m.retried
}
