package instances

import (
	"context"
	"time"
)

// Series keeps the instances between the runs of one command. At the end of a run they stay connected to its lead,
// idle, so they notice if the command is killed. The lead of the next run listens at the same address, and then has
// them join again.
//
// The zero value is ready to use. Its runs must not overlap. Call Close after the last one.
type Series struct {
	addr string    // at which the first lead listened, in case it had to choose a port
	idle []*member // of the latest run
}

// recall has the idle instances join the lead that now listens, and reports whether there are any.
func (s *Series) recall() bool {
	if s == nil {
		return false
	}
	idle := s.idle
	s.idle = nil
	for _, m := range idle {
		m.tell(order{Again: true})
	}
	return len(idle) > 0
}

// Close tells the instances that no more runs follow, and waits until they have left.
func (s *Series) Close() {
	dismiss(s.idle, order{End: true})
	s.idle = nil
}

// dismiss gives an order that ends a run, and waits until every member has left or, after Pause, is idle. It drops
// those that take longer than closeTimeout.
func dismiss(all []*member, o order) {
	for _, m := range all {
		m.tell(o)
	}
	timer := time.NewTimer(closeTimeout)
	defer timer.Stop()
	for _, m := range all {
		var idle chan struct{}
		if o.Pause {
			idle = m.idle
		}
		select {
		case <-idle:
		case <-m.over:
		case <-timer.C:
			timer.Reset(0) // for the others
			m.link.abort()
		}
	}
}

// withGrace returns a context that ends closeTimeout after its parent, with the same cause.
func withGrace(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		select {
		case <-time.After(closeTimeout):
			cancel(context.Cause(parent))
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
