package completion

import (
	"time"

	"spillway/internal/validate"
)

// This file collects the evidence on whether a service stores messages, and finishes them later.

// Committed records a commit that names a message.
func (w *Watcher) Committed(seq int64, at time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.unresolved[seq]; m != nil && m.firstCommit == 0 {
		m.firstCommit = at
	}
}

// addToStored counts a handled message that took effect at the given time.
func (w *Watcher) addToStored(s *observation, m *message, at time.Duration) {
	if m.firstCommit == 0 || m.attempt > 1 { // a retry explains any delay
		return
	}
	f := validate.Finish{FirstCommit: m.firstCommit, AcksSeen: w.seesDeliveries(), Ack: m.acked, At: at}
	// A poll that did not return the message proves that it was still unfinished. Events and commits give no such
	// proof: an event may have been in transit, and each poll of the commits returns a message again.
	if _, byEvent := w.cfg.Done.(*Events); !byEvent && !s.fromCommit {
		f.StillOpen = s.notBefore
	}
	w.stored.Add(f)
}

// Stored returns the evidence about a service that ran until a time. Call it after Finish.
func (w *Watcher) Stored(stoppedAt time.Duration) *validate.Stored {
	w.mu.Lock()
	defer w.mu.Unlock()
	stored := w.stored
	stored.Unfinished = map[int64]time.Duration{}
	for seq, m := range w.unresolved {
		if m.firstCommit > 0 {
			stored.Unfinished[seq] = stoppedAt - m.firstCommit
		}
	}
	return &stored
}
