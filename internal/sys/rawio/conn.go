// Package rawio does socket I/O and short sleeps with raw system calls, to save CPU time.
//
// The socket calls do not block, so the Go runtime need not know about them. Each call of package
// net in an idle process wakes the runtime's sysmon thread, which then polls every 20 µs for a
// while (Go 1.26). When messages are sent at a fixed rate, the process is idle before nearly every
// call.
// BenchmarkSchedule measures the cost.
package rawio

import (
	"context"
	"net"
	"syscall"
)

// Conn wraps a net.Conn. On Linux it uses raw system calls if the connection has a file descriptor.
type Conn struct {
	net.Conn
	raw syscall.RawConn // nil without a descriptor
}

// New wraps c, unless it is already wrapped.
func New(c net.Conn) *Conn {
	if wrapped, ok := c.(*Conn); ok {
		return wrapped
	}
	conn := &Conn{Conn: c}
	if s, ok := c.(syscall.Conn); ok {
		if raw, err := s.SyscallConn(); err == nil {
			conn.raw = raw
		}
	}
	return conn
}

// Dial is net.Dialer.DialContext with a wrapped connection.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return WrapDial(new(net.Dialer).DialContext)(ctx, network, address)
}

// WrapDial returns a dial function that wraps each connection from dial in a Conn.
func WrapDial(dial func(ctx context.Context, network, address string) (net.Conn, error)) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return New(c), nil
	}
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) { return c.write(p) }

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) { return c.read(p) }
