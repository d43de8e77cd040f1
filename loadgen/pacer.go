package loadgen

import (
	"context"
	"time"

	"spillway/internal/event"
	"spillway/internal/sys/rawio"
)

// preciseWindow is the longest wait that uses only the high-resolution alarm. A longer wait starts
// on the runtime's timer, because a stop can interrupt that timer but not the alarm.
const preciseWindow = 3 * time.Millisecond

// pacer sleeps until due times on the run's clock. For a time that has already passed, it only
// reads the clock once. It is not safe for concurrent use.
type pacer struct {
	base    *event.Clock
	stopped <-chan struct{}
	timer   *time.Timer
	alarm   rawio.Alarm // nil if unavailable
}

func newPacer(base *event.Clock, stopped <-chan struct{}, alarm rawio.Alarm) *pacer {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	return &pacer{base: base, stopped: stopped, timer: timer, alarm: alarm}
}

func (p *pacer) close() {
	p.timer.Stop()
	if p.alarm != nil {
		p.alarm.Close()
	}
}

// waitUntil waits until due. It returns false if the generator is stopped first.
func (p *pacer) waitUntil(ctx context.Context, due time.Duration) bool {
	switch wait := due - p.base.Now(); {
	case wait <= 0:
		return p.running(ctx)
	case p.alarm == nil:
		return p.sleep(ctx, wait)
	case wait > preciseWindow && !p.sleep(ctx, wait-preciseWindow/2):
		return false
	}

	if left := due - p.base.Now(); left > 0 && !p.alarm.Sleep(left) {
		return p.sleep(ctx, left)
	}
	return p.running(ctx)
}

func (p *pacer) running(ctx context.Context) bool {
	select { // a non-blocking receive from a single channel takes no lock
	case <-p.stopped:
		return false
	default:
		return ctx.Err() == nil
	}
}

// sleep uses the runtime's timer, which fires up to 1 ms late in an otherwise idle process (Go
// 1.26, epoll).
func (p *pacer) sleep(ctx context.Context, d time.Duration) bool {
	p.timer.Reset(d)
	select {
	case <-p.timer.C:
		return true
	case <-p.stopped:
		return false
	case <-ctx.Done():
		return false
	}
}
