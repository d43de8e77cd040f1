package brokertest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// hold brings the server into trouble until release, or until the test ends. What a busy machine has not done in time is undone, and tried again.
func (r *run) hold(t testing.TB, d stack.Disruption) (release func()) {
	t.Helper()
	var end stack.Release
	r.until(t, "the server is "+string(d), func() bool {
		var err error
		if end, err = r.server.Hold(r.ctx, r.subject.Service, d); err != nil {
			t.Log(err)
		}
		return err == nil
	})
	release = sync.OnceFunc(func() {
		if err := end(context.WithoutCancel(r.ctx)); err != nil {
			t.Errorf("end of trouble: %v", err)
		}
	})
	t.Cleanup(release)
	return release
}

// hanging fills a window that no answer empties.
func hanging(t testing.TB, r *run) {
	const window = 2
	var got Answers
	p := r.publisher(t, window, &got)
	release := r.hold(t, stack.Frozen)
	r.send(t, p, window)
	ended := make(chan error, 1)
	go func() { ended <- p.Publish(r.ctx, window, r.order()) }()
	broker.Wait(r.ctx, 100*time.Millisecond)
	select {
	case err := <-ended:
		t.Fatalf("with a window of %d one more was sent (%v)", window, err)
	default:
	}
	p.Abort()
	soon, cancel := context.WithTimeout(r.ctx, time.Minute) // the silence of the server would end it later
	defer cancel()
	select {
	case err := <-ended:
		if !errors.Is(err, broker.ErrClosed) {
			t.Errorf("an abort has ended it with %v", err)
		}
	case <-soon.Done():
		t.Fatal("an abort has not ended it")
	}
	<-p.Done()
	got.Check(t, window)
	release()
}

// send publishes messages that nobody answers yet; their tokens count from 0.
func (r *run) send(t testing.TB, p broker.Publisher, n int) {
	t.Helper()
	for token := range n {
		must.Do(t, p.Publish(r.ctx, uint64(token), r.order()))
	}
}

// shortestHeartbeat is what every driver takes.
const shortestHeartbeat = 2 * time.Second

// hasty returns the run for connections that end after seconds of silence, on a busy machine also by chance.
func (r *run) hasty() *run {
	one := *r
	one.heartbeat = shortestHeartbeat
	return &one
}

func frozen(t testing.TB, r *run) {
	r.until(t, "a connection to a frozen server takes messages", func() bool { return r.hasty().sendToFrozen(t) > 0 })
	r.fill(t, r.order())
}

// sendToFrozen returns how many messages were sent before the connection ended, at most three.
func (r *run) sendToFrozen(t testing.TB) (sent int) {
	var got Answers
	p, err := r.Driver(r.heartbeat).OpenPublisher(r.ctx, "test", usual, got.Settled, nil)
	if err != nil {
		t.Log(err)
		return 0
	}
	t.Cleanup(p.Abort)
	defer r.hold(t, stack.Frozen)()
	for sent < 3 && p.Publish(r.ctx, uint64(sent), r.order()) == nil {
		sent++
	}
	select {
	case <-p.Done():
	case <-r.ctx.Done():
		t.Fatal("the connection to a frozen server has not ended")
	}
	got.Check(t, sent)
	if unknown := got.Of(broker.Unknown); len(unknown) != sent || !errors.Is(p.Err(), broker.ErrClosed) {
		t.Errorf("of %d publishes %d are unknown, and the connection ended with %v", sent, len(unknown), p.Err())
	}
	return sent
}

func killed(t testing.TB, r *run) {
	if flush := r.subject.Flush; flush != nil {
		must.Do(t, flush(r.ctx, r.server))
	}
	waits := map[int64]bool{} // of what must come back, whether it has a delay
	var copies []*broker.Message
	if len(r.plan.TierQueues()) > 0 {
		copies = r.retries(r.short(), r.orders(50)...)
	}
	since := time.Now()
	r.fill(t, copies...)
	for _, m := range copies {
		waits[m.Headers.Seq] = true
	}
	for _, confirmed := range r.killUnderLoad(t) {
		waits[int64(confirmed.Token)] = false
	}
	var c *consumer
	r.until(t, "the work queue is back", func() (back bool) {
		var err error
		c, err = r.open(r.plan.Work, usual)
		return err == nil
	})
	defer closed(c)
	for len(waits) > 0 {
		d := c.next()
		if d == nil {
			t.Fatalf("%d messages were confirmed and have not come: %v", len(waits), c.Err())
		}
		if took := waited(d, since); waits[d.Headers.Seq] && took < r.short().Delay {
			t.Errorf("message %d came after %v, want at least %v", d.Headers.Seq, took, r.short().Delay)
		}
		delete(waits, d.Headers.Seq)
		c.ack(t, d, false)
	}
}

// killUnderLoad ends the server amid publishes and brings it back. It returns the answers that confirm a message, whose token is its
// sequence.
func (r *run) killUnderLoad(t testing.TB) (confirmed []broker.Settlement) {
	const enough = 200
	var got Answers
	p, sent := r.publisher(t, usual, &got), make(chan int, 1)
	go func() {
		n := 0
		for m := r.order(); p.Publish(r.ctx, uint64(m.Headers.Seq), m) == nil; m = r.order() {
			n++
		}
		sent <- n
	}()
	for got.Count() < enough && broker.Wait(r.ctx, time.Millisecond) {
		continue
	}
	restart := r.hold(t, stack.Killed)
	published := <-sent
	<-p.Done()
	got.Check(t, published)
	restart()
	return got.Of(broker.Confirmed)
}
