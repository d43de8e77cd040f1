package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"spillway/internal/stack/debian"
)

// errLocked is returned by tryLock when somebody else holds the lock.
var errLocked = errors.New("locked")

// tryLock opens path, making it where missing, and locks it. The lock lasts until the file and every copy of it that a
// child inherited are closed, so a crash frees it.
func tryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600) // NFS locks only a file that is open for writing
	if errors.Is(err, os.ErrPermission) && exists(path) {
		f, err = os.Open(path) // another user's, which is shared if it is readable
	}
	if err != nil {
		return nil, fmt.Errorf("lock file: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errors.Join(errLocked, f.Close())
		}
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
	}
	return f, nil
}

// eachLeft calls do with every lock in dir that matches a pattern and that nobody holds: its owner is dead. The first error ends it.
func eachLeft(dir, pattern string, do func(lock *os.File) error) error {
	for _, path := range debian.Glob(dir, pattern) {
		lock, err := tryLock(path)
		if errors.Is(err, errLocked) {
			continue
		}
		if err == nil {
			err = do(lock)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// LockMachine waits until nobody else on this machine holds it, for measurements that must not share it, and returns what lets go of
// it. waiting is called once when somebody does. A process that dies lets go.
func LockMachine(ctx context.Context, waiting func()) (io.Closer, error) {
	lock, err := waitLock(ctx, filepath.Join(os.TempDir(), "spillway-machine.lock"), waiting)
	if errors.Is(err, os.ErrPermission) {
		err = fmt.Errorf("%w; have its owner delete it, or set TMPDIR to another directory", err)
	}
	if err != nil {
		return nil, err
	}
	_ = lock.Chmod(0o644) // for the other users; only its owner can, and has
	return lock, nil
}

// lockPoll is how often a lock is tried again; an installation holds one for many seconds.
const lockPoll = 200 * time.Millisecond

// waitLock is tryLock that waits for the holder; waiting is called once when there is one.
func waitLock(ctx context.Context, path string, waiting func()) (*os.File, error) {
	tick := time.Tick(lockPoll)
	for first := true; ; first = false {
		f, err := tryLock(path)
		if !errors.Is(err, errLocked) {
			return f, err
		}
		if first {
			waiting()
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-tick:
		}
	}
}
