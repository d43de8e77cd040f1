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

// disrupt injects a server fault that lasts until release is called or the test ends. An injection
// that times out on a busy machine is rolled back and retried.
func (r *run) disrupt(t testing.TB, d stack.Disruption) (release func()) {
	t.Helper()
	var end stack.Release
	r.waitFor(t, "the server is "+string(d), func() bool {
		var err error
		if end, err = r.server.Hold(r.ctx, r.subject.Service, d); err != nil {
			t.Log(err)
		}
		return err == nil
	})
	release = sync.OnceFunc(func() {
		if err := end(context.WithoutCancel(r.ctx)); err != nil {
			t.Errorf("release the fault: %v", err)
		}
	})
	t.Cleanup(release)
	return release
}

// testWindowFull fills the window, the limit on unconfirmed publishes, while a frozen server sends
// no confirms.
func testWindowFull(t testing.TB, r *run) {
	const window = 2
	var got Settlements
	p := r.openPublisher(t, window, &got)
	release := r.disrupt(t, stack.Frozen)
	r.send(t, p, window)
	ended := make(chan error, 1)
	go func() { ended <- p.Publish(r.ctx, window, r.order()) }()
	broker.Wait(r.ctx, 100*time.Millisecond)
	select {
	case err := <-ended:
		t.Fatalf("Publish returned although the window of %d was full (%v)", window, err)
	default:
	}
	p.Abort()
	timeoutCtx, cancel := context.WithTimeout(r.ctx, time.Minute) // shorter than the heartbeat timeout, which would unblock Publish too
	defer cancel()
	select {
	case err := <-ended:
		if !errors.Is(err, broker.ErrClosed) {
			t.Errorf("Publish returned %v after Abort, want ErrClosed", err)
		}
	case <-timeoutCtx.Done():
		t.Fatal("Abort did not unblock Publish")
	}
	<-p.Done()
	got.Check(t, window)
	release()
}

// send publishes n messages without waiting for confirms. Their tokens count from 0.
func (r *run) send(t testing.TB, p broker.Publisher, n int) {
	t.Helper()
	for token := range n {
		must.Do(t, p.Publish(r.ctx, uint64(token), r.order()))
	}
}

// shortestHeartbeat is the smallest heartbeat that every driver accepts.
const shortestHeartbeat = 2 * time.Second

// withShortHeartbeat returns a run whose connections time out within seconds. On a busy machine
// they may do so spuriously.
func (r *run) withShortHeartbeat() *run {
	clone := *r
	clone.heartbeat = shortestHeartbeat
	return &clone
}

func testFrozenServer(t testing.TB, r *run) {
	r.waitFor(t, "a publish to a frozen server to be sent", func() bool { return r.withShortHeartbeat().sendToFrozen(t) > 0 })
	r.publishConfirmed(t, r.order())
}

// sendToFrozen freezes the server, publishes up to three messages, and checks that their outcomes
// are unknown once the connection times out. It returns how many were sent before the connection
// ended.
func (r *run) sendToFrozen(t testing.TB) (sent int) {
	var got Settlements
	p, err := r.Driver(r.heartbeat).OpenPublisher(r.ctx, "test", defaultWindow, got.Settled, nil)
	if err != nil {
		t.Log(err)
		return 0
	}
	t.Cleanup(p.Abort)
	defer r.disrupt(t, stack.Frozen)()
	for sent < 3 && p.Publish(r.ctx, uint64(sent), r.order()) == nil {
		sent++
	}
	select {
	case <-p.Done():
	case <-r.ctx.Done():
		t.Fatal("the connection to a frozen server did not time out")
	}
	got.Check(t, sent)
	if unknown := got.Of(broker.Unknown); len(unknown) != sent || !errors.Is(p.Err(), broker.ErrClosed) {
		t.Errorf("of %d publishes %d are unknown, and the connection ended with %v", sent, len(unknown), p.Err())
	}
	return sent
}

func testKilledServer(t testing.TB, r *run) {
	if flush := r.subject.Flush; flush != nil {
		must.Do(t, flush(r.ctx, r.server))
	}
	delayed := map[int64]bool{} // keys: sequence numbers that must still arrive; true for a retry copy, which must not be early
	var copies []*broker.Message
	if len(r.plan.TierQueues()) > 0 {
		copies = r.retryCopies(r.shortTier(), r.orders(50)...)
	}
	since := time.Now()
	r.publishConfirmed(t, copies...)
	for _, m := range copies {
		delayed[m.Headers.Seq] = true
	}
	for _, confirmed := range r.killUnderLoad(t) {
		delayed[int64(confirmed.Token)] = false
	}
	var c *consumer
	r.waitFor(t, "the work queue to be available again", func() (back bool) {
		var err error
		c, err = r.openConsumer(r.plan.Work, defaultWindow)
		return err == nil
	})
	defer closeConsumer(c)
	for len(delayed) > 0 {
		d := c.next()
		if d == nil {
			t.Fatalf("%d confirmed messages were not delivered: %v", len(delayed), c.Err())
		}
		if took := timeToArrive(d, since); delayed[d.Headers.Seq] && took < r.shortTier().Delay-maxEarliness {
			t.Errorf("message %d arrived after %v, want at least %v", d.Headers.Seq, took, r.shortTier().Delay)
		}
		delete(delayed, d.Headers.Seq)
		c.ack(t, d, false)
	}
}

// killUnderLoad kills the server while publishing and restarts it. It returns the confirmed
// settlements, whose tokens are the sequence numbers.
func (r *run) killUnderLoad(t testing.TB) (confirmed []broker.Settlement) {
	const enough = 200
	var got Settlements
	p, sent := r.openPublisher(t, defaultWindow, &got), make(chan int, 1)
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
	restart := r.disrupt(t, stack.Killed)
	published := <-sent
	<-p.Done()
	got.Check(t, published)
	restart()
	return got.Of(broker.Confirmed)
}
