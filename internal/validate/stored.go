package validate

import (
	"time"

	"spillway/internal/validate/account"
)

// Stored is the evidence on whether a service stores messages for a job that finishes them later.
//
// A message may have a commit although service.done does not report it. Either the service has stored it for a job, or
// it has committed the claim and then lost the effect. The finished messages show which: only a service with a job
// finishes messages after their ack, or well after their first commit.
type Stored struct {
	// Unfinished has the messages that service.done has not reported, with the time from their first commit to the end of the drain.
	Unfinished map[int64]time.Duration

	finished int64
	afterAck int64 // subset of finished: a poll that began after the ack did not find them
	delayed  int64 // subset of finished: they took minJobDelay or longer, once they were stored
}

// Finish has the times of a message that was finished at its first delivery, as offsets on the run's clock.
type Finish struct {
	FirstCommit time.Duration
	AcksSeen    bool          // the run observes the service's acks
	Ack         time.Duration // 0 if it was not seen
	StillOpen   time.Duration // the start of the last poll that proves it unfinished, or 0
	At          time.Duration // when it took effect
}

const (
	// minJobDelay is the time between storing and finishing a message from which a job is assumed. The
	// next commit of the same handler, or its event, usually follows within a few milliseconds.
	minJobDelay = 100 * time.Millisecond
	// A fault or a busy machine delays some messages of any service, so a job is assumed only if at
	// least one message in delayedOneIn is delayed.
	delayedOneIn = 10
)

// Add counts a finished message.
func (s *Stored) Add(f Finish) {
	s.finished++
	if f.AcksSeen && f.Ack < f.FirstCommit { // the handler still had it, or had acked it without storing it
		return
	}
	if f.AcksSeen && f.StillOpen > f.Ack {
		s.afterAck++
	}
	if max(f.At, f.StillOpen)-max(f.FirstCommit, f.Ack) >= minJobDelay {
		s.delayed++
	}
}

// HasJob reports whether the service was seen to finish messages that it had stored.
func (s *Stored) HasJob() bool {
	oftenDelayed := s.delayed > 0 && s.delayed*delayedOneIn >= s.finished
	return s.afterAck > 0 || oftenDelayed
}

// Doubt records that the unfinished messages need not be lost, if they may be waiting for a job. If a job was seen, it
// does not excuse the messages that have waited for limit or longer, and returns them. A limit of 0 means no limit.
func (s *Stored) Doubt(truth *account.Truth, limit time.Duration) (overdue map[int64]bool) {
	if !s.HasJob() && s.finished > 0 { // if nothing was finished, there may be a job that has not run yet
		return nil
	}
	overdue = map[int64]bool{}
	for seq, waited := range s.Unfinished {
		if limit > 0 && waited >= limit && s.HasJob() {
			overdue[seq] = true
		} else {
			truth.Undecided(seq, "the service has stored the missing messages, and a job may yet apply them; raise drain.timeout, and if they stay missing, check that job")
		}
	}
	return overdue
}
