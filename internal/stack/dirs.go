package stack

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// sharedDir is the WorkDir of the root user. Every user can run the servers that are installed
// there. It is a variable so that tests can change it.
var sharedDir = "/var/cache/spillway"

// cacheRemedy is the advice in errors about an unusable cache directory.
const cacheRemedy = "set XDG_CACHE_HOME to another directory"

// CacheDir returns spillway's directory in the user's cache, which holds the control socket. Under
// sudo it is in the invoking user's cache, so that later commands find it without sudo. It may not
// exist yet.
func CacheDir() (string, error) {
	if caller := callerAccount(); caller.uid != os.Getuid() && os.Getenv("XDG_CACHE_HOME") == "" {
		if invoker, err := user.LookupId(strconv.Itoa(caller.uid)); err == nil {
			return filepath.Join(invoker.HomeDir, ".cache", "spillway"), nil
		}
	}
	return ownCacheDir()
}

// ownCacheDir is CacheDir for this process's own user, even under sudo. It honours XDG_CACHE_HOME
// on macOS too, where os.UserCacheDir does not.
func ownCacheDir() (string, error) {
	if base := os.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(base) {
		return filepath.Join(base, "spillway"), nil
	}
	base, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find the cache directory: %w; set one of them", err)
	}
	return filepath.Join(base, "spillway"), nil
}

// WorkDir returns the directory for installed servers and their data, normally CacheDir. Under
// root, servers run as user nobody, who cannot enter root's home. So root uses /var/cache/spillway,
// unless XDG_CACHE_HOME names a directory that the servers' user can enter.
func WorkDir() (string, error) {
	cache, err := CacheDir()
	if os.Geteuid() != 0 || (err == nil && isRootsChosenCache(cache)) {
		return cache, err
	}
	return sharedDir, nil
}

// isRootsChosenCache reports whether root has set XDG_CACHE_HOME, and the servers' user can enter cache.
func isRootsChosenCache(cache string) bool {
	return os.Getenv("XDG_CACHE_HOME") != "" && callerAccount().uid == 0 && serverAccount().firstInaccessible(cache) == ""
}

// openWorkDir creates a directory in WorkDir, and checks that servers can use it.
func openWorkDir(name string) (string, error) {
	work, err := WorkDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(work, name)
	// ':' and ';' separate the entries of a library path. RabbitMQ (4.3.6) treats the other
	// characters as wildcards.
	if i := strings.IndexAny(dir, `:;*?[{\`); i >= 0 {
		return "", fmt.Errorf("servers cannot run in %s, since the path contains %q; %s", dir, dir[i], cacheRemedy)
	}
	if err := makeDir(dir, processAccount()); err != nil {
		return "", err
	}
	return dir, serverAccount().checkAccess(dir)
}

// makeDir creates a directory and its missing parents for an owner, and checks that it is writable.
// The mode ignores the umask, since root's servers run as another user.
func makeDir(path string, owner account) error {
	err := mkdirAll(path, owner)
	if err == nil {
		err = unix.Access(path, unix.W_OK|unix.X_OK)
	}
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w; make it writable, or %s", path, err, cacheRemedy)
	}
	return nil
}

func mkdirAll(path string, owner account) error {
	err := os.Mkdir(path, 0o755)
	if errors.Is(err, os.ErrNotExist) {
		if err = mkdirAll(filepath.Dir(path), owner); err == nil {
			err = os.Mkdir(path, 0o755)
		}
	}
	switch {
	case err == nil:
		return errors.Join(os.Chmod(path, 0o755), owner.chown(path))
	case errors.Is(err, os.ErrExist):
		return nil
	default:
		return err
	}
}

// checkSpace returns an error if the file system of dir has too little free space. If statfs fails,
// it assumes there is enough.
func checkSpace(dir string, megabytes uint64) error {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) == nil && disk.Bavail*uint64(disk.Bsize)>>20 < megabytes {
		return fmt.Errorf("the disk of %s has %d MB free, and %d MB are needed; free some, or %s", dir, disk.Bavail*uint64(disk.Bsize)>>20, megabytes, cacheRemedy)
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
