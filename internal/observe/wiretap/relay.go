package wiretap

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"spillway/internal/sys/rawio"
)

// flushTimeout bounds how long a disconnected peer's last bytes wait for the other peer to read
// them.
const flushTimeout = time.Second

// direction names the sender of bytes.
type direction int

const (
	fromService direction = iota
	fromBroker
)

// relay copies the bytes of one connection in both directions.
type relay struct {
	session   *session
	shortener Shortener       // may be nil
	responses *responses      // nil without a shortener
	conns     [2]*net.TCPConn // indexed by peer: conns[fromService] is the connection with the service
}

// run returns when both directions have ended, or ctx has.
func (r *relay) run(ctx context.Context) {
	defer context.AfterFunc(ctx, r.close)()
	if r.shortener != nil {
		r.responses = newResponses(rawio.New(r.conns[fromService]))
	}
	var other sync.WaitGroup
	other.Go(func() { r.copy(ctx, fromBroker, r.conns[fromBroker], r.conns[fromService]) })
	r.copy(ctx, fromService, r.conns[fromService], r.conns[fromBroker])
	other.Wait()
	r.session.closed(fromBroker)
	r.close()
}

// copy forwards one direction, and passes its bytes to the session. It reads only after its last
// write is complete, so a peer that stops reading blocks the other one, as without a proxy.
func (r *relay) copy(ctx context.Context, from direction, src, dst *net.TCPConn) {
	in := io.Reader(rawio.New(src))
	out := io.Writer(rawio.New(dst))
	if from == fromService && r.shortener != nil {
		in = (&shortening{src: in, shortener: r.shortener, responses: r.responses}).reader(ctx)
	}
	if from == fromBroker && r.shortener != nil {
		out = r.responses
		defer r.responses.end()
	}
	buffer := make([]byte, readBufferSize)
	for {
		n, err := in.Read(buffer)
		if err != nil {
			r.session.closed(from)
			propagateClose(err, src, dst)
			return
		}
		n, dropped := r.session.observe(from, buffer[:n])
		if dropped && r.session.farewell != nil {
			sendFarewell(src, r.session.farewell)
		}
		if dropped {
			cutAtDroppedAck(src, dst, buffer[:n])
			return
		}
		if _, err := out.Write(buffer[:n]); err != nil {
			// dst is gone. The goroutine of the other direction still forwards what dst had sent,
			// and then sees the connection end. The deadline keeps it from blocking if src does not
			// read.
			_ = src.SetWriteDeadline(time.Now().Add(flushTimeout))
			return
		}
	}
}

// propagateClose closes dst in the same way as src was closed: by a half-close, or by a reset.
func propagateClose(readErr error, src, dst *net.TCPConn) {
	if errors.Is(readErr, io.EOF) {
		_ = dst.CloseWrite()
		return
	}
	reset(dst)
	_ = src.Close()
}

// cutAtDroppedAck ends a connection at a dropped ack or confirm from src. dst gets the bytes before that frame and
// then a half-close, since a reset could discard them.
func cutAtDroppedAck(src, dst *net.TCPConn, before []byte) {
	reset(src)
	_ = dst.SetDeadline(time.Now().Add(flushTimeout))
	_, _ = dst.Write(before)
	_ = dst.CloseWrite()
}

func reset(c *net.TCPConn) {
	_ = c.SetLinger(0)
	_ = c.Close()
}

func (r *relay) close() {
	for _, c := range r.conns {
		_ = c.Close()
	}
}
