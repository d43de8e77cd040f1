package rabbit

import (
	"time"

	"spillway/internal/broker/rabbit/frame"
)

const (
	// initialReadSize is the initial size of the read buffer. It fits about eighty messages of 512
	// bytes, so that a busy connection needs few system calls. A read that fills the buffer doubles
	// it, up to maxReadSize.
	initialReadSize = 4 << 10
	maxReadSize     = 256 << 10
	// idleSteps is how many times per idle timeout the read deadline is extended at most. That is
	// cheaper than extending it on every Read.
	idleSteps = 8
)

// fastChannel handles the one channel of a fastConn whose confirms and deliveries bypass the client
// library. The goroutine that reads the fastConn calls both methods, which must not block.
type fastChannel interface {
	// handleFrame receives each frame of the channel and reports whether it handled it. The client
	// library gets the others.
	handleFrame(f *frame.Frame) (taken bool, err error)
	// endOfRead is called after the frames of one socket read, with the time of that read.
	endOfRead(at time.Time)
}

// inbound is the read side of a fastConn. The reading goroutine owns it.
type inbound struct {
	buffer        []byte      // bytes read from the socket
	unread        []byte      // the part of buffer that is not parsed yet
	frame         frame.Frame // the current frame; a field, because a local would escape to the heap
	forLibrary    []byte      // bytes for the library, which reads them in pieces
	full          bool        // the last read filled the buffer, so there may be more
	deadlineSetAt time.Time
	passthrough   bool // the stream is not AMQP frames, so all of it goes to the library
}

// Read returns the bytes meant for the library. Until there are any, it reads from the socket and
// dispatches the frames of the fast channel.
func (fc *fastConn) Read(p []byte) (int, error) {
	in := &fc.in
	for len(in.forLibrary) == 0 {
		if err := fc.fill(); err != nil {
			fc.fail(err)
			return 0, err
		}
		if err := fc.dispatchAll(); err != nil {
			fc.fail(err)
			return 0, err
		}
	}
	n := copy(p, in.forLibrary)
	in.forLibrary = in.forLibrary[n:]
	return n, nil
}

// fill reads once from the socket, appending to any incomplete frame.
func (fc *fastConn) fill() error {
	in := &fc.in
	if err := fc.extendDeadline(); err != nil {
		return err
	}
	in.compact()
	free := in.buffer[len(in.unread):cap(in.buffer)]
	n, err := fc.Conn.Read(free)
	in.full = n == len(free)
	in.unread = in.buffer[:len(in.unread)+n]
	if n > 0 {
		return nil // if there was an error too, the next read reports it again
	}
	return err
}

// compact moves the unread bytes to the front of the buffer, and grows the buffer if one frame or
// one read filled it.
func (in *inbound) compact() {
	if len(in.unread) == cap(in.buffer) || (in.full && cap(in.buffer) < maxReadSize) {
		in.buffer = make([]byte, max(initialReadSize, 2*cap(in.buffer)))
	}
	in.buffer = in.buffer[:cap(in.buffer)]
	copy(in.buffer, in.unread)
	in.unread = in.buffer[:len(in.unread)]
}

// extendDeadline extends the read deadline. The library's own deadlines are not used: its heartbeat
// loop sees only the frames passed to it, and does not run at all while it is stuck writing to a
// blocked connection.
func (fc *fastConn) extendDeadline() error {
	idle := time.Duration(fc.idleTimeout.Load())
	if idle == 0 {
		return nil
	}
	now := time.Now()
	if now.Sub(fc.in.deadlineSetAt) < idle/idleSteps {
		return nil
	}
	fc.in.deadlineSetAt = now
	return fc.Conn.SetReadDeadline(now.Add(idle))
}

// dispatchAll dispatches the complete frames in the buffer.
func (fc *fastConn) dispatchAll() error {
	in := &fc.in
	in.forLibrary = in.forLibrary[:0]
	channel, readAt := fc.fastChannel.Load(), time.Now()
	for !in.passthrough {
		complete, err := in.frame.Split(in.unread)
		if err != nil && channel == nil {
			in.passthrough = true
			break
		}
		if err != nil {
			return err
		}
		if !complete {
			break
		}
		if err := fc.dispatch(channel, &in.frame); err != nil {
			return err
		}
		in.unread = in.unread[in.frame.Size:]
	}
	if in.passthrough {
		in.forLibrary = append(in.forLibrary, in.unread...)
		in.unread = in.unread[:0]
	}
	if channel != nil {
		channel.endOfRead(readAt)
	}
	return nil
}

func (fc *fastConn) dispatch(channel *numberedChannel, f *frame.Frame) error {
	if channel != nil && f.Channel == channel.number {
		if handled, err := channel.handleFrame(f); handled || err != nil {
			return err
		}
	}
	raw := fc.in.unread[:f.Size]
	fc.in.forLibrary = append(fc.in.forLibrary, raw...)
	return nil
}

// numberedChannel is a fastChannel with its channel number.
type numberedChannel struct {
	fastChannel
	number uint16
}

// setFastChannel puts the channel that the library opened last on the fast path, with h as its
// handler, and returns its number. It must be called before any confirm or delivery can arrive.
func (fc *fastConn) setFastChannel(h fastChannel) (number uint16) {
	number = uint16(fc.lastOpened.Load())
	fc.fastChannel.Store(&numberedChannel{h, number})
	return number
}

// recordChannelOpen records the channel number if p, a write of the library, is a channel.open. A
// write that small always contains complete frames.
func (fc *fastConn) recordChannelOpen(p []byte) {
	if f, complete, err := frame.Split(p); err == nil && complete && f.OpensChannel() {
		fc.lastOpened.Store(uint32(f.Channel))
	}
}
