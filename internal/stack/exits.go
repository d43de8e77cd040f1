package stack

import (
	"context"
	"sync"
	"syscall"
)

// Exit reports that a server exited unexpectedly.
type Exit struct {
	Service string
	Err     error // how it exited; never nil
}

// String says what happened.
func (e Exit) String() string { return e.Service + " exited unexpectedly: " + e.Err.Error() }

// Deaths returns the exits of the servers that have died.
func Deaths(statuses []Status) (all []Exit) {
	for _, s := range statuses {
		if s.Died != "" {
			all = append(all, Exit{s.Service, &remoteError{Text: s.Died}})
		}
	}
	return all
}

// DeathRemedy is the advice for a server of the registered stack that has died.
func DeathRemedy(service string) string {
	return "read `spillway stack logs " + service + "`, then run `spillway stack down` and start the stack again"
}

// exitBuffer is the capacity of a subscriber's channel. A run aborts after fewer exits than this,
// so further ones are dropped without blocking.
const exitBuffer = 16

// exits broadcasts each Exit to all subscribers. The zero value is ready to use, and it is safe for
// concurrent use.
type exits struct {
	mu          sync.Mutex
	subscribers map[chan Exit]struct{} // guarded by mu
}

// subscribe returns a channel of future exits. It is closed when ctx ends.
func (e *exits) subscribe(ctx context.Context) <-chan Exit {
	events := make(chan Exit, exitBuffer)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.subscribers == nil {
		e.subscribers = map[chan Exit]struct{}{}
	}
	e.subscribers[events] = struct{}{}
	context.AfterFunc(ctx, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.subscribers, events)
		close(events)
	})
	return events
}

func (e *exits) publish(exit Exit) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for events := range e.subscribers {
		select {
		case events <- exit:
		default: // the buffer is full; see exitBuffer
		}
	}
}

// endsServer reports whether a signal asks a server to exit, which makes the exit expected.
func endsServer(signal syscall.Signal) bool {
	switch signal {
	case syscall.SIGKILL, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT:
		return true
	default:
		return false
	}
}
