package fault_test

import (
	"bufio"
	"errors"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"spillway/internal/fault"
	"spillway/internal/testutil/must"
)

// echo starts a line echo server that runs until the test ends, and returns its address.
func echo(t *testing.T) string {
	t.Helper()
	listener := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp4", "127.0.0.1:0"))(t)
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				lines := bufio.NewReader(conn)
				for {
					line, err := lines.ReadBytes('\n')
					if err != nil {
						return
					}
					if _, err := conn.Write(line); err != nil {
						return
					}
				}
			})
		}
	})
	t.Cleanup(func() {
		_ = listener.Close() // ends the loop
		serving.Wait()
	})
	return listener.Addr().String()
}

// caller is a connection through a link.
type caller struct {
	net.Conn
	lines *bufio.Reader
}

func call(t *testing.T, l *fault.Link, address string) *caller {
	t.Helper()
	conn, err := l.Dial(t.Context(), "tcp", address)
	return talk(t, conn, err)
}

// talk wraps the result of a dial in a caller.
func talk(t *testing.T, conn net.Conn, err error) *caller {
	t.Helper()
	must.Do(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // the link may have closed it
	return &caller{conn, bufio.NewReader(conn)}
}

// ask sends a line of n bytes and returns the round-trip time.
func (c *caller) ask(n int) (time.Duration, error) {
	started := time.Now()
	line := append(make([]byte, n-1), '\n')
	if _, err := c.Write(line); err != nil {
		return 0, err
	}
	_, err := c.lines.ReadBytes('\n')
	return time.Since(started), err
}

// quick retries until a round trip is faster than a limit, since a busy machine adds delays of its
// own.
func (c *caller) quick(t *testing.T, n int, bound time.Duration) {
	t.Helper()
	for tries, took := 0, bound; took >= bound; tries++ {
		var err error
		if took, err = c.ask(n); err != nil || tries == 100 {
			t.Fatalf("%v, %v after %d tries; want less than %v", took, err, tries, bound)
		}
	}
}

func newLink(t *testing.T) (l *fault.Link, address string) {
	t.Helper()
	address = echo(t) // ends after the link
	l = fault.NewLink()
	t.Cleanup(l.Close)
	return l, address
}

func hold(t *testing.T, l *fault.Link, w fault.Degradation) (release func()) {
	t.Helper()
	let := must.Get(l.Hold(t.Context(), "test", w))(t)
	return func() {
		must.Do(t, let(t.Context()))
	}
}

func TestLink_delaysWhileHeld(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		worse fault.Degradation
		bytes int
		least time.Duration
	}{
		"by a delay":                {fault.Degradation{Delay: 100 * time.Millisecond}, 10, 100 * time.Millisecond},
		"by a delay with jitter":    {fault.Degradation{Delay: 200 * time.Millisecond, Jitter: 100 * time.Millisecond}, 10, 99 * time.Millisecond},
		"by a bound of its traffic": {fault.Degradation{Bandwidth: 100 << 10}, 20 << 10, 200 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, address := newLink(t)
			before := call(t, l, address)
			before.quick(t, row.bytes, row.least)
			release := hold(t, l, row.worse)
			for what, c := range map[string]*caller{"a connection from before": before, "a new connection": call(t, l, address)} {
				if took, err := c.ask(row.bytes); err != nil || took < row.least {
					t.Errorf("%s: %v, %v; want at least %v", what, took, err, row.least)
				}
			}
			release()
			before.quick(t, row.bytes, row.least)
		})
	}
}

func TestLink_resetsWhileHeld(t *testing.T) {
	t.Parallel()
	l, address := newLink(t)
	before := call(t, l, address)
	must.Get(before.ask(10))(t)
	release := hold(t, l, fault.Degradation{Reset: true})
	for what, c := range map[string]*caller{"a connection from before": before, "a new connection": call(t, l, address)} {
		if _, err := c.ask(10); err == nil {
			t.Errorf("%s was answered", what)
		}
	}
	release()
	if _, err := call(t, l, address).ask(10); err != nil {
		t.Errorf("after the release: %v", err)
	}
}

func TestLink_refusesNewConnections(t *testing.T) {
	t.Parallel()
	l, address := newLink(t)
	release := hold(t, l, fault.Degradation{Refuse: true})
	if _, err := l.Dial(t.Context(), "tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("error %v, want a refused connection", err)
	}
	release()
	if _, err := call(t, l, address).ask(10); err != nil {
		t.Errorf("after the release: %v", err)
	}
}

func TestLink_degradesNewProxies(t *testing.T) {
	t.Parallel()
	l, address := newLink(t)
	defer hold(t, l, fault.Degradation{Delay: 100 * time.Millisecond})()
	if took, err := call(t, l, address).ask(10); err != nil || took < 100*time.Millisecond {
		t.Errorf("%v, %v; want at least 100ms", took, err)
	}
}

func TestLink_countsExternalPackets(t *testing.T) {
	t.Parallel()
	l, address := newLink(t)
	must.Get(call(t, l, address).ask(10))(t)
	if packets, listening := l.ExternalPackets(); packets != 0 || listening {
		t.Errorf("%d packets, %v, before anybody was invited", packets, listening)
	}
	port := must.Get(l.Listen("localhost", address))(t)
	dial := func() *caller {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", net.JoinHostPort("localhost", port))
		return talk(t, conn, err)
	}
	before := dial()
	before.quick(t, 10, 100*time.Millisecond)
	packets, listening := l.ExternalPackets()
	if packets < 2 || !listening {
		t.Errorf("%d packets, %v, after a question and its answer", packets, listening)
	}
	release := hold(t, l, fault.Degradation{Delay: 100 * time.Millisecond})
	if took, err := before.ask(10); err != nil || took < 100*time.Millisecond {
		t.Errorf("%v, %v; want at least 100ms", took, err)
	}
	release()
	release = hold(t, l, fault.Degradation{Reset: true})
	if _, err := dial().ask(10); err == nil {
		t.Error("a connection was not reset")
	}
	release()
	if more, _ := l.ExternalPackets(); more < packets+3 { // a request with its late response, and a request without one
		t.Errorf("%d packets, after %d before the troubles", more, packets)
	}
}
