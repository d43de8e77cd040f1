package workers

import "time"

// Poll makes a worker take the messages that are available, up to Config.Prefetch, and take more only when it has
// finished and settled all of them. That is one round. The zero value disables rounds.
type Poll struct {
	Enabled bool
	// MaxInterval ends the session without acks if a round takes longer, as max.poll.interval.ms does on Kafka. 0 means no limit.
	MaxInterval time.Duration
}

// poll asks for the next round, if the worker has rounds.
func (s *session) poll() {
	if s.pool.cfg.Poll.Enabled && !s.ending {
		s.consumer.Poll()
	}
}

// watchRound is called when deliveries were dispatched. It waits for the last of their results, or for MaxInterval.
func (s *session) watchRound() {
	poll := &s.pool.cfg.Poll
	if !poll.Enabled || s.dispatched == 0 {
		return
	}

	s.results.wakeWhenPending(s.dispatched)
	if poll.MaxInterval > 0 && s.roundIsOverdue == nil {
		s.roundIsOverdue = time.After(poll.MaxInterval)
	}
}

// isInRound reports whether results must wait, since other messages of their round are unfinished.
func (s *session) isInRound() bool {
	return s.pool.cfg.Poll.Enabled && (s.dispatched == 0 || s.results.count() < s.dispatched)
}

// endRound acks a round whose results are settled, and asks for the next.
func (s *session) endRound() {
	if !s.pool.cfg.Poll.Enabled {
		return
	}

	s.roundIsOverdue = nil
	s.ackAllFinished()
	if len(s.undispatched) == 0 {
		s.poll()
	}
}
