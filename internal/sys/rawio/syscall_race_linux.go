//go:build race

package rawio

import (
	"errors"
	"syscall"
)

// Under the race detector, reads and writes go through package syscall, which tells the detector
// that a write to a socket happens before the read from it. Raw calls would cause false reports.

func sysRead(fd uintptr, p []byte) (int, syscall.Errno) { return plain(syscall.Read(int(fd), p)) }

func sysWrite(fd uintptr, p []byte) (int, syscall.Errno) { return plain(syscall.Write(int(fd), p)) }

func plain(n int, err error) (int, syscall.Errno) {
	var errno syscall.Errno
	errors.As(err, &errno)
	return n, errno
}
