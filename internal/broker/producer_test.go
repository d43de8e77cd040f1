package broker_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
)

func TestProducer_epochSettlesPublish(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		p.publish(t, 1)
		p.want(t, broker.Confirmed, 1)
		if e := <-p.script.opened; e.window != 7 {
			t.Errorf("the window is %d, want 7", e.window)
		}
		if err := p.Close(t.Context()); err != nil {
			t.Error(err)
		}
		if err := <-p.ended; err != nil {
			t.Errorf("Run ended with %v", err)
		}
		if n := p.reconnected.Load(); n != 0 {
			t.Errorf("%d reconnects were counted without one", n)
		}
	})
}

func TestProducer_reportsReconnects(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		first := <-p.script.opened
		first.set(func(e *fakePublisher) { e.keep = true })
		for token := range uint64(3) {
			p.publish(t, token)
		}
		first.end()
		second := <-p.script.opened
		p.publish(t, 3)
		p.want(t, broker.Unknown, 0, 1, 2)
		p.want(t, broker.Confirmed, 3)
		if !slices.Equal(second.wrote, []uint64{3}) {
			t.Errorf("the second epoch wrote %v", second.wrote)
		}
		if n := p.reconnected.Load(); n != 1 {
			t.Errorf("%d reconnects, want 1", n)
		}
	})
}

func TestProducer_retriesWithBackoff(t *testing.T) {
	t.Parallel()
	supervise(t, away, func(t *testing.T, p *supervised) {
		time.Sleep(10 * time.Second)
		p.script.setAway(false)
		<-p.script.opened
		tries := p.script.tried()
		for i := 1; i < len(tries)-1; i++ {
			full := min(backoff.Max, backoff.Min<<(i-1))
			if wait := tries[i].Sub(tries[i-1]); wait < full/2 || wait > full {
				t.Errorf("wait %d is %v, want %v to %v", i, wait, full/2, full)
			}
		}
		if len(tries) < 12 || len(tries) > 27 {
			t.Errorf("%d tries in 10 s", len(tries))
		}
		if n := p.reconnected.Load(); n != 0 {
			t.Errorf("%d reconnects were counted before the first connection", n)
		}
		synctest.Wait()
		if n := len(p.linked) - 1; n != len(tries)-1 || !errors.Is(p.linked[n-1], errRefused) || p.linked[n] != nil {
			t.Errorf("told %v of %d tries, want the refusals and then the connection", p.linked, len(tries))
		}
	})
}

func TestProducer_resetsBackoffAfterConnection(t *testing.T) {
	t.Parallel()
	supervise(t, away, func(t *testing.T, p *supervised) {
		time.Sleep(5 * time.Second)
		p.script.setAway(false)
		e := <-p.script.opened
		p.script.setAway(true)
		before := len(p.script.tried())
		e.end()
		time.Sleep(backoff.Min)
		synctest.Wait()
		if n := len(p.script.tried()) - before; n < 2 {
			t.Errorf("%d tries within the least wait after the loss, want the second of them", n)
		}
	})
}

func TestProducer_failedPublishIsUnknownOnce(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		e.set(func(e *fakePublisher) { e.refuse = true })
		p.publish(t, 5) // an error would make the caller settle it, too
		p.want(t, broker.Unknown, 5)
	})
}

func TestProducer_publishWaitsForConnection(t *testing.T) {
	t.Parallel()
	supervise(t, away, func(t *testing.T, p *supervised) {
		published := p.publishing(t, 1)
		time.Sleep(3 * time.Second)
		if len(published) != 0 {
			t.Fatal("Publish returned without a connection")
		}
		p.script.setAway(false)
		if err := <-published; err != nil {
			t.Errorf("Publish returned %v", err)
		}
	})
}

func TestProducer_skipsEndedEpoch(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		p.script.setAway(true)
		e.end()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := p.Publish(ctx, 1, &broker.Message{}); !errors.Is(err, context.DeadlineExceeded) || len(p.outcomes(1)) != 0 {
			t.Errorf("Publish returned %v and settled %v; want a wait for the next epoch", err, p.outcomes(1))
		}
	})
}

func TestProducer_cancelledWriteEndsConnection(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		e.set(func(e *fakePublisher) { e.block = true })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if err := p.Publish(ctx, 1, &broker.Message{}); err != nil {
			t.Errorf("Publish returned %v", err)
		}
		if took := time.Since(began); took > 1100*time.Millisecond {
			t.Errorf("the write was given up after %v, want 1s", took)
		}
		p.want(t, broker.Unknown, 1)
		<-p.script.opened
		p.publish(t, 2)
		p.want(t, broker.Confirmed, 2)
	})
}

func TestProducer_cancelledContextKeepsConnection(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for token := range uint64(100) {
			if err := p.Publish(ctx, token, &broker.Message{}); !errors.Is(err, context.Canceled) {
				t.Fatalf("Publish returned %v", err)
			}
		}
		synctest.Wait()
		if len(e.wrote) != 0 || e.aborted.Load() {
			t.Errorf("wrote %v, aborted %v", e.wrote, e.aborted.Load())
		}
	})
}

func TestProducer_cancelledWaitSettlesNothing(t *testing.T) {
	t.Parallel()
	supervise(t, away, func(t *testing.T, p *supervised) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		// Two publishes: one waits for the publisher, and the other queues behind it.
		results := make(chan error, 2)
		for token := range uint64(2) {
			go func() { results <- p.Publish(ctx, token, &broker.Message{}) }()
		}
		for range 2 {
			if err := <-results; !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Publish returned %v", err)
			}
		}
		if got := append(p.outcomes(0), p.outcomes(1)...); len(got) != 0 {
			t.Errorf("nothing was written, and it was settled as %v", got)
		}
	})
}

func TestProducer_serializesWriters(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		var all []<-chan error
		for token := range uint64(20) {
			all = append(all, p.publishing(t, token))
		}
		for _, returned := range all {
			if err := <-returned; err != nil {
				t.Error(err)
			}
		}
		if e.most != 1 || len(e.wrote) != 20 {
			t.Errorf("%d writers at once, %d writes", e.most, len(e.wrote))
		}
	})
}

func TestOutcome_namesAreUnique(t *testing.T) {
	t.Parallel()
	want := []string{"confirmed", "returned", "nacked", "unknown"}
	for i, o := range broker.Outcomes {
		if o.String() != want[i] {
			t.Errorf("outcome %d is called %q, want %q", i, o, want[i])
		}
	}
	if got := broker.Outcome(0).String(); got != "none" {
		t.Errorf("the zero outcome is called %q", got)
	}
}
