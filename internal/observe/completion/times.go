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
	Row // At is zero if the source has no times; End is set if At is the arrival of an event or an effect

	seen       time.Duration // when a poll first returned it
	notBefore  time.Duration // the start of the poll before that, which did not find it; 0 if that poll failed
	fromCommit bool          // a commit has named it, rather than service.done
}

// maxPostponed is how long a handled message waits for its ack, or for its next commit. A later one is not
// part of its latency.
const maxPostponed = 2 * time.Second

// isArrival reports whether an event or an effect has shown the message, so that At is its final time.
func (s *observation) isArrival() bool { return s.End != "" }

// postponed reports whether it is too early to tell when a message took effect. last is set in the run's last poll: a
// message that is postponed even then is never reported as applied.
func (k *timekeeper) postponed(s *observation, m *message, now time.Duration, last bool) bool {
	if s.fromCommit {
		return k.mayCommitAgain(s, m, now, last)
	}
	if last || s.isArrival() {
		return false
	}
	awaitsAck := m.held && k.seesDeliveries() && now-s.seen < maxPostponed
	return awaitsAck && !k.hasCommit(s.Seq) // a commit gives a better time than the ack would
}

func (k *timekeeper) hasCommit(seq int64) bool {
	return !k.cfg.Commits.Times(seq, time.Time{}, time.Time{}).First.IsZero()
}

// mayCommitAgain reports whether a message that a commit has named may get a further commit. One with all the usual
// writes waits only briefly for its ack. A partial one also waits for as long as the service has not finished it.
func (k *timekeeper) mayCommitAgain(s *observation, m *message, now time.Duration, last bool) bool {
	recent := !last && now-k.cfg.Base.Offset(s.At) < maxPostponed
	if !s.Partial {
		return recent && m.held
	}
	awaited := !last && k.cfg.AwaitsOtherWrites != nil && k.cfg.AwaitsOtherWrites(s.Seq)
	isUnfinished := m.held || m.retried || m.parked > 0
	return recent || awaited || isUnfinished
}

// timeOf returns when a message took effect, and what marks that time: one of result.EndCommit and the
// others. If nothing does, it returns the time of the poll and "".
func (k *timekeeper) timeOf(s *observation, m *message) (at time.Duration, end string) {
	if at, ok := k.commitTime(s, m); ok {
		return at, result.EndCommit
	}
	if s.isArrival() {
		return k.cfg.Base.Offset(s.At), s.End
	}
	ack := m.settled
	if m.held { // the ack is still to come, so the time of the poll stands in for it
		ack = s.seen
	}
	knowsAck := m.attempt > 0 && k.seesDeliveries()
	knowsRowTime := !s.At.IsZero()
	switch {
	case knowsAck && knowsRowTime && k.cfg.Base.Offset(s.At) <= ack:
		return ack, result.EndAck
	case knowsRowTime:
		return k.cfg.Base.Offset(s.At), result.EndRow
	case knowsAck: // if a poll after the ack still found no row, the work lasted at least until that poll
		return max(ack, s.notBefore), result.EndAck
	default:
		return s.seen, ""
	}
}

// commitTime returns the time of the commit that finished a message, and counts the message if it was acked early.
//
// That commit is usually the last one before the ack. A later one counts if it made the row of service.done.sql visible
// or, without that query, if it wrote a table that the message had not written yet. So a job that applies a stored
// message extends its latency, but a relay that marks its outbox row as sent does not.
func (k *timekeeper) commitTime(s *observation, m *message) (at time.Duration, ok bool) {
	base := k.cfg.Base
	var from time.Time // no earlier commit can have written the row of service.done.sql; zero if unknown
	if _, byQuery := k.cfg.Done.(*Queries); byQuery {
		from = s.At
		if from.IsZero() && s.notBefore > 0 {
			from = base.Wall(s.notBefore)
		}
	}
	var ack time.Time // zero if unknown
	switch {
	case m.acked > 0:
		ack = base.Wall(m.acked)
	case m.held: // every commit so far precedes the ack
		ack = time.Now()
	}
	t := k.cfg.Commits.Times(s.Seq, from, ack)
	if t.First.IsZero() { // no commit names the message
		return 0, false
	}
	if m.ackedAsFinished() && t.First.Sub(ack) > k.cfg.Commits.ClockError(t.First) {
		k.earlyAcks++
	}
	lastNewTable := t.Grown
	newTableCounts := s.fromCommit || ack.IsZero() // no row or no ack marks the end of the work
	if newTableCounts && lastNewTable.After(t.BeforeAck) {
		return base.Offset(lastNewTable), true
	}
	return base.Offset(t.BeforeAck), true
}

// report says where most latencies end, and warns of acks that came before their commits.
func (k *timekeeper) report(res *result.Result, f *validate.Findings) {
	var dated int64 // messages whose end time is known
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
	ackedByService := m.acked > 0 && !m.autoAcked
	return ackedByService && m.attempt == 1 && !m.mayComeBack()
}
