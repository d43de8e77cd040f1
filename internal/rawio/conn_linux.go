package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
)

func (c *Conn) write(p []byte) (written int, err error) {
	if c.raw == nil {
		return c.Conn.Write(p)
	}
	for written < len(p) {
		var n int
		var errno syscall.Errno
		failed := c.raw.Write(func(fd uintptr) bool {
			n, errno = retried(sysWrite, fd, p[written:])
			return errno != syscall.EAGAIN
		})
		written += n
		if err := c.failure("write", failed, errno); err != nil {
			return written, err
		}
	}
	return written, nil
}

// WriteNow writes as much as the socket takes without a wait. What went wrong shows with the next Write.
func (c *Conn) WriteNow(p []byte) (n int) {
	if c.raw == nil {
		return 0
	}
	_ = c.raw.Write(func(fd uintptr) bool {
		n, _ = retried(sysWrite, fd, p)
		return true
	})
	return n
}

func (c *Conn) read(p []byte, wait bool) (int, error) {
	if c.raw == nil {
		return c.Conn.Read(p)
	}
	n, errno, failed := read(c.raw, p, wait)
	if failed == nil && errno == syscall.EAGAIN {
		return 0, nil
	}
	if err := c.failure("read", failed, errno); err != nil {
		return 0, err
	}
	if n == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	return n, nil
}

// failure makes the error that the connection's own methods would return.
func (c *Conn) failure(operation string, failed error, errno syscall.Errno) error {
	var known *net.OpError
	switch {
	case errors.As(failed, &known): // closed, or a deadline
		known.Op = strings.TrimPrefix(known.Op, "raw-")
		return known
	case failed != nil:
		return failed
	case errno != 0:
		local, remote := c.LocalAddr(), c.RemoteAddr()
		return &net.OpError{Op: operation, Net: local.Network(), Source: local, Addr: remote, Err: os.NewSyscallError(operation, errno)}
	}
	return nil
}

func read(raw syscall.RawConn, p []byte, wait bool) (n int, errno syscall.Errno, err error) {
	err = raw.Read(func(fd uintptr) bool {
		n, errno = retried(sysRead, fd, p)
		return !wait || errno != syscall.EAGAIN
	})
	return n, errno, err
}

// retried makes a system call until no signal interrupts it, and returns no negative count.
func retried(call func(fd uintptr, p []byte) (int, syscall.Errno), fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		switch n, errno := call(fd, p); errno {
		case 0:
			return n, 0
		case syscall.EINTR:
			continue
		default:
			return 0, errno
		}
	}
}
