package child

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Cleanup is a shell script that has to run even if this process is killed.
type Cleanup struct {
	Script string
	Args   []string // $1 and so on
	Env    []string // the complete environment; nil means that of this process
	Lock   *os.File // stays open, and so keeps its flock, until the script has ended; may be nil
}

// Defer starts a shell that runs the script when run is called or this process dies. run waits for it.
func (c Cleanup) Defer() (run func(), err error) {
	shell := exec.CommandContext(context.Background(), "/bin/sh", append([]string{"-c", "read -r line; " + c.Script, "cleanup"}, c.Args...)...)
	shell.Env = c.Env
	shell.ExtraFiles = []*os.File{c.Lock}
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no signal for this process or its group may reach it
	parentPipe, err := shell.StdinPipe()
	if err == nil {
		err = shell.Start()
	}
	if err != nil {
		return nil, err
	}
	return func() { _, _ = parentPipe.Close(), shell.Wait() }, nil // a caller that cares checks the outcome itself
}

// TempDir creates a directory, as os.MkdirTemp does, and returns its absolute path without symbolic
// links. A shell removes it when remove is called or this process dies.
func TempDir(pattern string) (dir string, remove func(), err error) {
	parent, err := filepath.Abs(os.TempDir())
	if err == nil {
		parent, err = filepath.EvalSymlinks(parent)
	}
	if err == nil {
		dir, err = os.MkdirTemp(parent, pattern)
	}
	if err != nil {
		return "", nil, err
	}
	// The second attempt is for read-only directories, and for processes that were still writing.
	const script = `rm -rf "$1" || { sleep 1; chmod -R u+w "$1"; rm -rf "$1"; }`
	if remove, err = (Cleanup{Script: script, Args: []string{dir}}).Defer(); err != nil {
		return "", nil, errors.Join(err, os.Remove(dir))
	}
	return dir, remove, nil
}
