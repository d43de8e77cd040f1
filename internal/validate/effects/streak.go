package effects

import "time"

// A hot loop has LoopCalls refused calls in a row, each less than LoopInterval after the last.
const (
	// LoopCalls exceeds the calls that ordinary retries make without a backoff. urllib3 2's Retry
	// makes 11 attempts by default. A handler that tries 4 times, through an SDK that tries 4 times
	// itself, makes 16.
	LoopCalls = 20
	// LoopInterval leaves time for a call on a busy machine. A backoff exceeds it within a few attempts.
	LoopInterval = 100 * time.Millisecond
)

// Streak follows the refused calls of one message to one URL. The zero value has none.
type Streak struct {
	calls int
	last  time.Time
	isHot bool
}

// Add records a refused call, and reports whether it is the first to prove a hot loop. perMessage is
// the number of calls that a message may make without any retry.
func (s *Streak) Add(at time.Time, perMessage int) bool {
	if at.Sub(s.last) >= LoopInterval {
		s.calls = 0
	}
	s.calls++
	s.last = at
	proves := !s.isHot && s.calls >= LoopCalls*max(1, perMessage)
	s.isHot = s.isHot || proves
	return proves
}
