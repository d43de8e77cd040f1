package instances

import (
	"context"
	"time"
)

// Series keeps instances connected between the runs of one command. After a run they stay connected
// to its lead, idle, so that they notice if the command is killed. The next run's lead listens on
// the same address, and has them rejoin.
//
// The zero value is ready to use. Its runs must not overlap. Call Close after the last one.
type Series struct {
	addr string    // the first lead's address, in case its port was chosen automatically
	idle []*member // members of the latest run
}

// recall asks the idle instances to join the new lead, and reports whether there were any.
func (s *Series) recall() bool {
	if s == nil {
		return false
	}
	idle := s.idle
	s.idle = nil
	for _, m := range idle {
		m.send(instruction{Again: true})
	}
	return len(idle) > 0
}

// Close tells the instances that no more runs follow, and waits until they have left.
func (s *Series) Close() {
	dismiss(s.idle, instruction{End: true})
	s.idle = nil
}

// dismiss sends an instruction that ends a run, and waits until every member has left or, after
// EndAndStay, is idle. It drops those that take longer than closeTimeout.
func dismiss(members []*member, instr instruction) {
	for _, m := range members {
		m.send(instr)
	}

	timer := time.NewTimer(closeTimeout)
	defer timer.Stop()

	for _, m := range members {
		var idle chan struct{}
		if instr.EndAndStay {
			idle = m.idle
		}

		select {
		case <-idle:
		case <-m.closed:
		case <-timer.C:
			timer.Reset(0) // do not wait for the remaining members either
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
