package rabbit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/sys/rawio"
	"spillway/internal/testutil/must"
)

// tcpPair returns two ends of a real TCP connection, since a pipe has no buffers to fill.
func tcpPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	near = must.Get(net.Dial("tcp", listener.Addr().String()))(t)
	far = must.Get(listener.Accept())(t)
	t.Cleanup(func() {
		_ = near.Close()
		_ = far.Close()
	})
	return near, far
}

// patience is the timeout of every wait; only a hang takes that long.
const patience = 2 * time.Minute

// eventually waits for a condition.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for limit := time.Now().Add(patience); !condition(); {
		if time.Now().After(limit) {
			t.Fatalf("waited in vain: %s", what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// connPair returns a fastConn, which is closed when the test ends, and its peer.
func connPair(t *testing.T) (w *fastConn, far net.Conn) {
	t.Helper()
	near, far := tcpPair(t)
	w = newFastConn(near, near)
	t.Cleanup(w.abort)
	return w, far
}

func TestFastConn_keepsWriteOrder(t *testing.T) {
	t.Parallel()
	w, far := connPair(t)
	const chunks = 5000
	chunk := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 1+i%97) }
	var want bytes.Buffer
	for i := range chunks {
		want.Write(chunk(i))
	}
	go func() {
		for i := range chunks {
			one := chunk(i)
			_, _ = w.Write(one) // a failed write shows as missing bytes at the peer
			clear(one)          // the fastConn must have copied it
		}
	}()
	got := make([]byte, want.Len())
	must.Get(io.ReadFull(far, got))(t)
	if !bytes.Equal(got, want.Bytes()) {
		t.Errorf("the %d bytes that were written came changed", len(got))
	}
}

// TestFastConn_keepsOrderOnFullSocket covers both writers: the caller of release writes what the
// socket accepts, and the flusher writes the rest.
func TestFastConn_keepsOrderOnFullSocket(t *testing.T) {
	t.Parallel()
	near, far := tcpPair(t)
	socket := rawio.New(near)
	w := newFastConn(socket, socket)
	t.Cleanup(w.abort)
	const chunks, size = 10_000, 1 << 10 // 10 MB, more than a socket holds
	go func() {
		for i := range chunks {
			_ = w.send(t.Context(), bytes.Repeat([]byte{byte(i)}, size), true) // a failed send shows as missing bytes at the peer
			if i%3 == 0 || i == chunks-1 {
				w.writeHeld()
			}
		}
	}()
	for i := range chunks {
		got := make([]byte, size)
		must.Get(io.ReadFull(far, got))(t)
		if !bytes.Equal(got, bytes.Repeat([]byte{byte(i)}, size)) {
			t.Fatalf("chunk %d came changed", i)
		}
		if i == 0 {
			eventually(t, "the socket is full", func() bool {
				w.mu.Lock()
				defer w.mu.Unlock()
				return len(w.pending) >= writeBufferLimit
			})
		}
	}
}

func TestFastConn_closeFlushes(t *testing.T) {
	t.Parallel()
	eventually(t, "the last bytes come", func() bool { // the flush has a short deadline, which a busy machine may miss
		w, far := connPair(t)
		_, _ = w.Write([]byte("last"))
		_ = w.Close()
		got, _ := io.ReadAll(far)
		return string(got) == "last"
	})
}

// countingConn counts the writes that reach the socket.
type countingConn struct {
	net.Conn
	writes atomic.Int64
	gate   chan struct{}
}

func (c *countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	<-c.gate
	return c.Conn.Write(p)
}

func TestFastConn_batchesDuringFlush(t *testing.T) {
	t.Parallel()
	near, far := tcpPair(t)
	slow := &countingConn{Conn: near, gate: make(chan struct{})}
	w := newFastConn(near, slow)
	write := func(s string) {
		must.Get(w.Write([]byte(s)))(t)
	}
	write("a")
	eventually(t, "the first flush begins", func() bool { return slow.writes.Load() == 1 })
	for range 100 {
		write("b")
	}
	close(slow.gate)
	buffer := make([]byte, 101)
	must.Get(io.ReadFull(far, buffer))(t)
	if n := slow.writes.Load(); n != 2 {
		t.Errorf("101 writes made %d system calls, want 2", n)
	}
	must.Do(t, w.Close())
}

func TestFastConn_writesHeldBytesTogether(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		then func(*fastConn)
		want int // bytes in one write
	}{
		"when they are let go":           {(*fastConn).writeHeld, 2},
		"with others that do not wait":   {func(w *fastConn) { _, _ = w.Write([]byte("c")) }, 3},
		"when they are many":             {func(w *fastConn) { _ = w.send(context.Background(), make([]byte, holdLimit), true) }, 2 + holdLimit},
		"at the end of their connection": {func(w *fastConn) { _ = w.Close() }, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			w, read := newFastConn(near, near), make(chan int, 10)
			go func() {
				defer close(read)
				for buffer := make([]byte, 2*holdLimit); ; {
					n, err := far.Read(buffer)
					if err != nil {
						return
					}
					read <- n
				}
			}()
			for range 2 {
				must.Do(t, w.send(t.Context(), []byte("a"), true))
			}
			synctest.Wait()
			if n := len(read); n != 0 {
				t.Errorf("%s: %d writes before that", name, n)
			}
			row.then(w)
			synctest.Wait()
			w.abort()
			<-w.flusherDone
			if n := <-read; n != row.want {
				t.Errorf("%s: %d bytes in a write, want %d", name, n, row.want)
			}
			for n := range read {
				t.Errorf("%s: %d bytes more", name, n)
			}
		})
	}
}

// blockedConn returns a fastConn whose peer does not read, with a Write blocked on it. The channel
// receives that Write's error.
func blockedConn(t *testing.T) (*fastConn, <-chan error) {
	t.Helper()
	w, _ := connPair(t)
	ended := make(chan error, 1)
	var written atomic.Int64
	go func() {
		for {
			if _, err := w.Write(make([]byte, 8<<10)); err != nil {
				ended <- err
				return
			}
			written.Add(1)
		}
	}()
	last := int64(-1)
	eventually(t, "the socket is full", func() bool {
		time.Sleep(100 * time.Millisecond)
		now := written.Load()
		stuck := now == last && now > 0
		last = now
		return stuck
	})
	return w, ended
}

// A caller that must not block sends only while the connection is idle.
func TestFastConn_isIdleUntilTheSocketIsFull(t *testing.T) {
	t.Parallel()
	near, _ := tcpPair(t) // the far end never reads
	w := newFastConn(near, rawio.New(near))
	t.Cleanup(w.abort)
	must.Do(t, w.send(t.Context(), []byte("held"), true))
	if !w.idle() {
		t.Fatal("not idle with a few held bytes")
	}
	for w.idle() { // hangs if a send blocks
		must.Do(t, w.send(t.Context(), make([]byte, 3*writeBufferLimit), true))
	}
}

func TestFastConn_abortUnblocksWrite(t *testing.T) {
	t.Parallel()
	w, ended := blockedConn(t)
	started := time.Now()
	w.abort()
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the write ended with %v", err)
	}
	<-w.flusherDone
	if took := time.Since(started); took > patience {
		t.Errorf("it took %v", took)
	}
}

func TestFastConn_closeTimesOutOnFullSocket(t *testing.T) {
	t.Parallel()
	w, ended := blockedConn(t)
	started := time.Now()
	_ = w.Close() // the failed flush has already closed the socket
	<-ended
	if took := time.Since(started); took > patience {
		t.Errorf("it took %v", took)
	}
}

func TestFastConn_readErrorUnblocksWrite(t *testing.T) {
	t.Parallel()
	w, ended := blockedConn(t)
	w.setIdleTimeout(50 * time.Millisecond)
	if _, err := w.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the read ended with %v, want the idle bound", err)
	}
	if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the write ended with %v, want the reason of the read", err)
	}
}

// heartbeat is a frame that passes through to the library.
var heartbeat = []byte{8, 0, 0, 0, 0, 0, 0, 0xCE}

func TestFastConn_readExtendsIdleDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		w := newFastConn(near, near)
		defer func() {
			w.abort()
			<-w.flusherDone
		}()
		const idle = 8 * time.Second
		w.setIdleTimeout(idle)
		go func() {
			for range 6 { // each gap is shorter than the idle timeout, their sum longer
				time.Sleep(idle / 2)
				_, _ = far.Write(heartbeat)
			}
		}()
		started := time.Now()
		for range 6 {
			if _, err := w.Read(make([]byte, len(heartbeat))); err != nil {
				t.Fatalf("after %v: %v", time.Since(started), err)
			}
		}
		_, err := w.Read(make([]byte, 1))
		if took := time.Since(started); !errors.Is(err, os.ErrDeadlineExceeded) || took != 4*idle {
			t.Errorf("silence has ended it after %v with %v, want 3 times the bound and once more", took, err)
		}
	})
}

// flowRecord records blocked and unblocked.
type flowRecord struct{ blocked, unblocked []string }

func (f *flowRecord) Blocked(blocked bool, reason string, at time.Time) {
	if at.IsZero() {
		reason = "no time"
	}
	if blocked {
		f.blocked = append(f.blocked, reason)
	} else {
		f.unblocked = append(f.unblocked, reason)
	}
}

var _ broker.Flow = (*flowRecord)(nil)

func TestFlow_reportsUnblockedOnDisconnect(t *testing.T) {
	t.Parallel()
	blocks := make(chan amqp.Blocking, 3)
	blocks <- amqp.Blocking{Active: true, Reason: "low on memory"}
	blocks <- amqp.Blocking{Active: false}
	blocks <- amqp.Blocking{Active: true, Reason: "low on disk"}
	close(blocks)
	var got flowRecord
	watchFlow(blocks, &got)
	if len(got.blocked) != 2 || got.blocked[0] != "low on memory" || len(got.unblocked) != 2 || got.unblocked[1] != "the connection ended" {
		t.Errorf("got %+v", got)
	}
}
