//go:build servers

package outbox

import (
	"context"
	"time"
)

// NewRelay returns a relay that is not restarted when it dies, and a function that stops it. It
// does not lose a claim just because the database is slow.
func NewRelay(cfg RelayConfig) (*Relay, func()) {
	stopped, stop := context.WithCancel(context.Background())
	r := newRelay(stopped, cfg)
	r.markTimeout = time.Minute
	return r, stop
}

// MarkWithin sets the timeout for writing outcomes after a hard stop.
func (r *Relay) MarkWithin(d time.Duration) { r.markTimeout = d }

// Sent returns the number of notifications sent.
func (n *Notifier) Sent() int64 { return n.sent.Load() }
