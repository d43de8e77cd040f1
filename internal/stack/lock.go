package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"spillway/internal/stack/debian"
)

// errLocked is returned by tryLock when the lock is already held.
var errLocked = errors.New("locked")

// tryLock opens or creates path and locks it. The lock lasts until the file and all inherited
// copies are closed, so a crash releases it.
func tryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600) // NFS locks only a file that is open for writing
	if errors.Is(err, os.ErrPermission) && exists(path) {
		f, err = os.Open(path) // another user's lock file can still be locked if it is readable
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

// eachAbandoned calls do with every lock in dir that matches pattern and is free, which means that
// its owner has died. It stops at the first error.
func eachAbandoned(dir, pattern string, do func(lock *os.File) error) error {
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

// lockPoll is the retry interval for a lock. An installation holds one for many seconds.
const lockPoll = 200 * time.Millisecond

// waitLock is a blocking tryLock. onWait is called once if the lock is already held.
func waitLock(ctx context.Context, path string, onWait func()) (*os.File, error) {
	tick := time.Tick(lockPoll)
	for first := true; ; first = false {
		f, err := tryLock(path)
		if !errors.Is(err, errLocked) {
			return f, err
		}
		if first {
			onWait()
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-tick:
		}
	}
}
