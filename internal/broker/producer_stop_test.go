package broker_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

func TestProducer_cancelUnblocksPublish(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		e.set(func(e *fakePublisher) { e.keep = true })
		p.publish(t, 1)
		e.set(func(e *fakePublisher) { e.block = true })
		blocked := p.publishing(t, 2)
		synctest.Wait()
		p.kill()
		if err := <-p.ended; err != nil {
			t.Errorf("Run ended with %v", err)
		}
		if !e.aborted.Load() {
			t.Error("the socket was not closed by force")
		}
		p.want(t, broker.Unknown, 1) // by the time Run has returned
		if err := <-blocked; err != nil {
			t.Errorf("the blocked publish returned %v", err)
		}
		p.want(t, broker.Unknown, 2)
		if err := <-p.publishing(t, 3); !errors.Is(err, broker.ErrProducerStopped) {
			t.Errorf("a publish after the stop: %v", err)
		}
	})
}

func TestProducer_cancelStopsReconnecting(t *testing.T) {
	t.Parallel()
	supervise(t, away, func(t *testing.T, p *supervised) {
		waiting := p.publishing(t, 1)
		time.Sleep(time.Second)
		p.kill()
		if err := <-p.ended; !errors.Is(err, errRefused) {
			t.Errorf("Run ended with %v, want why it never connected", err)
		}
		if err := <-waiting; !errors.Is(err, broker.ErrProducerStopped) {
			t.Errorf("the publish that waited returned %v", err)
		}
	})
}

func TestProducer_closesGracefully(t *testing.T) {
	t.Parallel()
	supervise(t, nil, func(t *testing.T, p *supervised) {
		e := <-p.script.opened
		must.Do(t, p.Close(t.Context()))
		if err := <-p.ended; err != nil {
			t.Errorf("Run ended with %v", err)
		}
		if !e.closed.Load() || e.aborted.Load() {
			t.Errorf("closed %v, aborted %v; want an orderly close", e.closed.Load(), e.aborted.Load())
		}
		if n := len(p.script.tried()); n != 1 {
			t.Errorf("%d connections, want no new one after Close", n)
		}
		if err := <-p.publishing(t, 3); !errors.Is(err, broker.ErrProducerStopped) {
			t.Errorf("a publish after Close: %v", err)
		}
	})
}

// TestProducer_closeWhileDisconnected stops a run whose broker is unreachable: neither Run nor a
// publish may wait for it to return.
func TestProducer_closeWhileDisconnected(t *testing.T) {
	t.Parallel()
	for name, how := range map[string]func(*script){
		"the connection is refused": away,
		"the connection hangs":      func(s *script) { s.hang = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			supervise(t, how, func(t *testing.T, p *supervised) {
				waiting := p.publishing(t, 1)
				time.Sleep(time.Second)
				closedAt := time.Now()
				must.Do(t, p.Close(t.Context()))
				if err := <-p.ended; err != nil {
					t.Errorf("Run ended with %v", err)
				}
				if err := <-waiting; !errors.Is(err, broker.ErrProducerStopped) {
					t.Errorf("the publish that waited returned %v", err)
				}
				if took := time.Since(closedAt); took != 0 {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

func TestProducer_closeBeforeRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &script{opened: make(chan *fakePublisher, 1)}
		p := broker.NewProducer(broker.ProducerConfig{Driver: s, Backoff: backoff})
		must.Do(t, p.Close(t.Context()))
		if err := p.Run(t.Context()); err != nil {
			t.Errorf("Run returned %v", err)
		}
		select {
		case e := <-s.opened:
			if _, open := <-e.Done(); open {
				t.Error("an epoch was left open")
			}
		default:
		}
	})
}
