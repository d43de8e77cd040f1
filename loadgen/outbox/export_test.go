package outbox

import (
	"context"
	"time"
)

// NewRelay returns a relay that nobody replaces when it dies, and what stops it. It loses no claim
// to a database that is merely slow.
func NewRelay(cfg RelayConfig) (*Relay, func()) {
	stopped, stop := context.WithCancel(context.Background())
	r := newRelay(stopped, cfg)
	r.markTimeout = time.Minute
	return r, stop
}

// MarkWithin bounds the writing of outcomes after a hard stop.
func (r *Relay) MarkWithin(d time.Duration) { r.markTimeout = d }
