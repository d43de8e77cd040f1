//go:build servers

package workers_test

import (
	"testing"
	"time"

	"spillway/workers/inbox"
	"spillway/workers/service"
)

func TestFailing_failureTakesItsOwnTime(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) {
		o.ServiceTime = fixed(t, time.Hour)
		o.HandlerTimeout = 2 * time.Hour
		o.Budget.Attempts = 1
	})
	b.wantFiveParked(service.Shares{Transient: 1, Time: 20 * time.Millisecond}, 20*time.Millisecond)
}

func TestFailing_hangEndsAtTheTimeout(t *testing.T) {
	t.Parallel()
	b := start(t, func(o *options) {
		o.Inbox = inbox.None{} // such a handler usually needs no timer
		o.HandlerTimeout = 30 * time.Millisecond
		o.Budget.Attempts = 1
	})
	b.wantFiveParked(service.Shares{Delay: time.Hour}, 30*time.Millisecond)
}

func (b *bench) wantFiveParked(during service.Shares, after time.Duration) {
	b.Helper()
	b.fail(during)
	b.publish(b.messages(5)...)
	b.eventually("all are parked", parked, 5)
	b.stop()
	for _, h := range b.log.handled {
		if took := h.Finished - h.Started; took < after {
			b.Errorf("message %d failed after %v, want at least %v", h.Seq, took, after)
		}
	}
	if n := b.failing.Hits().OfAll; n != 5 {
		b.Errorf("%d calls were hit, want 5", n)
	}
}
