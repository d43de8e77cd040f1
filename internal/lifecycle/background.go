package lifecycle

import (
	"context"
	"time"
)

// Every calls f at each interval until ctx is done. Ticks are dropped while f is running.
func Every(ctx context.Context, interval time.Duration, f func()) {
	ticker := time.Tick(interval)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker:
			f()
		}
	}
}

// Background runs one goroutine for a part. The zero value is idle.
type Background struct {
	stop context.CancelFunc
	done chan struct{} // closed when the goroutine has returned
}

// Start runs work in a goroutine. Its context is cancelled when ctx is done or Stop is called.
func (b *Background) Start(ctx context.Context, work func(ctx context.Context)) {
	ctx, b.stop = context.WithCancel(ctx)
	b.done = make(chan struct{})
	go func() {
		defer close(b.done)
		work(ctx)
	}()
}

// Stop cancels the goroutine and waits for it. It does nothing before Start.
func (b *Background) Stop() {
	if b.stop != nil {
		b.stop()
	}
	b.Wait()
}

// Wait waits for the goroutine without cancelling it.
func (b *Background) Wait() {
	if b.done != nil {
		<-b.done
	}
}
