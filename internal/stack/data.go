package stack

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// dataDir is the directory of one stack, with the lock that marks it as in use.
type dataDir struct {
	dir   string
	id    string
	owner account // owner of the servers' directories
	lock  *os.File
}

// dataMegabytes is the free space that servers need to start: PostgreSQL writes 40 MB, and RabbitMQ
// blocks publishers when less than 50 MB is free.
const dataMegabytes = 150

// openData removes the data of dead stacks from parent, and creates a directory there for a new
// one.
func openData(ctx context.Context, parent, id string) (*dataDir, error) {
	cleanupLock, err := waitLock(ctx, filepath.Join(parent, "lock"), func() {}) // serialises cleanups; held only briefly, so the wait is not reported
	if err != nil {
		return nil, err
	}
	defer cleanupLock.Close()
	if err := eachAbandoned(parent, "*.lock", removeLocked); err != nil {
		return nil, fmt.Errorf("remove the data of a dead stack: %w", err)
	}
	if err := checkSpace(parent, dataMegabytes); err != nil {
		return nil, err
	}
	d := &dataDir{dir: filepath.Join(parent, id), id: id, owner: serverAccount()}
	if d.lock, err = tryLock(d.dir + ".lock"); err != nil {
		return nil, err
	}
	if err := d.mkdir(processAccount(), 0o711); err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

// path joins elements to the directory's path.
func (d *dataDir) path(elements ...string) string {
	return filepath.Join(append([]string{d.dir}, elements...)...)
}

// mkdir creates a directory with the given mode, regardless of the umask.
func (d *dataDir) mkdir(owner account, mode fs.FileMode, elements ...string) error {
	path := d.path(elements...)
	if err := os.Mkdir(path, mode); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	return errors.Join(os.Chmod(path, mode), owner.chown(path))
}

// write creates a file that only the servers' user can read. It does not follow symlinks, with
// which that user could trick root into overwriting another file.
func (d *dataDir) write(content string, elements ...string) error {
	file, err := os.OpenFile(d.path(elements...), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return fmt.Errorf("write server file: %w", err)
	}
	_, err = file.WriteString(content)
	return errors.Join(err, file.Close(), d.owner.chown(file.Name()))
}

// remove deletes the directory and its lock. All of the stack's processes must have exited.
func (d *dataDir) remove() error { return removeLocked(d.lock) }

// removeLocked deletes a lock and the directory that it guards.
func removeLocked(lock *os.File) error {
	err := os.RemoveAll(strings.TrimSuffix(lock.Name(), ".lock"))
	if err == nil {
		err = os.Remove(lock.Name())
	}
	return errors.Join(err, lock.Close())
}
