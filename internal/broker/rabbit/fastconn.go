package rabbit

import (
	"context"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/sys/rawio"
)

const (
	// writeBufferLimit is the number of buffered bytes at which Write blocks. It holds about 128
	// messages of 1 KiB: enough to keep the flusher (the goroutine that runs flushLoop) busy, yet
	// small enough that a message is about to be sent when Publish returns.
	writeBufferLimit = 128 << 10
	// holdLimit is the number of held bytes (see send) at which they are written without waiting
	// for writeHeld, so that the broker can start on them. It is about sixty messages of 1 KiB.
	holdLimit = writeBufferLimit / 2
	// closeFlushTimeout limits how long Close tries to write the last bytes (usually a close-ok) to
	// a full socket.
	closeFlushTimeout = 250 * time.Millisecond
)

// fastConn is the net.Conn between the client library and the socket. It gives one channel a fast path:
// this package writes its publishes and acks and reads its confirms and deliveries, bypassing the
// library, which would spend about forty allocations on each. Everything else passes through:
// login, channels, declarations, heartbeats, errors and closing.
//
// The fast path exists because a load generator that uses as much CPU as the broker measures
// itself. The cost is over a thousand lines of protocol code, which rely on the library to write
// complete frames and to open a channel under the number that it requests.
//
// Writes from both paths are buffered while a flush is in progress, so that a busy publisher makes
// a few large system calls. Every write consists of complete frames: the library flushes after each
// frame, and everything it sends on a connection with a fast channel fits its 4 KiB buffer.
//
// fastConn also does three things that the library cannot:
//   - abort closes the socket immediately, whatever is blocked on it.
//   - A failed Read also fails the writing side, since a writer blocked on a full socket holds
//     locks that the library's shutdown needs.
//   - Reading extends the read deadline. The library's heartbeat loop stops doing so while it is
//     stuck writing to a blocked connection, so a memory alarm would end the connection after 1.5
//     heartbeats although the broker keeps sending (observed with amqp091-go 1.16.0 and RabbitMQ
//     3.10.8).
type fastConn struct {
	net.Conn          // plain or TLS
	socket   net.Conn // the underlying TCP connection

	mu        sync.Mutex
	dataReady sync.Cond // signalled when the flusher has work
	space     sync.Cond // signalled when the flusher has taken pending, or the fastConn has failed
	pending   []byte    // bytes that the flusher has not taken yet; guarded by mu
	flushDue  bool      // the pending bytes should be written now; guarded by mu
	writing   bool      // the flusher is writing a batch; guarded by mu
	closing   bool      // guarded by mu
	err       error     // the first failure; guarded by mu

	flusherDone chan struct{} // closed when the flusher exits
	idleTimeout atomic.Int64  // read timeout in nanoseconds; 0 for none

	lastOpened  atomic.Uint32 // number of the most recently opened channel
	fastChannel atomic.Pointer[numberedChannel]
	in          inbound
}

// newFastConn wraps a connection and starts the flusher, which ends with Close or abort.
func newFastConn(socket, conn net.Conn) *fastConn {
	fc := &fastConn{
		Conn:        conn,
		socket:      socket,
		flusherDone: make(chan struct{}),
	}
	fc.dataReady.L, fc.space.L = &fc.mu, &fc.mu
	go fc.flushLoop()
	return fc
}

// Write buffers a copy of p. It blocks while writeBufferLimit bytes or more are buffered. A socket
// error closes the fastConn and is returned by the next Write.
func (fc *fastConn) Write(p []byte) (int, error) {
	if fc.fastChannel.Load() == nil {
		fc.recordChannelOpen(p)
	}
	if err := fc.send(context.Background(), p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// send is Write with a context: if ctx is cancelled while send is blocked, the fastConn is aborted.
// If hold is true, the bytes may stay buffered until writeHeld or the next send without hold, so
// that several messages share one system call.
func (fc *fastConn) send(ctx context.Context, p []byte, hold bool) error {
	fc.mu.Lock()
	defer fc.mu.Unlock()
	if len(fc.pending) >= writeBufferLimit {
		fc.awaitSpace(ctx)
	}
	switch {
	case fc.err != nil:
		return fc.err
	case fc.closing:
		return net.ErrClosed
	}
	fc.pending = append(fc.pending, p...)
	switch {
	case !hold:
		fc.wakeFlusher()
	case len(fc.pending) >= holdLimit:
		fc.writeNow()
	}
	return nil
}

// writeHeld writes the bytes that send has held back.
func (fc *fastConn) writeHeld() {
	fc.mu.Lock()
	defer fc.mu.Unlock()
	fc.writeNow()
}

// idle reports whether no bytes wait for the socket. Held bytes are fewer than holdLimit, so a send
// does not block then.
func (fc *fastConn) idle() bool {
	fc.mu.Lock()
	defer fc.mu.Unlock()
	return !fc.flushDue && !fc.writing
}

// writeNow writes, on the caller's goroutine, as much as the socket accepts without blocking, and
// leaves the rest to the flusher. Waking the flusher would cost as much as the write itself. mu
// must be held.
func (fc *fastConn) writeNow() {
	plain, isPlain := fc.Conn.(*rawio.Conn)
	isFlusherIdle := !fc.flushDue && !fc.writing
	isOpen := !fc.closing && fc.err == nil
	canWrite := isPlain && isFlusherIdle && isOpen
	if canWrite && len(fc.pending) > 0 {
		n := plain.WriteNow(fc.pending)
		fc.pending = fc.pending[:copy(fc.pending, fc.pending[n:])]
	}
	fc.wakeFlusher()
}

// wakeFlusher tells the flusher to write the pending bytes. mu must be held.
func (fc *fastConn) wakeFlusher() {
	if !fc.flushDue && len(fc.pending) > 0 {
		fc.flushDue = true
		fc.dataReady.Signal()
	}
}

// awaitSpace waits for space in the buffer. mu must be held. Watching ctx has a cost, so only this
// slow path does it.
func (fc *fastConn) awaitSpace(ctx context.Context) {
	defer context.AfterFunc(ctx, fc.abort)()
	for fc.err == nil && !fc.closing && len(fc.pending) >= writeBufferLimit {
		fc.space.Wait()
	}
}

// flushLoop is the flusher goroutine. It writes the buffered bytes until the fastConn is closed and
// empty, or fails.
func (fc *fastConn) flushLoop() {
	defer close(fc.flusherDone)
	var spare []byte // both buffers grow with the traffic, since a run may have thousands of quiet connections
	for {
		batch := fc.nextBatch(spare)
		if len(batch) == 0 {
			return
		}
		if _, err := fc.Conn.Write(batch); err != nil {
			fc.fail(err)
			return
		}
		if spare = batch[:0]; cap(spare) > 4*writeBufferLimit { // do not retain a buffer grown by one huge body
			spare = nil
		}
	}
}

// nextBatch waits for bytes and swaps the buffers. It returns an empty batch when the flusher
// should exit.
func (fc *fastConn) nextBatch(spare []byte) []byte {
	fc.mu.Lock()
	defer fc.mu.Unlock()
	fc.writing = false
	for !fc.flushDue && !fc.closing && fc.err == nil {
		fc.dataReady.Wait()
		fc.mu.Unlock()
		runtime.Gosched() // a writer usually has more to write; yielding merges it into one system call
		fc.mu.Lock()
	}
	if fc.err != nil {
		return nil
	}
	batch := fc.pending
	fc.pending, fc.flushDue, fc.writing = spare, false, true
	fc.space.Broadcast()
	return batch
}

// setIdleTimeout sets how long the broker may be silent before Read fails.
func (fc *fastConn) setIdleTimeout(d time.Duration) { fc.idleTimeout.Store(int64(d)) }

// fail records the first error, wakes all waiters and closes the socket.
func (fc *fastConn) fail(err error) {
	fc.mu.Lock()
	if fc.err == nil {
		fc.err = err
	}
	fc.dataReady.Broadcast()
	fc.space.Broadcast()
	fc.mu.Unlock()
	_ = fc.socket.Close() // fc.err already holds the error that matters
}

// failure returns the first error, or nil while the fastConn is healthy.
func (fc *fastConn) failure() error {
	fc.mu.Lock()
	defer fc.mu.Unlock()
	return fc.err
}

// abort closes the socket immediately. It does not block, and any goroutine may call it repeatedly.
func (fc *fastConn) abort() { fc.fail(net.ErrClosed) }

// Close flushes the buffer, for at most closeFlushTimeout, and closes the connection.
func (fc *fastConn) Close() error {
	fc.mu.Lock()
	fc.closing = true
	fc.dataReady.Broadcast()
	fc.space.Broadcast()
	fc.mu.Unlock()
	_ = fc.socket.SetWriteDeadline(time.Now().Add(closeFlushTimeout)) // fails only on a closed socket
	<-fc.flusherDone
	return fc.socket.Close()
}
