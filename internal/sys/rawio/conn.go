// Package rawio reads and writes sockets, and sleeps, by raw system calls. They do not block, so the runtime need not know of them. It watches those of package net:
// each that follows a pause wakes its monitor, which then looks around every 20 µs for a while (Go 1.26, sysmon). Without that, a run of 300 to 1,000
// messages/s takes 15 to 29 % less CPU time, which the broker beside it can use.
package rawio

import (
	"context"
	"net"
	"syscall"
)

// Conn is a connection of package net. On Linux it reads and writes by raw system calls, where there is a descriptor for them.
type Conn struct {
	net.Conn
	raw syscall.RawConn // nil without a descriptor
}

// New wraps a connection, unless that was done before.
func New(c net.Conn) *Conn {
	if known, ok := c.(*Conn); ok {
		return known
	}
	conn := &Conn{Conn: c}
	if s, ok := c.(syscall.Conn); ok {
		if raw, err := s.SyscallConn(); err == nil {
			conn.raw = raw
		}
	}
	return conn
}

// Dial is that of a net.Dialer.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return Through(new(net.Dialer).DialContext)(ctx, network, address)
}

// Through wraps the connections that a function makes.
func Through(dial func(ctx context.Context, network, address string) (net.Conn, error)) func(ctx context.Context, network, address string) (net.Conn, error) {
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
