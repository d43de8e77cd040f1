package stack

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"syscall"
)

// account is a numeric user and group ID.
type account struct{ uid, gid int }

// processAccount returns the effective IDs of this process.
func processAccount() account { return account{os.Geteuid(), os.Getegid()} }

// callerAccount returns the user who started spillway. Under sudo that is the invoking user, who
// can then use the stack without sudo.
func callerAccount() account {
	a := account{os.Getuid(), os.Getgid()}
	var sudo account
	if _, err := fmt.Sscan(os.Getenv("SUDO_UID")+" "+os.Getenv("SUDO_GID"), &sudo.uid, &sudo.gid); err == nil && a.uid == 0 {
		return sudo
	}
	return a
}

// serverAccount returns the user that servers run as: this process's user or, under root, the user
// "nobody". PostgreSQL refuses to run as root, and initdb refuses a user without a name.
func serverAccount() account {
	if os.Geteuid() != 0 {
		return processAccount()
	}
	nobody := account{65534, 65534}
	if u, err := user.Lookup("nobody"); err == nil {
		_, _ = fmt.Sscan(u.Uid+" "+u.Gid, &nobody.uid, &nobody.gid) // both are numbers on Unix
	}
	return nobody
}

// chown changes the owner of a file to the account. It does nothing unless this process is root.
func (a account) chown(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Lchown(path, a.uid, a.gid)
}

// checkAccess returns an error if this process is root and the account cannot reach or execute a path.
func (a account) checkAccess(path string) error {
	if inaccessible := a.firstInaccessible(path); inaccessible != "" && os.Geteuid() == 0 {
		return fmt.Errorf("under root, servers run as user nobody, who has no access to %s; allow it (chmod o+x), or run spillway as an ordinary user", inaccessible)
	}
	return nil
}

// firstInaccessible returns the path or a parent for which the account lacks execute permission, or "".
// Paths that do not exist are skipped.
func (a account) firstInaccessible(path string) string {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if target, err := filepath.EvalSymlinks(path); err == nil && target != path {
			return cmp.Or(a.firstInaccessible(target), a.firstInaccessible(filepath.Dir(path)))
		}
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		owner := info.Sys().(*syscall.Stat_t)
		permission := fs.FileMode(0o001)
		if int(owner.Uid) == a.uid {
			permission = 0o100
		} else if int(owner.Gid) == a.gid {
			permission = 0o010
		}
		if info.Mode()&permission == 0 {
			return path
		}
	}
	return ""
}

// OwnerPID returns the PID of the process that started a stack's servers, or 0 if it is unknown, as
// with containers.
func OwnerPID(c Control) int {
	switch c := c.(type) {
	case *Stack:
		return os.Getpid()
	case *Remote:
		if c.state.Source != SourceCompose {
			return c.state.PID
		}
	}
	return 0
}

// userName is the login of every server that has one.
const userName = "spillway"

// newPassword returns a fresh password of 128 random bits, safe in URIs and configuration files.
func newPassword() string { return randomHex(16) }

func randomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails: the runtime crashes instead
	return hex.EncodeToString(b)
}
