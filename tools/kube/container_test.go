package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// containerVariable tells a process to become a container, and specifies which.
const containerVariable = "KUBE_CONTAINER"

// container is a process with its own file system, host name and user. It shares the node's
// network.
type container struct {
	Root     string // its root directory
	ReadOnly bool
	Mounts   []mount // additional mounts
	Host     string
	User     int
	Groups   []int // the first is the primary group
	Args     []string
	Env      []string
}

type mount struct{ From, To string }

// command returns the process. It starts as this program, which then execs the container's.
func (c container) command(ctx context.Context) (*exec.Cmd, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = []string{containerVariable + "=" + string(text)}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
		Unshareflags: syscall.CLONE_NEWNS,
	}
	return cmd, nil
}

// enterContainer turns this process into the container's. It returns only on error.
func enterContainer() error {
	var c container
	if err := json.Unmarshal([]byte(os.Getenv(containerVariable)), &c); err != nil {
		return err
	}
	if err := c.mount(); err != nil {
		return err
	}
	err := errors.Join(
		syscall.Sethostname([]byte(c.Host)), syscall.Chroot(c.Root), os.Chdir(workFolder),
		syscall.Setgroups(c.Groups), syscall.Setgid(c.Groups[0]), syscall.Setuid(c.User),
	)
	if err != nil {
		return fmt.Errorf("become a container: %w", err)
	}
	return fmt.Errorf("start %s: %w", c.Args[0], syscall.Exec(c.Args[0], c.Args, c.Env))
}

func (c container) mount() error {
	for _, m := range append([]mount{{c.Root, "/"}}, c.Mounts...) { // only a mount can be made read-only
		if err := m.bind(c.Root); err != nil {
			return fmt.Errorf("mount %s: %w", m.To, err)
		}
	}
	proc := filepath.Join(c.Root, "proc")
	if err := errors.Join(os.MkdirAll(proc, 0o755), syscall.Mount("proc", proc, "proc", 0, "")); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	if !c.ReadOnly {
		return nil
	}
	return syscall.Mount("", c.Root, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, "")
}

// bind mounts a file or directory at its path below the root.
func (m mount) bind(root string) error {
	place := filepath.Join(root, m.To)
	info, err := os.Stat(m.From)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		err = os.MkdirAll(place, 0o755)
	default:
		err = errors.Join(os.MkdirAll(filepath.Dir(place), 0o755), os.WriteFile(place, nil, 0o644))
	}
	return errors.Join(err, syscall.Mount(m.From, place, "", syscall.MS_BIND|syscall.MS_REC, ""))
}
