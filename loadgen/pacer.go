package loadgen

import (
	"context"
	"time"

	"spillway/internal/event"
	"spillway/internal/sys/rawio"
)

// fine is how long before an instant the sleeping becomes exact. Until then a stop ends it at once, after that when it is over.
const fine = 3 * time.Millisecond

// pacer sleeps until due instants on the run's time base. Instants that are past cost one look at the clock. It belongs
// to one goroutine.
type pacer struct {
	base    *event.Clock
	stopped <-chan struct{}
	timer   *time.Timer
	alarm   rawio.Alarm // nil where there is none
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

// until waits for an instant. It reports false when the offering ends first.
func (p *pacer) until(ctx context.Context, due time.Duration) bool {
	switch wait := due - p.base.Now(); {
	case wait <= 0:
		return p.goOn(ctx)
	case p.alarm == nil:
		return p.doze(ctx, wait)
	case wait > fine && !p.doze(ctx, wait-fine/2):
		return false
	}
	if left := due - p.base.Now(); left > 0 && !p.alarm.Sleep(left) {
		return p.doze(ctx, left)
	}
	return p.goOn(ctx)
}

func (p *pacer) goOn(ctx context.Context) bool {
	select { // of one channel, which takes no lock
	case <-p.stopped:
		return false
	default:
		return ctx.Err() == nil
	}
}

// doze sleeps on the runtime's timer, which is late by up to a millisecond in a process that is otherwise idle (Go 1.26,
// epoll).
func (p *pacer) doze(ctx context.Context, d time.Duration) bool {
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
