package wholefile

import (
	"errors"
	"os"
	"syscall"
)

// Lock waits until no other caller has locked a file or directory, so that reading and replacing it loses no change.
// A file system without locks is not protected.
func Lock(path string) (unlock func(), err error) {
	for {
		file, err := os.OpenFile(path, os.O_RDWR, 0) // NFS locks only a file that is open for writing
		if err != nil {
			file, err = os.Open(path)
		}
		if err != nil {
			return nil, err
		}

		lockErr := syscall.Flock(int(file.Fd()), syscall.LOCK_EX)
		unlock := func() {
			_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) // a new child process may have a copy of the descriptor
			_ = file.Close()                                   // nothing was written
		}
		if !errors.Is(lockErr, syscall.EINTR) && !wasReplaced(file) {
			return unlock, nil
		}
		unlock()
	}
}

// wasReplaced reports whether the name of an open file now belongs to another, as after a write by the lock's last holder.
func wasReplaced(file *os.File) bool {
	opened, openedErr := file.Stat()
	named, namedErr := os.Stat(file.Name())
	return openedErr == nil && namedErr == nil && !os.SameFile(opened, named)
}
