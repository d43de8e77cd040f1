package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
)

func (c *Conn) write(p []byte) (written int, err error) {
	if c.raw == nil {
		return c.Conn.Write(p)
	}
	for written < len(p) {
		n, errno, rawErr := transfer(c.raw.Write, sysWrite, p[written:], true)
		written += n
		if err := c.netError("write", rawErr, errno); err != nil {
			return written, err
		}
	}
	return written, nil
}

// WriteNow writes as much as the socket accepts without blocking. The next Write reports any error.
func (c *Conn) WriteNow(p []byte) (n int) {
	if c.raw == nil {
		return 0
	}
	n, _, _ = transfer(c.raw.Write, sysWrite, p, false)
	return n
}

func (c *Conn) read(p []byte) (int, error) {
	if c.raw == nil {
		return c.Conn.Read(p)
	}
	n, errno, rawErr := transfer(c.raw.Read, sysRead, p, true)
	if err := c.netError("read", rawErr, errno); err != nil {
		return 0, err
	}
	if n == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	return n, nil
}

// netError builds the error that package net would return.
func (c *Conn) netError(operation string, rawErr error, errno syscall.Errno) error {
	var opErr *net.OpError
	switch {
	case errors.As(rawErr, &opErr): // closed, or a deadline
		opErr.Op = strings.TrimPrefix(opErr.Op, "raw-")
		return opErr
	case rawErr != nil:
		return rawErr
	case errno != 0:
		local := c.LocalAddr()
		remote := c.RemoteAddr()
		return &net.OpError{Op: operation, Net: local.Network(), Source: local, Addr: remote, Err: os.NewSyscallError(operation, errno)}
	}
	return nil
}

// call is one read or write and its result. Calls are pooled, because a closure would allocate each
// time.
type call struct {
	sysCall func(fd uintptr, p []byte) (int, syscall.Errno)
	p       []byte
	wait    bool
	n       int
	errno   syscall.Errno
	try     func(fd uintptr) (done bool)
}

var calls = sync.Pool{New: func() any {
	c := new(call)
	c.try = func(fd uintptr) bool {
		c.n, c.errno = retryOnEINTR(c.sysCall, fd, c.p)
		return !c.wait || c.errno != syscall.EAGAIN
	}
	return c
}}

// transfer makes the system call sysCall inside rawOp, which is Read or Write of a syscall.RawConn.
// If wait is true, it blocks until the socket is ready.
func transfer(rawOp func(func(uintptr) bool) error, sysCall func(uintptr, []byte) (int, syscall.Errno), p []byte, wait bool) (int, syscall.Errno, error) {
	c := calls.Get().(*call)
	defer calls.Put(c)
	*c = call{sysCall: sysCall, p: p, wait: wait, try: c.try}
	err := rawOp(c.try)
	c.p = nil
	return c.n, c.errno, err
}

// retryOnEINTR repeats a system call on EINTR. It never returns a negative count.
func retryOnEINTR(sysCall func(fd uintptr, p []byte) (int, syscall.Errno), fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		switch n, errno := sysCall(fd, p); errno {
		case 0:
			return n, 0
		case syscall.EINTR:
			continue
		default:
			return 0, errno
		}
	}
}
