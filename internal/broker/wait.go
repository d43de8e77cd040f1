package broker

import (
	"context"
	"time"
)

// Wait sleeps for d or until ctx is cancelled, and reports whether ctx is still active.
func Wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// PollPause returns the pause between two polls of a wait that has lasted for elapsed: a tenth of that, within
// bounds. The end of a short wait is thus noticed promptly, and a long wait costs little CPU time.
func PollPause(elapsed, shortest, longest time.Duration) time.Duration {
	return min(max(shortest, elapsed/10), longest)
}

// Until polls a condition, first at once and then after each pause. It reports whether that held before ctx was done.
func Until(ctx context.Context, pause time.Duration, condition func() bool) bool {
	for !condition() {
		if !Wait(ctx, pause) {
			return false
		}
	}
	return true
}

// Within is Until with a timeout, which does not interrupt the condition.
func Within(ctx context.Context, timeout, pause time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return Until(ctx, pause, condition)
}

// Retry calls attempt until that succeeds or ctx is done, and returns its last error.
func Retry(ctx context.Context, pause time.Duration, attempt func(context.Context) error) error {
	for {
		if err := attempt(ctx); err == nil || !Wait(ctx, pause) {
			return err
		}
	}
}
