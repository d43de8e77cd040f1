package instances

import (
	"context"
	"crypto/tls"
	"encoding/gob"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"
)

const (
	// readTimeout is how long a peer may send nothing before it is considered lost.
	readTimeout = 10 * time.Second
	// writeTimeout is how long a peer may leave data unread, as an overloaded lead does. It is
	// generous because liveness is judged by what the peer sends.
	writeTimeout = time.Minute
	// heartbeatInterval is the interval at which each side sends a message even if it has nothing to say.
	heartbeatInterval = 500 * time.Millisecond
)

var (
	errReadTimeout  = errors.New("nothing was received for " + readTimeout.String())
	errWriteTimeout = errors.New("nothing could be sent for " + writeTimeout.String())
)

// deadlineConn sets a new deadline for each read and write, so that a long transfer does not time
// out.
type deadlineConn struct {
	net.Conn
	closing atomic.Bool // TLS is about to send close_notify
}

func (c *deadlineConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(readTimeout)) // if this fails, so does the read
	return c.Conn.Read(b)
}

func (c *deadlineConn) Write(b []byte) (int, error) {
	if !c.closing.Load() {
		_ = c.Conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // if this fails, so does the write
	}
	return c.Conn.Write(b)
}

// SetWriteDeadline is called by TLS only before it sends close_notify. From then on, Write keeps
// that deadline instead of setting its own.
func (c *deadlineConn) SetWriteDeadline(t time.Time) error {
	c.closing.Store(true)
	return c.Conn.SetWriteDeadline(t)
}

// link is a connection between the lead and an instance, carrying gob values in both directions. At
// most one goroutine may receive, and one may send.
type link struct {
	conn *tls.Conn
	in   *gob.Decoder
	out  *gob.Encoder
}

// handshake turns a connection into a link if the peer has the same token. side is tls.Client or
// tls.Server. On error the connection is closed.
func handshake(c net.Conn, config *tls.Config, side func(net.Conn, *tls.Config) *tls.Conn) (*link, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	conn := side(&deadlineConn{Conn: c}, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = c.Close() // the handshake error matters more
		return nil, err
	}
	return &link{conn: conn, in: gob.NewDecoder(conn), out: gob.NewEncoder(conn)}, nil
}

func (l *link) send(value any) error { return translateTimeout(l.out.Encode(value), errWriteTimeout) }

func (l *link) receive(value any) error { return translateTimeout(l.in.Decode(value), errReadTimeout) }

// translateTimeout replaces a deadline error with timeout.
func translateTimeout(err, timeout error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return timeout
	}
	return err
}

// close closes the link gracefully, with a TLS close_notify.
func (l *link) close() { _ = l.conn.Close() } // nothing is left to send

// abort closes the link immediately.
func (l *link) abort() { _ = l.conn.NetConn().Close() } // nothing is left to send
