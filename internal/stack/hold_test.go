//go:build linux

package stack

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// patient is a fake stack that records disruptions. Their effect is tested with real servers.
type patient struct {
	managed
	fails error         // returned by a release
	slow  chan struct{} // disruptions block until it is closed; nil for no delay

	mu    sync.Mutex // guards calls
	calls []string
}

func (p *patient) note(what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls = append(p.calls, what)
}

func (p *patient) noted() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.calls)
}

func (p *patient) Hold(_ context.Context, service string, d Disruption) (Release, error) {
	if d == "ill" {
		return nil, ErrUnknownDisruption
	}
	p.note(service + " " + string(d))
	if p.slow != nil {
		<-p.slow
	}
	return func(context.Context) error {
		p.note("released")
		return p.fails
	}, nil
}

// supervised serves a patient's socket until the test ends.
func supervised(t *testing.T, p *patient) *Remote {
	t.Helper()
	socket := filepath.Join(shortTempDir(t), "s.sock")
	listener := must.Get(new(net.ListenConfig).Listen(t.Context(), "unix", socket))(t)
	s := newSupervisor(p, SuperviseOptions{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.server.Serve(listener) })
	t.Cleanup(func() {
		s.finish(nil)
		serving.Wait()
	})
	return newRemote(socket)
}

func TestHold_release(t *testing.T) {
	t.Parallel()
	p := &patient{}
	release, err := supervised(t, p).Hold(t.Context(), RabbitMQ, Frozen)
	if err != nil || !slices.Equal(p.noted(), []string{"rabbitmq frozen"}) {
		t.Fatalf("%v, calls %v", err, p.noted())
	}
	if err := release(t.Context()); err != nil || !slices.Equal(p.noted(), []string{"rabbitmq frozen", "released"}) {
		t.Errorf("%v, calls %v", err, p.noted())
	}
}

func TestHold_releaseError(t *testing.T) {
	t.Parallel()
	release := must.Get(supervised(t, &patient{fails: ErrNotReady}).Hold(t.Context(), PostgreSQL, Stopped))(t)
	if err := release(t.Context()); !errors.Is(err, ErrNotReady) {
		t.Errorf("the release returned %v", err)
	}
}

// TestHold_cancelDuringStart cancels several times, because the client can observe the end of the
// connection in two ways, in random order.
func TestHold_cancelDuringStart(t *testing.T) {
	t.Parallel()
	p := &patient{slow: make(chan struct{})}
	r := supervised(t, p)
	defer close(p.slow)
	for i := range 20 {
		ctx, cancel := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() {
			_, err := r.Hold(ctx, PostgreSQL, Stopped)
			stopped <- err
		}()
		for len(p.noted()) <= i {
			time.Sleep(time.Millisecond)
		}
		cancel()
		select {
		case err := <-stopped:
			if !errors.Is(err, context.Canceled) {
				t.Fatalf("Hold returned %v", err)
			}
		case <-time.After(time.Minute):
			t.Fatalf("call %d does not end", i)
		}
	}
}

func TestHold_unsupportedDisruption(t *testing.T) {
	t.Parallel()
	if _, err := supervised(t, &patient{}).Hold(t.Context(), RabbitMQ, "ill"); !errors.Is(err, ErrUnknownDisruption) {
		t.Errorf("Hold returned %v", err)
	}
}

// TestHold_releasedWhenClientDies closes the connection as the kernel does for a killed process.
func TestHold_releasedWhenClientDies(t *testing.T) {
	t.Parallel()
	p := &patient{}
	r := supervised(t, p)
	conn := must.Get(new(net.Dialer).DialContext(t.Context(), "unix", r.socket))(t)
	request := "POST /services/rabbitmq/hold?trouble=frozen HTTP/1.1\r\nHost: stack\r\nTransfer-Encoding: chunked\r\n\r\n"
	must.Get(io.WriteString(conn, request))(t)
	eventually(t, func() bool { return len(p.noted()) == 1 })
	must.Do(t, conn.Close())
	eventually(t, func() bool { return slices.Equal(p.noted(), []string{"rabbitmq frozen", "released"}) })
}
