package standin

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/validate/effects"
)

// maxStreaks bounds the memory of a long outage. A full table is cleared; a hot loop goes on, and is still detected.
const maxStreaks = 1 << 16

// outage counts the calls that are refused while the dependency is down.
type outage struct {
	active atomic.Bool

	mu       sync.Mutex // guards all below
	streaks  map[endpointCall]effects.Streak
	refusals Refusals
}

// endpointCall identifies the calls of one message to one URL. It omits the body, which may have the
// time of the attempt.
type endpointCall struct {
	seq    int64
	target uint64
}

// Refusals counts the calls that outages have refused.
type Refusals struct {
	Calls   int64
	Unnamed int64 // those that name no message, so that a retry looks like the call of another message
	Looping int64 // distinct calls that were retried in a hot loop
}

// SetDown starts or ends an outage, in which every call gets 503 immediately.
func (d *Dependency) SetDown(down bool) {
	o := &d.outage
	o.mu.Lock()
	defer o.mu.Unlock()
	o.streaks = map[endpointCall]effects.Streak{}
	o.active.Store(down)
}

// Refusals returns the counts of all outages so far.
func (d *Dependency) Refusals() Refusals {
	d.outage.mu.Lock()
	defer d.outage.mu.Unlock()
	return d.outage.refusals
}

// countRefusal records a call that an outage refuses.
func (d *Dependency) countRefusal(r *http.Request, body []byte, now time.Time) {
	var seqs []int64
	if find := d.find.Load(); find != nil {
		seqs, _ = (*find)(searchedText(r, body))
	}
	o := &d.outage
	perMessage := d.mostEffects()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refusals.Calls++
	if len(seqs) == 0 {
		o.refusals.Unnamed++
		return
	}
	if len(o.streaks) == maxStreaks {
		clear(o.streaks)
	}
	call := endpointCall{seqs[0], d.hash(targetOf(r))}
	streak := o.streaks[call]
	if streak.Add(now, perMessage) {
		o.refusals.Looping++
	}
	o.streaks[call] = streak
}
