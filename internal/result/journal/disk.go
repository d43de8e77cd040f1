package journal

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// ErrLowDisk is returned for a write that would use up the reserve.
var ErrLowDisk = errors.New("the disk is nearly full")

// ReserveWriter writes to a file as long as Reserve bytes stay free on its disk. Each write costs
// an extra system call, so buffer them.
type ReserveWriter struct {
	File    *os.File
	Reserve uint64
}

// Write writes p, or fails with ErrLowDisk if that would leave less than Reserve bytes free.
func (r ReserveWriter) Write(p []byte) (int, error) {
	var disk syscall.Statfs_t
	known := syscall.Fstatfs(int(r.File.Fd()), &disk) == nil && disk.Blocks > 0 // some file systems report no size
	if known && disk.Bavail*uint64(disk.Bsize) < r.Reserve+uint64(len(p)) {
		return 0, fmt.Errorf("%w (less than %d MiB free)", ErrLowDisk, r.Reserve>>20)
	}
	return r.File.Write(p)
}
